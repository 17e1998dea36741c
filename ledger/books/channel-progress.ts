import { IdStatus } from '../ids/id-status.ts';
import { RECORD_WORDS } from '../layout.ts';
import { DecidedWord } from '../state/channels.ts';
import type { LedgerState } from '../state/state.ts';
import { InternalStatus } from '../status.ts';

/**
 * Callback that receives the location of an open cross-unit transfer's packed row. It must not keep
 * or change the row.
 */
export type OpenVisitor = (words: Uint32Array, at: number) => void;

/**
 * A read-only view of how far the cross-unit transfers (crossings) between this unit and each other
 * unit have progressed, for serving reads.
 */
export class ChannelProgress {
  readonly #state: LedgerState;

  constructor(state: LedgerState) {
    this.#state = state;
  }

  /**
   * Returns, by other unit, the sequence number of the last cross-unit transfer that this unit has
   * opened towards it.
   */
  lastSequences(): ReadonlyMap<number, number> {
    return new Map(this.#state.channels.all.map((one) => [one.otherUnit, one.lastSequence]));
  }

  /** Visits all open cross-unit transfers, ordered by deciding (far) unit and sequence number. */
  visitOpen(visit: OpenVisitor): void {
    for (const { otherUnit, open } of this.#state.channels.all) {
      for (let sequence = open.first; sequence < open.end; sequence += 1) {
        this.visitOne(otherUnit, sequence, visit);
      }
    }
  }

  /**
   * Visits the cross-unit transfer with this deciding (far) unit and sequence number, if it is
   * still open.
   */
  visitOne(farUnit: number, sequence: number, visit: OpenVisitor): void {
    const { channels } = this.#state;
    const channel = channels.find(farUnit);
    const place = channel === undefined ? null : channels.findOpen(channel, sequence);
    if (place === null || place < 0) return;
    visit(channels.pool.pageOf(place), channels.pool.offsetOf(place));
  }

  /**
   * Whether this unit has decided the cross-unit transfer that `homeUnit` opened with this sequence
   * number, or has forwarded it to a further unit.
   */
  hasTaken(homeUnit: number, sequence: number): boolean {
    const channel = this.#state.channels.find(homeUnit);
    if (channel === undefined) return false;
    return sequence <= channel.forgottenThrough || channel.decided.find(sequence) >= 0;
  }

  /**
   * Visits the ranges of sequence numbers of other units' cross-unit transfers for which this unit
   * has a final decision, in ascending order.
   */
  visitAnswered(visit: (homeUnit: number, first: number, count: number) => void): void {
    for (const { otherUnit, forgottenThrough, decided } of this.#state.channels.all) {
      if (forgottenThrough > 0) visit(otherUnit, 1, forgottenThrough);
      for (let sequence = decided.first; sequence < decided.end; sequence += 1) {
        const at = decided.find(sequence);
        if (at < 0 || decided.words[at + DecidedWord.status] === InternalStatus.crossing_opened) {
          continue;
        }
        visit(otherUnit, sequence, 1);
      }
    }
  }

  /**
   * Returns a copy of the record of the open cross-unit transfer with this id, or null if there is
   * none.
   */
  findOpen(id: Uint32Array, at: number): Uint32Array | null {
    const { ids } = this.#state;
    if (ids.locateResident(id, at) !== IdStatus.open) return null;
    return ids.foundWords.slice(ids.foundAt, ids.foundAt + RECORD_WORDS);
  }

  /** Whether an unfinished chain that spans units is about to create the account with this id. */
  isComing(id: Uint32Array, at: number): boolean {
    return this.#state.claimedAccounts.has(id, at);
  }
}
