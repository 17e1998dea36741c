import { hasOpenFlag, isChainMember } from '../crossing-kind.ts';
import { DEPENDENCIES_UNKNOWN } from '../dependencies.ts';
import { packHalves } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT, type OpenSlot } from '../handle.ts';
import { OpenPool } from '../ids/open-pool.ts';
import { invariant } from '../invariant.ts';
import {
  CHANNEL_ROW_WORDS,
  ChannelRowWord,
  CrossingKind,
  DECISION_ROW_WORDS,
  DecisionRowWord,
  HintWord,
  OPEN_HINTED_WORDS,
  OPEN_ROW_WORDS,
  OpenFlag,
  OpenRowWord,
} from '../layout.ts';
import { InternalStatus } from '../status.ts';
import { isZero } from '../u128.ts';
import { clearWords, copyWords, readSafeU64, WordBuffer, writeSafeU64 } from '../words.ts';
import { CLOSED_ROW_WORDS } from '../write-batch.ts';
import { SequenceWindow } from './sequence-window.ts';

/**
 * Word offsets in this unit's remembered decision to commit or refuse another unit's transfer,
 * which answers repeated requests.
 */
export const DecidedWord = {
  status: 0,
  /**
   * Time (u64, ns) of the decision. A linked chain that this unit has forwarded to a third unit has
   * no decision yet. The first word then has the index of the forwarded transfer in the pool of
   * in-flight transfers.
   */
  timestamp: 1,
} as const;
const DECIDED_WORDS = 3;
const AMOUNT_WORDS = 4;
/**
 * Maximum number of in-flight cross-unit transfers to one other unit (49 MiB), before new ones must
 * wait.
 */
const OPEN_MAX = 1 << 18;
/**
 * Maximum span of sequence numbers from the oldest in-flight transfer to another unit to the
 * newest, before new ones must wait. That unit must remember its decisions on all of them.
 */
const UNFINISHED_MAX = 1 << 24;

/**
 * This unit's two-phase commit state with one other unit: an outbox of the numbered transfers that
 * it has prepared for that unit, and its decisions on those that it has received from it.
 */
export interface Channel {
  readonly otherUnit: number;
  /** The last sequence number that this unit assigned to a transfer to the other unit. */
  lastSequence: number;
  /**
   * Counter for the consistency check of the database: how many operations were sent to the other
   * unit without storing a transfer row at their prepare step. Together with those that did store
   * one, they must number `lastSequence`.
   */
  chained: number;
  /**
   * The in-flight transfers to the other unit: maps each sequence number to the transfer's slot in
   * the memory pool, plus 1.
   */
  readonly open: SequenceWindow;
  openCount: number;
  /**
   * The sequence number up to which the other unit has acknowledged this unit's commit decisions,
   * so that they are discarded. Later decisions are in `decided`.
   */
  forgottenThrough: number;
  readonly decided: SequenceWindow;
  /**
   * The amounts (if nonzero) that this unit booked for the other unit's transfers that are capped
   * at both accounts' balances, by sequence number. A repeated request gets the same amount. No
   * result depends on the map's order.
   */
  readonly amounts: Map<number, Uint32Array>;
  /**
   * Cache of the clearing account that the fast path last used for transfers with the other unit,
   * or NO_ACCOUNT.
   */
  clearing: AccountHandle;
  changed: boolean;
  /**
   * The last sequence number that had been assigned when changes were last collected for the
   * database. Transfers with higher numbers are only in memory.
   */
  takenThrough: number;
}

/**
 * The changes of the two-phase commit state that the database must store, as packed rows:
 * cross-unit transfers that were prepared (`opened`) or finished (`closed`), new commit decisions,
 * and sequence counters (`channels`).
 */
export interface CrossingChanges {
  readonly opened: Uint32Array;
  readonly closed: Uint32Array;
  readonly decisions: Uint32Array;
  readonly channels: Uint32Array;
}

/**
 * A unit's complete two-phase commit state at one moment, as packed rows: its in-flight cross-unit
 * transfers, its remembered decisions, and its sequence counters.
 */
