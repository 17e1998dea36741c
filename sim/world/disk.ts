import type { Disk, DiskDone, DiskWrite } from '../../server/core/disk.ts';
import { DiskError } from '../../server/core/disk.ts';
import { type CrashChooser, SimFile } from './disk-file.ts';

/** Decides how long a simulated disk operation takes. It must call `complete` once, later. */
export type ScheduleDisk = (
  kind: 'write' | 'sync' | 'remove',
  bytes: number,
  complete: () => void,
) => void;

/** Counters of a simulated disk's misbehaviour. They show whether an injected fault took effect. */
export interface DiskCounts {
  /** Number of operations that a stall has held up. */
  stalled: number;
  /** Number of writes that failed because the disk was full. */
  refused: number;
  /** Number of queries for free space while the capacity was limited. */
  spaceQueries: number;
  failedSyncs: number;
  /** Number of syncs that reported success without making anything durable. */
  lies: number;
  /** Number of files that had falsely synced writes at a power cut. */
  liesMet: number;
  /** Number of writes that were acknowledged, but were lost or misdirected. */
  lostWrites: number;
  /** Number of corrupt sectors that reads have touched. */
  damagedReads: number;
}

/** Returns a uniformly distributed 32-bit unsigned integer. */
export type RandomSource = () => number;

interface Operation {
  readonly kind: 'write' | 'sync' | 'remove';
  readonly name: string;
  readonly offset: number;
  readonly chunks: readonly Uint8Array[];
  readonly bytes: number;
  /**
   * For a sync: the sequence number of the last write that had completed when it was called. Else
   * 0.
   */
  readonly covers: number;
  readonly done: DiskDone;
}

/**
 * A lost or misdirected write that the log couldn't detect yet. It is performed after all if the
 * process ends in that state.
 */
interface Unnoticed {
  readonly operation: Operation;
  readonly write: number;
  /**
   * Number of syncs that have covered the write. The second belongs to a later flush, which makes
   * the loss detectable.
   */
  syncs: number;
}

/**
 * An in-memory disk with fault injection: power cuts, torn, lost and misdirected writes, failed or
 * lying syncs, bit flips, stalls and lack of space. It outlives the process that uses it, whose
 * operations never complete after `crash` or `kill`. The `schedule` callback decides how long
 * operations take.
 */
export class SimDisk implements Disk {
  readonly #schedule: ScheduleDisk;
  readonly #files = new Map<string, SimFile>();
  #queue: Operation[] = [];
  /** Sequence number of the last completed write. */
  #writes = 0;
  /** Number of completed operations. */
  #steps = 0;
  /**
   * Generation of the process that uses the disk. Operations of earlier generations never complete.
   */
  #process = 0;
  #failSyncs = 0;
  #failWrites = 0;
  #keptOfFailed = 0;
  #lost = false;
  #misdirected: { readonly name: string; readonly offset: number } | null = null;
  #sparesLast = false;
  #unnoticed: Unnoticed | null = null;
  #stalled = false;
  /** The completion that is held up while the disk is stalled, or null. */
  #due: (() => void) | null = null;
  readonly counts: DiskCounts = {
    stalled: 0,
    refused: 0,
    spaceQueries: 0,
    failedSyncs: 0,
    lies: 0,
    liesMet: 0,
    lostWrites: 0,
    damagedReads: 0,
  };
  /** If true, syncs succeed without making anything durable. */
  lies = false;
  /** Limit on the total size of all files. A write beyond it fails with ENOSPC. */
  capacityBytes = Number.POSITIVE_INFINITY;

  constructor(schedule: ScheduleDisk) {
    this.#schedule = schedule;
  }

