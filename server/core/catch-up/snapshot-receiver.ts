import type { ServerId, Snapshot } from '../../../consensus/types.ts';
import {
  REPAIR_AGAIN_MS_MAX,
  REPAIR_STUCK_MS,
  SNAPSHOT_REFUSED_MS,
  SNAPSHOTS_AT_ONCE_MAX,
} from '../limits.ts';
import type { SnapshotMessage } from '../peers/messages.ts';
import {
  IncomingSnapshot,
  type IncomingSnapshotOptions,
  type SnapshotEnd,
  type SnapshotProgress,
} from './incoming-snapshot.ts';
import type { ReceivingUnit } from './receiving-unit.ts';
import { SnapshotSources } from './sources.ts';

export interface SnapshotReceiverOptions extends IncomingSnapshotOptions {
  /**
   * Whether the disk is full. No snapshot is received then, because the log needs the remaining
   * space.
   */
  readonly isDiskFull: () => boolean;
  /**
   * Returns the free disk space beyond the minimum that the server keeps free. Used to decide
   * whether a snapshot fits.
   */
  spareBytes(): number;
  /** Rate limit for all incoming snapshots together. */
  readonly bytesPerSecond: number;
}

/** Per-replica state that the receiver keeps between attempts to fetch a snapshot. */
interface ReceiveState {
  readonly sources: SnapshotSources;
  /** Whether the next attempt must start empty, instead of from the replica's existing rows. */
  isFromNothing: boolean;
  /**
   * Set while an interrupted snapshot download is on disk: the replica's last log index at the
   * interruption, and the log index of its last erasure of remittance information. If the log
   * grows, the download is probably no longer needed. After a newer erasure, it may contain erased
   * data. Either can get it deleted.
   */
  interrupted: { readonly last: number; readonly erased: number } | null;
  /** For each leader that has refused a snapshot, the time before which it is not asked again. */
  readonly refusedUntilMs: Map<ServerId, number>;
  /** Earliest time of the next attempt to repair corrupt books. */
  repairDueMs: number;
  /**
   * The backoff to apply if the next attempt to replace a corrupt database with a snapshot fails.
   */
  repairPauseMs: number;
}

/**
 * Fetches snapshots for this server's replicas that lag behind the start of their leader's log, or
 * have corrupt books. Offers beyond its capacity are ignored, because leaders repeat them. Raft
 * sees a snapshot only once it is complete, verified and durable. An interrupted transfer resumes
 * from its last part, even from another source or after a restart.
 */
