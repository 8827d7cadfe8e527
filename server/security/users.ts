/**
 * Users, and their logins. The users come from a JSON file, or there is one with the password of an environment variable.
 *
 * Passwords are stored as scrypt hashes (RFC 7914), each with its own salt, in one line with its parameters, so that those
 * can be raised for new passwords alone:
 *
 *   scrypt:16384:8:1:<salt in base64url>:<key in base64url>        cost N, block size r, parallelism p
 */

import assert from 'node:assert/strict';
import { createHmac, randomBytes, scrypt, timingSafeEqual } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import * as z from 'zod';
import { decodeText } from '../../platform/decode-text.js';
import { defaultUser, rightsOf, userRights } from '../commands/access.js';
import type { Access, LoginResult } from '../environment.js';
import { definiteError } from '../server-error.js';

export interface User {
  readonly name: string;
  readonly hash: PasswordHash;
  /** Bits of `right` in `commands/access.ts`. */
  readonly rights: number;
}

/** Beyond this, a directory service is the right tool. */
const usersMax = 10_000;

const usersFileSchema = z.strictObject({
  users: z
    .array(
      z.strictObject({
        name: z
          .string()
          .regex(/^[!-~]{1,64}$/, 'a name has 1 to 64 letters, digits and signs, and no blanks'),
        password: z.string().transform((line, context) => {
          const hash = parsePasswordHash(line);
          if (hash === undefined) context.addIssue('not a password hash; create one with `rkv password`');
          return hash ?? z.NEVER;
        }),
        rights: z.array(z.enum(userRights)).min(1),
      }),
    )
    .min(1)
    .max(usersMax),
});

/** Rejects with a ServerError that lists all mistakes in the file. */
export async function readUsersFile(path: string): Promise<User[]> {
  const bytes = await readFile(path).catch((error: Error) => {
    throw definiteError('bad-users', `The users file ${path} cannot be read: ${error.message}.`, error);
  });
  const text = usersText(bytes, path);
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (error) {
    // Without the parser's message, which shows a part of the text.
    throw definiteError(
      'bad-users',
      `The users file ${path} is not valid JSON: write {"users": [{"name": ..., "password": ..., "rights": [...]}]}.`,
      error,
    );
  }
  const parsed = usersFileSchema.safeParse(json);
  if (!parsed.success)
    throw definiteError(
      'bad-users',
      `The users file ${path} is wrong:\n${z.prettifyError(parsed.error)}`,
      parsed.error,
    );
  const users = parsed.data.users.map(({ name, password, rights }) => ({
    name,
    hash: password,
    rights: rightsOf(rights),
  }));
  const duplicate = users.find(
    ({ name }, index) => users.findIndex((other) => other.name === name) !== index,
  );
  if (duplicate !== undefined)
    throw definiteError(
      'bad-users',
      `The users file ${path} contains the user ${duplicate.name} twice: remove one of the two.`,
    );
  return users;
}

function usersText(bytes: Buffer, path: string): string {
  try {
    return decodeText(bytes);
  } catch (error) {
    throw definiteError('bad-users', `The users file ${path} ${(error as Error).message}.`, error);
  }
}

/** The user of clients that log in without a name, with all rights. */
export async function userWithPassword(password: string): Promise<User> {
  const hash = parsePasswordHash(await hashPassword(Buffer.from(password)));
  assert(hash !== undefined);
  return { name: defaultUser, hash, rights: rightsOf(userRights) };
}

interface PasswordHash {
  readonly cost: number;
  readonly blockSize: number;
  readonly parallelism: number;
  readonly salt: Buffer;
  readonly key: Buffer;
}

/** Each check costs 16 MiB and about 50 ms, for a login as for a guess. */
const [cost, blockSize, parallelism] = [16_384, 8, 1];
const [saltBytes, keyBytes] = [16, 32];
/** Limits what the hashes in a users file can make each login cost. */
const [costMax, blockSizeMax, parallelismMax] = [2 ** 17, 16, 4];

/** The hash of a new password, as a line of text. */
export async function hashPassword(password: Buffer): Promise<string> {
  const salt = randomBytes(saltBytes);
  const key = await derive(password, { cost, blockSize, parallelism, salt }, keyBytes);
  return ['scrypt', cost, blockSize, parallelism, salt.toString('base64url'), key.toString('base64url')].join(
    ':',
  );
}

/** Undefined unless `hashPassword` could have written the line. */
export function parsePasswordHash(line: string): PasswordHash | undefined {
  const match = /^scrypt:(\d{1,6}):(\d{1,2}):(\d):([\w-]{16,64}):([\w-]{43,86})$/.exec(line);
  if (match === null) return undefined;
  const [cost, blockSize, parallelism] = match.slice(1, 4).map(Number) as [number, number, number];
  const isPowerOfTwo = cost > 1 && (cost & (cost - 1)) === 0;
  if (!isPowerOfTwo || cost > costMax || blockSize < 1 || blockSize > blockSizeMax) return undefined;
  if (parallelism < 1 || parallelism > parallelismMax) return undefined;
  const [salt, key] = [match[4]!, match[5]!].map((text) => Buffer.from(text, 'base64url')) as [
    Buffer,
    Buffer,
  ];
  return { cost, blockSize, parallelism, salt, key };
}

/** Runs in a thread of the pool, and takes the same time for every wrong password. */
export async function isPassword(password: Buffer, hash: PasswordHash): Promise<boolean> {
  return timingSafeEqual(await derive(password, hash, hash.key.length), hash.key);
}

