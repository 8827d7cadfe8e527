// The dynamodb driver: items of a table in DynamoDB, or in a server that speaks its protocol, through the package
// `@aws-sdk/client-dynamodb`, which is installed beside rkv.
// Semantics: GetItem, PutItem and DeleteItem, each sent once: retries are the load generator's. Reads are eventually
// consistent, as by default in DynamoDB, or strongly with `consistent: true`. A 4xx status is a definite failure under its
// name, throttling too; 5xx and a lost connection leave open whether a write took effect.
// The table has a key of one attribute, whose name and type are read from it, and the value in `value`. Nothing is sent before
// the user has named an endpoint or a region.
import { Agent } from 'node:https';
import type { DynamoDBClient, DynamoDBClientConfig } from '@aws-sdk/client-dynamodb';
import * as z from 'zod';
import type { DriverOptions, Outcome } from '../bench/driver.js';
import {
  createOnce,
  endpointOf,
  importPackage,
  type KeyValueStore,
  keyValueDriver,
  pauseBeforeReconnect,
  readSettings,
} from './key-value.js';
import { sharedStores } from './shared-store.js';
import { foreignMessage, placeOf, silenceMessage, unreachableMessage } from './wire/connect-errors.js';
import { loginOf, loginSettings, secureOptionsOf, serverNameOf } from './wire/login.js';

const settingsSchema = loginSettings.extend({
  region: z.string().min(1).optional(),
  table: z
    .string()
    .regex(/^[-\w.]{3,255}$/)
    .default('rkv_bench'),
  consistent: z.boolean().default(false),
});
type Settings = z.output<typeof settingsSchema>;
type Sdk = typeof import('@aws-sdk/client-dynamodb');
type Endpoint = DriverOptions['endpoints'][number];

const share = sharedStores();
const ok: Outcome = { kind: 'ok' };

export const dynamodbDriver = keyValueDriver({
  name: 'dynamodb',
  description: 'items of a table in DynamoDB; needs the package @aws-sdk/client-dynamodb',
  operations: ['get', 'put', 'delete', 'get_own_puts'],
  logsIn: true,
  connect(workerId, options) {
    const endpoint = options.endpoints.length === 0 ? undefined : endpointOf(workerId, options);
    const place = endpoint === undefined ? 'region' : placeOf(endpoint);
    return share(place, options, () => openStore(endpoint, workerId, options));
  },
});

async function openStore(
  endpoint: Endpoint | undefined,
  workerId: number,
  options: DriverOptions,
): Promise<KeyValueStore> {
  const settings = readSettings('dynamodb', settingsSchema, options);
  // Its warning is about later versions of itself, and would stand above each error and each report.
  process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED = 'true';
  const sdk = await importPackage<Sdk>('dynamodb', '@aws-sdk/client-dynamodb@3');
  const client = new sdk.DynamoDBClient(await configOf(endpoint, settings, options));
  try {
    const region = await client.config.region().catch(() => {
      throw new Error(
        'DynamoDB needs a region, as in AWS_REGION=eu-west-1, or the address of a server with --endpoint HOST:PORT',
      );
    });
    const place = endpoint === undefined ? region : placeOf(endpoint);
    const key = await openTable({ sdk, client, place, workerId, table: settings.table }).catch((error) => {
      throw refusalOf(error as SdkError, place, endpoint);
    });
    return {
      operations: operationsOn({ sdk, client, settings, key }),
      maintenance: {
        place: `table ${settings.table}${endpoint === undefined ? ` in ${region}` : ''}`,
        countKeys: async () => {
          const { Table } = await client.send(new sdk.DescribeTableCommand({ TableName: settings.table }));
          return Table?.ItemCount;
        },
      },
      close: async () => client.destroy(),
    };
  } catch (error) {
    client.destroy();
    throw error;
  }
}

async function configOf(
  endpoint: Endpoint | undefined,
  settings: Settings,
  { timeoutMs, concurrentWorkers }: DriverOptions,
): Promise<DynamoDBClientConfig> {
  const { AWS_ACCESS_KEY_ID, AWS_PROFILE, AWS_REGION, AWS_DEFAULT_REGION } = process.env;
  const login = settings.user && (await loginOf(settings, { password: 'AWS_SECRET_ACCESS_KEY' }));
  const secure = await secureOptionsOf(settings.tls);
  const { ca, cert, key } = secure ?? {};
  const httpsAgent = new Agent({
    keepAlive: true,
    maxSockets: concurrentWorkers,
    ...(secure === undefined || endpoint === undefined
      ? {}
      : { ca, cert, key, ...serverNameOf(endpoint.host, secure) }),
  });
  const common = {
    maxAttempts: 1,
    requestHandler: {
      requestTimeout: timeoutMs,
      // Without it, the client only warns of a request that takes longer, and waits for ever.
      throwOnRequestTimeout: true,
      connectionTimeout: timeoutMs,
      httpAgent: { keepAlive: true, maxSockets: concurrentWorkers },
      httpsAgent,
    },
    ...(login ? { credentials: { accessKeyId: login.user!, secretAccessKey: login.password } } : {}),
    ...(settings.region === undefined ? {} : { region: settings.region }),
  };
  if (endpoint === undefined) return common;
  const hasOwnKeys = Boolean(login || AWS_ACCESS_KEY_ID || AWS_PROFILE);
  return {
    region: AWS_REGION || AWS_DEFAULT_REGION || 'local',
    // A server for tests wants any key. Without one, the client would ask for the machine's own.
    ...(hasOwnKeys ? {} : { credentials: { accessKeyId: 'rkv', secretAccessKey: 'rkv' } }),
    ...common,
    endpoint: `${secure === undefined ? 'http' : 'https'}://${placeOf(endpoint)}`,
  };
}

