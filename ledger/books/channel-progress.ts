import { IdStatus } from '../ids/id-status.ts';
import { RECORD_WORDS } from '../layout.ts';
import { DecidedWord } from '../state/channels.ts';
import type { LedgerState } from '../state/state.ts';
import { InternalStatus } from '../status.ts';

/**
 * Callback that receives the location of the packed row of a cross-unit transfer in flight. It must
 * not keep or change the row.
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
   * Returns, for each other unit, the sequence number of the last cross-unit transfer that this
   * unit has started towards it.
   */
  lastSequences(): ReadonlyMap<number, number> {
    return new Map(this.#state.channels.all.map((one) => [one.otherUnit, one.lastSequence]));
  }

  /**
   * Visits all in-flight cross-unit transfers that this unit has started, ordered by the unit that
   * decides them and by sequence number.
   */
  visitOpen(visit: OpenVisitor): void {
    for (const { otherUnit, open } of this.#state.channels.all) {
      for (let sequence = open.first; sequence < open.end; sequence += 1) {
        this.visitOne(otherUnit, sequence, visit);
      }
    }
  }

  /**
   * Visits the cross-unit transfer that this unit sent to `farUnit` for a decision under this
   * sequence number, if it is still in flight.
   */
  visitOne(farUnit: number, sequence: number, visit: OpenVisitor): void {
    const { channels } = this.#state;
    const channel = channels.find(farUnit);
    const slot = channel === undefined ? null : channels.findOpen(channel, sequence);
    if (slot === null || slot < 0) return;
    visit(channels.pool.pageOf(slot), channels.pool.offsetOf(slot));
  }

  /**
   * Each unit numbers the cross-unit transfers that it sends to another. Returns whether this unit
   * has processed number `sequence` from `homeUnit`: accepted it, refused it, or forwarded it
   * because linked transfers involve a further unit.
   */
  hasTaken(homeUnit: number, sequence: number): boolean {
    const channel = this.#state.channels.find(homeUnit);
    if (channel === undefined) return false;
    return sequence <= channel.forgottenThrough || channel.decided.find(sequence) >= 0;
  }

  /**
   * Each unit numbers the cross-unit transfers that it sends to another. Visits the received
   * transfers that this unit has finally accepted or refused. For each sender (`homeUnit`), `visit`
   * gets ascending ranges of `count` numbers from `first`.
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

  /** Returns a copy of the in-flight cross-unit transfer with this id, or null if there is none. */
  findOpen(id: Uint32Array, at: number): Uint32Array | null {
    const { ids } = this.#state;
    if (ids.locateResident(id, at) !== IdStatus.open) return null;
    return ids.foundWords.slice(ids.foundAt, ids.foundAt + RECORD_WORDS);
  }

  /**
   * Whether the account with this id is about to be created, by an atomic group of linked events
   * that spans several units and has not yet committed or aborted.
   */
  isComing(id: Uint32Array, at: number): boolean {
    return this.#state.claimedAccounts.has(id, at);
  }
}
