// Translates a YCSB command line such as `ycsb run redis -P workloads/workloada -threads 8`. The properties
// of the core workload become operations and generators. The six standard workload files do not need to
// exist.

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { ConfigurationError, type ConfigurationProblem } from '../../../platform/configuration-error.js';
import { decodeText } from '../../../platform/decode-text.js';
import { nearestName } from '../../../platform/nearest-name.js';
import { readNumber } from '../../../platform/numbers.js';
import { formatEndpoint } from '../../../results/text/formats.js';
import type { BenchConfigInput } from '../../config/schema.js';
import { parseStoreUrl } from '../../config/store-url.js';
import { GivenFlags, valued } from './tool-flags.js';
import { settings, type Tool, type Translate, withoutCredentials } from './translation.js';

const flags = {
  files: valued('-P', '--property_file'),
  properties: valued('-p', '--prop'),
  threads: valued('-threads', '--threads'),
  target: valued('-target', '--target'),
  status: { names: ['-s'], ignored: 'rkv always shows progress.' },
  interval: {
    names: ['--interval'],
    takes: 'value',
    ignored: 'use -- --report-interval 10s instead.',
  },
  java: {
    names: ['-cp', '-jvm-args'],
    takes: 'value',
    ignored: 'rkv does not use Java.',
  },
} as const;

type Properties = ReadonlyMap<string, string>;

/** The standard YCSB workload files, reduced to what differs from the defaults. */
const workloadFiles: Readonly<Record<string, string>> = {
  workloada: 'readproportion=0.5 updateproportion=0.5 requestdistribution=zipfian',
  workloadb: 'readproportion=0.95 updateproportion=0.05 requestdistribution=zipfian',
  workloadc: 'readproportion=1 updateproportion=0 requestdistribution=zipfian',
  workloadd: 'readproportion=0.95 updateproportion=0 insertproportion=0.05 requestdistribution=latest',
  workloade:
    'readproportion=0 updateproportion=0 scanproportion=0.95 insertproportion=0.05 requestdistribution=zipfian maxscanlength=100',
  workloadf:
    'readproportion=0.5 updateproportion=0 readmodifywriteproportion=0.5 requestdistribution=zipfian',
};
const ofEachFile = 'recordcount=1000 operationcount=1000';

const translate: Translate = async (words) => {
  const [phase = '', binding = '', ...rest] = words;
  if (!['run', 'load'].includes(phase) || binding === '')
    throw new ConfigurationError(
      'ycsb needs a phase (run or load) and a binding; for example ycsb run redis -P workloada',
    );
  const given = new GivenFlags(flags, rest, { tool: 'ycsb', style: 'exact' });
  for (const word of given.words.slice(0, 1))
    given.refuse('properties', `unexpected argument "${word}"; use -p NAME=VALUE`);
  given.check();
  const written = new Map<string, string>();
  for (const file of given.all('files'))
    for (const [name, value] of propertiesOf(await textOf(file))) written.set(name, value);
  for (const property of given.all('properties'))
    for (const [name, value] of propertiesOf(property)) written.set(name, value);
  if (given.has('threads')) written.set('threadcount', given.text('threads')!);
  if (given.has('target')) written.set('target', given.text('target')!);
  const workload = new CoreWorkload(written, given.notes);
  const store = storeOf(binding, workload);
  const config = settings({ ...store.config, ...(phase === 'load' ? workload.load() : workload.run()) });
  workload.check();
  return { config, notes: given.notes, secrets: store.secrets };
};

export const ycsbTool: Tool = { flags, example: 'run redis -P workloada -threads 8', translate };

async function textOf(file: string): Promise<string> {
  if (existsSync(file)) return decodeText(await readFile(file));
  const known = Object.hasOwn(workloadFiles, basename(file)) ? workloadFiles[basename(file)]! : undefined;
  if (known !== undefined) return `${ofEachFile} ${known}`.replaceAll(' ', '\n');
  throw new ConfigurationError([
    {
      path: '-P',
      message: `there is no file "${file}", and it is not a standard YCSB workload: ${Object.keys(workloadFiles).join(', ')}`,
    },
  ]);
}

