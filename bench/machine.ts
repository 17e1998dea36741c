import { getHeapStatistics } from 'node:v8';
import { EntryBuilder, unitInitSubBatch } from '../ledger/entry-builder.ts';
import { EVENTS_PER_REQUEST_MAX, SLOT_COUNT } from '../ledger/layout.ts';
import { Machine } from '../ledger/machine/machine.ts';
import { emptyImage } from '../ledger/write-batch.ts';
import { MachineLoad } from './machine-load.ts';
import { threadCpuMs } from './usage.ts';

export interface MachineBenchOptions {
  readonly accounts: number;
  /** Number of timed batches of 8,190 transfers, for each of the two workloads. */
  readonly batches: number;
  /**
   * Number of accounts, and then of transfers, to which a new state machine grows while its longest
   * pause is measured.
   */
  readonly growTo: number;
  readonly progress: (text: string) => void;
}

export interface MachineBenchReport {
  /** Ordinary transfers applied per second of this thread's CPU time. */
  readonly plain_per_second: number;
  readonly mixed_per_second: number;
  readonly garbage_bytes_per_transfer: number;
  readonly bytes_per_account: number;
  /**
   * Longest CPU time to apply a batch of 1,024 while the account and transfer tables grew from
   * empty.
   */
  readonly longest_pause_ms: number;
  /**
   * CPU time per transfer for the state machine's side of a write-back: building the write batch
   * and releasing its rows. Nothing is written to SQLite.
   */
  readonly fold_us_per_transfer: number;
}

const UNIT = 1;
/**
 * Maximum number of transfers cached in memory. Equals the servers' default for
 * `residentTransfersMax`.
 */
const RESIDENT_TRANSFERS_MAX = 131_072;
const ID_FILTER = { bytesMax: () => 64 << 20, windowIds: 65_536 };
/** Untimed batches at the start, during which V8 may still be compiling. */
const WARM_UP_BATCHES = 40;
const BATCHES_PER_WRITE_BACK = 4;
const GROWTH_EVENTS = 1_024;

/**
 * Microbenchmark of the ledger's state machine: applies generated log entries on this thread,
 * without Raft, network or disk.
 */
export function benchMachine(options: MachineBenchOptions): MachineBenchReport {
  const { accounts, batches, growTo, progress } = options;
  progress('plain transfers');
  const plain = new LoadedMachine(accounts, false);
  plain.measure(WARM_UP_BATCHES, (load) => load.plain());
  const plainResult = plain.measure(batches, (load) => load.plain());
  const bytesPerAccount = plain.accountBytes / accounts;
  progress('a mix of two-phase transfers, chains and limits');
  const mixed = new LoadedMachine(accounts, true);
  mixed.measure(WARM_UP_BATCHES, (load) => load.mixed());
  const mixedResult = mixed.measure(batches, (load) => load.mixed());
  progress('growth');
  return {
    plain_per_second: plainResult.perSecond,
    mixed_per_second: mixedResult.perSecond,
    garbage_bytes_per_transfer: Math.max(plainResult.garbageBytes, mixedResult.garbageBytes),
    bytes_per_account: Math.round(bytesPerAccount),
    longest_pause_ms: longestPauseMs(growTo),
    fold_us_per_transfer: plainResult.writeBackUs,
  };
}

interface Measured {
  readonly perSecond: number;
  readonly garbageBytes: number;
  readonly writeBackUs: number;
}

/** A ledger state machine that is loaded with accounts, and its load generator. */
class LoadedMachine {
  readonly #machine: Machine;
  readonly #load = new MachineLoad();
  readonly accountBytes: number;
  #index = 0;

  constructor(accounts: number, limits: boolean) {
    const options = {
      unit: UNIT,
      residentTransfersMax: RESIDENT_TRANSFERS_MAX,
      idFilter: ID_FILTER,
      hashSeed: 7,
    };
    this.#machine = Machine.load(options, emptyImage(UNIT));
    this.apply(initEntry());
    const bytesBefore = this.#machine.residentBytes;
    for (let made = 0; made < accounts; made += EVENTS_PER_REQUEST_MAX) {
      const count = Math.min(EVENTS_PER_REQUEST_MAX, accounts - made);
      this.apply(this.#load.accounts(count, limits));
      this.#writeBack();
    }
    this.accountBytes = this.#machine.residentBytes - bytesBefore;
    if (limits) this.#fund(accounts);
  }

  /**
   * Times `apply` and the write-back separately. Batches are generated four at a time, outside the
   * timed sections.
   */
  measure(batches: number, make: (load: MachineLoad) => Uint32Array): Measured {
    let applyMs = 0;
    let writeBackMs = 0;
    let garbageBytes = 0;
    for (let done = 0; done < batches; done += BATCHES_PER_WRITE_BACK) {
      const payloads = Array.from({ length: BATCHES_PER_WRITE_BACK }, () => make(this.#load));
      const allocated = getHeapStatistics().total_allocated_bytes;
      const startMs = threadCpuMs();
      for (const payload of payloads) this.apply(payload);
      applyMs += threadCpuMs() - startMs;
      garbageBytes += getHeapStatistics().total_allocated_bytes - allocated;
      const writeBackStartMs = threadCpuMs();
      this.#writeBack();
      writeBackMs += threadCpuMs() - writeBackStartMs;
    }
    const transfers =
      Math.ceil(batches / BATCHES_PER_WRITE_BACK) * BATCHES_PER_WRITE_BACK * EVENTS_PER_REQUEST_MAX;
    return {
      perSecond: Math.round((transfers / applyMs) * 1_000),
      garbageBytes: Math.round((garbageBytes / transfers) * 10) / 10,
      writeBackUs: Math.round((writeBackMs / transfers) * 1_000_000) / 1_000,
    };
  }

  apply(payload: Uint32Array): void {
    this.#index += 1;
    const { ids, timestamps } = this.#machine.missing(payload);
    if (ids.length + timestamps.length > 0)
      throw new Error('the load has ids that only books could settle');
    this.#machine.apply(this.#index, 1, payload, [], []);
  }

  #fund(accounts: number): void {
    for (let first = 2; first <= accounts; first += EVENTS_PER_REQUEST_MAX) {
      this.apply(this.#load.funds(first, Math.min(EVENTS_PER_REQUEST_MAX, accounts - first + 1)));
      this.#writeBack();
    }
  }

  #writeBack(): void {
    const writeBatch = this.#machine.takeWriteBatch();
    if (writeBatch !== null) this.#machine.writtenBack(writeBatch.throughIndex);
  }
}

/**
 * Returns the longest CPU time of one batch while a new state machine grows to `growTo` accounts,
 * and then to as many transfers that are not written back. Batches are small, so that a long pause
 * stands out.
 */
function longestPauseMs(growTo: number): number {
  const run = new LoadedMachine(0, false);
  const load = new MachineLoad();
  let longestMs = 0;
  const grow = (make: (count: number) => Uint32Array) => {
    for (let made = 0; made < growTo; made += GROWTH_EVENTS) {
      const payload = make(GROWTH_EVENTS);
      const startMs = threadCpuMs();
      run.apply(payload);
      longestMs = Math.max(longestMs, threadCpuMs() - startMs);
    }
  };
  grow((count) => load.accounts(count, false));
  grow((count) => load.plain(count));
  return Math.round(longestMs * 100) / 100;
}

function initEntry(): Uint32Array {
  const builder = new EntryBuilder();
  builder.add(unitInitSubBatch(UNIT, new Uint16Array(SLOT_COUNT).fill(UNIT)));
  return new Uint32Array(builder.finish(1n).buffer);
}
