// The bank computes a loan order, or a day's work, from the current books, and gives most transfers
// new ids at each attempt. So a missing id does not prove that money is missing, and a lost chain
// may be rebooked only if everything that it was computed from is unchanged.

import {
  BorrowerCode,
  hasBankId,
  hasIdEnd,
  IdEnd,
  OverdraftCode,
  OwnCode,
  siblingId,
  TransferCode,
} from '../../bank/basics/chart.ts';
import { DAY_MS, type Day } from '../../bank/basics/dates.ts';
import { derivedId, isDerivedFrom } from '../../bank/basics/derived-id.ts';
import { TransferFlag } from '../../client/index.ts';
import type { SalvageBatch } from './batch.ts';
import type { LostChain, LostTransfer } from './chain.ts';

type Lost = LostChain<LostTransfer>;
/**
 * Why a lost chain of the bank's transfers must not be rebooked: the successor cluster books its
 * own version (`replaced`), the loan has changed, or the business day is not closed there.
 */
type Fate = 'replaced' | 'loan_changed' | 'day_not_closed';

interface ChainAccess {
  /**
   * A loan order, end-of-day work, or the close of a business day. A close is never rebooked,
   * because it records the predecessor cluster's cut-offs and epoch.
   */
  readonly kind: 'order' | 'work' | 'close';
  /**
   * Read set: keys for the parts of the books from which the chain was computed, such as a loan or
   * a ledger's open day.
   */
  readonly reads: readonly string[];
  /** Write set: keys for the parts of the books that the chain changes. */
  readonly writes: readonly string[];
}

const { turn, charge, total, closed, worked, opening, limit, progress, rateTaken } = TransferCode;

/**
 * Decides which of the bank's lost chains (loan orders, end-of-day work) can still be rebooked. It
 * sees them in order of booking, and tracks by read and write sets where the successor cluster's
 * books have diverged.
 */
export class BankChains {
  readonly #positions = new WeakMap<Lost, number>();
  #count = 0;
  /** For each diverged part of the books, the position of the first chain from which it differs. */
  readonly #divergedAt = new Map<string, number>();

  /**
   * Returns why one of the bank's lost chains must not be rebooked, or undefined. Call it again
   * after an earlier chain was dropped.
   */
  fateOf(chain: Lost, batch: SalvageBatch<LostTransfer>): Fate | undefined {
    const access = accessOf(chain);
    if (access === null || chain.members.every((one) => batch.isPresent(one))) return undefined;
    const position = this.#positions.get(chain) ?? ++this.#count;
    this.#positions.set(chain, position);
    const first = chain.members[0]!;
    const hasDiverged = (part: string): boolean =>
      (this.#divergedAt.get(part) ?? position) < position;
    const ids = [...chain.members.map(({ event }) => event.id), ...firstIdsOf(chain)];
    const isOvertaken = ids.some((id) => batch.found.has(id));
    if (access.kind === 'close' && !isOvertaken) {
      this.#diverge([`open day ${first.event.ledger}`], position);
      return 'day_not_closed';
    }
    const isOutdated = isOvertaken || access.reads.some(hasDiverged);
    if (access.kind !== 'order') return isOutdated ? 'replaced' : undefined;
    // A deposit's closing has no caller-chosen id, and ends with a derived one.
    const closing = chain.members.find(({ event }) => event.code === TransferCode.depositClosed);
    if (batch.isPresent(closing ?? first)) return 'replaced';
    if (!isOutdated || batch.found.has(first.event.id)) return undefined;
    return !isOvertaken && hasDiverged(`open day ${first.event.ledger}`)
      ? 'day_not_closed'
      : 'loan_changed';
  }

  /**
   * Records that a chain is not rebooked, so that what it would have changed counts as diverged.
   * Call `fateOf` first.
   */
  drop(chain: Lost, batch: SalvageBatch<LostTransfer>): void {
    const position = this.#positions.get(chain);
    if (position !== undefined && !hasSameEffect(chain, batch))
      this.#diverge(accessOf(chain)!.writes, position);
  }

  #diverge(parts: readonly string[], position: number): void {
    for (const part of parts)
      this.#divergedAt.set(part, Math.min(this.#divergedAt.get(part) ?? position, position));
  }
}

/**
 * Classifies one of the bank's chains, with its read and write sets. Returns null if it is not the
 * bank's, or can be rebooked like any other.
 */
