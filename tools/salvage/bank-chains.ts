// The bank computes the transfers of a loan command (such as a repayment), or of end-of-day work,
// from the current balances, and gives most of them new ids at each attempt. So a missing id does
// not prove that money is missing, and a lost chain of linked transfers may be rebooked only if
// everything that it was computed from is unchanged.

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
 * Why a loan command or end-of-day booking that was lost in a failover must not be rebooked:
 * - `replaced`: the new cluster books its own version of it;
 * - `loan_changed`: the loan or deposit is in a different state there;
 * - `day_not_closed`: it is, or depends on, the close of a business day that is still open there.
 */
type Fate = 'replaced' | 'loan_changed' | 'day_not_closed';

interface ChainAccess {
  /**
   * What booked the transfers: a command such as a loan repayment (`order`), end-of-day work, or
   * the close of a business day. A close is never rebooked, because it records the old cluster's
   * cut-off times and snapshot number.
   */
  readonly kind: 'order' | 'work' | 'close';
  /**
   * Read set: keys for the state from which the linked transfers were computed, such as a loan or a
   * ledger's open business day.
   */
  readonly reads: readonly string[];
  /** Write set: keys for the state that the linked transfers change. */
  readonly writes: readonly string[];
}

const { turn, charge, total, closed, worked, opening, limit, progress, rateTaken } = TransferCode;

/**
 * Decides which of the bank's chains of linked transfers (loan commands, end-of-day work) that were
 * lost in a failover can still be rebooked. It sees them in order of booking, and tracks by read
 * and write sets where the new cluster's state has diverged.
 */
export class BankChains {
  readonly #positions = new WeakMap<Lost, number>();
  #count = 0;
  /**
   * For each piece of state (such as a loan) that differs between the old and the new cluster, the
   * position of the first lost chain of transfers from which it differs.
   */
  readonly #divergedAt = new Map<string, number>();

  /**
   * Returns why the linked transfers of a lost loan command or end-of-day booking must not be
   * rebooked, or undefined if nothing here prevents it. Ask again after `drop` of an earlier one,
   * on which this one may depend.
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
   * Records that these lost linked transfers are not rebooked. The state that they would have
   * changed, such as a loan, then counts as different in the new cluster, which rules out later
   * ones that were computed from it. Call `fateOf` for them first.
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
 * Recognizes a loan or deposit command, end-of-day work or a day's close by the codes and accounts
 * of its linked transfers. Returns its kind, and the state that it read and wrote. Returns null for
 * other transfers, which can be rebooked without such checks.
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
 * Returns extra ids to look up, to detect that the new cluster has already redone a lost interest
 * charge or loan update. Such a transfer takes the first id of a deterministic sequence that has
 * not failed before, so the two clusters may have used different ones. This returns the first id of
 * each sequence.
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
 * Whether the new cluster has already booked these lost linked transfers of a loan, at the same
 * loan version and from the same state. Leaving them out then does not make the loan differ between
 * the clusters.
 */
function hasSameEffect(chain: Lost, batch: SalvageBatch<LostTransfer>): boolean {
  const { members } = chain;
  if (loanKeyOf(chain) === undefined || !batch.isPresent(members[0]!)) return false;
  const at = members.findIndex(({ event }) => event.code === turn);
  const version = members[at];
  if (version === undefined) return true;
  const timeOf = (i: number): bigint => batch.found.get(members[i]!.event.id)!.timestamp;
  if (!batch.isPresent(version) || timeOf(at) !== timeOf(0) + BigInt(at)) return false;
  // The transfer that takes an instalment loan's next version number also describes the whole
  // event. A credit line's has only the number.
  const hasEvent = version.event.userData128 !== 0n;
  return hasEvent || members.every((one) => one.event.code !== charge || batch.isPresent(one));
}