type SdkError = Error & { code?: string; $metadata?: { httpStatusCode?: number } };

function refusalOf(error: SdkError, place: string, endpoint: Endpoint | undefined): Error {
  const { name, message, $metadata } = error;
  if (/credentials/i.test(`${name} ${message}`))
    return new Error(
      `DynamoDB in ${place} wants a login (${message}); set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE`,
    );
  const status = $metadata?.httpStatusCode;
  // A page, a redirect and any other reply that is not DynamoDB's has no name of an error.
  if (endpoint !== undefined && status !== undefined && /^(SyntaxError|Unknown(Error)?)$/.test(name))
    return new Error(foreignMessage(endpoint, 'DynamoDB', `status ${status}, and no reply in its format`));
  if (status !== undefined)
    return new Error(`DynamoDB in ${place} refuses (${name}: ${message}); check login, region and table`);
  if (name === 'TableError') return error;
  if (endpoint === undefined)
    return new Error(`cannot reach DynamoDB in ${place} (${message || error.code})`);
  if (/requestTimeout/.test(message))
    return new Error(silenceMessage(endpoint, 'sends no reply', 'DynamoDB'));
  return new Error(unreachableMessage(endpoint, message || error.code || name));
}

interface TableOptions {
  sdk: Sdk;
  client: DynamoDBClient;
  place: string;
  workerId: number;
  table: string;
}

/** The attribute that holds the key. */
interface KeyAttribute {
  name: string;
  /** Binary, a string or a number. */
  type: 'B' | 'S' | 'N';
}

/** Creates the table where it is missing, and waits until it can be used. */
async function openTable({ sdk, client, place, workerId, table }: TableOptions): Promise<KeyAttribute> {
  const describe = async () => {
    const { Table } = await client.send(new sdk.DescribeTableCommand({ TableName: table }));
    return Table;
  };
  const exists = async (): Promise<boolean> => {
    try {
      return (await describe())?.TableStatus === 'ACTIVE';
    } catch (error) {
      if ((error as Error).name !== 'ResourceNotFoundException') throw error;
      return false;
    }
  };
  const create = async (): Promise<void> => {
    console.error(`Creating the table ${table} in DynamoDB (${place}), billed by request ...`);
    await client
      .send(
        new sdk.CreateTableCommand({
          TableName: table,
          AttributeDefinitions: [{ AttributeName: 'key', AttributeType: 'B' }],
          KeySchema: [{ AttributeName: 'key', KeyType: 'HASH' }],
          BillingMode: 'PAY_PER_REQUEST',
        }),
      )
      .catch((error: Error) => {
        // It is being created already.
        if (error.name !== 'ResourceInUseException') throw error;
      });
    await sdk.waitUntilTableExists({ client, maxWaitTime: 60, minDelay: 1 }, { TableName: table });
  };
  await createOnce(workerId, exists, create);
  const { KeySchema = [], AttributeDefinitions = [] } = (await describe()) ?? {};
  const [first, second] = KeySchema;
  if (first === undefined || second !== undefined) {
    const error = new Error(
      `the table ${table} has a sort key, which this driver cannot fill; name another table`,
    );
    error.name = 'TableError';
    throw error;
  }
  const definition = AttributeDefinitions.find(({ AttributeName }) => AttributeName === first.AttributeName);
  return { name: first.AttributeName!, type: definition!.AttributeType as KeyAttribute['type'] };
}

interface Parts {
  sdk: Sdk;
  client: DynamoDBClient;
  settings: Settings;
  key: KeyAttribute;
}

function operationsOn({ sdk, client, settings, key: attribute }: Parts): KeyValueStore['operations'] {
  const { table: TableName, consistent: ConsistentRead } = settings;
  const keyOf = (key: Buffer) =>
    attribute.type === 'B'
      ? { [attribute.name]: { B: key } }
      : { [attribute.name]: attribute.type === 'S' ? { S: key.toString() } : { N: key.toString() } };
  const attempt = async (run: () => Promise<Outcome>): Promise<Outcome> => {
    try {
      return await run();
    } catch (error) {
      return failureOf(error as SdkError);
    }
  };
  return {
    get: (key) =>
      attempt(async () => {
        const { Item } = await client.send(
          new sdk.GetItemCommand({ TableName, Key: keyOf(key), ConsistentRead }),
        );
        if (Item === undefined) return { kind: 'missing' };
        const value = Item.value?.B;
        return value === undefined ? ok : { kind: 'ok', value: Buffer.from(value) };
      }),
    put: (key, drawValue) =>
      attempt(async () => {
        await client.send(
          new sdk.PutItemCommand({ TableName, Item: { ...keyOf(key), value: { B: drawValue() } } }),
        );
        return ok;
      }),
    delete: (key) =>
      attempt(async () => {
        await client.send(new sdk.DeleteItemCommand({ TableName, Key: keyOf(key) }));
        return ok;
      }),
  };
}

async function failureOf({ name, code, message, $metadata }: SdkError): Promise<Outcome> {
  const status = $metadata?.httpStatusCode;
  if (status !== undefined)
    return { kind: 'failed', code: name, definite: status >= 400 && status < 500, message };
  const definite = code === 'ECONNREFUSED' || code === 'ENOTFOUND';
  if (definite) await pauseBeforeReconnect();
  return { kind: 'failed', code: code ?? name, definite, message: message || (code ?? name) };
}
