// Consumers that watch keys of a NATS KV bucket, each on its own connection. The client library reconnects and resumes a
// watch by itself.
import type { KV } from '@nats-io/kv';
import type { NatsConnection } from '@nats-io/transport-node';
import type { Consumer, DeliveryMechanism, DriverOptions, Inbox } from '../../bench/config/driver.js';

export interface OpenBucket {
  readonly bucket: KV;
  readonly connection: NatsConnection;
}

interface NatsAccess {
  open(workerId: number, options: DriverOptions): Promise<OpenBucket>;
  nameOf(key: Buffer): string;
}

export function natsWatch(access: NatsAccess): DeliveryMechanism {
  return {
    topicNoun: 'key prefix',
    // A bucket keeps a limited history of each key, by default only the latest value.
    promises: { audience: 'every', times: 'latest' },
    consumer: (options, inbox) => watcher(access, options, inbox),
  };
}

function watcher({ open, nameOf }: NatsAccess, options: DriverOptions, inbox: Inbox): Consumer {
  let opened: OpenBucket | undefined;
  let stop: (() => void) | undefined;
  let isClosed = false;
  const reportDisconnects = async (connection: NatsConnection): Promise<void> => {
    for await (const { type } of connection.status())
      if (type === 'disconnect' && !isClosed) inbox.disconnected('the connection to NATS was lost');
  };
  return {
    async subscribe() {
      if (opened !== undefined) return;
      opened = await open(inbox.workerId, options);
      if (isClosed) return opened.connection.close();
      void reportDisconnects(opened.connection);
      const entries = await opened.bucket.watch({ key: `${nameOf(Buffer.from(inbox.topic))}.*` });
      stop = () => entries.stop();
      const read = async (): Promise<void> => {
        for await (const { operation, value } of entries)
          if (operation === 'PUT')
            inbox.received(Buffer.from(value.buffer, value.byteOffset, value.length), 0, value.length);
      };
      read().catch(({ message }: Error) => isClosed || inbox.disconnected(message));
    },
    async close() {
      isClosed = true;
      stop?.();
      await opened?.connection.close();
    },
  };
}