export type CrossingRows = Omit<CrossingChanges, 'closed'>;

/** A read-only view of a unit's cross-unit transfers, for code that compares several units. */
export type ChannelsView = Pick<Channels, 'find' | 'findOpen' | 'pool'>;

/**
 * A unit's two-phase commit state with each other unit: its own cross-unit transfers in flight, and
 * its decisions to commit or refuse theirs.
 */
export class Channels {
  readonly pool = new OpenPool();
  /**
   * Order-independent checksum of the keys of all in-flight cross-unit transfers, for comparing
   * replicas.
   */
  openSum = 0;
  readonly #byUnit: (Channel | undefined)[] = [];
  /** The two-phase commit state with each other unit, ascending by that unit's number. */
  readonly #all: Channel[] = [];
  readonly #closed = new WordBuffer();
  readonly #decisions = new WordBuffer();
  #openedSinceTaken = 0;
  #changedCount = 0;

  get all(): readonly Channel[] {
    return this.#all;
  }

  find(otherUnit: number): Channel | undefined {
    return this.#byUnit[otherUnit];
  }

  get(otherUnit: number): Channel {
    return this.#byUnit[otherUnit] ?? this.#add(otherUnit, 0, 0, 1);
  }

  /**
   * Upper bound on the bytes of two-phase commit state that are waiting to be written to the
   * database.
   */
  get changedBytes(): number {
    const words =
      this.#closed.length +
      this.#decisions.length +
      this.#openedSinceTaken * OPEN_ROW_WORDS +
      this.#changedCount * CHANNEL_ROW_WORDS;
    return words * Uint32Array.BYTES_PER_ELEMENT;
  }

