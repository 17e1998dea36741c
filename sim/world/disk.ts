import type { Disk, DiskDone, DiskWrite } from '../../server/core/disk.ts';
import { DiskError } from '../../server/core/disk.ts';
import { type Choose, SimFile } from './disk-file.ts';

/** The world completes an operation later, by calling `complete` once. */
export type ScheduleDisk = (
  kind: 'write' | 'sync' | 'remove',
  bytes: number,
  complete: () => void,
) => void;

/** Counts tell what a disk has done wrong so far. */
export interface DiskCounts {
  /** The disk stood still under so many operations. */
  stalled: number;
  /**
   * Counts writes that were refused for want of room, and how often somebody asked for the room
   * while it was bounded.
   */
  refused: number;
  roomAsked: number;
  failedSyncs: number;
  /**
   * Counts syncs that succeeded and made nothing durable, and files with such bytes when the power
   * went.
   */
  lies: number;
  liesMet: number;
  /** Counts writes that were acknowledged and never happened, or happened elsewhere. */
  astray: number;
  /** Counts reads of sectors that hold something else than was written last. */
  damagedReads: number;
}

/** Numbers are uniform u32. */
export type Random = () => number;

interface Operation {
  readonly kind: 'write' | 'sync' | 'remove';
  readonly name: string;
  readonly offset: number;
  readonly chunks: readonly Uint8Array[];
  readonly bytes: number;
  /** A sync covers the writes that were completed before it was called. */
  readonly covers: number;
  readonly done: DiskDone;
}

/** The write never happened, but may be made good. */
interface Unnoticed {
  readonly operation: Operation;
  readonly write: number;
  /**
   * This many syncs have covered the write since. The second is that of a later flush, by which it
   * shows.
   */
  syncs: number;
}

/**
 * The disk is in memory, and forgets, lies and rots like a real one, on demand. It outlives the
 * process that uses it: after `crash` or `kill` no completion of the old process comes any more.
 * Whoever completes operations decides how long they take.
 */
export class SimDisk implements Disk {
  readonly #schedule: ScheduleDisk;
  readonly #files = new Map<string, SimFile>();
  #queue: Operation[] = [];
  /** The last completed write has this number. */
  #writes = 0;
  /** This many operations were completed. */
  #steps = 0;
  /** Operations of earlier processes never complete. */
  #process = 0;
  #failSyncs = 0;
  #failWrites = 0;
  #keptOfFailed = 0;
  #lost = false;
  #misdirected: { readonly name: string; readonly offset: number } | null = null;
  #sparesLast = false;
  #unnoticed: Unnoticed | null = null;
  #stalled = false;
  /** Completions that came due while the disk stood still wait here. */
  #due: (() => void) | null = null;
  readonly counts: DiskCounts = {
    stalled: 0,
    refused: 0,
    roomAsked: 0,
    failedSyncs: 0,
    lies: 0,
    liesMet: 0,
    astray: 0,
    damagedReads: 0,
  };
  /** Syncs of a lying disk succeed and make nothing durable. */
  lies = false;
  /** Writes that would make all files together larger fail. */
  capacityBytes = Number.POSITIVE_INFINITY;

  constructor(schedule: ScheduleDisk) {
    this.#schedule = schedule;
  }

