import type { ServerId, Snapshot } from '../../../consensus/types.ts';
import {
  REPAIR_AGAIN_MS_MAX,
  REPAIR_STUCK_MS,
  SNAPSHOT_REFUSED_MS,
  SNAPSHOTS_AT_ONCE_MAX,
} from '../limits.ts';
import type { SnapshotMessage } from '../peers/messages.ts';
import {
  type IncomingOptions,
  IncomingSnapshot,
  type SnapshotEnd,
  type SnapshotProgress,
} from './incoming-snapshot.ts';
import type { ReceivingUnit } from './receiving-unit.ts';
import { Sources } from './sources.ts';

export interface ReceiverOptions extends IncomingOptions {
  /** While the disk is full, what is left must stay for the log. */
  readonly isDiskFull: () => boolean;
  /** So much of the disk is free beyond its reserve. */
  spareBytes(): number;
  /** All copies together take no more than this. */
  readonly bytesPerSecond: number;
}

/** What the receiver knows of one replica, from one copy to the next. */
interface Receiving {
  readonly sources: Sources;
  /** The replica's own rows are of no use. */
  isFromNothing: boolean;
  /** The replica stood here when its copy broke off. */
  interrupted: { readonly last: number; readonly erased: number } | null;
  /** Leaders that refused a copy are not asked for another before this time. */
  readonly refusedUntilMs: Map<ServerId, number>;
  /** No repair begins before this time, and the pause after the next one is so long. */
  repairDueMs: number;
  repairPauseMs: number;
}

/**
 * Decides which books this server copies: those of units whose leader's log starts too late for
 * them, and those that are corrupt. Offers that it has no place for come again. Consensus hears of a
 * state only when its books are whole, checked and durable. A copy that breaks off goes on from its
 * last part, even from another source or after a restart.
 */
export class SnapshotReceiver {
  readonly #options: ReceiverOptions;
  readonly #units = new Map<ReceivingUnit, Receiving>();
  /** The map is by unit. */
  readonly #copies = new Map<number, IncomingSnapshot>();

  constructor(options: ReceiverOptions) {
    this.#options = options;
  }

  /** Call this for each replica that is opened. */
  opened(unit: ReceivingUnit): void {
    const interrupted = unit.books.hasBuild ? positionOf(unit) : null;
    this.#units.set(unit, { ...this.#fresh(), interrupted });
  }

  /** What is built so far goes with the replica's books. */
  forget(unit: ReceivingUnit): void {
    this.#copies.get(unit.unit)?.end('interrupted', 'the unit was moved off this server');
    this.#units.delete(unit);
  }

  /** The result is null unless the unit's books are being copied. */
  progressOf(unit: number): SnapshotProgress | null {
    return this.#copies.get(unit)?.progress ?? null;
  }

  get mustFollow(): boolean {
    return this.#copies.size > 0 && [...this.#copies.values()].some((copy) => copy.mustFollow);
  }

  isCopying(unit: number): boolean {
    return this.#copies.has(unit);
  }

  /** A leader says that what this replica lacks is only in its books. */
  offered(unit: ReceivingUnit, offer: Snapshot): void {
    // The consensus core would take a newer state at once, though nobody has its books. The offer
    // comes again if it is still needed.
    if (unit.isInstalling) return;
    if (!unit.wantsState(offer)) {
      unit.step(offer);
      return;
    }
    this.#copies.get(unit.unit)?.offered(offer);
    if (!unit.isInstalling) this.#begin(unit, offer);
  }

  receive(from: ServerId, message: SnapshotMessage): void {
    this.#copies.get(message.unit)?.receive(from, message);
  }

  tick(): void {
    const isDiskFull = this.#options.isDiskFull();
    for (const copy of this.#copies.values()) {
      // If a copy went on it would fill the disk to the last byte, and the next write to the log would
      // end the process. A whole one replaces the books in force, and so frees space by itself.
      if (isDiskFull && !copy.isWhole) copy.end('given up', 'the disk is full');
      else copy.tick();
    }
    for (const [unit, receiving] of this.#units) {
      if (receiving.interrupted !== null && (isDiskFull || isUnneeded(unit, receiving)))
        this.#drop(unit, receiving);
      const needsRepair = unit.books.corruption !== null && !unit.isInstalling;
      if (needsRepair && (unit.others.voters.length > 1 || unit.others.leader !== 0))
        this.#begin(unit, null);
    }
  }

