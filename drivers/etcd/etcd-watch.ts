// Consumers that watch a key prefix in etcd, each on its own gRPC connection. A watch that is opened again goes to the next
// member, and resumes after the last revision that it saw.
import type { Client, ClientDuplexStream } from '@grpc/grpc-js';
import type { Consumer, DeliveryMechanism, DriverOptions, Inbox } from '../../bench/config/driver.js';
import { endOfPrefix } from '../key-value.js';
import { unmeasuredOptions } from '../unmeasured.js';
import { placeOf } from '../wire/connect-errors.js';
import type { Login, SecureOptions } from '../wire/login.js';
import { probeKey } from './etcd-client.js';
import { type GrpcLibrary, loadGrpc, openChannel } from './grpc-transport.js';
import type { EtcdReply } from './transport.js';

type AccessOf = (
  options: DriverOptions,
) => Promise<{ login: Required<Login> | undefined; secure: SecureOptions | undefined }>;

interface WatchReply extends EtcdReply {
  created?: boolean;
  canceled?: boolean;
  compact_revision?: string;
  cancel_reason?: string;
  events?: { kv?: { value?: Buffer; mod_revision?: string } }[];
}

const silenceMsMin = 500;

export function etcdWatch(accessOf: AccessOf): DeliveryMechanism {
  return {
    topicNoun: 'key prefix',
    promises: { audience: 'every', times: 'exactly-once' },
    consumer: (options, inbox) => new Watcher(options, inbox, accessOf),
  };
}

class Watcher implements Consumer {
  readonly #options: DriverOptions;
  readonly #inbox: Inbox;
  readonly #accessOf: AccessOf;
  /** A member is asked after this much silence, and has as long to answer. Together that is a producer's timeout. */
  readonly #silenceMs: number;
  #attempts = 0;
  /** Zero means the store's current revision. */
  #nextRevision = 0;
  #client: Client | undefined;
  #call: ClientDuplexStream<object, WatchReply> | undefined;
  #isClosed = false;

  constructor(options: DriverOptions, inbox: Inbox, accessOf: AccessOf) {
    this.#options = unmeasuredOptions(options);
    this.#silenceMs = Math.max(silenceMsMin, options.timeoutMs / 2);
    this.#inbox = inbox;
    this.#accessOf = accessOf;
  }

  async subscribe(): Promise<void> {
    const { endpoints } = this.#options;
    const endpoint = endpoints[(this.#inbox.workerId - 1 + this.#attempts++) % endpoints.length]!;
    const [library, { login, secure }] = await Promise.all([loadGrpc(), this.#accessOf(this.#options)]);
    if (this.#isClosed) return;
    this.#client?.close();
    this.#client = openChannel(library.grpc, endpoint, secure);
    try {
      await this.#watch(library, login === undefined ? '' : await this.#authenticate(library, login));
    } catch (error) {
      throw new Error(`etcd on ${placeOf(endpoint)} did not start a watch (${(error as Error).message})`);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#call?.cancel();
    this.#client?.close();
  }

  #authenticate({ methods }: GrpcLibrary, { user: name, password }: Required<Login>): Promise<string> {
    const { path, requestSerialize: encode, responseDeserialize: decode } = methods.Authenticate;
    const deadline = Date.now() + this.#options.timeoutMs;
    return new Promise((resolve, reject) => {
      this.#client!.makeUnaryRequest(
        path,
        encode,
        decode,
        { name, password },
        { deadline },
        (error, reply) =>
          error === null || /not enabled/.test(error.details) ? resolve(reply?.token ?? '') : reject(error),
      );
    });
  }

  /** HTTP/2 pings would be too slow for this: etcd disconnects a client that sends more than one in 5 s. */
  #isHanging({ grpc, methods }: GrpcLibrary): Promise<boolean> {
    const { path, requestSerialize: encode, responseDeserialize: decode } = methods.Range;
    const body = { key: probeKey, serializable: true };
    const deadline = Date.now() + this.#silenceMs;
    return new Promise((resolve) => {
      this.#client!.makeUnaryRequest(path, encode, decode, body, { deadline }, (error) =>
        resolve(error?.code === grpc.status.DEADLINE_EXCEEDED),
      );
    });
  }

  #watch(library: GrpcLibrary, token: string): Promise<void> {
    const { grpc, methods } = library;
    const { path, requestSerialize, responseDeserialize } = methods.Watch;
    const metadata = new grpc.Metadata();
    if (token !== '') metadata.set('token', token);
    // Without this, a member that is cut off from the others would keep the watch open and silent.
    metadata.set('hasleader', 'true');
    const call = this.#client!.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, metadata);
    this.#call = call;
    return new Promise((resolve, reject) => {
      let state: 'opening' | 'open' | 'ended' = 'opening';
      const end = (reason: string): void => {
        const was = state;
        state = 'ended';
        clearTimeout(timer);
        clearTimeout(silence);
        call.cancel();
        if (was === 'opening') reject(new Error(reason));
        if (was === 'open' && !this.#isClosed) this.#inbox.disconnected(reason);
      };
      const timer = setTimeout(end, this.#options.timeoutMs, 'no reply in time');
      const silence = setTimeout(async () => {
        const revision = this.#nextRevision;
        const isHanging = state === 'open' && !this.#isClosed && (await this.#isHanging(library));
        if (isHanging && revision === this.#nextRevision) end('the etcd member stopped replying');
        else if (state !== 'ended') silence.refresh();
      }, this.#silenceMs).unref();
      call.on('error', ({ message }) => end(message));
      call.on('end', () => end('etcd ended the watch'));
      call.on('data', (reply: WatchReply) => {
        if (state === 'ended') return;
        silence.refresh();
        this.#read(reply);
        if (reply.canceled) end(reply.cancel_reason || 'etcd cancelled the watch');
        else if (reply.created) {
          state = 'open';
          clearTimeout(timer);
          resolve();
        }
      });
      const key = Buffer.from(`${this.#inbox.topic}.`);
      call.write({
        create_request: { key, range_end: endOfPrefix(key), start_revision: this.#nextRevision },
      });
    });
  }

  #read({ header, created, compact_revision = '0', events = [] }: WatchReply): void {
    if (created && this.#nextRevision === 0) this.#nextRevision = Number(header?.revision ?? 0) + 1;
    if (Number(compact_revision) > this.#nextRevision) {
      this.#nextRevision = Number(compact_revision);
      this.#inbox.discarded?.('etcd compacted revisions that the watch had not read');
    }
    for (const { kv: { value, mod_revision } = {} } of events) {
      this.#nextRevision = Number(mod_revision) + 1;
      if (value !== undefined) this.#inbox.received(value, 0, value.length);
    }
  }
}
