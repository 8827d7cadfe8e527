/**
 * The settings that must agree across a cluster. A node whose settings differ is refused when it joins. A
 * member that restarts with other settings is only reported, so that an operator can change a setting one
 * member at a time.
 */
import * as z from 'zod';
import { type Consistency, consistencyDefault, type Quorum } from '../coordinator/index.js';
import type { Environment } from '../environment.js';

/** Every field is optional, because older versions report fewer settings. */
export const sharedSettingsSchema = z.object({
  n: z.int().optional(),
  r: z.int().optional(),
  w: z.int().optional(),
  consistency: z.string().optional(),
  /** The sorted names of the custom commands. */
  commands: z.array(z.string()).optional(),
  /** Describes each service. Older versions have none. */
  services: z.array(z.string()).optional(),
});

export type SharedSettings = z.infer<typeof sharedSettingsSchema>;

export interface SettingDifference {
  readonly setting: keyof SharedSettings;
  /** Each side's setting as a phrase, such as `--consistency atomic`. */
  readonly own: string;
  readonly theirs: string;
}

export interface MemberDifferences {
  readonly member: string;
  readonly differences: readonly SettingDifference[];
}

export function sharedSettingsOf(
  { quorum, consistency = consistencyDefault }: { quorum: Quorum; consistency?: Consistency | undefined },
  { vnodeCommands, services = [] }: Pick<Environment, 'vnodeCommands' | 'services'>,
): SharedSettings {
  const { n, r, w } = quorum;
  const described = services.map(
    ({ replicas, calls }) => `${[...calls.keys()].sort().join(', ').toUpperCase()} (replicas: ${replicas})`,
  );
  return {
    n,
    r,
    w,
    consistency,
    commands: [...(vnodeCommands?.keys() ?? [])].sort(),
    services: described.sort(),
  };
}

/** Compares the settings that both sides have reported. */
export function settingDifferences(own: SharedSettings, theirs: SharedSettings): SettingDifference[] {
  return sharedSettingsSchema.keyof().options.flatMap((setting) => {
    const [ours, other] = [own, theirs].map((settings) => ({ services: [], ...settings })[setting]);
    if (ours === undefined || other === undefined || String(ours) === String(other)) return [];
    if (setting === 'r' && readsSeeWrites(own) === readsSeeWrites(theirs)) return [];
    return [{ setting, own: phraseOf(setting, ours), theirs: phraseOf(setting, other) }];
  });
}

/** Other members rely on a member's w, but its r only matters to them if it gives up this guarantee. */
function readsSeeWrites({ n = 0, r = 0, w = 0 }: SharedSettings): boolean {
  return r + w > n;
}

function phraseOf(setting: keyof SharedSettings, value: number | string | readonly string[]): string {
  if (typeof value !== 'object') return `--${setting} ${value}`;
  if (setting === 'services')
    return value.length === 0 ? 'no --service' : `a --service that defines ${value.join(', ')}`;
  return value.length === 0 ? 'no --vnode' : `a --vnode that defines ${value.join(', ').toUpperCase()}`;
}

/** Returns a clause such as `'node2@host' runs with --r 1, but this node with --r 2`. */
export function differencesText(member: string, differences: readonly SettingDifference[]): string {
  const side = (key: 'own' | 'theirs') => differences.map((difference) => difference[key]).join(' and ');
  return `'${member}' runs with ${side('theirs')}, but this node with ${side('own')}`;
}

/** Parses another member's settings. Returns undefined if the text is invalid. */
export function parseSharedSettings(text: string): SharedSettings | undefined {
  try {
    return sharedSettingsSchema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}
