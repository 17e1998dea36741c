import { claimedWordOf, crossingKindOf } from '../crossing-kind.ts';
import { kindOfItem, type LedgerEntry, type SubBatch } from '../entry.ts';
import { LookUpRole, type MissingKeys } from '../ids/look-up.ts';
import {
  AccountWord,
  COMPLETE_ITEM_WORDS,
  CrossingKind,
  DECIDE_HEADER_WORDS,
  DECIDE_ITEM_WORDS,
  DecideItemWord,
  EXPIRE_ITEM_WORDS,
  OpenRowWord,
  RECORD_WORDS,
  SubBatchFlag,
  SubBatchKind,
  TransferWord,
} from '../layout.ts';
import { resolves } from '../row-kind.ts';
import type { LedgerState } from '../state/state.ts';
import { readSafeU64 } from '../words.ts';

/**
 * Lists the transfer ids and stored transfers that applying a Raft entry may need and that are not
 * in memory, in the order of the entry's events. The caller reads them from SQLite first, so that
 * apply does no I/O.
 */
export function missingOf(state: LedgerState, entry: LedgerEntry, words: Uint32Array): MissingKeys {
  const { ids } = state;
  if (ids.evicted.some) {
    let event = 0;
    for (const subBatch of entry.subBatches) {
      listSubBatch(state, subBatch, words, event);
      event += subBatch.count;
    }
  }
  return ids.lookUps.close();
}

function listSubBatch(
  state: LedgerState,
  subBatch: SubBatch,
  words: Uint32Array,
  first: number,
): void {
  const { kind, count, bodyAt, flags } = subBatch;
  switch (kind) {
    case SubBatchKind.createTransfers:
      for (let i = 0; i < count; i += 1) {
        listTransfer(state, first + i, words, bodyAt + i * RECORD_WORDS);
      }
      break;
    case SubBatchKind.decide: {
      const itemAt = bodyAt + DECIDE_HEADER_WORDS;
      for (let i = 0; i < count; i += 1) {
        const at = itemAt + i * DECIDE_ITEM_WORDS;
        const record = at + DecideItemWord.record;
        const kind = kindOfItem(words, at);
        if (kind === CrossingKind.account) continue;
        if (kind !== CrossingKind.resolution && kind !== CrossingKind.expiry) {
          listTransfer(state, first + i, words, record);
        } else askId(state, first + i, LookUpRole.pending, words, record + claimedWordOf(kind));
      }
      break;
    }
    case SubBatchKind.complete:
      if (state.resolving.isEmpty) break;
      for (let i = 0; i < count; i += 1) {
        listCompleted(state, first + i, subBatch.unit, words, bodyAt + i * COMPLETE_ITEM_WORDS);
      }
      break;
    case SubBatchKind.createAccounts:
      if ((flags & SubBatchFlag.imported) === 0) break;
      for (let i = 0; i < count; i += 1) {
        askRow(state, first + i, words, bodyAt + i * RECORD_WORDS + AccountWord.timestamp);
      }
      break;
    case SubBatchKind.expire:
      for (let i = 0; i < count; i += 1) {
        askRow(state, first + i, words, bodyAt + i * EXPIRE_ITEM_WORDS);
      }
  }
}

function listTransfer(state: LedgerState, event: number, words: Uint32Array, at: number): void {
  askId(state, event, LookUpRole.own, words, at + TransferWord.id);
  if (!resolves(words, at)) return;
  askId(state, event, LookUpRole.pending, words, at + TransferWord.pendingId);
}

/**
 * Queues any disk lookup that is needed to finish one in-flight cross-unit transfer, whose outcome
 * `unit` has reported at `words[at]`. Only a post or void among linked transfers needs one: it is
 * not booked until the outcome arrives, and must then read its pending transfer again.
 */
function listCompleted(
  state: LedgerState,
  event: number,
  unit: number,
  words: Uint32Array,
  at: number,
): void {
  const { channels } = state;
  const channel = channels.find(unit);
  if (channel === undefined) return;
  const slot = channels.findOpen(channel, readSafeU64(words, at));
  if (slot < 0) return;
  const page = channels.pool.pageOf(slot);
  const row = channels.pool.offsetOf(slot);
  const record = row + OpenRowWord.record;
  const isChains = crossingKindOf(page, row) === CrossingKind.chain;
  if (!isChains || !resolves(page, record)) return;
  askId(state, event, LookUpRole.pending, page, record + TransferWord.pendingId);
}

function askId(
  { ids }: LedgerState,
  event: number,
  role: number,
  words: Uint32Array,
  at: number,
): void {
  if (ids.needsLookUp(words, at)) ids.lookUps.askId(event, role, words, at);
}

function askRow({ ids }: LedgerState, event: number, words: Uint32Array, at: number): void {
  if (ids.needsRow(words, at)) ids.lookUps.askRow(event, words, at);
}
