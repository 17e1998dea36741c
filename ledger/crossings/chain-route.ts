// The order in which a chain of linked transfers visits its units. It starts in the unit of its
// first debit account, and then visits the other units that it touches in ascending order. A chain
// that one unit has refused may be sent again, to check for a refusal of higher precedence
// (provisional-refusal.ts). It then ascends through the units that check anything before the
// failure, and ends in the unit that refused it.

import { CrossingKind, TransferWord } from '../layout.ts';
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

/**
 * Means "no unit", before the first and after the last of the units that a chain of linked
 * transfers visits. In the gateway's routing, it means that an event's unit must be looked up
 * first, or that an id belongs to no client's account.
 */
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
 * A chain of linked transfers or accounts visits its units in turn. Returns the unit to forward it
 * to, or NO_UNIT if this is the last.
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
  // An account sharded over all units involves every unit. The table of hash slots is long, so scan
  // it only once.
  if (isEverywhere) state.slots?.forEach(touch);
  return next;
}

/**
 * Routes a refused chain of linked transfers through its other units (shards), which check whether
 * it breaks an earlier rule that must be reported instead. Returns the unit to visit after the unit
 * `after`, or the first if that is NO_UNIT. `provisional` packs the refusal. The unit that refused
 * is visited last.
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
 * Whether this unit's refusal of transfer number `member` of a linked chain is final: every unit
 * that could find a refusal of higher precedence has already checked the chain.
 */
export function isFirstFailure(
  state: LedgerState,
  members: ChainMembers,
  member: number,
  status: number,
): boolean {
  const units = unitsBefore(members, member, status, state.unit, state);
  return units.every((unit) => hasChecked(state, members, unit));
}

/**
 * Whether `unit` has already checked this linked chain, which visits its units in turn, or is this
 * unit.
 */
export function hasChecked(state: LedgerState, members: ChainMembers, unit: number): boolean {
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
 * A linked chain must report the first rule that it breaks, but each unit (shard) checks only its
 * own accounts. Given that the unit `finder` refuses transfer number `member` with `status`,
 * returns the units that could find an earlier failure.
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
