// The order in which a linked chain visits its units. It starts in the unit of its first debit
// account, and then visits the other units that it touches in ascending order. An attempt that
// confirms a provisional refusal (provisional-refusal.ts) ascends through the units that check anything before
// the failure, and ends in the unit that found it.

import { CrossingKind, TransferWord } from '../layout.ts';
/** Not a unit: the position before the first and after the last unit on a chain's route. */
import {
  isSearch,
  RuleRank,
  rankOf,
  refusedMember,
  refusedStatus,
  refusingUnit,
} from '../provisional-refusal.ts';
import { resolves } from '../row-kind.ts';
import { creditHome, debitHome, isSpreadId } from '../spread.ts';
import type { LedgerState } from '../state/state.ts';
import { isReservedId } from '../transfers/field-rules.ts';
import type { ChainMembers } from './members.ts';

export const NO_UNIT = 0;

type Records = Pick<ChainMembers, 'words' | 'at' | 'stride'>;

interface Owners {
  /** Returns the unit that owns the account id at `at`. */
  ownerOf(words: Uint32Array, at: number): number;
  /**
   * The owning unit of each hash slot, so every unit appears at least once. Null before
   * initialisation.
   */
  readonly slots: Iterable<number> | null;
}

/**
 * Returns the unit after this one on a multi-unit chain's route, or NO_UNIT if this is the last.
 */
export function nextUnit(state: LedgerState, members: ChainMembers): number {
  const { kind, words, stride, count, provisional } = members;
  if (provisional !== 0) {
    if (state.unit === refusingUnit(provisional)) return NO_UNIT;
    return confirmingUnitAfter(state.unit, members, provisional, state);
  }
  const first = firstUnitOf(state, members);
  const from = state.unit === first ? NO_UNIT : state.unit;
  let next = NO_UNIT;
  const touch = (unit: number) => {
    if (unit > from && unit !== first && (next === NO_UNIT || unit < next)) next = unit;
  };
  let isEverywhere = false;
  for (let i = 0, at = members.at; i < count; i += 1, at += stride) {
    if (kind === CrossingKind.account) {
      touch(state.ownerOf(words, at));
      isEverywhere ||= isSpreadId(words, at);
    } else {
      touch(state.debitUnitOf(words, at));
      touch(state.creditUnitOf(words, at));
    }
  }
  // A spread account has a part in every unit. The slot table is long, so scan it only once.
  if (isEverywhere) state.slots?.forEach(touch);
  return next;
}

/**
 * Returns the unit after `after` on the route of an attempt that confirms a provisional refusal.
 * Pass NO_UNIT to get the first. The route ends in the unit that found the refusal.
 */
export function confirmingUnitAfter(
  after: number,
  records: Records,
  provisional: number,
  owners: Owners,
): number {
  const last = refusingUnit(provisional);
  const units = unitsBefore(
    records,
    refusedMember(provisional),
    refusedStatus(provisional),
    last,
    owners,
  );
  const later = units.filter((unit) => unit > after && unit !== last);
  return later.length === 0 ? last : Math.min(...later);
}

/**
 * Whether this unit's refusal of a chain member is final: every unit that could find a refusal of
 * higher precedence has already checked the chain.
 */
export function isFirstFailure(
  state: LedgerState,
  members: ChainMembers,
  member: number,
  status: number,
): boolean {
  const units = unitsBefore(members, member, status, state.unit, state);
  return units.every((unit) => hasTested(state, members, unit));
}

/** Whether `unit` is this unit, or precedes it on the chain's route. */
export function hasTested(state: LedgerState, members: ChainMembers, unit: number): boolean {
  if (unit === state.unit) return true;
  if (members.provisional !== 0) {
    const last = refusingUnit(members.provisional);
    return state.unit === last || (unit !== last && unit < state.unit);
  }
  // A chain whose first debit account id is invalid may be sent to any unit, and fails there.
  if (isReservedId(members.words, debitHome(members.words, members.at))) return false;
  const first = firstUnitOf(state, members);
  return unit === first || (state.unit !== first && unit < state.unit);
}

/**
 * Returns the units that have rules to check before the rule by which unit `finder` refuses chain
 * member `member` with `status`.
 */
function unitsBefore(
  { words, at, stride }: Records,
  member: number,
  status: number,
  finder: number,
  owners: Owners,
): number[] {
  const record = at + member * stride;
  if (isSearch(status, words, record)) return [...new Set(owners.slots)];
  const units = new Set<number>();
  for (let i = 0; i < member; i += 1) {
    units.add(owners.ownerOf(words, debitHome(words, at + i * stride)));
    units.add(owners.ownerOf(words, creditHome(words, at + i * stride)));
  }
  const home = owners.ownerOf(words, debitHome(words, record));
  const rank = rankOf(status, words, record, home === finder);
  const hasHome = !isReservedId(words, record + TransferWord.debitAccountId);
  if (rank > RuleRank.head && hasHome) units.add(home);
  if (rank > RuleRank.accounts && !resolves(words, record)) {
    units.add(owners.ownerOf(words, creditHome(words, record)));
  }
  return [...units];
}

function firstUnitOf(state: LedgerState, { kind, words, at }: ChainMembers): number {
  return kind === CrossingKind.account ? state.ownerOf(words, at) : state.debitUnitOf(words, at);
}
