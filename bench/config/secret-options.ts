// Redacts a driver's options before they go into results.json, because results are shared and archived.
import { isSecretName, redactedMarker, redactText } from '../../platform/redact.js';

type Options = Record<string, unknown>;

/** Returns the options with every secret value replaced, at any depth. */
export function redactOptions(options: Options): Options {
  return Object.fromEntries(
    Object.entries(options).map(([name, value]) => [
      name,
      isSecretName(name) && typeof value !== 'boolean' ? redactedMarker : redactValue(value),
    ]),
  );
}

function redactValue(value: unknown): unknown {
  if (typeof value === 'string') return redactText(value);
  if (Array.isArray(value)) return value.map(redactValue);
  return isOptions(value) ? redactOptions(value) : value;
}

/**
 * Splits redacted options into `kept`, the options that are still usable, and `missing`, the paths of the
 * options that the user must set again.
 */
export function keptOptions(options: Options, within = ''): { kept: Options; missing: string[] } {
  const kept: Options = {};
  const missing: string[] = [];
  for (const [name, value] of Object.entries(options)) {
    // A string may be partly redacted, as in `/kv/{key}?token=(not kept)`.
    if (!isOptions(value) && JSON.stringify(value ?? null).includes(redactedMarker))
      missing.push(`${within}${name}`);
    else if (isOptions(value)) {
      const inner = keptOptions(value, `${within}${name}.`);
      kept[name] = inner.kept;
      missing.push(...inner.missing);
    } else kept[name] = value;
  }
  return { kept, missing };
}

function isOptions(value: unknown): value is Options {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
