import type { LedgerEvent, NoteErasedEvent } from '../../client/index.ts';
import { FeedError } from './error.ts';

export type FedEvent = LedgerEvent | NoteErasedEvent;

/** How far a unit's events were handed on. */
export interface Position {
  /** `watch({ unit, cursor })` continues after the last event that the target has. */
  readonly cursor: Uint8Array;
  /** The time at which the unit booked that event, or 0 if a watch without notes would not find it. */
  readonly timestamp: bigint;
}

export function positionAfter({ kind, cursor, timestamp }: FedEvent): Position {
  return { cursor, timestamp: kind === 'note_erased' ? 0n : timestamp };
}

/** Events of one unit that follow each other and what was written before. */
export interface Run {
  readonly unit: number;
  readonly events: readonly FedEvent[];
  /** The reading has passed rows after the last event. A run without events has this. */
  readonly passed?: Position | undefined;
}

export function endOf({ events, passed }: Run): Position {
  return passed ?? positionAfter(events.at(-1)!);
}

/** The cluster whose events a target takes. */
export interface Source {
  readonly clusterId: string;
  /** The cluster has succeeded these. It takes over their targets, which then bear its own id. */
  readonly formerIds?: readonly string[];
  /** Several feeds may write into one database, broker or bucket if their names differ. */
  readonly feedName: string;
  /** A new target begins with the events after this time, and keeps it. 0 means all events. */
  readonly after: bigint;
  /** The events come with their notes, and with erasures. A target remembers that. */
  readonly notes?: boolean;
}

/** A feed without notes gets no erasures, so it must not go on in a target that has texts. */
export function checkNotes(
  { notes }: Pick<Source, 'notes'>,
  hasNotes: boolean,
  target: string,
): void {
  if (notes === true || !hasNotes) return;
  const text = `${target} has notes, and would miss their erasures: run the feed with --notes, or give it a new target`;
  throw new FeedError('other_form', text);
}

/** Tells whether the source may go on in a target that has the events of this cluster. */
export function continues({ clusterId, formerIds = [] }: Source, storedId: string): boolean {
  return storedId === clusterId || formerIds.includes(storedId);
}

/**
 * A place that takes events. It stores the positions together with the events, both or neither, so
 * that nothing is lost or doubled wherever the feed is killed.
 *
 * A `FeedError` is final. After any other error the feed closes the target, waits, opens it anew
 * and goes on from the positions that it then gives.
 */
export interface Target {
  /** How far each unit was stored when the target was opened. A new target has no positions. */
  readonly positions: ReadonlyMap<number, Position>;
  /**
   * The `after` of the source that first opened the target, which stores it before `open` resolves.
   * A unit without a position begins there at every start: otherwise a second `--from now` would
   * skip what a unit has booked while the feed was down.
   */
  readonly after: bigint;
  /** Settings of the target that put events at risk, each with what to do about it. */
  readonly warnings?: readonly string[];
  /** The feed gathers this many events for a write, unless the oldest has waited `gatherMs`. */
  readonly batchEvents: number;
  readonly gatherMs: number;
  /** Stores the runs, at most one of a unit, and their last positions. One write runs at a time. */
  write(runs: readonly Run[]): Promise<void>;
  close(): Promise<void>;
}

/**
 * Refuses a target of another form, cluster or release before it writes anything, and shuts out
 * an earlier feed of the same name that may still be running.
 */
export type OpenTarget = (source: Source) => Promise<Target>;
