import { invariant } from '../../../consensus/invariant.ts';
import { BLOCKING, PAST_LIMIT } from '../../../ledger/block.ts';
import { flagsOf } from '../../../ledger/fields.ts';
import {
  HintWord,
  RECORD_WORDS,
  SUB_BATCH_HEADER_WORDS,
  SubBatchFlag,
  SubBatchKind,
  SubBatchWord,
} from '../../../ledger/layout.ts';
import { isBalancing } from '../../../ledger/row-kind.ts';
import { copy } from '../../../ledger/u128.ts';
import { copyRecord } from '../../../ledger/words.ts';
import { RequestNotes } from './noted-records.ts';
import type { RequestOrder } from './request-order.ts';
import type { RetryState } from './retry-state.ts';
import type { CreateKind } from './routing.ts';
import type { Slab } from './slab.ts';

/**
 * Packs events of one write request into a sub-batch, the message that a unit's leader appends to
 * its log. It consists of a header, the records and, where needed: hints on what the request's
 * earlier transfers may still debit or credit, guessed amounts of balancing transfers, and
 * remittance information.
 */
export class SubBatchPacker {
  /** The remittance information of the request's transfers, or null if there is none. */
  readonly notes: RequestNotes | null;
  /**
   * Supplies, for each transfer, what the request's earlier, unfinished transfers may still debit
   * or credit on its accounts. Null if the current round of sends needs no ordering.
   */
  order: RequestOrder | null = null;
  readonly #slab: Slab;
  readonly #isTransfers: boolean;
  readonly #records: Uint32Array;

  constructor(slab: Slab, kind: CreateKind, records: Uint32Array, count: number) {
    this.#slab = slab;
    this.#isTransfers = kind === 'transfers';
    this.#records = records;
    this.notes = this.#isTransfers ? RequestNotes.of(records, count) : null;
  }

  /**
   * Returns the message for one unit, with the request's accounts or transfers at the indexes
   * `events`. `flags` are bits of SubBatchFlag. `provisional` is 0, or one unit's refusal if the
   * transfers are resent only so that their other units check them too. `retries` has what earlier
   * attempts revealed. It is required if a linked chain over several units has a balancing
   * transfer, because it supplies the guessed amount.
   */
  pack(events: readonly number[], flags = 0, provisional = 0, retries?: RetryState): Uint32Array {
    const count = events.length;
    invariant(count > 0, 'a sub-batch has no events');
    const { order } = this;
    const records = this.#records;
    const ticket = retries?.ticket ?? 0;
    const hasGuesses =
      this.#isTransfers &&
      (flags & SubBatchFlag.overUnits) !== 0 &&
      events.some((event) => isBalancing(records, event * RECORD_WORDS));
    const hasHints =
      this.#isTransfers &&
      (hasGuesses || provisional !== 0 || ticket !== 0 || events.some((i) => order?.hintsOf(i)));

    const hintsAt = SUB_BATCH_HEADER_WORDS + count * RECORD_WORDS;
    const guessesAt = hintsAt + (hasHints ? HintWord.dependencies + count : 0);
    const notesAt = guessesAt + (hasGuesses ? count * 4 : 0);
    const words = this.#slab.take(notesAt + (this.notes?.wordsOfAll(events) ?? 0));
    let transferFlags = 0;
    for (let i = 0; i < count; i += 1) {
      const event = events[i]!;
      copyRecord(records, event * RECORD_WORDS, words, SUB_BATCH_HEADER_WORDS + i * RECORD_WORDS);
      transferFlags |= flagsOf(records, event * RECORD_WORDS);
      if (hasHints && order !== null)
        words[hintsAt + HintWord.dependencies + i] = order.hintsOf(event);
      if (hasGuesses) copy(retries!.guesses(), event * 4, words, guessesAt + i * 4);
    }
    if (hasHints) words.set([ticket, provisional], hintsAt + HintWord.ticket);
    this.notes?.copy(events, words, notesAt);

    if (!this.#isTransfers) transferFlags = 0;
    const kind = this.#isTransfers ? SubBatchKind.createTransfers : SubBatchKind.createAccounts;
    const contentFlags =
      (hasHints ? SubBatchFlag.hints : 0) |
      (hasGuesses ? SubBatchFlag.amounts : 0) |
      (words.length > notesAt || transferFlags & BLOCKING ? SubBatchFlag.notes : 0) |
      (transferFlags & PAST_LIMIT ? SubBatchFlag.overdrawing : 0);
    words[SubBatchWord.kindAndFlags] = ((flags | contentFlags) << 16) | kind;
    words[SubBatchWord.count] = count;
    words[SubBatchWord.bodyWords] = words.length - SUB_BATCH_HEADER_WORDS;
    return words;
  }
}