  /** Call this when the process ends in an orderly way. */
  stop(): void {
    for (const copy of this.#copies.values()) copy.stop();
    this.#copies.clear();
  }

  #fresh(): Receiving {
    return {
      sources: new Sources(this.#options),
      isFromNothing: false,
      interrupted: null,
      refusedUntilMs: new Map(),
      repairDueMs: 0,
      repairPauseMs: SNAPSHOT_REFUSED_MS,
    };
  }

  #begin(unit: ReceivingUnit, offer: Snapshot | null): void {
    const receiving = this.#units.get(unit)!;
    const { nowMs, isDiskFull, bytesPerSecond } = this.#options;
    const copies = this.#copies;
    if (copies.has(unit.unit) || copies.size >= SNAPSHOTS_AT_ONCE_MAX || isDiskFull()) return;
    const dueMs =
      offer === null ? receiving.repairDueMs : (receiving.refusedUntilMs.get(offer.from) ?? 0);
    if (nowMs() < dueMs || !this.#fits(unit, offer)) return;
    receiving.interrupted = null;
    const plan = {
      unit,
      offer,
      from: receiving.isFromNothing || unit.books.corruption !== null ? 'nothing' : 'own',
      sources: receiving.sources,
      bytesPerSecond: () => bytesPerSecond / copies.size,
      ended: (how: SnapshotEnd, source: ServerId) => this.#ended(unit, how, source),
    } as const;
    copies.set(unit.unit, new IncomingSnapshot(plan, this.#options));
  }

  /** New books are built beside the old ones. A replica that is stuck without them tries in any case. */
  #fits(unit: ReceivingUnit, offer: Snapshot | null): boolean {
    if (this.#copies.size === 0 && (offer !== null || unit.books.hasBuild)) return true;
    const others = [...this.#copies.values()].map((copy) => copy.unit);
    const bytes = [unit, ...others].reduce((sum, { books }) => sum + books.bytes, 0);
    return bytes <= this.#options.spareBytes();
  }

  #ended(unit: ReceivingUnit, how: SnapshotEnd, source: ServerId): void {
    const receiving = this.#units.get(unit)!;
    const nowMs = this.#options.nowMs();
    const { hasKeptPart } = this.#copies.get(unit.unit)!;
    const isKept = how === 'interrupted' || how === 'refused';
    this.#copies.delete(unit.unit);
    if (how === 'installed') this.#units.set(unit, this.#fresh());
    if (how === 'anew') receiving.isFromNothing = true;
    if (how === 'refused') receiving.refusedUntilMs.set(source, nowMs + SNAPSHOT_REFUSED_MS);
    if (isKept) receiving.interrupted = positionOf(unit);
    if (unit.books.corruption === null) return;
    // Two servers that wait for each other to lead must not try again together.
    const pauseMs = receiving.repairPauseMs;
    receiving.repairDueMs = nowMs + pauseMs * (1 + this.#options.random() / 2 ** 32);
    if (isKept && hasKeptPart) return;
    receiving.repairPauseMs = Math.min(2 * pauseMs, REPAIR_AGAIN_MS_MAX);
    // A repair that is stuck must not keep notes that were erased meanwhile.
    if (isKept && pauseMs >= REPAIR_STUCK_MS) this.#drop(unit, receiving);
  }

  /** Deletes what is left of a copy that has broken off. */
  #drop(unit: ReceivingUnit, receiving: Receiving): void {
    receiving.interrupted = null;
    unit.books.build('own').abandon();
  }
}

function positionOf({ lastLogIndex, books }: ReceivingUnit): Receiving['interrupted'] {
  return { last: lastLogIndex, erased: books.erasedIndex };
}

/**
 * A copy that broke off is not needed any more once the replica's log grows again, unless it is a
 * repair, and it takes as much space as the books. It may also have a note that was erased since.
 */
function isUnneeded({ lastLogIndex, books }: ReceivingUnit, { interrupted }: Receiving): boolean {
  const { last, erased } = interrupted!;
  return (lastLogIndex > last && books.corruption === null) || books.erasedIndex > erased;
}
