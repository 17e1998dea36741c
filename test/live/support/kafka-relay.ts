import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import type { Defer } from './defer.ts';
import type { Kafka } from './kafka.ts';

/** These are the keys that Kafka's protocol gives the requests of a transaction. */
export const Request = { produce: 0, addPartitions: 24, endTransaction: 26 } as const;

const [FETCH, LIST_OFFSETS, API_VERSIONS] = [1, 2, 18];
const READS = [FETCH, LIST_OFFSETS];

/** With `unanswered` the broker does what was asked. With `late` it gets the request later. */
export type RelayFault = 'lost' | 'unanswered' | 'late';

/** Stands between a feed and the broker, to break a chosen request or give old answers. */
export class KafkaRelay {
  readonly address: string;
  readonly #brokerPort: number;
  readonly #sockets = new Set<Socket>();
  #next: { key: number; mishap: RelayFault } | null = null;
  #late: Buffer | null = null;
  /** The last answer to each read, by the request without its correlation id. */
  readonly #answers = new Map<string, Buffer>();
  /** Reads get the answers that they got before, as from a deposed leader. Writes get through. */
  isStale = false;
  /** The broker seems to know no later version of Fetch, as an older release would. */
  fetchVersionMax: number | null = null;
  readonly fetchVersions = new Set<number>();

  static async start(defer: Defer, kafka: Kafka): Promise<KafkaRelay> {
    const relay = new KafkaRelay(kafka);
    const server = createServer((client) => relay.#serve(client));
    await once(server.listen(kafka.ports.relay, '127.0.0.1'), 'listening');
    defer(() => {
      server.close();
      for (const socket of relay.#sockets) socket.destroy();
    });
    return relay;
  }

  private constructor({ ports }: Kafka) {
    this.address = `127.0.0.1:${ports.relay}`;
    this.#brokerPort = ports.RELAYED;
  }

  breakAt(key: number, mishap: RelayFault): void {
    this.#next = { key, mishap };
  }

  /** Gives the broker the request that was late, and waits for its answer. */
  async deliverLate(): Promise<void> {
    await this.#ask(this.#late!);
  }

  #serve(client: Socket): void {
    const broker = this.#connect();
    this.#keep(client);
    client.on('close', () => broker.destroy());
    broker.on('close', () => client.destroy());
    const reads = new Map<number, string>();
    const askedForVersions = new Set<number>();
    onFrames(broker, (answer) => {
      if (this.fetchVersionMax !== null && askedForVersions.has(answer.readInt32BE(4)))
        limitVersion(answer, FETCH, this.fetchVersionMax);
      const read = reads.get(answer.readInt32BE(4));
      if (read !== undefined) this.#answers.set(read, answer);
      client.write(answer);
    });
    onFrames(client, (request) => {
      const key = request.readInt16BE(4);
      if (key === this.#next?.key) return void this.#break(client, request, this.#next.mishap);
      if (key === API_VERSIONS) askedForVersions.add(request.readInt32BE(8));
      if (key === FETCH) this.fetchVersions.add(request.readInt16BE(6));
      if (READS.includes(key)) {
        const read = `${key} ${request.toString('hex', 12)}`;
        const old = this.#answers.get(read);
        if (!this.isStale) reads.set(request.readInt32BE(8), read);
        else if (old !== undefined) {
          const id = request.subarray(8, 12);
          return void client.write(Buffer.concat([old.subarray(0, 4), id, old.subarray(8)]));
        }
      }
      broker.write(request);
    });
  }

  async #break(client: Socket, request: Buffer, mishap: RelayFault): Promise<void> {
    this.#next = null;
    if (mishap === 'late') this.#late = request;
    if (mishap === 'unanswered') await this.#ask(request);
    client.destroy();
  }

  async #ask(request: Buffer): Promise<void> {
    const broker = this.#connect();
    broker.write(request);
    await once(broker, 'data');
    broker.destroy();
  }

  #connect(): Socket {
    return this.#keep(connect(this.#brokerPort, '127.0.0.1'));
  }

  #keep(socket: Socket): Socket {
    this.#sockets.add(socket);
    socket.setNoDelay().on('error', () => {});
    return socket.on('close', () => this.#sockets.delete(socket));
  }
}

/** In ApiVersions 3 each entry has a key, its first and last version, and a byte for no tags. */
function limitVersion(answer: Buffer, key: number, versionMax: number): void {
  for (let at = 11; at + 7 <= answer.length; at += 7) {
    if (answer.readInt16BE(at) === key) return void answer.writeInt16BE(versionMax, at + 4);
  }
}

/** Each request and answer begins with its length. */
function onFrames(socket: Socket, take: (frame: Buffer) => void): void {
  let bytes = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    bytes = Buffer.concat([bytes, chunk]);
    while (bytes.length >= 4 && bytes.length >= 4 + bytes.readInt32BE(0)) {
      const frame = bytes.subarray(0, 4 + bytes.readInt32BE(0));
      bytes = bytes.subarray(frame.length);
      take(frame);
    }
  });
}