/** Parses a Java properties file: `name=value` or `name: value`, comments, and continued lines. */
function propertiesOf(text: string): [string, string][] {
  return text
    .replace(/\r\n?/g, '\n')
    .replace(/^[ \t]*[#!].*/gm, '')
    .replace(/\\\n[ \t]*/g, '')
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '')
    .map((line) => {
      const [, name = '', value = ''] = /^([^=:\s]+)\s*[=:\s]?\s*(.*)$/.exec(line) ?? [];
      return [name, value.trim()];
    });
}

type Numbers = readonly unknown[];
type Operation = Extract<
  Exclude<NonNullable<BenchConfigInput['operations']>, Record<string, number>>[number],
  { name: string }
>;

class CoreWorkload {
  readonly notes: string[];
  readonly #written: Properties;
  readonly #problems: ConfigurationProblem[] = [];
  /** The properties that have been read, used to find unknown ones. */
  readonly #read = new Set<string>();

  constructor(written: Properties, notes: string[]) {
    this.#written = written;
    this.notes = notes;
  }

  text(name: string, fallback: string): string {
    this.#read.add(name);
    return this.#written.get(name) ?? fallback;
  }

  number(name: string, fallback: number): number {
    const text = this.text(name, String(fallback));
    const value = readNumber(text);
    if (value !== undefined && value >= 0) return value;
    this.refuse(name, `"${text}" is not a number; for example ${fallback}`);
    return fallback;
  }

  refuse(name: string, message: string): void {
    this.#problems.push({ path: name, message });
  }

  /** Warns about unknown properties, then throws if any problem was recorded. */
  check(): void {
    for (const name of this.#written.keys()) {
      if (this.#read.has(name) || withoutEffect.test(name) || ofOtherSettings.test(name)) continue;
      const nearest = nearestName(name, [...this.#read]);
      this.notes.push(
        `${name} is ignored: rkv does not know this property${nearest === undefined ? '.' : `; did you mean ${nearest}?`}`,
      );
    }
    if (this.#problems.length > 0) throw new ConfigurationError(this.#problems);
  }

  /** Translates the load phase, which inserts all records and is measured. */
  load(): BenchConfigInput {
    const records = this.#loadedRecords();
    const seconds = this.number('maxexecutiontime', 0);
    return settings({
      ...this.#common(),
      operations: [{ name: 'insert', operation: 'put' }],
      keyGenerator: this.#named(['partitioned_sequential_int', 0, records]),
      duration: seconds === 0 ? 'infinity' : `${seconds}s`,
    });
  }

  run(): BenchConfigInput {
    const records = this.#records();
    const operations = this.number('operationcount', 0);
    const seconds = this.number('maxexecutiontime', 0);
    const loaded = Math.min(records, this.number('insertcount', records));
    this.notes.push(
      'rkv stores a record as one value, so it loads the records first, and reads and updates whole records. YCSB stores separate fields and updates one of them by default.',
    );
    if (operations === 0 && seconds === 0)
      this.notes.push(
        'Without operationcount or maxexecutiontime, YCSB runs until it is stopped; rkv uses its default duration.',
      );
    return settings({
      ...this.#common(),
      operations: this.#operations(records),
      keyGenerator: this.#named(this.#requested(records, loaded, operations)),
      preload: { keyGenerator: this.#named(['partitioned_sequential_int', 0, records]) },
      maxOperations: operations === 0 ? undefined : operations,
      duration: seconds === 0 ? undefined : `${seconds}s`,
    });
  }

  #records(): number {
    if (!this.#written.has('recordcount'))
      this.notes.push('recordcount is not set, so rkv uses 1,000 records; YCSB would assume 2,147,483,647.');
    const records = this.number('recordcount', 1000);
    if (records === 0)
      this.refuse('recordcount', '0 means an unlimited number of records in YCSB; set a number');
    return records;
  }

  #loadedRecords(): number {
    if (!this.#written.has('insertcount')) return this.#records();
    this.text('recordcount', '');
    return this.number('insertcount', 0);
  }

  #common(): BenchConfigInput {
    if (this.number('insertstart', 0) > 0)
      this.refuse('insertstart', 'rkv starts at record 0; remove the property and set recordcount');
    const target = this.number('target', 0);
    if (target > 0)
      this.notes.push(
        'With a target, rkv measures latency from the scheduled start of each operation, like the "Intended" latencies of YCSB.',
      );
    const workload = this.text('workload', 'CoreWorkload');
    // go-ycsb calls the core workload "core".
    if (workload !== 'core' && !workload.endsWith('CoreWorkload'))
      this.refuse('workload', `rkv supports only the core workload, not ${workload}`);
    if (this.text('fieldlengthdistribution', 'constant') !== 'constant')
      this.refuse('fieldlengthdistribution', 'rkv stores a record as one value; use constant');
    return settings({
      concurrentWorkers: this.number('threadcount', 1),
      connections: 'per-worker',
      mode: target > 0 ? { rate: target } : undefined,
      valueGenerator: `random_bin:${this.number('fieldcount', 10) * this.number('fieldlength', 100)}`,
    });
  }

  #operations(records: number): Operation[] {
    const scans = {
      valueGenerator: ['uniform_int', this.number('minscanlength', 1), this.#scanLengths()],
    };
    const all: (readonly [property: string, share: number, operation: Operation])[] = [
      ['readproportion', 0.95, { name: 'read', operation: 'get' }],
      ['updateproportion', 0.05, { name: 'update', operation: 'put' }],
      [
        'insertproportion',
        0,
        { name: 'insert', operation: 'put', keyGenerator: this.#named(['insert_sequence', records]) },
      ],
      ['scanproportion', 0, { name: 'scan', ...scans }],
      ['readmodifywriteproportion', 0, { name: 'read_modify_write' }],
    ];
    const operations = all.map(([property, share, operation]) => ({
      ...operation,
      weight: this.number(property, share),
    }));
    return operations.filter(({ weight }) => weight > 0);
  }

  #scanLengths(): number {
    if (this.text('scanlengthdistribution', 'uniform') !== 'uniform')
      this.refuse('scanlengthdistribution', 'rkv supports only uniform scan lengths; use uniform');
    return this.number('maxscanlength', 1000) - this.number('minscanlength', 1) + 1;
  }

  #requested(records: number, loaded: number, operations: number): Numbers {
    const distribution = this.text('requestdistribution', 'uniform');
    switch (distribution) {
      case 'uniform':
        return ['uniform_int', 0, loaded];
      case 'zipfian': {
        const inserts = Math.ceil(operations * this.number('insertproportion', 0) * 2);
        return inserts > 0 && loaded === records
          ? ['scrambled_zipfian_int', records, inserts]
          : ['scrambled_zipfian_int', loaded];
      }
      case 'latest':
        return ['latest_int', records];
      case 'exponential':
        return [
          'latest_exponential_int',
          records,
          this.number('exponential.percentile', 95),
          this.number('exponential.frac', 0.8571428571),
        ];
      case 'hotspot':
        return [
          'hotspot_int',
          loaded,
          this.number('hotspotdatafraction', 0.2),
          this.number('hotspotopnfraction', 0.8),
        ];
      default:
        this.refuse(
          'requestdistribution',
          `rkv does not support "${distribution}"; use uniform, zipfian, latest, exponential or hotspot`,
        );
        return ['uniform_int', 0, records];
    }
  }

  /** Names records as YCSB does, by the hash of their number or by the number itself. */
  #named(numbers: Numbers): Numbers {
    const digits = this.number('zeropadding', 1);
    if (this.text('insertorder', 'hashed') === 'hashed') {
      const note = 'zeropadding is ignored: rkv does not pad hashed keys, so some are shorter than in YCSB.';
      // Nearly all hashes have more than 12 digits, so padding to 12 digits or fewer needs no warning.
      if (digits > 12 && !this.notes.includes(note)) this.notes.push(note);
      return ['ycsb_key', numbers];
    }
    return ['to_binstr', digits > 1 ? `user~${digits}..0b` : 'user~b', numbers];
  }
}

/** These properties concern YCSB's report, its client, or separate fields, which rkv stores as one value. */
const withoutEffect =
  /^(?:measurement|histogram|hdrhistogram|status|exporter|exportfile|db$|table$|readallfields|writeallfields|fieldnameprefix|dotransactions|dropdata|silence|verbose|outputstyle|mysql\.|redis\.timeout)/;

/** These core properties apply only to the run phase or to certain distributions. */
const ofOtherSettings =
  /^(?:operationcount|(?:read|update|insert|scan|readmodifywrite)proportion|(?:request|scanlength)distribution|(?:min|max)scanlength|hotspot(?:data|opn)fraction|exponential\.(?:percentile|frac)|zeropadding)$/;

interface Store {
  config: BenchConfigInput;
  secrets: Readonly<Record<string, string>>;
}

const bindings: Readonly<Record<string, (workload: CoreWorkload) => Store>> = {
  redis(workload) {
    const host = workload.text('redis.host', workload.text('redis.addr', '127.0.0.1').replace(/:\d+$/, ''));
    const [, inAddress = '6379'] = /:(\d+)$/.exec(workload.text('redis.addr', '')) ?? [];
    const port = workload.number('redis.port', Number(inAddress));
    const password = workload.text('redis.password', '');
    workload.text('redis.cluster', 'false');
    return {
      config: { driver: 'redis', endpoints: [formatEndpoint({ host, port })] },
      secrets: password === '' ? {} : { REDISCLI_AUTH: password },
    };
  },
  memcached: (workload) => ({
    config: {
      driver: 'memcached',
      endpoints: workload
        .text('memcached.hosts', '127.0.0.1')
        .split(',')
        .map((host) => (/:\d+$/.test(host) ? host : `${host}:11211`)),
    },
    secrets: {},
  }),
  jdbc(workload) {
    const url = workload.text('db.url', 'jdbc:postgresql://127.0.0.1:5432/postgres').replace(/^jdbc:/, '');
    const address = parseStoreUrl(url);
    if (typeof address === 'string') workload.refuse('db.url', address);
    const inUrl: { user?: string; password?: string } = typeof address === 'string' ? {} : address.settings;
    const user = workload.text('db.user', inUrl.user ?? '');
    const password = workload.text('db.passwd', inUrl.password ?? '');
    workload.text('db.driver', '');
    return {
      config: { endpoints: [withoutCredentials(url)], ...(user === '' ? {} : { user }) },
      secrets: password === '' ? {} : { PGPASSWORD: password, MYSQL_PWD: password },
    };
  },
  basic: () => ({ config: { driver: 'null' }, secrets: {} }),
};

function storeOf(binding: string, workload: CoreWorkload): Store {
  const of = Object.hasOwn(bindings, binding) ? bindings[binding] : undefined;
  if (of !== undefined) return of(workload);
  throw new ConfigurationError(
    `rkv supports the YCSB bindings ${Object.keys(bindings).join(', ')}, not ${binding}; use ycsb run basic, and add -- --driver NAME --endpoint HOST:PORT`,
  );
}
