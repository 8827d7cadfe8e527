// The requests and replies of etcd's v3 API, as far as the driver uses them, and the interface of the two ways to
// send them. Field names are those of etcd's own definitions.
import type { DriverOptions } from '../../bench/config/driver.js';
import type { Failed } from '../key-value.js';
import type { SecureOptions } from '../wire/login.js';

export type EtcdMethod = 'Range' | 'Put' | 'DeleteRange' | 'Txn' | 'Authenticate';

export interface EtcdRequest {
  readonly method: EtcdMethod;
  /** Keys and values are Buffers. */
  readonly body: object;
  readonly timeoutMs: number;
}

/** Fields that are empty or zero are omitted, and 64-bit integers are decimal strings. */
export interface EtcdReply {
  /** The revision of the whole store at the time of the reply. */
  header?: { revision?: string };
  kvs?: { key?: Buffer; value?: Buffer; mod_revision?: string }[];
  /** Whether the comparison of a transaction held, and the replies to the requests that it ran. */
  succeeded?: boolean;
  responses?: { response_range?: EtcdReply }[];
  /** The number of keys in the range. */
  count?: string;
  deleted?: string;
  token?: string;
}

/** One worker's way to the members. It sends each request once. */
export interface EtcdTransport {
  /** `token` is empty if the request needs none. A failure's code is `http_STATUS` if the member answered. */
  send(member: number, request: EtcdRequest, token: string): Promise<EtcdReply | Failed>;
  /** Cancels the request in flight. */
  cancel(): void;
  close(): Promise<void>;
}

/** Creates the transports of a load thread, which may share their connections. */
export interface EtcdTransports {
  open(): EtcdTransport;
  close(): void;
}

export interface TransportOptions {
  readonly options: DriverOptions;
  readonly secure: SecureOptions | undefined;
}

/** Gives one code to errors whose gRPC code depends on etcd's version, or on whose timer fired first. */
export function withUniformCode(failure: Failed): Failed {
  const { message = '' } = failure;
  if (/context deadline exceeded|etcdserver: request timed out/.test(message))
    return { ...failure, code: 'timeout', definite: false };
  if (/rpc not supported for learner/.test(message)) return { ...failure, code: 'http_503', definite: true };
  if (/invalid auth token|auth store is old/.test(message)) return { ...failure, code: 'http_401' };
  return failure;
}

const grpc = { invalidArgument: 3, permissionDenied: 7, resourceExhausted: 8, unauthenticated: 16 };

/**
 * Whether the error proves that the request had no effect. This uses the gRPC code, because the corresponding
 * HTTP status varies between versions of the gateway.
 */
export function isDefiniteGrpcError(code: number, text: string): boolean {
  // "database space exceeded" also has this code, but is not definite: etcd applies the write that exceeds
  // the quota before it reports the error.
  if (code === grpc.resourceExhausted) return /too many requests|larger than max/.test(text);
  return code === grpc.invalidArgument || code === grpc.permissionDenied || code === grpc.unauthenticated;
}
