import type { LedgerEvent, NoteErasedEvent } from '../../client/index.ts';
import { refuseForm } from './error.ts';

/**
 * An event that a feed delivers: a change to the ledger, or the erasure of a transfer's remittance
 * information (note).
 */
export type FedEvent = LedgerEvent | NoteErasedEvent;

/** How far a feed has delivered one unit's events. */
export interface TargetPosition {
  /**
   * The cursor with which `watch({ unit, cursor })` resumes after the last event that the target
   * has.
   */
  readonly cursor: Uint8Array;
  /**
   * Booking timestamp of the last delivered event, used to check that the cluster still has it. 0
   * if that can't be checked, as for a note erasure.
   */
  readonly timestamp: bigint;
}

export function positionAfter({ kind, cursor, timestamp }: FedEvent): TargetPosition {
  return { cursor, timestamp: kind === 'note_erased' ? 0n : timestamp };
}

/** Consecutive events of one unit, which directly follow those already written to the target. */
export interface EventRun {
  readonly unit: number;
  readonly events: readonly FedEvent[];
  /**
   * The position to store, if it is beyond the last event because the server has skipped records
   * that yield no event. Always set if `events` is empty.
   */
  readonly passed?: TargetPosition | undefined;
}

export function runEnd({ events, passed }: EventRun): TargetPosition {
  return passed ?? positionAfter(events.at(-1)!);
}

/** Identifies the cluster and the feed that write to a target. */
export interface FeedSource {
  readonly clusterId: string;
  /**
   * Ids of the clusters that this one replaced in forced failovers after a disaster. It takes over
   * their targets, which then store its id.
   */
  readonly formerIds?: readonly string[];
  /** The feed's name. Feeds with different names can share a database, broker or bucket. */
  readonly feedName: string;
  /**
   * Timestamp in ns after which a new target's events begin. The target stores it. 0 means all
   * events.
   */
  readonly after: bigint;
  /**
   * Whether events include the transfers' remittance information (notes) and its erasures. The
   * target records this setting.
   */
  readonly notes?: boolean;
}

/**
 * Throws `other_form` if a feed without `--notes` would continue in a target that has remittance
 * information (notes), because it would miss the erasures of that personal data.
 */
export function checkNotes(
  { notes }: Pick<FeedSource, 'notes'>,
  hasNotes: boolean,
  target: string,
): void {
  if (notes === true || !hasNotes) return;
  const text = `${target} has notes, and would miss their erasures: run the feed with --notes, or give it a new target`;
  refuseForm(text);
}

/**
 * Whether `source` may continue in a target written by the cluster `storedId`: it is that cluster,
 * or has replaced it in a forced failover.
 */
export function mayContinue({ clusterId, formerIds = [] }: FeedSource, storedId: string): boolean {
  return storedId === clusterId || formerIds.includes(storedId);
}

/**
 * A feed's destination, such as PostgreSQL or Kafka. It stores the positions atomically with the
 * events, so that no event is lost or duplicated whenever the feed is killed.
 *
 * A `FeedError` is final. After any other error the feed closes the target, waits, reopens it, and
 * resumes from its stored positions.
 */
export interface FeedTarget {
  /**
   * Each unit's stored position at the time the target was opened, by unit. Empty for a new target.
   */
  readonly positions: ReadonlyMap<number, TargetPosition>;
  /**
   * The start timestamp with which the target was first opened, stored before that open resolves. A
   * unit without a position begins there at every start. Otherwise a second `--from now` would skip
   * what the unit booked while the feed was down.
   */
  readonly after: bigint;
  /** Warnings about settings of the target that put events at risk, each with advice. */
  readonly warnings?: readonly string[];
  /** Number of buffered events that triggers a write. */
  readonly batchEvents: number;
  /** Longest time that an event is buffered before it triggers a write. */
  readonly gatherMs: number;
  /**
   * Atomically stores the events, at most one run per unit, and each run's end position. Calls
   * never overlap.
   */
  write(runs: readonly EventRun[]): Promise<void>;
  close(): Promise<void>;
}

/**
 * Opens a feed's target, and fences off any earlier feed process of the same name. Before writing
 * anything, it refuses a target of another form, cluster or release.
 */
export type OpenTarget = (source: FeedSource) => Promise<FeedTarget>;
