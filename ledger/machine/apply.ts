import { createAccount } from '../accounts/create-accounts.ts';
import { isChainMember } from '../crossing-kind.ts';
import { completeCrossing } from '../crossings/complete.ts';
import { decideCrossing } from '../crossings/decide.ts';
import { tryFastComplete, tryFastDecide, tryFastPrepare } from '../crossings/fast-crossing.ts';
import { forwardedMembers, requestedMembers } from '../crossings/members.ts';
import { hintsOf, kindOfItem, type LedgerEntry, type SubBatch, slotsAt } from '../entry.ts';
import { hasAny, isLinked, lowHalf, ticketOfItem } from '../fields.ts';
import type { AccountHandle } from '../handle.ts';
import { Horizon } from '../horizon.ts';
import { invariant } from '../invariant.ts';
import {
  COMPLETE_EPOCH_WORD,
  COMPLETE_ITEM_WORDS,
  CrossingKind,
  DECIDE_EPOCH_WORD,
  DECIDE_HEADER_WORDS,
  DECIDE_ITEM_WORDS,
  DecideItemWord,
  EXPIRE_ITEM_WORDS,
  HintWord,
  PRIORITY_ITEM_WORDS,
  RECORD_WORDS,
  SLOT_COUNT,
  SubBatchFlag,
  SubBatchKind,
  TransferFlag,
} from '../layout.ts';
import { ERASURE_WORDS } from '../note.ts';
import { beginEvent, endEvent } from '../state/event.ts';
import { recordRules, recordSlots, rotateKey } from '../state/events.ts';
import { LOOK_AHEAD_EVENTS } from '../state/look-ahead.ts';
import { eraseNote, storeNotes } from '../state/notes.ts';
import type { ResultWriter } from '../state/results.ts';
import { sealThrough } from '../state/sealing.ts';
import type { LedgerState } from '../state/state.ts';
import {
  CREATED,
  InternalStatus,
  LINKED_EVENT_CHAIN_OPEN,
  LINKED_EVENT_FAILED,
  needsRetry,
} from '../status.ts';
import { markFailedIfTransient, OK } from '../transfers/amount-rules.ts';
import { expirePending } from '../transfers/expire.ts';
import { tryFastBook } from '../transfers/fast-transfer.ts';
import { readSafeU64 } from '../words.ts';
import { decideChain, prepareChain } from './chain-over-units.ts';
import { createTransfer } from './create-transfers.ts';

/**
 * Applies all commands (sub-batches) of a log entry in order. Each account, transfer or other item
 * in them gets its own timestamp, and one result in `results`.
 */
export function applyEntry(
  state: LedgerState,
  entry: LedgerEntry,
  payload: Uint32Array,
  results: ResultWriter,
): void {
  if (entry.ruleVersion !== state.ruleVersion) raiseRules(state, entry.ruleVersion);
  state.time.set(entry.timestampLo, entry.timestampHi);
  state.priorities.beginEntry();
  results.begin();
  let event = 0;
  for (const subBatch of entry.subBatches) {
    const { kind, count, flags } = subBatch;
    results.beginSubBatch(kind, count, hasAny(flags, SubBatchFlag.balances));
    state.ticket = 0;
    state.dependencies = 0;
    state.notedFlag = hasAny(flags, SubBatchFlag.notes) ? TransferFlag.noted : 0;
    state.isMemoryFull = hasAny(flags, SubBatchFlag.memoryFull);
    applySubBatch(state, subBatch, payload, event, results);
    invariant(results.count === count, 'the events did not get one result each');
    invariant(!state.chain.open, 'a chain outlives its sub-batch');
    state.deferred.clear();
    event += count;
  }
  const endLo = (entry.timestampLo + entry.eventCount) | 0;
  invariant(state.time.lo === endLo, 'the events did not take one timestamp each');
  state.priorities.endEntry(state.earmarks);
}

