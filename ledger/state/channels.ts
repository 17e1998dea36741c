import { hasOpenFlag, isMember } from '../crossing-kind.ts';
import { EARLIER_UNKNOWN } from '../earlier.ts';
import { packHalves } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT, type OpenPlace } from '../handle.ts';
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

/** A decision has these words in its window. */
export const DecidedWord = {
  status: 0,
  /** A decision of the status `crossing_opened` has a place in the pool here (decideLater). */
  timestamp: 1,
} as const;
const DECIDED_WORDS = 3;
const AMOUNT_WORDS = 4;
/**
 * This many crossings to one unit may be open (49 MiB), and so many may come after the oldest open
 * one, whose decisions that unit keeps.
 */
const OPEN_MAX = 1 << 18;
const UNFINISHED_MAX = 1 << 24;

/** This unit's part of the channel to one other unit has both of its roles. */
export interface Channel {
  readonly otherUnit: number;
  /**
   * As a home unit this one gave out `lastSequence` last, and each open crossing has its place in
   * the pool, plus 1, in `open`.
   */
  lastSequence: number;
  /**
   * This many of the sequences were for crossings that no row tells of (ChannelRowWord.chained).
   */
  chained: number;
  readonly open: SequenceWindow;
  openCount: number;
  /**
   * As a far unit this one has forgotten its decisions through this sequence. Those after it are in
   * `decided`.
   */
  forgottenThrough: number;
  readonly decided: SequenceWindow;
  /**
   * Some decisions tell what was booked, if that is not 0 (DecisionRowWord.amount). The map is by
   * sequence, and only looked up by key.
   */
  readonly amounts: Map<number, Uint32Array>;
  /** The last plain crossing used this clearing account, so the next one need not search. */
  clearing: AccountHandle;
  changed: boolean;
  /** This was the last sequence opened when the changes were taken last. */
  takenThrough: number;
}

/** Tells which crossings were opened, closed and decided since the changes were taken last. */
export interface CrossingChanges {
  readonly opened: Uint32Array;
  readonly closed: Uint32Array;
  readonly decisions: Uint32Array;
  readonly channels: Uint32Array;
}

/** All that a unit knows of crossings at one moment, as OPEN, DECISION and CHANNEL rows. */
export type CrossingRows = Omit<CrossingChanges, 'closed'>;

/** Whoever compares the channels of several units reads them through this, and changes nothing. */
export type ChannelsView = Pick<Channels, 'find' | 'findOpen' | 'pool'>;

/** A unit has its open crossings, decisions and channels here. */
export class Channels {
  readonly pool = new OpenPool();
  /** This adds up the keys of all open crossings, in any order, so that replicas can compare them. */
  openSum = 0;
  readonly #byUnit: (Channel | undefined)[] = [];
  /** Channels ascend by the other unit. */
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

  /** The next fold takes at most so many bytes for crossings. */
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
   * The other unit answers nothing any more, or not all. New transfers to it are to wait, or they
   * would fill the memory.
   */
  isFull(otherUnit: number): boolean {
    const channel = this.#byUnit[otherUnit];
    if (channel === undefined) return false;
    const unfinished = channel.lastSequence - finishedThrough(channel);
    return channel.openCount >= OPEN_MAX || unfinished >= UNFINISHED_MAX;
  }

  /** Gives out the next sequence and a place in the pool. The caller fills the row's record. */
  open(channel: Channel, kind: number, flags: number): OpenPlace {
    const sequence = channel.lastSequence + 1;
    const place = this.pool.take();
    const page = this.pool.pageOf(place);
    const row = this.pool.offsetOf(place);
    page[row + OpenRowWord.farUnit] = channel.otherUnit;
    page[row + OpenRowWord.kindAndFlags] = packHalves(kind, flags);
    writeSafeU64(page, row + OpenRowWord.sequence, sequence);
    clearWords(page, row + OpenRowWord.askedBy, OPEN_HINTED_WORDS - OpenRowWord.askedBy);
    this.#addOpen(channel, sequence, place);
    channel.lastSequence = sequence;
    if (isMember(kind) || kind === CrossingKind.earmarked) channel.chained += 1;
    this.#openedSinceTaken += 1;
    this.#markChanged(channel);
    return place;
  }

