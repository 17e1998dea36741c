/**
 * Finds the results that may come too early: those that cite a stored transfer, as `exists` does,
 * while another unit has yet to book its part.
 *
 *   chain(a→b, b→c), with a and c in unit 1 and b in unit 2
 *
 *   unit 1   prepare ───┐                          ┌──► complete: c is credited
 *   unit 2              └──► decide: book ─────────┘
 *                                 b→c is resent alone: `exists`, but a read of c lacks it
 *
 * The unit that starts a crossing books it last, so its answers are never early, and a whole retry
 * goes there. But a stored row does not say where its chain started. So the leader remembers the ids
 * of the chains that other units have forwarded to it. For chains from before its leadership, it
 * asks the other units which are still open, when it first needs to know.
 *
 * A flagged result is only a suspicion, which the gateway resolves (gateway/booked-everywhere.ts).
 */

import { citedIdWordOf, NOT_CITED } from '../../../ledger/cited-transfer.ts';
import { kindOfItem } from '../../../ledger/entry.ts';
import { subBatchKindOf } from '../../../ledger/fields.ts';
import { hashId } from '../../../ledger/ids/index.ts';
import {
  CrossingKind,
  DECIDE_HEADER_WORDS,
  DECIDE_ITEM_WORDS,
  DecideItemWord,
  OPEN_ROW_WORDS,
  OpenRowWord,
  RECORD_WORDS,
  ResultFlag,
  ResultWord,
  SUB_BATCH_HEADER_WORDS,
  SubBatchKind,
  TransferWord,
} from '../../../ledger/layout.ts';
import {
  isChained,
  otherUnitOf,
  resolves,
  startedHere,
  startsAtCredit,
} from '../../../ledger/row-kind.ts';
import { TransferStatus } from '../../../ledger/status.ts';
import { FORWARDED_IDS_MAX, READ_ROWS_MAX } from '../limits.ts';
import { RequestKind } from '../peers/messages.ts';
import type { Router, RouterDone, SentRequest } from '../peers/router.ts';
import { scatterGather } from '../peers/scatter-gather.ts';
import { findTransfers } from '../reads/look-ups.ts';
import { rowTimestampOf } from '../reads/row.ts';
import type { AppliedState } from './applied-state.ts';
import { CROSSING_WORDS, CROSSINGS_QUERY_WORDS, CrossingsQueryWord } from './open-crossings.ts';

const LIST_ALL = new Uint32Array(CROSSINGS_QUERY_WORDS).with(
  CrossingsQueryWord.limit,
  READ_ROWS_MAX,
);

/** Sets `ResultFlag.premature` in a leader's results. Nothing of it is replicated or stored. */
export class PrematureResultDetector {
  readonly #state: Pick<AppliedState, 'machine' | 'books'>;
  readonly #router: Router;
  readonly #otherUnits: readonly number[];
  /**
   * Hashes of the ids, and pending ids, of chains that another unit may not have completed. A
   * collision only costs the gateway a read.
   */
  readonly #forwarded = new Set<number>();
  /**
   * The row timestamp (ns) up to which `#forwarded` may lack ids. 0 once all other units have listed
   * their open crossings.
   */
  #untrackedThroughNs = 0n;
  /** Size of `#forwarded` beyond which it is rebuilt from the crossings that are still open. */
  #sizeMax = 0;
  /** The requests for these lists, until all are answered. */
  #listing: readonly SentRequest[] = [];

  constructor(state: AppliedState, router: Router, otherUnits: readonly number[]) {
    this.#state = state;
    this.#router = router;
    this.#otherUnits = otherUnits;
  }

  /**
   * Forgets all chains but those that are passing through this unit. Call it when this server
   * becomes the unit's leader.
   */
  start(): void {
    this.stop();
    const { machine } = this.#state;
    this.#untrackedThroughNs = machine.lastRowTimestamp;
    const open = machine.openCrossings();
    for (let at = 0; at < open.length; at += OPEN_ROW_WORDS) {
      if (open[at + OpenRowWord.requester] !== 0) this.#remember(open, at + OpenRowWord.record);
    }
    this.#sizeMax = this.#forwarded.size + FORWARDED_IDS_MAX;
  }

  stop(): void {
    for (const sent of this.#listing) sent.cancel();
    this.#listing = [];
    this.#forwarded.clear();
  }

  /** Takes each applied sub-batch in log order, with its results of `stride` words each. */
  applied(subBatch: Uint32Array, results: Uint32Array, stride: number): void {
    const kind = subBatchKindOf(subBatch);
    if (kind === SubBatchKind.decide) this.#rememberChains(subBatch, results.length / stride);
    if (kind !== SubBatchKind.createTransfers) return;
    let record = SUB_BATCH_HEADER_WORDS;
    for (let at = 0; at < results.length; at += stride, record += RECORD_WORDS) {
      if (this.#isSuspect(subBatch, record, results[at + ResultWord.status]!))
        results[at + ResultWord.flags]! |= ResultFlag.premature;
    }
  }

  #rememberChains(decide: Uint32Array, count: number): void {
    if (this.#forwarded.size > this.#sizeMax) {
      this.start();
      this.#listOpenCrossings();
    }
    let at = SUB_BATCH_HEADER_WORDS + DECIDE_HEADER_WORDS;
    for (let i = 0; i < count; i += 1, at += DECIDE_ITEM_WORDS) {
      if (kindOfItem(decide, at) === CrossingKind.chain)
        this.#remember(decide, at + DecideItemWord.record);
    }
  }

  #remember(words: Uint32Array, record: number): void {
    this.#forwarded.add(hashId(0, words, record + TransferWord.id));
    if (resolves(words, record))
      this.#forwarded.add(hashId(0, words, record + TransferWord.pendingId));
  }

  /** Whether the result `status` of the transfer at `record` may come too early. */
  #isSuspect(words: Uint32Array, record: number, status: number): boolean {
    const cited = citedIdWordOf(status);
    if (cited === NOT_CITED) return false;
    const id = record + cited;
    if (this.#forwarded.has(hashId(0, words, id))) return true;
    // A single transfer is booked last in its debit unit, which has a say in every `exists`.
    const isPlainRepeat = status === TransferStatus.exists && !startsAtCredit(words, record);
    if (isPlainRepeat && this.#untrackedThroughNs === 0n) return false;
    // The entry has just read this row, so reading it again meets no corruption.
    const [row] = findTransfers(this.#state, words.subarray(id, id + 4));
    if (!(row instanceof Uint32Array) || (otherUnitOf(row) === 0 && !isChained(row))) return false;
    // A row with neither mark is the deciding side of a single transfer, which is booked first.
    if (rowTimestampOf(row) > this.#untrackedThroughNs) return !isChained(row) && !startedHere(row);
    this.#listOpenCrossings();
    return true;
  }

  /** Asks the other units for their open crossings, which are all that `#forwarded` may lack. */
  #listOpenCrossings(): void {
    if (this.#listing.length > 0) return;
    const ask = (unit: number, answered: RouterDone): SentRequest =>
      this.#router.request(unit, RequestKind.openCrossings, LIST_ALL, answered);
    this.#listing = scatterGather(this.#otherUnits, ask, (lists) => {
      this.#listing = [];
      if (lists.some((list) => list.length === READ_ROWS_MAX * CROSSING_WORDS)) return;
      for (const list of lists)
        for (let at = 0; at < list.length; at += CROSSING_WORDS) this.#remember(list, at);
      this.#sizeMax = this.#forwarded.size + FORWARDED_IDS_MAX;
      this.#untrackedThroughNs = 0n;
    });
  }
}