function applySubBatch(
  state: LedgerState,
  subBatch: SubBatch,
  words: Uint32Array,
  event: number,
  results: ResultWriter,
): void {
  switch (subBatch.kind) {
    case SubBatchKind.unitInit:
      initUnit(state, subBatch.unit, words, subBatch.bodyAt);
      break;
    case SubBatchKind.createAccounts:
    case SubBatchKind.createTransfers:
      if (hasAny(subBatch.flags, SubBatchFlag.overUnits)) {
        prepareAll(state, subBatch, words, event, results);
      } else createAll(state, subBatch, words, event, results);
      if (state.notedFlag !== 0) storeNotes(state, subBatch, words, results);
      break;
    case SubBatchKind.decide:
      decideAll(state, subBatch, words, event, results);
      break;
    case SubBatchKind.complete:
      completeAll(state, subBatch, words, event, results);
      break;
    case SubBatchKind.expire:
      expireAll(state, subBatch, words, event, results);
      break;
    case SubBatchKind.compare:
      compare(state, words, subBatch.bodyAt);
      break;
    case SubBatchKind.seal:
      beginEvent(state);
      sealThrough(state, words[subBatch.bodyAt]!);
      endEvent(state, CREATED, results);
      break;
    case SubBatchKind.keys:
      beginEvent(state);
      endEvent(state, rotateKey(state, words, subBatch.bodyAt), results);
      break;
    case SubBatchKind.horizon:
      adoptHorizon(state, new Horizon(words, subBatch.bodyAt));
      break;
    case SubBatchKind.priorities:
      for (let i = 0, at = subBatch.bodyAt; i < subBatch.count; i += 1, at += PRIORITY_ITEM_WORDS) {
        beginEvent(state);
        const handle = words[at]! as AccountHandle;
        state.priorities.grant(state.accounts, state.earmarks, handle, words[at + 1]!);
        endEvent(state, CREATED, results);
      }
      break;
    case SubBatchKind.eraseNotes:
      for (let i = 0, at = subBatch.bodyAt; i < subBatch.count; i += 1, at += ERASURE_WORDS) {
        beginEvent(state);
        eraseNote(state, words, at, state.time);
        endEvent(state, CREATED, results);
      }
      break;
  }
}

function raiseRules(state: LedgerState, ruleVersion: number): void {
  invariant(ruleVersion > state.ruleVersion, 'an entry goes back to older rules');
  state.ruleVersion = ruleVersion;
  state.digest.mix(ruleVersion);
  recordRules(state);
}

function compare({ comparison }: LedgerState, words: Uint32Array, at: number): void {
  const index = readSafeU64(words, at);
  comparison.compare({ index, a: words[at + 2]! | 0, b: words[at + 3]! | 0 });
}

/**
 * Advances the limit up to which transfers are archived and deleted (horizon). Ignores a repeated
 * or outdated one, which a new leader may propose, and one at a cluster-wide snapshot that this
 * unit has not taken yet.
 */
function adoptHorizon({ ids, seals, digest }: LedgerState, horizon: Horizon): void {
  if (horizon.epoch > seals.epoch || !horizon.follows(ids.horizon)) return;
  ids.horizon = horizon;
  for (const word of horizon.words) digest.mix(word);
}

/**
 * Stores the table of which unit owns each hash slot. Ignores a second one, from a leader that did
 * not know of the first.
 */
function initUnit(state: LedgerState, unit: number, words: Uint32Array, at: number): void {
  invariant(unit === state.unit, 'a unitInit is for another unit');
  if (state.slots !== null) return;
  state.slots = slotsAt(words, at);
  for (const owner of state.slots) state.digest.mix(owner);
  recordSlots(state, words.subarray(at, at + SLOT_COUNT / 2));
}

/**
 * Applies a request's accounts or transfers in order, and each linked chain atomically. Transfers
 * try the fast path first.
 */
