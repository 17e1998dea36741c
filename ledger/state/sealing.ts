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
import { writeSafeU64 } from '../words.ts';
import { recordSeal } from './events.ts';
import { joinRows, readSeal } from './seals.ts';
import type { LedgerState } from './state.ts';

// Makes a unit's epoch seals (balance snapshots) from its state. seals.ts stores them.

/**
 * Takes this unit's snapshot (seal) for `epoch`, unless it has sealed that or a later epoch. One
 * seal covers all epochs since the previous one. Call this before acting on a message that another
 * unit sent in `epoch`.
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

/** Returns the seal (balance snapshot) that the next epoch would get now, without recording it. */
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
 * Returns the OPEN rows of cross-unit transfers, without those of new accounts, which move no
 * money.
 */
function transfersOf(opened: Uint32Array): Uint32Array {
  const rows: Uint32Array[] = [];
  for (let at = 0; at < opened.length; at += OPEN_ROW_WORDS) {
    if (crossingKindOf(opened, at) !== CrossingKind.account)
      rows.push(opened.subarray(at, at + OPEN_ROW_WORDS));
  }
  return joinRows(rows);
}
