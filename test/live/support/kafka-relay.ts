import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import type { Defer } from './defer.ts';
import type { Kafka } from './kafka.ts';

/** These are the keys that Kafka's protocol gives the requests of a transaction. */
export const Request = { produce: 0, addPartitions: 24, endTransaction: 26 } as const;

/** With `unanswered` the broker does what was asked. With `late` it gets the request later. */
export type Mishap = 'lost' | 'unanswered' | 'late';

/** Stands between a feed and the broker, and breaks the connection at a chosen request. */
export class KafkaRelay {
  readonly address: string;
  readonly #brokerPort: number;
  readonly #sockets = new Set<Socket>();
  #next: { key: number; mishap: Mishap } | null = null;
  #late: Buffer | null = null;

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

  breakAt(key: number, mishap: Mishap): void {
    this.#next = { key, mishap };
  }

  /** Gives the broker the request that was late, and waits for its answer. */
  async deliverLate(): Promise<void> {
    await this.#ask(this.#late!);
  }

  #serve(client: Socket): void {
    const broker = this.#connect();
    this.#keep(client);
    broker.pipe(client);
    client.on('close', () => broker.destroy());
    let bytes = Buffer.alloc(0);
    client.on('data', (chunk: Buffer) => {
      bytes = Buffer.concat([bytes, chunk]);
      while (bytes.length >= 4 && bytes.length >= 4 + bytes.readInt32BE(0)) {
        const request = bytes.subarray(0, 4 + bytes.readInt32BE(0));
        bytes = bytes.subarray(request.length);
        if (request.readInt16BE(4) !== this.#next?.key) broker.write(request);
        else void this.#break(client, request, this.#next.mishap);
      }
    });
  }

  async #break(client: Socket, request: Buffer, mishap: Mishap): Promise<void> {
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