function createAll(
  state: LedgerState,
  subBatch: SubBatch,
  words: Uint32Array,
  firstEvent: number,
  results: ResultWriter,
): void {
  const { kind, count, flags, bodyAt } = subBatch;
  const { chain, deferred, lookAhead, time } = state;
  invariant(!chain.open && deferred.isEmpty, 'a previous request left unfinished work');
  const hintsAt = hintsOf(subBatch);
  let chainAt = bodyAt;
  let isDeferred = false;
  if (hintsAt !== 0) state.ticket = lowHalf(words[hintsAt + HintWord.ticket]!);
  const isTransfers = kind === SubBatchKind.createTransfers;
  state.batchTime.set(time.lo, time.hi);
  state.isImport = hasAny(flags, SubBatchFlag.imported);
  state.isParts = hasAny(flags, SubBatchFlag.parts);
  if (state.isParts) state.untracedIndex = state.index;
  state.wantsBalances = hasAny(flags, SubBatchFlag.balances);
  for (let i = 0, at = bodyAt; i < count; i += 1, at += RECORD_WORDS) {
    const inBlock = i % LOOK_AHEAD_EVENTS;
    if (isTransfers && inBlock === 0)
      lookAhead.fill(state, words, at, Math.min(LOOK_AHEAD_EVENTS, count - i), RECORD_WORDS);
    beginEvent(state);
    const linked = isLinked(words, at);
    if (!chain.open) chainAt = at;
    if (linked && !chain.open) chain.begin(state, results);
    let status = OK;
    if (linked && i === count - 1) status = LINKED_EVENT_CHAIN_OPEN;
    else if (chain.broken) status = LINKED_EVENT_FAILED;
    else if (isTransfers) {
      const event = firstEvent + i;
      const debit = lookAhead.handles[2 * inBlock]! as AccountHandle;
      const credit = lookAhead.handles[2 * inBlock + 1]! as AccountHandle;
      const hash = lookAhead.hashes[inBlock]!;
      if (hintsAt !== 0) state.dependencies = words[hintsAt + HintWord.dependencies + i]! | 0;
      state.prepares = false;
      // The fast path does not save accounts to the undo log, which an atomic chain of linked
      // transfers needs.
      const isOrdinary = !chain.open && !state.isImport && deferred.isEmpty;
      if (isOrdinary && tryFastBook(state, words, at, event, debit, credit, hash)) status = CREATED;
      else if (isOrdinary && credit < 0 && tryFastPrepare(state, words, at, event, debit, hash)) {
        status = InternalStatus.crossing_opened;
      }
      // Stored transfers must ascend in time, so an import may not overtake one that will be
      // retried.
      else if (state.isImport && !deferred.isEmpty) status = InternalStatus.in_flight;
      else status = createTransfer(state, words, at, event, debit, credit, hash);
    } else status = createAccount(state, words, at, firstEvent + i);
    if (status !== CREATED) {
      if (chain.open && !chain.broken) chain.break(state, results);
      // Record the id as failed after the chain's rollback, which would otherwise undo that.
      if (isTransfers) markFailedIfTransient(state, status, words, at);
      isDeferred ||= isTransfers && state.isSerializable && needsRetry(status);
    }
    endEvent(state, status, results);
    if (linked && i < count - 1) continue;
    if (chain.open) chain.end();
    for (; isDeferred && chainAt <= at; chainAt += RECORD_WORDS) {
      deferred.add(state, words, chainAt);
    }
    isDeferred = false;
  }
}

/**
 * Runs the prepare step of the two-phase commit for each linked chain of a client's batch, all of
 * which span units.
 */
function prepareAll(
  state: LedgerState,
  subBatch: SubBatch,
  words: Uint32Array,
  event: number,
  results: ResultWriter,
): void {
  state.isImport = hasAny(subBatch.flags, SubBatchFlag.imported);
  for (let i = 0; i < subBatch.count;) {
    const members = requestedMembers(subBatch, words, i, event);
    prepareChain(state, members, null, results);
    i += members.count;
  }
}

/**
 * Commits or refuses each cross-unit transfer in another unit's request. A linked chain may instead
 * be prepared here, and forwarded to a further unit.
 */
