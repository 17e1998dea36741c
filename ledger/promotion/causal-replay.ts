/**
 * Decides which Raft entries may be kept when one surviving server founds a new cluster after a
 * disaster (server/core/promotion/). That server has only a prefix of each unit's log. An entry
 * that was derived from another unit's state depends on that state, and may be kept only if the
 * other unit's kept entries lead to it. 3 kinds of request in an entry have such causal
 * dependencies:
 * - A request to decide cross-unit transfers (Decide) depends on the sender having started them,
 *   and having completed those whose decisions it says may be forgotten.
 * - A request to complete cross-unit transfers (Complete) depends on the other unit's decision.
 * - Creating a unit's share of an account that is sharded over all units depends on the account's
 *   creation in the unit that owns its id.
 *
 * A log may end with entries of a deposed leader, which the lost servers have since replaced. There
 * a sequence number can denote another transfer, a transfer can have another outcome, and a balance
 * snapshot (seal) can come earlier. So comparing counters is not enough: records, statuses and
 * amounts must match, and the other unit must have had them before it recorded a later snapshot
 * than its message names.
 *
 * broken-channels.ts checks the result without looking at entries, and formal/cut.pml models these
 * rules.
 */
import { crossingKindOf, isNewTransfer, openFlagsOf } from '../crossing-kind.ts';
import { kindOfItem, readEntry, type SubBatch } from '../entry.ts';
import { codeOf } from '../fields.ts';
import type { OpenSlot } from '../handle.ts';
import {
  AccountWord,
  COMPLETE_EPOCH_WORD,
  COMPLETE_ITEM_WORDS,
  DECIDE_EPOCH_WORD,
  DECIDE_HEADER_WORDS,
  DECIDE_ITEM_WORDS,
  DecideItemWord,
  OPEN_ROW_WORDS,
  OpenRowWord,
  RECORD_WORDS,
  SubBatchFlag,
  SubBatchKind,
} from '../layout.ts';
import type { Machine } from '../machine/machine.ts';
import { balancesBoth } from '../row-kind.ts';
import { slotOf } from '../slot.ts';
import { Channels, type ChannelsView, DecidedWord, finishedThrough } from '../state/channels.ts';
import { CREATED } from '../status.ts';
import { equal, isZero } from '../u128.ts';
import { readSafeU64 } from '../words.ts';

/**
 * Checks causal dependencies between units while their Raft logs are replayed side by side, to find
 * a consistent state from which one surviving server can restart the cluster after a disaster.
 */
export class CausalReplay {
  readonly #machines: readonly Machine[];
  /**
   * For each unit, its state of cross-unit transfers at each balance snapshot (seal) that it
   * recorded during the replay, oldest first. `epoch` is the snapshot's number.
   */
  readonly #sealed: { readonly epoch: number; readonly channels: Channels }[][];

  /** `machines` has the state machines of all units, from unit 1 on. */
  constructor(machines: readonly Machine[]) {
    this.#machines = machines;
    this.#sealed = machines.map(() => []);
  }

  /**
   * Whether the Raft entry `words` of `unit` may be replayed now. An entry can contain messages
   * from other units, and must wait until their replay has reached the state that caused those
   * messages.
   */
  mayApply(unit: number, words: Uint32Array): boolean {
    return readEntry(words).subBatches.every((subBatch) => {
      if (subBatch.kind === SubBatchKind.decide) return this.#isOpened(unit, subBatch, words);
      if (subBatch.kind === SubBatchKind.complete) return this.#isDecided(unit, subBatch, words);
      return (subBatch.flags & SubBatchFlag.parts) === 0 || this.#isCreated(unit, subBatch, words);
    });
  }

  /**
   * Saves the unit's state of cross-unit transfers at any balance snapshots that it has newly
   * recorded. Call it after applying each entry, because a state machine keeps only its newest
   * snapshots.
   */
  applied(unit: number): void {
    const sealed = this.#sealed[unit - 1]!;
    for (const [epoch, rows] of this.#machines[unit - 1]!.sealedCrossings) {
      if (epoch <= (sealed.at(-1)?.epoch ?? 0)) continue;
      const channels = new Channels();
      channels.load(rows.channels, rows.opened, rows.decisions);
      for (let at = 0; at < rows.opened.length; at += OPEN_ROW_WORDS) {
        channels.loadOpen(rows.opened, at);
      }
      sealed.push({ epoch, channels });
    }
  }

