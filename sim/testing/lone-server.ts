import type { PeerMessage, RaftMessage } from '../../server/core/peers/messages.ts';
import { Server } from '../../server/core/server/server.ts';
import { SimulatedBooks } from '../books/books.ts';
import { SimDisk } from '../world/disk.ts';
import { serverOptions } from '../world/world.ts';

type Message = RaftMessage['message'];

const ZONE = { name: 'hz1', city: 'hz', leaderWeight: 1 };

/**
 * Server 1 of a cluster of 3, run in isolation. The test sends the peers' messages, and decides
 * when disk operations complete.
 */
export class LoneServer {
  readonly sent: PeerMessage[] = [];
  readonly disk: SimDisk;
  /** The fatal error with which the server has asked to end its process, or null. */
  failure: Error | null = null;
  /** Number of disk syncs so far, over all processes. */
  syncs = 0;
  /** Number of the sync that fails, counted from 1. With 0 none fails. */
  failingSync = 0;
  readonly #pending: (() => void)[] = [];
  #server: Server;

  constructor() {
    this.disk = new SimDisk((kind, _bytes, done) => {
      if (kind === 'sync' && ++this.syncs === this.failingSync) this.disk.failSyncs(1);
      this.#pending.push(done);
    });
    this.#server = this.#open();
  }

  #open(): Server {
    const topology = {
      zones: [ZONE],
      servers: [1, 2, 3].map((id) => ({ id, zone: ZONE.name })),
      ledgers: [],
      units: 1,
    };
    return new Server(serverOptions(1, ZONE.name, topology), {
      disk: this.disk,
      clock: { monotonicMs: () => 0, wallNs: () => 0n },
      random: () => 0,
      randomWords: (count) => new Uint32Array(count),
      epoch: 1,
      hasBooks: () => false,
      removeBooks: () => {
        throw new Error('a lone server keeps all its units');
      },
      openBooks: (unit) => new SimulatedBooks(unit, () => {}),
      send: (_to, message) => this.sent.push(message),
      wake: () => {},
      log: () => {},
      fatal: (error) => {
        this.failure = error;
        this.#server.stop();
      },
    });
  }

  receive(message: Message): void {
    this.#server.receive(message.from, { type: 'raft', unit: 1, message });
    if (this.failure === null) this.#server.runIteration();
  }

  /** Returns the Raft messages of one type that the server has sent. */
  sentOfType<T extends Message['type']>(type: T): Extract<Message, { type: T }>[] {
    return this.sent
      .flatMap((peer) => (peer.type === 'raft' ? [peer.message] : []))
      .filter((message): message is Extract<Message, { type: T }> => message.type === type);
  }

  /** Completes all pending disk operations, including those that they trigger. */
  sync(): void {
    for (let done = this.#pending.shift(); done !== undefined; done = this.#pending.shift()) {
      done();
      if (this.failure === null) this.#server.runIteration();
    }
  }

  /** Kills the process and starts a new one. Unsynced writes stay in the page cache. */
  kill(): void {
    this.#server.stop();
    this.failure = null;
    this.disk.killProcess((options) => options - 1);
    this.#pending.length = 0;
    this.#server = this.#open();
  }

  /** Cuts the power, which loses every unsynced sector, and starts a new process. */
  crash(): void {
    this.#server.stop();
    this.#pending.length = 0;
    this.failure = null;
    this.disk.failSyncs(0);
    this.disk.crash(() => 0);
    this.#server = this.#open();
    this.sync();
  }
}