function decideAll(
  state: LedgerState,
  subBatch: SubBatch,
  words: Uint32Array,
  event: number,
  results: ResultWriter,
): void {
  const { bodyAt, count, unit } = subBatch;
  invariant(unit !== state.unit, 'a unit decides its own crossing');
  const channel = state.channels.get(unit);
  sealThrough(state, words[bodyAt + DECIDE_EPOCH_WORD]!);
  state.channels.forgetThrough(channel, readSafeU64(words, bodyAt));
  const { lookAhead } = state;
  for (let i = 0, block = -LOOK_AHEAD_EVENTS; i < count; i += 1) {
    const at = bodyAt + DECIDE_HEADER_WORDS + i * DECIDE_ITEM_WORDS;
    const kind = kindOfItem(words, at);
    const record = at + DecideItemWord.record;
    if (isChainMember(kind)) {
      const members = forwardedMembers(subBatch, words, i, event);
      decideChain(state, channel, members, results);
      i += members.count - 1;
      continue;
    }
    if (i >= block + LOOK_AHEAD_EVENTS) {
      block = i;
      const ahead = Math.min(LOOK_AHEAD_EVENTS, count - i);
      lookAhead.fill(state, words, record, ahead, DECIDE_ITEM_WORDS);
    }
    beginEvent(state);
    state.ticket = ticketOfItem(words, at);
    state.dependencies = words[at + DecideItemWord.dependencies]! | 0;
    const sequence = readSafeU64(words, at + DecideItemWord.sequence);
    const credit = lookAhead.handles[2 * (i - block) + 1]! as AccountHandle;
    const hash = lookAhead.hashes[i - block]!;
    const isDone =
      kind === CrossingKind.earmarked &&
      tryFastDecide(state, channel, sequence, words, record, event + i, credit, hash);
    const status = isDone
      ? CREATED
      : decideCrossing(state, channel, sequence, kind, words, record, event + i);
    endEvent(state, status, results);
  }
}

/** Applies another unit's decisions to the cross-unit transfers that this unit has prepared. */
function completeAll(
  state: LedgerState,
  { bodyAt, count, unit, flags }: SubBatch,
  words: Uint32Array,
  event: number,
  results: ResultWriter,
): void {
  invariant(unit !== state.unit, 'a unit completes its own crossing');
  const channel = state.channels.get(unit);
  // Take the latest cluster-wide snapshot that any decision mentions before applying them all, so
  // that no snapshot includes only part of a linked chain.
  let epoch = 0;
  for (let i = 0, at = bodyAt + COMPLETE_EPOCH_WORD; i < count; i += 1, at += COMPLETE_ITEM_WORDS) {
    epoch = Math.max(epoch, words[at]!);
  }
  sealThrough(state, epoch);
  const hasAmounts = hasAny(flags, SubBatchFlag.amounts);
  const amountsAt = bodyAt + count * COMPLETE_ITEM_WORDS;
  for (let i = 0, at = bodyAt; i < count; i += 1, at += COMPLETE_ITEM_WORDS) {
    if (i % LOOK_AHEAD_EVENTS === 0) {
      state.lookAhead.touchOpen(state, channel, words, at, Math.min(LOOK_AHEAD_EVENTS, count - i));
    }
    beginEvent(state);
    const amount = hasAmounts ? words.subarray(amountsAt + i * 4, amountsAt + i * 4 + 4) : null;
    const sequence = readSafeU64(words, at);
    const decided = words[at + 2]!;
    const hash = state.lookAhead.hashes[i % LOOK_AHEAD_EVENTS]!;
    const isDone = decided === CREATED && tryFastComplete(state, channel, sequence, hash);
    const status = isDone
      ? CREATED
      : completeCrossing(state, channel, sequence, decided, amount, event + i);
    endEvent(state, status, results);
  }
}

function expireAll(
  state: LedgerState,
  { bodyAt, count }: SubBatch,
  words: Uint32Array,
  event: number,
  results: ResultWriter,
): void {
  for (let i = 0, at = bodyAt; i < count; i += 1, at += EXPIRE_ITEM_WORDS) {
    beginEvent(state);
    endEvent(state, expirePending(state, words, at, event + i), results);
  }
}
