import { getHeapStatistics } from 'node:v8';
import { EntryBuilder, unitInitSubBatch } from '../ledger/entry-builder.ts';
import { EVENTS_PER_REQUEST_MAX, SLOT_COUNT } from '../ledger/layout.ts';
import { Machine } from '../ledger/machine/machine.ts';
import { emptyImage } from '../ledger/write-batch.ts';
import { MachineLoad } from './machine-load.ts';
import { threadCpuMs } from './usage.ts';

export interface MachineBenchOptions {
  readonly accounts: number;
  /** This many batches of 8,190 transfers are timed of each kind. */
  readonly batches: number;
  /** The growth is measured up to so many accounts. */
  readonly growTo: number;
  readonly progress: (text: string) => void;
}

export interface MachineBenchReport {
  /** Transfers a second of one core. */
  readonly plain_per_second: number;
  readonly mixed_per_second: number;
  readonly garbage_bytes_per_transfer: number;
  readonly bytes_per_account: number;
  /** The longest time that a batch of 1,024 took while accounts and ids grew from nothing. */
  readonly longest_pause_ms: number;
  /** The time a transfer takes on the same thread to hand its rows to the books and forget them. */
  readonly fold_us_per_transfer: number;
}

const UNIT = 1;
/** The servers' default, which docs/reference/configuration.md tells under residentTransfers. */
const RESIDENT_TRANSFERS_MAX = 131_072;
const ID_FILTER = { bytesMax: 64 << 20, windowIds: 65_536 };
/** The compiler may still be at work on the code during so many batches. */
const WARM_UP_BATCHES = 40;
const BATCHES_PER_WRITE_BACK = 4;
const GROWTH_EVENTS = 1_024;

/** Measures how fast the ledger machine applies entries, alone, on this thread. */
export function benchMachine(options: MachineBenchOptions): MachineBenchReport {
  const { accounts, batches, growTo, progress } = options;
  progress('plain transfers');
  const plain = new Run(accounts, false);
  plain.measure(WARM_UP_BATCHES, (load) => load.plain());
  const plainResult = plain.measure(batches, (load) => load.plain());
  const bytesPerAccount = plain.accountBytes / accounts;
  progress('a mix of two-phase transfers, chains and limits');
  const mixed = new Run(accounts, true);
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

/** A machine with its accounts. */
class Run {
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
      this.#fold();
    }
    this.accountBytes = this.#machine.residentBytes - bytesBefore;
    if (limits) this.#fund(accounts);
  }

  /** Times `apply` alone, for batches that are made some at a time before. */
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
      this.#fold();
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
      this.#fold();
    }
  }

  #fold(): void {
    const writeBatch = this.#machine.takeWriteBatch();
    if (writeBatch !== null) this.#machine.writtenBack(writeBatch.throughIndex);
  }
}

/**
 * Finds the longest time that a batch takes while a new machine grows to so many accounts, and then
 * to as many transfers that the books have not taken yet. The batches are small, so that what stops
 * the machine for long shows.
 */
function longestPauseMs(growTo: number): number {
  const run = new Run(0, false);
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
