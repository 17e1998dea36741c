import { invariant } from '../../../consensus/invariant.ts';
import { subBatchKindOf } from '../../../ledger/fields.ts';
import {
  ENTRY_BYTES_FULL,
  ENTRY_HEADER_WORDS,
  SUB_BATCH_HEADER_WORDS,
  SubBatchKind,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import type { EntryResults } from '../../../ledger/machine/machine.ts';
import { ReplyOutcome } from '../peers/messages.ts';
import { AwaitedCrossings, NO_RESULTS, type ProposalDone } from './awaited-crossings.ts';
import type { PrematureResultDetector } from './premature-results.ts';
import type { UnansweredRequest } from './unanswered-requests.ts';

/**
 * A command (sub-batch) that is to become part of an entry in the unit's log, with the callback for
 * its outcome.
 */
interface Proposal {
  readonly words: Uint32Array;
  readonly done: ProposalDone;
  /** The request that submitted it, or null for the leader's own proposals. */
  readonly request: UnansweredRequest | null;
}

interface ProposedEntry {
  readonly index: number;
  readonly term: number;
  readonly proposedMs: number;
  readonly proposals: readonly Proposal[];
}

/**
 * A leader's proposals in their three stages: queued, in the log but not applied, and applied but
 * waiting for cross-unit transfers. They exist only in memory, and all fail when leadership is
 * lost.
 */
export class Proposals {
  /**
   * The high-priority queue, for commands that continue a cross-unit transfer. Such a transfer
   * takes 3 commits: to start it, to book or refuse it in the other unit, and to finish it in the
   * first. Without this queue it would wait behind new requests each time.
   */
  #continuing: Proposal[] = [];
  #waiting: Proposal[] = [];
  #waitingBytes = 0;
  #entries: ProposedEntry[] = [];
  readonly crossings = new AwaitedCrossings();

  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  get waiting(): boolean {
    return this.#continuing.length > 0 || this.#waiting.length > 0;
  }

  /** Number of entries that are proposed and not yet applied. */
  get entriesInFlight(): number {
    return this.#entries.length;
  }

  /**
   * Returns the log commands of this SubBatchKind that are queued, or proposed and not yet applied.
   */
  ofKind(kind: number): Uint32Array[] {
    return [
      ...this.#entries.flatMap(({ proposals }) => proposals),
      ...this.#continuing,
      ...this.#waiting,
    ]
      .map(({ words }) => words)
      .filter((words) => subBatchKindOf(words) === kind);
  }

  add(words: Uint32Array, done: ProposalDone, request: UnansweredRequest | null = null): void {
    invariant(words.length >= SUB_BATCH_HEADER_WORDS, 'a sub-batch has no header');
    const kind = subBatchKindOf(words);
    const goesOn = kind === SubBatchKind.decide || kind === SubBatchKind.complete;
    (goesOn ? this.#continuing : this.#waiting).push({ words, done, request });
    this.#waitingBytes += words.byteLength;
  }

  /**
   * Refuses the queued new requests with this ReplyOutcome, so that their senders can find another
   * leader. Proposals that the leader made itself stay queued, and so do those that continue a
   * cross-unit transfer.
   */
  refuse(outcome: number): void {
    const refused = this.#waiting.filter(({ request }) => request !== null);
    if (refused.length === 0) return;
    this.#waiting = this.#waiting.filter(({ request }) => request === null);
    for (const { words } of refused) this.#waitingBytes -= words.byteLength;
    this.#checkBytes();
    for (const { done } of refused) done(outcome, NO_RESULTS);
  }

  /** Drops the queued proposals whose requests were cancelled. */
  dropCancelled(): void {
    const isWanted = ({ words, request }: Proposal) => {
      if (request?.isCancelled !== true) return true;
      this.#waitingBytes -= words.byteLength;
      return false;
    };
    this.#continuing = this.#continuing.filter(isWanted);
    this.#waiting = this.#waiting.filter(isWanted);
    this.#checkBytes();
  }

  /**
   * Dequeues the proposals for the next log entry: as many as fit into ENTRY_BYTES_FULL, and at
   * least one if any is queued.
   */
  take(): readonly Proposal[] {
    const taken: Proposal[] = [];
    let bytes = ENTRY_HEADER_WORDS * WORD_BYTES;
    for (const queue of [this.#continuing, this.#waiting]) {
      let count = 0;
      for (const { words } of queue) {
        if (taken.length + count > 0 && bytes + words.byteLength > ENTRY_BYTES_FULL) break;
        bytes += words.byteLength;
        count += 1;
      }
      const isAll = count === queue.length;
      taken.push(...queue.splice(0, count));
      if (!isAll) break;
    }
    for (const { words } of taken) this.#waitingBytes -= words.byteLength;
    invariant(taken.length > 0 || !this.waiting, 'sub-batches wait, but none is taken');
    this.#checkBytes();
    return taken;
  }

  #checkBytes(): void {
    const isRight = this.waiting ? this.#waitingBytes > 0 : this.#waitingBytes === 0;
    invariant(isRight, 'the count of waiting bytes does not match the queues');
  }

  /** Puts the proposals of an entry that Raft has refused back at the front of the queue. */
  putBack(proposals: readonly Proposal[]): void {
    this.#continuing.unshift(...proposals);
    for (const proposal of proposals) this.#waitingBytes += proposal.words.byteLength;
  }

  /** Records that the proposals are now in the log, in the entry with this index and term. */
  proposed(index: number, term: number, proposals: readonly Proposal[], proposedMs = 0): void {
    invariant(index > (this.#entries.at(-1)?.index ?? 0), 'entries are proposed out of order');
    invariant(term >= (this.#entries.at(-1)?.term ?? 0), 'the term of proposed entries falls');
    this.#entries.push({ index, term, proposedMs, proposals });
  }

  /**
   * Handles an applied entry. If this leader proposed it, passes each proposer its results, at once
   * or when its cross-unit transfers are complete, and returns the monotonic time of the proposal.
   * Otherwise returns null. `detector` sees each proposal's results first, and may flag them.
   */
  applied(
    index: number,
    term: number,
    results: EntryResults,
    detector?: PrematureResultDetector,
  ): number | null {
    const entry = this.#entries[0];
    if (entry === undefined || entry.index > index) return null;
    if (entry.index !== index || entry.term !== term) {
      throw new Error(
        `entry ${entry.index} of term ${entry.term} was overtaken by ${index} of ${term}`,
      );
    }
    this.#entries.shift();
    if (results.subBatches.length !== entry.proposals.length) {
      throw new Error(
        `entry ${index}: ${entry.proposals.length} sub-batches proposed, ${results.subBatches.length} applied`,
      );
    }
    // Copy the whole entry's results once, because a copy for each proposal would cost more than
    // its content.
    const words = results.words.slice(0, endOf(results));
    invariant(words.length === endOf(results), 'an entry has fewer results than events');
    entry.proposals.forEach((proposal, i) => {
      const { offset, count, stride } = results.subBatches[i]!;
      const own = words.subarray(offset, offset + count * stride);
      detector?.applied(proposal.words, own, stride);
      this.crossings.add(own, stride, proposal.done, proposal.request?.partial !== undefined);
    });
    return entry.proposedMs;
  }

  /**
   * Fails everything when leadership is lost. Queued proposals get `notLeader`, as they had no
   * effect. Those in the log or waiting for cross-unit transfers get `unknown`.
   */
  fail(): void {
    const waiting = [...this.#continuing, ...this.#waiting];
    const entries = this.#entries;
    const crossing = this.crossings.takeAll();
    this.#continuing = [];
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.#entries = [];
    for (const proposal of waiting) proposal.done(ReplyOutcome.notLeader, NO_RESULTS);
    for (const entry of entries) {
      for (const proposal of entry.proposals) proposal.done(ReplyOutcome.unknown, NO_RESULTS);
    }
    for (const done of crossing) done(ReplyOutcome.unknown, NO_RESULTS);
  }
}

/**
 * Returns the number of words that an entry's results use. They are contiguous, so that is the end
 * of the last sub-batch.
 */
function endOf({ subBatches }: EntryResults): number {
  const last = subBatches.at(-1);
  return last === undefined ? 0 : last.offset + last.count * last.stride;
}
