// Isolates memcached. Files that hold items move into the store's folder, because they change what is being measured.
import { flagOf, type Isolation, refuseSetting, splitOptions } from '../../store/isolation.js';

const valuedLetters = 'abBcDefIlmnNopPRstuUxY';
/** The options that name a place, with their letters. A long name can be abbreviated. */
const letters: Readonly<Record<string, string>> = {
  port: 'p',
  'udp-port': 'U',
  'unix-socket': 's',
  listen: 'l',
  daemon: 'd',
  pidfile: 'P',
  'memory-file': 'e',
  extended: 'o',
};
const variables = ['MEMCACHED_PORT_FILENAME'];

export function isolateMemcached(args: readonly string[], env: NodeJS.ProcessEnv): Isolation {
  const overridden: string[] = [];
  let files = 0;
  const extended = (setting: string): string => {
    if (/^proxy_/.test(setting))
      refuseSetting(`-o ${setting.split('=')[0]}`, 'sends the load to other servers');
    if (!setting.startsWith('ext_path=')) return setting;
    overridden.push('ext_path');
    return setting.replace(/=[^:]*/, `=extstore${++files}`);
  };
  const kept = splitOptions(args, valuedLetters).flatMap((option) => {
    const { name, isShort, value = '', words } = option;
    const named = Object.keys(letters).filter((long) => long.startsWith(name));
    // `--memory` also starts `--memory-limit`, so the server rejects it as ambiguous.
    const letter = isShort ? name : named.length === 1 && !'memory-'.startsWith(name) && letters[named[0]!];
    if (letter === 'o') return ['-o', value.split(',').map(extended).join()];
    if (!letter || !Object.values(letters).includes(letter)) return words;
    if (value !== '0') overridden.push(flagOf(option));
    return letter === 'e' ? ['-e', 'memory'] : [];
  });
  return { args: kept, overridden, hiddenVariables: variables.filter((name) => name in env) };
}
