import { IdStatus } from '../ids/id-status.ts';
import { RECORD_WORDS } from '../layout.ts';
import { DecidedWord } from '../state/channels.ts';
import type { LedgerState } from '../state/state.ts';
import { InternalStatus } from '../status.ts';

/** Gets where an OPEN row lies. The row may not be kept or changed. */
export type OpenVisitor = (words: Uint32Array, at: number) => void;

/** Tells reads how far the crossings between this unit and others have come. It changes nothing. */
export class ChannelProgress {
  readonly #state: LedgerState;

  constructor(state: LedgerState) {
    this.#state = state;
  }

  /** Returns the last sequence that this unit has given out, for each unit that it has a channel to. */
  lastSequences(): ReadonlyMap<number, number> {
    return new Map(this.#state.channels.all.map((one) => [one.otherUnit, one.lastSequence]));
  }

  /** Visits all open crossings, ascending by far unit and sequence. */
  visitOpen(visit: OpenVisitor): void {
    for (const { otherUnit, open } of this.#state.channels.all) {
      for (let sequence = open.first; sequence < open.end; sequence += 1) {
        this.visitOne(otherUnit, sequence, visit);
      }
    }
  }

  /** Visits the crossing if it is open. */
  visitOne(farUnit: number, sequence: number, visit: OpenVisitor): void {
    const { channels } = this.#state;
    const channel = channels.find(farUnit);
    const place = channel === undefined ? null : channels.findOpen(channel, sequence);
    if (place === null || place < 0) return;
    visit(channels.pool.pageOf(place), channels.pool.offsetOf(place));
  }

  /** This unit has decided the other unit's crossing, or has passed it on to a further unit. */
  hasTaken(homeUnit: number, sequence: number): boolean {
    const channel = this.#state.channels.find(homeUnit);
    if (channel === undefined) return false;
    return sequence <= channel.forgottenThrough || channel.decided.find(sequence) >= 0;
  }

  /** Visits the sequences of other units' crossings that have their answer, in ascending order. */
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

  /** Copies the record of the open crossing that has this transfer id; null: there is none. */
  findOpen(id: Uint32Array, at: number): Uint32Array | null {
    const { ids } = this.#state;
    if (ids.locateResident(id, at) !== IdStatus.open) return null;
    return ids.foundWords.slice(ids.foundAt, ids.foundAt + RECORD_WORDS);
  }

  /** An open chain is to create the account with this id. */
  isComing(id: Uint32Array, at: number): boolean {
    return this.#state.comingAccounts.has(id, at);
  }
}