  /**
   * Returns the state of `unit`'s cross-unit transfers against which to check a message from it.
   * The message was sent after the unit's balance snapshot number `epoch` and before its next one.
   * So the result is the state at that next snapshot, or the current state if there is none yet.
   */
  #channelsIn(unit: number, epoch: number): ChannelsView {
    const next = this.#sealed[unit - 1]!.find((seal) => seal.epoch > epoch);
    return next?.channels ?? this.#machines[unit - 1]!.channels;
  }

  #isOpened(unit: number, decide: SubBatch, words: Uint32Array): boolean {
    const { bodyAt, count } = decide;
    const channels = this.#channelsIn(decide.unit, words[bodyAt + DECIDE_EPOCH_WORD]!);
    const home = channels.find(unit);
    if (home === undefined) return false;
    if (readSafeU64(words, bodyAt) > finishedThrough(home)) return false;
    for (let i = 0; i < count; i += 1) {
      const sequence = readSafeU64(words, itemAt(decide, i) + DecideItemWord.sequence);
      if (sequence > home.lastSequence) return false;
      // A completed cross-unit transfer was committed, so no deposed leader can have a different
      // one with this sequence number.
      const slot = channels.findOpen(home, sequence);
      if (slot >= 0 && !isSameCrossing(rowOf(channels, slot), decide, words, i)) return false;
    }
    return true;
  }

  #isDecided(unit: number, complete: SubBatch, words: Uint32Array): boolean {
    const { bodyAt, count, flags } = complete;
    const own = this.#machines[unit - 1]!.channels;
    const home = own.find(complete.unit)!;
    for (let i = 0, at = bodyAt; i < count; i += 1, at += COMPLETE_ITEM_WORDS) {
      const sequence = readSafeU64(words, at);
      const status = words[at + 2]!;
      const slot = own.findOpen(home, sequence);
      if (slot < 0) continue;
      const far = this.#channelsIn(complete.unit, words[at + COMPLETE_EPOCH_WORD]!).find(unit);
      if (far === undefined) return false;
      // The deciding unit's stored state may be so far ahead that it already reflects this entry.
      if (sequence <= far.forgottenThrough) continue;
      const decided = far.decided.find(sequence);
      if (decided < 0 || far.decided.words[decided + DecidedWord.status] !== status) return false;
      if (status !== CREATED || (flags & SubBatchFlag.amounts) === 0) continue;
      const row = rowOf(own, slot);
      if (!isNewTransfer(crossingKindOf(row)) || !balancesBoth(row, OpenRowWord.record)) continue;
      const [booked, reported] = [
        far.amounts.get(sequence),
        bodyAt + count * COMPLETE_ITEM_WORDS + i * 4,
      ];
      if (booked === undefined ? !isZero(words, reported) : !equal(booked, 0, words, reported))
        return false;
    }
    return true;
  }

  #isCreated(unit: number, { bodyAt, count }: SubBatch, words: Uint32Array): boolean {
    for (let i = 0, at = bodyAt; i < count; i += 1, at += RECORD_WORDS) {
      const ownUnit = this.#machines[unit - 1]!.ownerOf(slotOf(words, at));
      if (ownUnit === unit) continue;
      const own = this.#machines[ownUnit - 1]!;
      const handle = own.findAccount(words, at);
      if (handle < 0 || own.ledgerOf(handle) !== words[at + AccountWord.ledger]) return false;
      if (own.codeOf(handle) !== codeOf(words, at)) return false;
    }
    return true;
  }
}

function rowOf({ pool }: ChannelsView, slot: OpenSlot): Uint32Array {
  return pool.pageOf(slot).subarray(pool.offsetOf(slot));
}

function itemAt({ bodyAt }: SubBatch, item: number): number {
  return bodyAt + DECIDE_HEADER_WORDS + item * DECIDE_ITEM_WORDS;
}

/**
 * Whether a request to commit or refuse cross-unit transfers (`decide`) matches what its sender has
 * recorded. Compares the request's transfer at index `item` with `row`, the sender's in-flight
 * transfer.
 */
function isSameCrossing(
  row: Uint32Array,
  decide: SubBatch,
  words: Uint32Array,
  item: number,
): boolean {
  const at = itemAt(decide, item);
  if (crossingKindOf(row) !== kindOfItem(words, at)) return false;
  const flags = (words[at + DecideItemWord.kind]! >>> 8) & 0xff;
  if ((decide.flags & SubBatchFlag.hints) !== 0 && flags !== openFlagsOf(row)) return false;
  for (let word = 0; word < RECORD_WORDS; word += 1) {
    if (row[OpenRowWord.record + word] !== words[at + DecideItemWord.record + word]) return false;
  }
  return true;
}