/** A hash that no password has. A login of an unknown user is checked against it, and so takes as long as any other. */
function impossibleHash(): PasswordHash {
  return { cost, blockSize, parallelism, salt: randomBytes(saltBytes), key: randomBytes(keyBytes) };
}

function derive(
  password: Buffer,
  { cost, blockSize, parallelism, salt }: Omit<PasswordHash, 'key'>,
  bytes: number,
): Promise<Buffer> {
  const maxmem = 128 * blockSize * (cost + parallelism) * 2;
  return new Promise((resolve, reject) => {
    scrypt(password, salt, bytes, { cost, blockSize, parallelization: parallelism, maxmem }, (error, key) => {
      if (error === null) resolve(key);
      else reject(error);
    });
  });
}

interface LoginLimits {
  /** Concurrent password checks. The thread pool has four threads, and the disk needs some of them. */
  readonly loginsCheckedMax: number;
  /** Logins that wait for a check; another one gets BUSY. */
  readonly loginsWaitingMax: number;
  /** Delays the reply to a wrong password, so that one connection can make two guesses a second. */
  readonly loginFailureDelayMs: number;
}

const loginLimitsDefault: LoginLimits = {
  loginsCheckedMax: 2,
  loginsWaitingMax: 256,
  loginFailureDelayMs: 500,
};

interface Account {
  /** Changes with the user's password. */
  readonly number: number;
  /** From the users file as it was read last. */
  user: User;
  /** Of the right password, after the first login with it. */
  digest: Buffer | undefined;
}

/** Reads the users again; rejects with a message for people. */
type ReadUsers = () => Promise<readonly User[]>;

interface WaitingLogin {
  /** Undefined for an unknown user. */
  readonly account: Account | undefined;
  readonly password: Buffer;
  readonly digest: Buffer;
  readonly done: (result: LoginResult) => void;
}

/**
 * Checks the passwords of clients. Guessing passwords is slow (scrypt, and a delay) and does not slow down others: few
 * checks run at once, in threads, and few wait. A user who has logged in since the start is recognized by a keyed digest
 * of the password, so that many clients can reconnect at once, even while somebody guesses.
 */
export class PasswordCheck implements Access {
  #accounts: ReadonlyMap<string, Account> = new Map();
  #accountsMade = 0;
  readonly #limits: LoginLimits;
  readonly #nobody = impossibleHash();
  readonly #digestKey = randomBytes(32);
  readonly #waiting: WaitingLogin[] = [];
  #running = 0;
  /** Undefined if the users are not from a file. */
  readonly reload?: Access['reload'];

  constructor(
    users: readonly User[],
    options: { limits?: Partial<LoginLimits>; read?: ReadUsers | undefined } = {},
  ) {
    this.#limits = { ...loginLimitsDefault, ...options.limits };
    this.#replace(users);
    const { read } = options;
    if (read !== undefined) this.reload = (done) => this.#reload(read, done);
  }

  userNames(): readonly string[] {
    return [...this.#accounts.keys()];
  }

  rightsNow(user: string, number: number): number | undefined {
    const account = this.#accounts.get(user);
    return account?.number === number ? account.user.rights : undefined;
  }

  verify(name: string, password: Buffer, done: (result: LoginResult) => void): void {
    const account = this.#accounts.get(name);
    const digest = createHmac('sha256', this.#digestKey).update(password).digest();
    if (account?.digest !== undefined && timingSafeEqual(account.digest, digest)) {
      setImmediate(done, knownAs(account));
      return;
    }
    if (this.#waiting.length >= this.#limits.loginsWaitingMax) {
      setImmediate(done, { kind: 'busy' } satisfies LoginResult);
      return;
    }
    this.#waiting.push({ account, password, digest, done });
    this.#checkNext();
  }

  #checkNext(): void {
    if (this.#running >= this.#limits.loginsCheckedMax) return;
    const login = this.#waiting.shift();
    if (login === undefined) return;
    this.#running++;
    isPassword(login.password, login.account?.user.hash ?? this.#nobody)
      .catch(() => false)
      .then((isRight) => {
        this.#running--;
        this.#checkNext();
        this.#finish(login, isRight);
      });
  }

  #finish({ account, digest, done }: WaitingLogin, isRight: boolean): void {
    // The users may have changed since the login began.
    const isCurrent = account !== undefined && this.#accounts.get(account.user.name) === account;
    if (isRight && isCurrent) {
      account.digest = digest;
      done(knownAs(account));
    } else {
      setTimeout(done, this.#limits.loginFailureDelayMs, { kind: 'wrong' } satisfies LoginResult).unref();
    }
  }

  #reload(read: ReadUsers, done: (failure: string | undefined) => void): void {
    read().then(
      (users) => {
        this.#replace(users);
        done(undefined);
      },
      (error: Error) => done(error.message),
    );
  }

  /** A user with the same password keeps the account, and with it the digest. */
  #replace(users: readonly User[]): void {
    this.#accounts = new Map(
      users.map((user) => {
        const former = this.#accounts.get(user.name);
        if (former === undefined || !isSameHash(former.user.hash, user.hash))
          return [user.name, { number: ++this.#accountsMade, user, digest: undefined }];
        former.user = user;
        return [user.name, former];
      }),
    );
  }
}

function knownAs({ user, number }: Account): LoginResult {
  return { kind: 'known', rights: user.rights, account: number };
}

function isSameHash(one: PasswordHash, other: PasswordHash): boolean {
  return one.salt.equals(other.salt) && one.key.equals(other.key);
}
