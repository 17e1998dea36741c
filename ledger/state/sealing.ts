import { crossingKindOf } from '../crossing-kind.ts';
import {
  CrossingKind,
  DECISION_ROW_WORDS,
  OPEN_ROW_WORDS,
  SEAL_CHUNK_WORDS,
  SEAL_HEADER_WORDS,
  SealWord,
  TOTAL_ROW_WORDS,
} from '../layout.ts';
import { CREATED } from '../status.ts';
import { concat, writeSafeU64 } from '../words.ts';
import { recordSeal } from './events.ts';
import { readSeal } from './seals.ts';
import type { LedgerState } from './state.ts';

// Builds a unit's balance snapshots (seals), its share of the cluster-wide snapshots. seals.ts
// stores them.

/**
 * Records this unit's balances for the cluster-wide snapshot number `epoch`, unless it has taken
 * that or a later one. The record also serves for any skipped numbers. Call this before acting on a
 * message that another unit sent after taking that snapshot (Chandy-Lamport).
 */
export function sealThrough(state: LedgerState, epoch: number): void {
  const { seals, channels, digest } = state;
  if (epoch <= seals.epoch) return;
  const crossings = channels.copyAll();
  const seal = sealOf(state, crossings.opened, epoch, seals.epoch);
  for (const word of seal.subarray(0, SEAL_HEADER_WORDS)) digest.mix(word);
  for (const word of readSeal(seal).totals) digest.mix(word);
  recordSeal(state, seal);
  seals.crossings.set(epoch, crossings);
  seals.add(seal);
}

/**
 * Returns a packed snapshot of the unit's summed balances and in-flight transfers as they are now,
 * without recording it or using up a snapshot number.
 */
export function peekSeal(state: LedgerState): Uint32Array {
  const { epoch } = state.seals;
  return sealOf(state, state.channels.copyOpen(false), epoch + 1, epoch);
}

function sealOf(state: LedgerState, open: Uint32Array, epoch: number, after: number): Uint32Array {
  const totals = state.accounts.totals.copy();
  const opened = transfersOf(open);
  const decisions = state.channels.copyDecided((status) => status === CREATED);
  const length = SEAL_HEADER_WORDS + totals.length + opened.length + decisions.length;
  const seal = new Uint32Array(Math.ceil(length / SEAL_CHUNK_WORDS) * SEAL_CHUNK_WORDS);
  seal[SealWord.epoch] = epoch;
  seal[SealWord.after] = after;
  writeSafeU64(seal, SealWord.index, state.index);
  seal[SealWord.timestamp] = state.time.lo;
  seal[SealWord.timestamp + 1] = state.time.hi;
  seal[SealWord.totalCount] = totals.length / TOTAL_ROW_WORDS;
  seal[SealWord.openCount] = opened.length / OPEN_ROW_WORDS;
  seal[SealWord.decisionCount] = decisions.length / DECISION_ROW_WORDS;
  seal.set(totals, SEAL_HEADER_WORDS);
  seal.set(opened, SEAL_HEADER_WORDS + totals.length);
  seal.set(decisions, SEAL_HEADER_WORDS + totals.length + opened.length);
  return seal;
}

/**
 * Filters packed in-flight cross-unit operations: keeps the transfers, and drops the creations of
 * accounts, which move no money.
 */
function transfersOf(opened: Uint32Array): Uint32Array {
  const rows: Uint32Array[] = [];
  for (let at = 0; at < opened.length; at += OPEN_ROW_WORDS) {
    if (crossingKindOf(opened, at) !== CrossingKind.account)
      rows.push(opened.subarray(at, at + OPEN_ROW_WORDS));
  }
  return concat(rows);
}
