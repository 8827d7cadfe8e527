// Isolates MySQL and MariaDB. They have hundreds of options, more with each plugin, and accept abbreviations. So a path is
// recognized by its value, whatever the option is called, and only the options that are known to just read keep one.
import { flagOf, type Isolation, type Option, refuseSetting, splitOptions } from '../../store/isolation.js';

const outward = [
  ...'datadir tmpdir chroot pid-file log-error log-syslog syslog daemonize init-file'.split(' '),
  ...'port extra-port admin-port admin-address bind-address socket report-host report-port'.split(' '),
];
/** These features open their own ports or connect to other servers. */
const outwardFamily =
  /^(?:mysqlx|wsrep|group-replication|ndb|feedback|clone|s3|spider|handlersocket|telemetry)/;
const onlyRead =
  /^(?:(?:admin-)?ssl-.*|basedir|plugin-(?:dir|load.*)|early-plugin-load|l(?:anguage|c-messages-dir)|character-sets-dir|ft-stopword-file|file-key-management-file.*|.*-key-path|init-connect)$/;
/** Matches an absolute path or one that leads upwards, also as an item of a list. */
const outsidePath = /(?:^|[:;,=\s])[/~]|(?:^|[/:;,=\s])\.\.(?:$|[/:;,])/;

/** These are `--datadir`, `--port`, `--chroot` and `--daemonize`. */
const outwardLetters = 'hPrD';
const valuedLetters = 'bChLPrtu';

export function isolateMysql(args: readonly string[]): Isolation {
  const overridden: string[] = [];
  const kept = splitOptions(args, valuedLetters).flatMap((option) => {
    const name = option.name
      .toLowerCase()
      .replaceAll('_', '-')
      .replace(/^(?:(?:loose|maximum|enable)-)+/, '');
    if (/^defaults-(?:extra-)?file$/.test(name))
      refuseSetting(
        flagOf(option),
        'is not read by a store that rkv starts, which takes its settings as flags',
      );
    if (!reachesOutside(option, name)) return option.words;
    overridden.push(flagOf(option));
    // The path also turns the binary log on, and its cost belongs to what is being measured.
    return name === 'log-bin' ? ['--log-bin=binlog'] : [];
  });
  return { args: kept, overridden };
}

function reachesOutside({ name: written, isShort, value = '' }: Option, name: string): boolean {
  if (isShort) return outwardLetters.includes(written) || (written === 't' && outsidePath.test(value));
  if (name !== '' && outward.some((one) => one.startsWith(name))) return true;
  return (
    outwardFamily.test(name.replace(/^plugin-/, '')) || (outsidePath.test(value) && !onlyRead.test(name))
  );
}