  get bytes(): number {
    let bytes = this.pool.bytes;
    for (const { open, decided } of this.#all) bytes += open.bytes + decided.bytes;
    return bytes;
  }

  /**
   * Whether too many transfers to `otherUnit` are unfinished. New ones must then wait
   * (backpressure), or they would fill the memory.
   */
  isFull(otherUnit: number): boolean {
    const channel = this.#byUnit[otherUnit];
    if (channel === undefined) return false;
    const unfinished = channel.lastSequence - finishedThrough(channel);
    return channel.openCount >= OPEN_MAX || unfinished >= UNFINISHED_MAX;
  }

  /**
   * Adds an in-flight transfer to the outbox for another unit, under the next sequence number.
   * Returns its slot in `pool`, where the caller must fill in the transfer's record.
   */
  open(channel: Channel, kind: number, flags: number): OpenSlot {
    const sequence = channel.lastSequence + 1;
    const slot = this.pool.take();
    const page = this.pool.pageOf(slot);
    const row = this.pool.offsetOf(slot);
    page[row + OpenRowWord.farUnit] = channel.otherUnit;
    page[row + OpenRowWord.kindAndFlags] = packHalves(kind, flags);
    writeSafeU64(page, row + OpenRowWord.sequence, sequence);
    clearWords(page, row + OpenRowWord.requester, OPEN_HINTED_WORDS - OpenRowWord.requester);
    this.#addOpen(channel, sequence, slot);
    channel.lastSequence = sequence;
    if (isChainMember(kind) || kind === CrossingKind.earmarked) channel.chained += 1;
    this.#openedSinceTaken += 1;
    this.#markChanged(channel);
    return slot;
  }

  /**
   * Returns the pool slot of the in-flight transfer with this sequence number to the channel's
   * other unit, or -1.
   */
  findOpen(channel: Channel, sequence: number): OpenSlot {
    const at = channel.open.find(sequence);
    return (at < 0 ? -1 : channel.open.words[at]! - 1) as OpenSlot;
  }

  close(channel: Channel, sequence: number, slot: OpenSlot): void {
    channel.open.remove(sequence);
    channel.openCount -= 1;
    this.openSum = (this.openSum - keyHash(channel, sequence)) | 0;
    this.pool.release(slot);
    // A transfer that was prepared and finished between two database writes was never stored, so
    // there is nothing to delete.
    if (sequence > channel.takenThrough) return;
    const row = this.#closed.addRow(CLOSED_ROW_WORDS);
    this.#closed.words[row] = channel.otherUnit;
    writeSafeU64(this.#closed.words, row + OpenRowWord.sequence, sequence);
  }

  /**
   * Records that another unit's linked transfer has no decision yet, because this unit has
   * forwarded it to a third unit, as the in-flight transfer at `slot`. This is not stored, but
   * derived from that transfer at startup.
   */
  decideLater(channel: Channel, sequence: number, slot: OpenSlot): void {
    setDecision(channel, sequence, InternalStatus.crossing_opened, slot, 0);
    this.#markChanged(channel);
  }

  decide(
    channel: Channel,
    sequence: number,
    kind: number,
    status: number,
    lo: number,
    hi: number,
    amount: Uint32Array | null,
  ): void {
    setDecision(channel, sequence, status, lo, hi);
    if (amount !== null && !isZero(amount, 0)) channel.amounts.set(sequence, amount);
    addDecision(this.#decisions, channel, sequence, kind, status, lo, hi);
    this.#markChanged(channel);
  }

  /**
   * Discards this unit's commit decisions up to `sequence`, which the other unit has applied and
   * will never request again.
   */
  forgetThrough(channel: Channel, sequence: number): void {
    if (sequence <= channel.forgottenThrough) return;
    channel.forgottenThrough = sequence;
    channel.decided.dropThrough(sequence);
    for (const decided of channel.amounts.keys()) {
      if (decided <= sequence) channel.amounts.delete(decided);
    }
    this.#markChanged(channel);
  }

  /**
   * Returns copies of the packed rows of in-flight cross-unit transfers, ascending by the other
   * unit and sequence number, and at most `max` per unit. With `sinceTaken`, only those not yet
   * collected for the database.
   */
  copyOpen(sinceTaken: boolean, max = Number.POSITIVE_INFINITY): Uint32Array {
    const countMax = Math.min(this.pool.count, max * this.#all.length || 0);
    const rows = new Uint32Array(
      Math.min(countMax, sinceTaken ? this.#openedSinceTaken : countMax) * OPEN_ROW_WORDS,
    );
    let at = 0;
    for (const channel of this.#all) {
      const { open, takenThrough } = channel;
      const from = sinceTaken ? Math.max(open.first, takenThrough + 1) : open.first;
      let left = max;
      for (let sequence = from; sequence < open.end && left > 0; sequence += 1) {
        const slot = this.findOpen(channel, sequence);
        if (slot < 0) continue;
        left -= 1;
        this.pool.copyRow(slot, rows, at);
        at += OPEN_ROW_WORDS;
      }
    }
    return rows.subarray(0, at);
  }

  /**
   * Returns a packed copy of the whole two-phase commit state. Each decision's field `kind` is 0,
   * because memory does not keep it.
   */
  copyAll(): CrossingRows {
    const channels = new WordBuffer();
    for (const channel of this.#all) addChannel(channels, channel);
    // Leave out linked transfers that were forwarded and have no decision yet. They are derived
    // from the in-flight rows.
    const decisions = this.copyDecided((status) => status !== InternalStatus.crossing_opened);
    return { opened: this.copyOpen(false), decisions, channels: channels.take() };
  }

  /**
   * Returns, as packed rows, the remembered decisions on other units' transfers whose status passes
   * `isWanted`, ascending by unit and sequence number. Their field `kind` is 0.
   */
  copyDecided(isWanted: (status: number) => boolean): Uint32Array {
    const rows = new WordBuffer();
    for (const channel of this.#all) {
      const { decided } = channel;
      for (let sequence = decided.first; sequence < decided.end; sequence += 1) {
        const at = decided.find(sequence);
        if (at < 0) continue;
        const status = decided.words[at + DecidedWord.status]!;
        if (!isWanted(status)) continue;
        const lo = decided.words[at + DecidedWord.timestamp]!;
        const hi = decided.words[at + DecidedWord.timestamp + 1]!;
        addDecision(rows, channel, sequence, 0, status, lo, hi);
      }
    }
    return rows.take();
  }

  takeChanges(): CrossingChanges {
    const opened = this.copyOpen(true);
    const channels = new WordBuffer();
    for (const channel of this.#all) {
      if (!channel.changed) continue;
      addChannel(channels, channel);
      channel.changed = false;
      channel.takenThrough = channel.lastSequence;
    }
    this.#openedSinceTaken = 0;
    this.#changedCount = 0;
    const decisions = this.#takeDecisions();
    return { opened, closed: this.#closed.take(), decisions, channels: channels.take() };
  }

  /**
   * Loads the stored sequence counters (`channels`) and commit decisions at startup. The in-flight
   * transfers (`opened`) are read only for their lowest sequence numbers: the caller must load each
   * with `loadOpen` afterwards.
   */
  load(channels: Uint32Array, opened: Uint32Array, decisions: Uint32Array): void {
    const firstOpen = new Map<number, number>();
    for (let at = 0; at < opened.length; at += OPEN_ROW_WORDS) {
      const farUnit = opened[at + OpenRowWord.farUnit]!;
      const sequence = readSafeU64(opened, at + OpenRowWord.sequence);
      firstOpen.set(farUnit, Math.min(sequence, firstOpen.get(farUnit) ?? sequence));
    }
    for (let at = 0; at < channels.length; at += CHANNEL_ROW_WORDS) {
      const otherUnit = channels[at + ChannelRowWord.otherUnit]!;
      const last = readSafeU64(channels, at + ChannelRowWord.lastSequence);
      const forgotten = readSafeU64(channels, at + ChannelRowWord.forgottenThrough);
      const channel = this.#add(otherUnit, last, forgotten, firstOpen.get(otherUnit) ?? last + 1);
      channel.chained = readSafeU64(channels, at + ChannelRowWord.chained);
    }
    for (let at = 0; at < decisions.length; at += DECISION_ROW_WORDS) {
      const channel = this.#loaded(decisions[at + DecisionRowWord.homeUnit]!);
      const sequence = readSafeU64(decisions, at + DecisionRowWord.sequence);
      const status = decisions[at + DecisionRowWord.status]!;
      const lo = decisions[at + DecisionRowWord.timestamp]!;
      const hi = decisions[at + DecisionRowWord.timestamp + 1]!;
      setDecision(channel, sequence, status, lo, hi);
      const amount = at + DecisionRowWord.amount;
      if (!isZero(decisions, amount)) {
        channel.amounts.set(sequence, decisions.slice(amount, amount + AMOUNT_WORDS));
      }
    }
  }

  /** Loads one stored in-flight cross-unit transfer at startup, and returns its slot in `pool`. */
  loadOpen(rows: Uint32Array, at: number): OpenSlot {
    const channel = this.#loaded(rows[at + OpenRowWord.farUnit]!);
    const sequence = readSafeU64(rows, at + OpenRowWord.sequence);
    invariant(sequence <= channel.lastSequence, 'a crossing has an unissued sequence');
    const slot = this.pool.take();
    const [page, row] = [this.pool.pageOf(slot), this.pool.offsetOf(slot)];
    page.set(rows.subarray(at, at + OPEN_ROW_WORDS), row);
    if (hasOpenFlag(rows, at, OpenFlag.dependent)) {
      page[row + OPEN_ROW_WORDS + HintWord.dependencies] = DEPENDENCIES_UNKNOWN;
    }
    this.#addOpen(channel, sequence, slot);
    const requester = rows[at + OpenRowWord.requester]!;
    if (requester !== 0) {
      const theirSequence = readSafeU64(rows, at + OpenRowWord.requesterSequence);
      setDecision(this.#loaded(requester), theirSequence, InternalStatus.crossing_opened, slot, 0);
    }
    return slot;
  }

  #addOpen(channel: Channel, sequence: number, slot: OpenSlot): void {
    const at = channel.open.add(sequence);
    channel.open.words[at] = slot + 1;
    channel.openCount += 1;
    this.openSum = (this.openSum + keyHash(channel, sequence)) | 0;
  }

  #add(otherUnit: number, last: number, forgotten: number, firstOpen: number): Channel {
    const channel: Channel = {
      otherUnit,
      lastSequence: last,
      chained: 0,
      open: new SequenceWindow(1, firstOpen),
      openCount: 0,
      forgottenThrough: forgotten,
      decided: new SequenceWindow(DECIDED_WORDS, forgotten + 1),
      amounts: new Map(),
      clearing: NO_ACCOUNT,
      changed: false,
      takenThrough: last,
    };
    // Transfers after the oldest in-flight one may have finished before the restart. Extend the
    // window over them, so that they count as finished once that one is.
    channel.open.reach(last);
    this.#byUnit[otherUnit] = channel;
    this.#all.push(channel);
    this.#all.sort((a, b) => a.otherUnit - b.otherUnit);
    return channel;
  }

  #loaded(otherUnit: number): Channel {
    const channel = this.#byUnit[otherUnit];
    invariant(channel !== undefined, `the books hold no channel to unit ${otherUnit}`);
    return channel;
  }

  #markChanged(channel: Channel): void {
    if (channel.changed) return;
    channel.changed = true;
    this.#changedCount += 1;
  }

  /**
   * Returns the new commit decisions that the database must store, without those that the other
   * unit has acknowledged already.
   */
  #takeDecisions(): Uint32Array {
    const { words, length } = this.#decisions;
    let kept = 0;
    for (let at = 0; at < length; at += DECISION_ROW_WORDS) {
      const channel = this.get(words[at + DecisionRowWord.homeUnit]!);
      if (readSafeU64(words, at + DecisionRowWord.sequence) <= channel.forgottenThrough) continue;
      copyWords(words, at, words, kept, DECISION_ROW_WORDS);
      kept += DECISION_ROW_WORDS;
    }
    this.#decisions.truncate(kept);
    return this.#decisions.take();
  }
}

function addChannel(rows: WordBuffer, channel: Channel): void {
  const row = rows.addRow(CHANNEL_ROW_WORDS);
  rows.words[row + ChannelRowWord.otherUnit] = channel.otherUnit;
  writeSafeU64(rows.words, row + ChannelRowWord.lastSequence, channel.lastSequence);
  writeSafeU64(rows.words, row + ChannelRowWord.forgottenThrough, channel.forgottenThrough);
  writeSafeU64(rows.words, row + ChannelRowWord.chained, channel.chained);
}

function addDecision(
  rows: WordBuffer,
  { otherUnit, amounts }: Channel,
  sequence: number,
  kind: number,
  status: number,
  lo: number,
  hi: number,
): void {
  const row = rows.addRow(DECISION_ROW_WORDS);
  const { words } = rows;
  words[row + DecisionRowWord.homeUnit] = otherUnit;
  words[row + DecisionRowWord.status] = status;
  writeSafeU64(words, row + DecisionRowWord.sequence, sequence);
  words[row + DecisionRowWord.timestamp] = lo;
  words[row + DecisionRowWord.timestamp + 1] = hi;
  words[row + DecisionRowWord.kind] = kind;
  const amount = amounts.size === 0 ? undefined : amounts.get(sequence);
  if (amount !== undefined) words.set(amount, row + DecisionRowWord.amount);
}

function setDecision(channel: Channel, sequence: number, status: number, lo: number, hi: number) {
  const at = channel.decided.add(sequence);
  const { words } = channel.decided;
  words[at + DecidedWord.status] = status;
  words[at + DecidedWord.timestamp] = lo;
  words[at + DecidedWord.timestamp + 1] = hi;
}

/**
 * Returns the sequence number up to which all of this unit's transfers to the channel's other unit
 * have committed or aborted.
 */
export function finishedThrough(channel: Channel): number {
  return Math.min(channel.open.first - 1, channel.lastSequence);
}

function keyHash({ otherUnit }: Channel, sequence: number): number {
  const product = Math.imul(sequence ^ (otherUnit << 23), 0x9e37_79b1);
  return product ^ (product >>> 15);
}