export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions;
  readonly #units = new Map<ReceivingUnit, ReceiveState>();
  /** The transfers in progress, by unit. */
  readonly #incoming = new Map<number, IncomingSnapshot>();

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options;
  }

  /**
   * Registers a newly opened replica, so that it can receive snapshots or resume an interrupted
   * one.
   */
  opened(unit: ReceivingUnit): void {
    const interrupted = unit.books.hasBuild ? positionOf(unit) : null;
    this.#units.set(unit, { ...this.#fresh(), interrupted });
  }

  /**
   * Unregisters a replica that is being deleted, and interrupts its transfer. A partial snapshot is
   * deleted with the replica's books.
   */
  forget(unit: ReceivingUnit): void {
    this.#incoming.get(unit.unit)?.end('interrupted', 'the unit was moved off this server');
    this.#units.delete(unit);
  }

  /** Returns the progress of the unit's incoming snapshot, or null if there is none. */
  progressOf(unit: number): SnapshotProgress | null {
    return this.#incoming.get(unit)?.progress ?? null;
  }

  get mustFollow(): boolean {
    return (
      this.#incoming.size > 0 &&
      [...this.#incoming.values()].some((snapshot) => snapshot.mustFollow)
    );
  }

  isReceiving(unit: number): boolean {
    return this.#incoming.has(unit);
  }

  /**
   * Handles a leader's InstallSnapshot message, which carries no data but tells the replica to
   * fetch a snapshot.
   */
  offered(unit: ReceivingUnit, offer: Snapshot): void {
    // During an installation Raft would accept a newer snapshot at once, although its books are not
    // here. The leader repeats the offer if it is still needed.
    if (unit.isInstalling) return;
    if (!unit.wantsState(offer)) {
      unit.step(offer);
      return;
    }
    this.#incoming.get(unit.unit)?.offered(offer);
    if (!unit.isInstalling) this.#begin(unit, offer);
  }

  receive(from: ServerId, message: SnapshotMessage): void {
    this.#incoming.get(message.unit)?.receive(from, message);
  }

  tick(): void {
    const isDiskFull = this.#options.isDiskFull();
    for (const snapshot of this.#incoming.values()) {
      // Continuing would fill the disk completely, and the next log write would have to wait. A
      // complete snapshot may go on, because it replaces the current books and so frees space.
      if (isDiskFull && !snapshot.isWhole) snapshot.end('given up', 'the disk is full');
      else snapshot.tick();
    }
    for (const [unit, state] of this.#units) {
      if (state.interrupted !== null && (isDiskFull || isUnneeded(unit, state)))
        this.#drop(unit, state);
      const needsRepair = unit.books.corruption !== null && !unit.isInstalling;
      if (needsRepair && (unit.others.voters.length > 1 || unit.others.leader !== 0))
        this.#begin(unit, null);
    }
  }

  /** Pauses all transfers, keeping their saved parts. Call it on an orderly shutdown. */
  stop(): void {
    for (const snapshot of this.#incoming.values()) snapshot.stop();
    this.#incoming.clear();
  }

  #fresh(): ReceiveState {
    return {
      sources: new SnapshotSources(this.#options),
      isFromNothing: false,
      interrupted: null,
      refusedUntilMs: new Map(),
      repairDueMs: 0,
      repairPauseMs: SNAPSHOT_REFUSED_MS,
    };
  }

  #begin(unit: ReceivingUnit, offer: Snapshot | null): void {
    const state = this.#units.get(unit)!;
    const { nowMs, isDiskFull, bytesPerSecond } = this.#options;
    const incoming = this.#incoming;
    if (incoming.has(unit.unit) || incoming.size >= SNAPSHOTS_AT_ONCE_MAX || isDiskFull()) return;
    const dueMs = offer === null ? state.repairDueMs : (state.refusedUntilMs.get(offer.from) ?? 0);
    if (nowMs() < dueMs || !this.#fits(unit, offer)) return;
    state.interrupted = null;
    const plan = {
      unit,
      offer,
      from: state.isFromNothing || unit.books.corruption !== null ? 'nothing' : 'own',
      sources: state.sources,
      bytesPerSecond: () => bytesPerSecond / incoming.size,
      ended: (how: SnapshotEnd, source: ServerId) => this.#ended(unit, how, source),
    } as const;
    incoming.set(unit.unit, new IncomingSnapshot(plan, this.#options));
  }

  /**
   * Whether to start fetching a snapshot, given the free disk space: each download builds a new
   * database beside the old one. The space check is skipped if no other download is running, and
   * the replica either lags (`offer` is set) or has a download to resume.
   */
  #fits(unit: ReceivingUnit, offer: Snapshot | null): boolean {
    if (this.#incoming.size === 0 && (offer !== null || unit.books.hasBuild)) return true;
    const others = [...this.#incoming.values()].map((snapshot) => snapshot.unit);
    const bytes = [unit, ...others].reduce((sum, { books }) => sum + books.bytes, 0);
    return bytes <= this.#options.spareBytes();
  }

  #ended(unit: ReceivingUnit, how: SnapshotEnd, source: ServerId): void {
    const state = this.#units.get(unit)!;
    const nowMs = this.#options.nowMs();
    const { hasKeptPart } = this.#incoming.get(unit.unit)!;
    const isKept = how === 'interrupted' || how === 'refused';
    this.#incoming.delete(unit.unit);
    if (how === 'installed') this.#units.set(unit, this.#fresh());
    if (how === 'anew') state.isFromNothing = true;
    if (how === 'refused') state.refusedUntilMs.set(source, nowMs + SNAPSHOT_REFUSED_MS);
    if (isKept) state.interrupted = positionOf(unit);
    if (unit.books.corruption === null) return;
    // Jitter: two servers that each wait for the other to lead must not retry together.
    const pauseMs = state.repairPauseMs;
    state.repairDueMs = nowMs + pauseMs * (1 + this.#options.random() / 2 ** 32);
    if (isKept && hasKeptPart) return;
    state.repairPauseMs = Math.min(2 * pauseMs, REPAIR_AGAIN_MS_MAX);
    // A stuck repair must not keep transfer notes that were erased meanwhile.
    if (isKept && pauseMs >= REPAIR_STUCK_MS) this.#drop(unit, state);
  }

  /** Deletes the partial books of an interrupted snapshot. */
  #drop(unit: ReceivingUnit, state: ReceiveState): void {
    state.interrupted = null;
    unit.books.build('own').abandon();
  }
}

function positionOf({ lastLogIndex, books }: ReceivingUnit): ReceiveState['interrupted'] {
  return { last: lastLogIndex, erased: books.erasedIndex };
}

/**
 * Whether the files of an interrupted snapshot download should be deleted, for one of two reasons:
 * - the replica's database is intact and its log is growing again, so it needs no snapshot;
 * - they may contain remittance information that has since been erased.
 */
function isUnneeded(
  { lastLogIndex, books }: ReceivingUnit,
  { interrupted }: ReceiveState,
): boolean {
  const { last, erased } = interrupted!;
  return (lastLogIndex > last && books.corruption === null) || books.erasedIndex > erased;
}