  /** Returns the place of an open crossing, or -1. */
  findOpen(channel: Channel, sequence: number): OpenPlace {
    const at = channel.open.find(sequence);
    return (at < 0 ? -1 : channel.open.words[at]! - 1) as OpenPlace;
  }

  close(channel: Channel, sequence: number, place: OpenPlace): void {
    channel.open.remove(sequence);
    channel.openCount -= 1;
    this.openSum = (this.openSum - keyHash(channel, sequence)) | 0;
    this.pool.release(place);
    // A crossing that was opened and closed between two folds never reaches the books.
    if (sequence > channel.takenThrough) return;
    const row = this.#closed.addRow(CLOSED_ROW_WORDS);
    this.#closed.words[row] = channel.otherUnit;
    writeSafeU64(this.#closed.words, row + OpenRowWord.sequence, sequence);
  }

  /**
   * The unit that asked has to wait: the member's own crossing is open, at that place in the pool.
   * The books know this from the open row.
   */
  decideLater(channel: Channel, sequence: number, place: OpenPlace): void {
    setDecision(channel, sequence, InternalStatus.crossing_opened, place, 0);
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
   * The home unit has completed all sequences up to this one, and will never ask for them again.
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
   * Copies open rows, ascending by far unit and sequence: all, or those opened since the last fold,
   * of each channel at most `max`.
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
        const place = this.findOpen(channel, sequence);
        if (place < 0) continue;
        left -= 1;
        this.pool.copyRow(place, rows, at);
        at += OPEN_ROW_WORDS;
      }
    }
    return rows.subarray(0, at);
  }

  /** Copies everything, but for the kinds of decisions, which memory does not keep. */
  copyAll(): CrossingRows {
    const channels = new WordBuffer();
    for (const channel of this.#all) addChannel(channels, channel);
    // The open row of a chain that goes on tells that its decision is yet to come.
    const decisions = this.copyDecided((status) => status !== InternalStatus.crossing_opened);
    return { opened: this.copyOpen(false), decisions, channels: channels.take() };
  }

  /**
   * Copies the decisions that are not forgotten and have a wanted status, as DECISION rows without
   * their kinds, ascending by home unit and sequence.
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

  /** Loads channels first, then what is open and decided on them. */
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

  /** Loads an open row of the books, and returns its place. */
  loadOpen(rows: Uint32Array, at: number): OpenPlace {
    const channel = this.#loaded(rows[at + OpenRowWord.farUnit]!);
    const sequence = readSafeU64(rows, at + OpenRowWord.sequence);
    invariant(sequence <= channel.lastSequence, 'an open crossing is past its channel');
    const place = this.pool.take();
    const [page, row] = [this.pool.pageOf(place), this.pool.offsetOf(place)];
    page.set(rows.subarray(at, at + OPEN_ROW_WORDS), row);
    if (hasOpenFlag(rows, at, OpenFlag.follows)) {
      page[row + OPEN_ROW_WORDS + HintWord.earlier] = EARLIER_UNKNOWN;
    }
    this.#addOpen(channel, sequence, place);
    const askedBy = rows[at + OpenRowWord.askedBy]!;
    if (askedBy !== 0) {
      const asked = readSafeU64(rows, at + OpenRowWord.askedSequence);
      setDecision(this.#loaded(askedBy), asked, InternalStatus.crossing_opened, place, 0);
    }
    return place;
  }

  #addOpen(channel: Channel, sequence: number, place: OpenPlace): void {
    const at = channel.open.add(sequence);
    channel.open.words[at] = place + 1;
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
    // After a restart sequences behind an open one may be complete: they must count once it is.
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

  /** Decisions that are forgotten by now are left out, for the books need not learn of them. */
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

/** The home unit has completed every sequence up to this one. */
export function finishedThrough(channel: Channel): number {
  return Math.min(channel.open.first - 1, channel.lastSequence);
}

function keyHash({ otherUnit }: Channel, sequence: number): number {
  const product = Math.imul(sequence ^ (otherUnit << 23), 0x9e37_79b1);
  return product ^ (product >>> 15);
}
