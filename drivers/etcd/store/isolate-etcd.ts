// Isolates etcd, which reads every flag from the environment too: `--wal-dir` is also ETCD_WAL_DIR.
import { type Isolation, refuseSetting, splitOptions } from '../../store/isolation.js';

const outward =
  /^(?:name|.*-dir|.*-urls|initial-cluster(?:-state)?|discovery.*|proxy|log-outputs?|.*distributed-tracing.*|config-file)$/;

export function isolateEtcd(args: readonly string[], env: NodeJS.ProcessEnv): Isolation {
  const overridden: string[] = [];
  // Go accepts one dash or two.
  const long = args.map((word) => word.replace(/^-(?=[^-\d])/, '--'));
  const kept = splitOptions(long, '').flatMap(({ name, value = '', words }) => {
    if (name === 'config-file')
      refuseSetting('--config-file', 'would replace the folder and ports that rkv chooses');
    if (!outward.test(name)) return words;
    if (!/^(?:default|stderr|stdout)$/.test(value)) overridden.push(`--${name}`);
    return [];
  });
  const hiddenVariables = Object.keys(env).filter(
    (name) => name.startsWith('ETCD_') && outward.test(name.slice(5).toLowerCase().replaceAll('_', '-')),
  );
  return { args: kept, overridden, hiddenVariables };
}