function accessOf(chain: Lost): ChainAccess | null {
  const { id, code, ledger } = chain.members[0]!.event;
  // Another program may use the same codes.
  const isDerived = isDerivedFrom(id, dayIn(id));
  const [loan, days, work] = [loanKeyOf(chain), `days ${ledger}`, `work ${ledger}`];
  if (loan?.startsWith('deposit ')) {
    // Opening a deposit depends only on the current account's balance, which the ledger checks.
    if (code === TransferCode.depositOpened) return { kind: 'order', reads: [], writes: [loan] };
    const isEarly = chain.members.some(
      ({ event }) =>
        event.code === TransferCode.paidOut && (event.flags & TransferFlag.balancingDebit) === 0,
    );
    if (isEarly)
      return { kind: 'order', reads: [loan, days, `open day ${ledger}`], writes: [loan] };
    return { kind: 'work', reads: [loan, days], writes: [loan, work] };
  }
  if (loan !== undefined) {
    if (isDerived && (code === charge || code === turn))
      return { kind: 'work', reads: [loan, days], writes: [loan, work] };
    if (chain.members.some(({ event }) => event.code === turn))
      return { kind: 'order', reads: [loan, `open day ${ledger}`], writes: [loan] };
    // A draw on a credit line depends only on the limit, which the ledger enforces.
    return code === limit ? { kind: 'order', reads: [], writes: [loan] } : null;
  }
  if (!isDerived) return null;
  if (accountOf(chain, OverdraftCode.overdraftInterest) !== undefined)
    return { kind: 'work', reads: [days], writes: [work] };
  if (code === total && (accountOf(chain, OwnCode.accrued) ?? accountOf(chain, IdEnd.accrued)))
    return { kind: 'work', reads: [days], writes: [days] };
  // An institution that was opened again has a different secret, so its loans may have different
  // accounts.
  if (code === opening || accountOf(chain, OwnCode.diary) === undefined) return null;
  if (code === closed) return { kind: 'close', reads: [], writes: [days] };
  if (code === TransferCode.yearEnd) return { kind: 'work', reads: [days], writes: [] };
  if (code === worked || code === progress || code === rateTaken)
    return { kind: 'work', reads: [days, work], writes: [] };
  return { kind: 'order', reads: [], writes: [] };
}

/**
 * Returns a key for the loan or deposit that a chain of transfers belongs to, or undefined if none.
 */
export function loanKeyOf(chain: Lost): string | undefined {
  const passage = accountOf(chain, IdEnd.interest);
  if (passage !== undefined) return `deposit ${passage}`;
  const account =
    accountOf(chain, BorrowerCode.undrawn) ?? accountOf(chain, BorrowerCode.interestDue);
  return account === undefined ? undefined : `loan ${siblingId(account, 0)}`;
}

function accountOf({ members }: Lost, code: number): bigint | undefined {
  return members
    .flatMap(({ event }) => [event.debitAccountId, event.creditAccountId])
    .find((id) => hasBankId(id, members[0]!.event.ledger, code));
}

/**
 * Returns the first-choice id of each loan version record and charge in a chain. Each uses the
 * first of its derived ids that has not failed, which may be a different one in the successor
 * cluster.
 */
export function firstIdsOf({ members }: Lost): bigint[] {
  return members.flatMap(({ event: { id, code, debitAccountId, creditAccountId, userData32 } }) => {
    const day = dayIn(id);
    const principal = siblingId(debitAccountId, BorrowerCode.principal);
    if (code === charge && hasIdEnd(creditAccountId, IdEnd.interest))
      return derivedId(day, `the posting of account ${creditAccountId}`, 0);
    if (code === charge) return derivedId(day, `the charge of account ${principal}`, 0);
    return code === turn
      ? derivedId(day, `turn ${userData32} of account ${creditAccountId}`, 0)
      : [];
  });
}

function dayIn(id: bigint): Day {
  return Math.floor(Number(id >> 80n) / DAY_MS);
}

/**
 * Whether the successor cluster has already booked a loan's lost chain again, at the same loan
 * version and from the same state.
 */
function hasSameEffect(chain: Lost, batch: SalvageBatch<LostTransfer>): boolean {
  const { members } = chain;
  if (loanKeyOf(chain) === undefined || !batch.isPresent(members[0]!)) return false;
  const at = members.findIndex(({ event }) => event.code === turn);
  const version = members[at];
  if (version === undefined) return true;
  const timeOf = (i: number): bigint => batch.found.get(members[i]!.event.id)!.timestamp;
  if (!batch.isPresent(version) || timeOf(at) !== timeOf(0) + BigInt(at)) return false;
  // An instalment loan's version record describes the whole event. A credit line's has only its
  // number.
  const hasEvent = version.event.userData128 !== 0n;
  return hasEvent || members.every((one) => one.event.code !== charge || batch.isPresent(one));
}
