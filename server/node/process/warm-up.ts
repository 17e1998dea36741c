import { setImmediate as nextIteration } from 'node:timers/promises';
import { AccountWord, RECORD_WORDS, ResultWord, TransferWord } from '../../../ledger/layout.ts';
import { CREATED } from '../../../ledger/status.ts';
import { emptyImage } from '../../../ledger/write-batch.ts';
import type { Books } from '../../core/books/books.ts';
import type { Disk, DiskDone } from '../../core/disk.ts';
import type { GatewayDone } from '../../core/gateway/api.ts';
import { RELEASE } from '../../core/release.ts';
import type { Environment } from '../../core/server/environment.ts';
import { Server, type ServerOptions } from '../../core/server/server.ts';
import { FrameDecoder } from '../peers/decode-frame.ts';
import { encodeFrame } from '../peers/encode-frame.ts';

// JIT warm-up. V8 interprets a function for its first few hundred calls, which take seconds at
// everyday rates. So while a server waits for its first request, it books transfers in a scratch
// cluster in memory.

export const WARM_UP_TRANSFERS = 600;
/** Number of ticks without a response after which the JIT warm-up is abandoned. */
const TICKS_MAX = 1_000;
const ACCOUNTS = 16;
const LEDGER = 1;
const IDS = [1, 2];
const TOPOLOGY = {
  zones: IDS.map((id) => ({ name: `zone-${id}`, city: 'city', leaderWeight: 1 })),
  servers: IDS.map((id) => ({ id, zone: `zone-${id}` })),
  ledgers: [{ ledger: LEDGER, currency: 'XXX', scale: 0 }],
  units: 2,
};

const OPTIONS: Omit<ServerOptions, 'self' | 'zone'> = {
  clusterId: '0'.repeat(32),
  topology: TOPOLOGY,
  founders: IDS,
  release: RELEASE,
  tickMs: 5,
  heartbeatMs: 50,
  voteRefusalMs: 100,
  stallMs: 1_000,
  candidacyCityMs: { min: 110, max: 200 },
  candidacyRemoteMs: { min: 110, max: 200 },
  shrinkAfterMs: 60_000,
  segmentBytes: 64 << 20,
  logCacheBytes: 64 << 20,
  logKeepBytes: 64 << 20,
  diskReserveBytes: 0,
  residentTransfersMax: 4 * WARM_UP_TRANSFERS,
};

/**
 * Books transfers in an in-memory cluster while `isWanted` returns true, so that V8 compiles the
 * hot paths. It yields to the event loop between ticks. Resolves to the number of transfers booked.
 */
export async function warmUp(isWanted: () => boolean): Promise<number> {
  const cluster = new ScratchCluster();
  const accounts = new Uint32Array(ACCOUNTS * RECORD_WORDS);
  for (let i = 0; i < ACCOUNTS; i += 1) {
    accounts[i * RECORD_WORDS + AccountWord.id] = i + 1;
    accounts[i * RECORD_WORDS + AccountWord.ledger] = LEDGER;
    accounts[i * RECORD_WORDS + AccountWord.codeAndFlags] = 1;
  }
  const [first] = cluster.servers;
  const book = async (send: (done: GatewayDone) => void): Promise<boolean> => {
    let status: number | undefined;
    send((_error, results) => {
      status = results[ResultWord.status] ?? 0;
    });
    for (let ticks = 0; status === undefined && ticks < TICKS_MAX && isWanted(); ticks += 1) {
      cluster.run();
      await nextIteration();
    }
    return status === CREATED;
  };
  if (!(await book((done) => first!.gateway.createAccounts(accounts, ACCOUNTS, done)))) return 0;
  for (let booked = 0; booked < WARM_UP_TRANSFERS; booked += 1) {
    const { gateway } = cluster.servers[booked % IDS.length]!;
    const transfer = transferOf(booked + 1);
    if (!(await book((done) => gateway.createTransfers(transfer, 1, false, done)))) return booked;
  }
  return WARM_UP_TRANSFERS;
}

function transferOf(number: number): Uint32Array {
  const record = new Uint32Array(RECORD_WORDS);
  const debit = number % ACCOUNTS;
  record[TransferWord.id] = number;
  record[TransferWord.debitAccountId] = 1 + debit;
  record[TransferWord.creditAccountId] = 1 + ((debit + 1 + (number % (ACCOUNTS - 1))) % ACCOUNTS);
  record[TransferWord.amount] = 1;
  record[TransferWord.ledger] = LEDGER;
  record[TransferWord.codeAndFlags] = 1;
  return record;
}

/**
 * A cluster of 2 server cores for the JIT warm-up, with a virtual clock and no files, sockets or
 * timers.
 */
class ScratchCluster {
  readonly servers: readonly Server[];
  /** Message deliveries and disk completions that are waiting to run. */
  #inputs: (() => void)[] = [];
  #nowMs = 0;

  constructor() {
    this.servers = TOPOLOGY.servers.map(
      ({ id, zone }) => new Server({ ...OPTIONS, self: id, zone }, this.#environment(id)),
    );
  }

  /** Advances the clock by one tick, and runs the servers until no input is left. */
  run(): void {
    this.#nowMs += OPTIONS.tickMs;
    for (const server of this.servers) server.tick();
    do {
      for (const input of this.#inputs.splice(0)) input();
      for (const server of this.servers) server.runIteration();
    } while (this.#inputs.length > 0);
  }

  #environment(self: number): Environment {
    const later = (done: DiskDone): void => void this.#inputs.push(() => done(null));
    const disk: Disk = {
      list: () => [],
      size: () => 0,
      read: () => new Uint8Array(0),
      write: (_name, _offset, _chunks, done) => later(done),
      writeAndSync: (_name, _writes, done) => later(done),
      sync: (_name, done) => later(done),
      remove: (_name, done) => later(done),
      freeBytes: () => Number.MAX_SAFE_INTEGER,
    };
    const decoder = new FrameDecoder(self, IDS.find((id) => id !== self)!);
    return {
      disk,
      clock: {
        monotonicMs: () => this.#nowMs,
        wallNs: () => BigInt(Date.now()) * 1_000_000n,
      },
      random: () => Math.floor(Math.random() * 2 ** 32),
      randomWords: (count) => new Uint32Array(count),
      epoch: self,
      openBooks: emptyBooks,
      hasBooks: () => false,
      removeBooks: (_unit, done) => later(done),
      send: (to, message) => {
        const [decoded] = decoder.decode(encodeFrame([message]));
        this.#inputs.push(() => this.servers[to - 1]!.receive(self, decoded!));
      },
      wake: () => {},
      log: () => {},
      fatal: (error) => {
        throw error;
      },
    };
  }
}

/**
 * Returns a stub of a unit's SQLite books that never completes a commit, so that all rows stay in
 * memory and none is read from it.
 */
function emptyBooks(unit: number): Books {
  const books: Partial<Books> = {
    load: () => emptyImage(unit),
    allocateRows: (words) => new Uint32Array(words),
    commit: () => {},
    index: () => 0,
    erasedIndex: 0,
    archivedIndex: 0,
    isLocked: false,
    corruption: null,
    hasBuild: false,
  };
  return books as Books;
}