  list(): string[] {
    return [...this.#files.keys()].sort();
  }

  /** Somebody removes all files while no process runs. */
  removeAll(): void {
    this.#files.clear();
  }

  /** Somebody puts all files back as `older` has them, while no process runs. */
  putBack(older: SimDisk): void {
    this.#files.clear();
    for (const [name, file] of older.#files) this.#files.set(name, file.fork());
  }

  size(name: string): number {
    return this.#files.get(name)?.size ?? 0;
  }

  /** The bytes are read without any fault, for those who look for a place to damage. */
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

  /** An idle disk has nothing under way. */
  get doing(): Operation['kind'] | 'idle' {
    return this.#queue[0]?.kind ?? 'idle';
  }

  /**
   * The next `count` syncs fail. Reads still show what they covered, but no later sync makes it
   * durable, as on Linux.
   */
  failSyncs(count: number): void {
    this.#failSyncs = count;
  }

  /** The next `count` writes fail, each after so many of its bytes. */
  failWrites(count: number, keptBytes = 0): void {
    this.#failWrites = count;
    this.#keptOfFailed = keptBytes;
  }

  /**
   * The next write is acknowledged and never happens, though the file grows. With `sparesLast` it
   * did happen if the process ends before anything was flushed behind it, for no log could tell its
   * last flush from a torn one.
   */
  loseNextWrite(sparesLast = false): void {
    this.#lost = true;
    this.#sparesLast = sparesLast;
  }

  /**
   * The next write goes to another place, and nothing to its own, though the file grows.
   * `sparesLast` means the same as for a lost write.
   */
  misdirectNextWrite(name: string, offset: number, sparesLast = false): void {
    this.#misdirected = { name, offset };
    this.#sparesLast = sparesLast;
  }

  /** Nothing completes until `resume`. */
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

  /** One bit rots, durably and unnoticed. */
  flipBit(name: string, offset: number, bit: number): void {
    this.fileAt(name, offset).flipBit(offset, bit);
  }

  /** The sector of that byte can't be read until it is written again. */
  makeUnreadable(name: string, offset: number): void {
    this.fileAt(name, offset).makeUnreadable(offset);
  }

  /**
   * The process dies and the machine lives on, so writes that completed are readable, but not
   * durable yet.
   */
  kill(random: Random): void {
    this.killProcess((options) => random() % options);
  }

  /**
   * Any part of what was under way may have been done, in order. The last options of `choose` stand
   * for all of it.
   */
  killProcess(choose: Choose): void {
    for (const operation of this.#endProcess()) {
      if (choose(2, 'begun') === 0) break;
      if (operation.kind === 'remove') this.#files.delete(operation.name);
      if (operation.kind !== 'write') continue;
      const done = choose(2, 'done') === 1;
      this.#apply(operation, done ? operation.bytes : choose(operation.bytes + 1, 'part'));
      if (!done) break;
    }
  }

  /** Every sector, size and name that no sync covered is kept, lost or torn when the power goes. */
  crash(random: Random): void {
    this.cutPower((options) => random() % options);
  }

  /** The power goes, and `choose` decides what is left. */
  cutPower(choose: Choose): void {
    this.abandon();
    for (const name of this.list()) {
      if (this.#files.get(name)!.isLiedAbout) this.counts.liesMet += 1;
      if (!this.#files.get(name)!.cutPower(choose)) this.#files.delete(name);
    }
  }

  /**
   * Counts the different disks that `cutPower` could leave if nothing is under way. Torn sectors
   * are not counted.
   */
  outcomes(): number {
    let product = 1;
    for (const file of this.#files.values()) product *= file.outcomes();
    return product;
  }

  /**
   * The fork is the same disk at this moment, for another future. What is under way there never
   * completes.
   */
  fork(schedule: ScheduleDisk): SimDisk {
    const disk = new SimDisk(schedule);
    for (const [name, file] of this.#files) disk.#files.set(name, file.fork());
    disk.#queue = [...this.#queue];
    disk.#writes = this.#writes;
    return disk;
  }

  /**
   * The process is gone. Any part of what it had under way may have been done, so all of it is like
   * an unsynced write.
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
    this.#makeGood();
    const queue = this.#queue;
    this.#queue = [];
    return queue;
  }

  #enqueue(operation: Operation): void {
    this.#queue.push(operation);
    if (this.#queue.length === 1) this.#start();
  }

  /** The device does one operation after the other. */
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
    const room = this.#room(name) - offset;
    if (bytes > room && offset + bytes > this.size(name)) {
      if (room > 0) this.#apply(operation, room);
      this.counts.refused += 1;
      return new DiskError('write', name, 'ENOSPC: simulated');
    }
    if (this.#lost || this.#misdirected !== null) this.#astray(operation);
    else this.#apply(operation, bytes);
    return null;
  }

  freeBytes(): number {
    if (this.capacityBytes !== Number.POSITIVE_INFINITY) this.counts.roomAsked += 1;
    let free = this.capacityBytes;
    for (const file of this.#files.values()) free -= file.size;
    return Math.max(0, free);
  }

  /** The file may become so large. */
  #room(name: string): number {
    if (this.capacityBytes === Number.POSITIVE_INFINITY) return this.capacityBytes;
    let left = this.capacityBytes;
    for (const [other, file] of this.#files) if (other !== name) left -= file.size;
    return left;
  }

  #astray(operation: Operation): void {
    const { name, offset, bytes } = operation;
    const to = this.#misdirected;
    this.#lost = false;
    this.#misdirected = null;
    this.#writes += 1;
    this.counts.astray += 1;
    this.#file(name).extend(this.#writes, offset + bytes);
    if (to !== null) {
      this.#apply({ ...operation, ...to }, bytes);
      this.#file(to.name).damage(to.offset, bytes);
    }
    this.#file(name).damage(offset, bytes);
    if (this.#sparesLast) {
      // The buffers are used again once the write is done.
      const chunks = operation.chunks.map((chunk) => chunk.slice());
      this.#unnoticed = { operation: { ...operation, chunks }, write: this.#writes, syncs: 0 };
    }
    this.#sparesLast = false;
  }

  /** The write that was lost last did happen, as durably as it was said to be. */
  #makeGood(): void {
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

  /** Gives the file that has this byte, to be damaged. */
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