  list(): string[] {
    return [...this.#files.keys()].sort();
  }

  /** Deletes all files. No process may be running. */
  removeAll(): void {
    this.#files.clear();
  }

  /** Replaces all files by copies of those on `older`. No process may be running. */
  restoreFrom(older: SimDisk): void {
    this.#files.clear();
    for (const [name, file] of older.#files) this.#files.set(name, file.fork());
  }

  size(name: string): number {
    return this.#files.get(name)?.size ?? 0;
  }

  /**
   * Returns a file's whole content without counting as a read, for choosing where to inject damage.
   * It is empty if the file is missing or has an unreadable sector.
   */
  peek(name: string): Uint8Array {
    return this.#files.get(name)?.read(0, Number.POSITIVE_INFINITY) ?? new Uint8Array(0);
  }

  read(name: string, offset: number, length: number): Uint8Array {
    const file = this.#files.get(name);
    if (file === undefined) return new Uint8Array(0);
    this.counts.damagedReads += file.damagedIn(offset, length);
    const bytes = file.read(offset, length);
    if (bytes === null) throw new DiskError('read', name, 'EIO: simulated');
    return bytes;
  }

  write(name: string, offset: number, chunks: readonly Uint8Array[], done: DiskDone): void {
    const bytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    this.#enqueue({ kind: 'write', name, offset, chunks, bytes, covers: 0, done });
  }

  sync(name: string, done: DiskDone): void {
    const covers = this.#writes;
    this.#enqueue({ kind: 'sync', name, offset: 0, chunks: [], bytes: 0, covers, done });
  }

  writeAndSync(name: string, writes: readonly DiskWrite[], done: DiskDone): void {
    let left = writes.length;
    let hasFailed = false;
    const written: DiskDone = (error) => {
      if (hasFailed) return;
      hasFailed = error !== null;
      left -= 1;
      if (hasFailed) done(error);
      else if (left === 0) this.sync(name, done);
    };
    for (const { offset, chunks } of writes) this.write(name, offset, chunks, written);
  }

  remove(name: string, done: DiskDone): void {
    this.#enqueue({ kind: 'remove', name, offset: 0, chunks: [], bytes: 0, covers: 0, done });
  }

  get steps(): number {
    return this.#steps;
  }

  /** The kind of the operation in progress, or `idle`. */
  get doing(): Operation['kind'] | 'idle' {
    return this.#queue[0]?.kind ?? 'idle';
  }

  /**
   * Makes the next `count` syncs fail. As on Linux, the data that they covered stays readable, but
   * no later sync makes it durable.
   */
  failSyncs(count: number): void {
    this.#failSyncs = count;
  }

  /** Makes the next `count` writes fail, each after writing its first `keptBytes` bytes. */
  failWrites(count: number, keptBytes = 0): void {
    this.#failWrites = count;
    this.#keptOfFailed = keptBytes;
  }

  /**
   * Makes the disk acknowledge the next write but drop it, though the file grows. With
   * `sparesLast`, the write happens after all if the process ends before a later flush, because no
   * log can distinguish a lost last flush from a torn one.
   */
  loseNextWrite(sparesLast = false): void {
    this.#lost = true;
    this.#sparesLast = sparesLast;
  }

  /**
   * Sends the next write to `offset` of file `name` instead of its target, though the target file
   * grows. With `sparesLast`, it also reaches its target if the process ends before a later flush.
   */
  misdirectNextWrite(name: string, offset: number, sparesLast = false): void {
    this.#misdirected = { name, offset };
    this.#sparesLast = sparesLast;
  }

  /** Stalls the disk: no operation completes until `resume`. */
  stall(): void {
    this.#stalled = true;
  }

  get isStalled(): boolean {
    return this.#stalled;
  }

  resume(): void {
    this.#stalled = false;
    const due = this.#due;
    this.#due = null;
    due?.();
  }

  /** Flips one bit, durably and silently. */
  flipBit(name: string, offset: number, bit: number): void {
    this.fileAt(name, offset).flipBit(offset, bit);
  }

  /** Makes reads of the sector at `offset` fail until it is rewritten. */
  makeUnreadable(name: string, offset: number): void {
    this.fileAt(name, offset).makeUnreadable(offset);
  }

  /**
   * Simulates the death of the process while the machine keeps running. Completed writes stay
   * readable, but those not synced are still not durable.
   */
  kill(random: RandomSource): void {
    this.killProcess((options) => random() % options);
  }

  /**
   * Simulates the death of the process, with `choose` deciding which prefix of the queued
   * operations was performed. Always choosing the last option performs all of them.
   */
  killProcess(choose: CrashChooser): void {
    for (const operation of this.#endProcess()) {
      if (choose(2, 'begun') === 0) break;
      if (operation.kind === 'remove') this.#files.delete(operation.name);
      if (operation.kind !== 'write') continue;
      const done = choose(2, 'done') === 1;
      this.#apply(operation, done ? operation.bytes : choose(operation.bytes + 1, 'part'));
      if (!done) break;
    }
  }

  /**
   * Simulates a power cut: every unsynced sector, file size and file name is randomly kept, lost or
   * torn.
   */
  crash(random: RandomSource): void {
    this.cutPower((options) => random() % options);
  }

  /** Simulates a power cut, in which `choose` decides what survives of the unsynced state. */
  cutPower(choose: CrashChooser): void {
    this.abandon();
    for (const name of this.list()) {
      if (this.#files.get(name)!.isLiedAbout) this.counts.liesMet += 1;
      if (!this.#files.get(name)!.cutPower(choose)) this.#files.delete(name);
    }
  }

  /**
   * Returns the number of distinct states that `cutPower` could leave on an idle disk, ignoring
   * torn sectors.
   */
  outcomes(): number {
    let product = 1;
    for (const file of this.#files.values()) product *= file.outcomes();
    return product;
  }

  /**
   * Returns an independent copy of the disk's current state. Operations that are queued now never
   * complete on the copy.
   */
  fork(schedule: ScheduleDisk): SimDisk {
    const disk = new SimDisk(schedule);
    for (const [name, file] of this.#files) disk.#files.set(name, file.fork());
    disk.#queue = [...this.#queue];
    disk.#writes = this.#writes;
    return disk;
  }

  /**
   * Ends the process, and turns its queued writes and removals into unsynced changes, because any
   * part of them may have been performed.
   */
  abandon(): void {
    for (const operation of this.#endProcess()) {
      if (operation.kind === 'write') this.#apply(operation, operation.bytes);
      const file = this.#files.get(operation.name);
      if (operation.kind === 'remove' && file !== undefined) file.maybeRemoved = true;
    }
  }

  #endProcess(): Operation[] {
    this.#process += 1;
    this.#due = null;
    this.#redoLostWrite();
    const queue = this.#queue;
    this.#queue = [];
    return queue;
  }

  #enqueue(operation: Operation): void {
    this.#queue.push(operation);
    if (this.#queue.length === 1) this.#start();
  }

  /** Starts the first queued operation. The disk performs one at a time. */
  #start(): void {
    const operation = this.#queue[0];
    if (operation === undefined) return;
    const process = this.#process;
    const complete = () => {
      if (process !== this.#process) return;
      if (this.#stalled) {
        this.counts.stalled += 1;
        this.#due = complete;
        return;
      }
      this.#queue.shift();
      this.#steps += 1;
      const error = this.#complete(operation);
      this.#start();
      operation.done(error);
    };
    this.#schedule(operation.kind, operation.bytes, complete);
  }

  #complete(operation: Operation): Error | null {
    const { kind, name } = operation;
    if (kind === 'write') return this.#write(operation);
    if (kind === 'sync') return this.#sync(operation);
    this.#files.delete(name);
    return null;
  }

  #write(operation: Operation): Error | null {
    const { name, offset, bytes } = operation;
    if (this.#failWrites > 0) {
      this.#failWrites -= 1;
      this.#apply(operation, Math.min(bytes, this.#keptOfFailed));
      return new DiskError('write', name, 'EIO: simulated');
    }
    const space = this.#sizeLimit(name) - offset;
    if (bytes > space && offset + bytes > this.size(name)) {
      if (space > 0) this.#apply(operation, space);
      this.counts.refused += 1;
      return new DiskError('write', name, 'ENOSPC: simulated');
    }
    if (this.#lost || this.#misdirected !== null) this.#loseWrite(operation);
    else this.#apply(operation, bytes);
    return null;
  }

  freeBytes(): number {
    if (this.capacityBytes !== Number.POSITIVE_INFINITY) this.counts.spaceQueries += 1;
    let free = this.capacityBytes;
    for (const file of this.#files.values()) free -= file.size;
    return Math.max(0, free);
  }

  /** Returns the size to which the file may grow within the disk's capacity. */
  #sizeLimit(name: string): number {
    if (this.capacityBytes === Number.POSITIVE_INFINITY) return this.capacityBytes;
    let left = this.capacityBytes;
    for (const [other, file] of this.#files) if (other !== name) left -= file.size;
    return left;
  }

  #loseWrite(operation: Operation): void {
    const { name, offset, bytes } = operation;
    const to = this.#misdirected;
    this.#lost = false;
    this.#misdirected = null;
    this.#writes += 1;
    this.counts.lostWrites += 1;
    this.#file(name).extend(this.#writes, offset + bytes);
    if (to !== null) {
      this.#apply({ ...operation, ...to }, bytes);
      this.#file(to.name).damage(to.offset, bytes);
    }
    this.#file(name).damage(offset, bytes);
    if (this.#sparesLast) {
      // Copy the buffers, because the caller reuses them once the write completes.
      const chunks = operation.chunks.map((chunk) => chunk.slice());
      this.#unnoticed = { operation: { ...operation, chunks }, write: this.#writes, syncs: 0 };
    }
    this.#sparesLast = false;
  }

  /**
   * Performs the lost write that is still undetectable, if there is one, and syncs it if a sync has
   * covered it.
   */
  #redoLostWrite(): void {
    if (this.#unnoticed === null) return;
    const { operation, write, syncs } = this.#unnoticed;
    const { name, offset, chunks, bytes } = operation;
    this.#unnoticed = null;
    const file = this.#files.get(name);
    file?.write(write, offset, chunks, bytes);
    if (syncs > 0) file?.sync(write);
  }

  #apply(operation: Operation, bytes: number): void {
    const { name, offset, chunks } = operation;
    if (overlaps(this.#unnoticed?.operation, operation)) this.#unnoticed = null;
    this.#writes += 1;
    this.#file(name).write(this.#writes, offset, chunks, bytes);
  }

  #sync(operation: Operation): Error | null {
    const { name, covers } = operation;
    const file = this.#files.get(name);
    if (file === undefined) return new DiskError('sync', name, 'no such file');
    if (this.#failSyncs > 0) {
      this.#failSyncs -= 1;
      this.counts.failedSyncs += 1;
      file.failSync(covers);
      return new DiskError('sync', name, 'EIO: simulated');
    }
    if (this.lies) {
      this.counts.lies += 1;
      file.lie(covers);
    } else file.sync(covers);
    this.#notice(name, covers);
    return null;
  }

  #notice(name: string, covers: number): void {
    const last = this.#unnoticed;
    if (last === null || last.operation.name !== name || covers < last.write) return;
    last.syncs += 1;
    if (last.syncs === 2) this.#unnoticed = null;
  }

  /** Returns a file for injecting damage at `offset`. Throws if it has no such byte. */
  fileAt(name: string, offset: number): SimFile {
    const file = this.#files.get(name);
    if (file === undefined || offset >= file.size) throw new Error(`no byte ${offset} in ${name}`);
    return file;
  }

  #file(name: string): SimFile {
    let file = this.#files.get(name);
    if (file === undefined) {
      file = new SimFile();
      this.#files.set(name, file);
    }
    return file;
  }
}

function overlaps(a: Operation | undefined, b: Operation): boolean {
  if (a === undefined || a.name !== b.name) return false;
  return a.offset < b.offset + b.bytes && b.offset < a.offset + a.bytes;
}
