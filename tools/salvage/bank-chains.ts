// The bank works out an order, or a day's work, from the books as they are, and gives most transfers
// new ids at each try. So a missing id does not show that money is missing, and a lost chain is right
// only where all that it was worked out from is as it was.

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
import type { Batch } from './batch.ts';
import type { AskedTransfer, Chain } from './chain.ts';

type Lost = Chain<AskedTransfer>;
/** These keep a chain from being booked. */
type Fate = 'replaced' | 'loan_changed' | 'day_not_closed';

interface Role {
  /** A close has cuts and an epoch of the former cluster, so it is never booked. */
  readonly kind: 'order' | 'work' | 'close';
  /** The chain was worked out from these parts of the books, and has changed those. */
  readonly reads: readonly string[];
  readonly writes: readonly string[];
}

const { turn, charge, total, closed, worked, opening, limit, progress, rateTaken } = TransferCode;

/** Follows the bank's chains in the order of booking, and knows where the successor has parted from them. */
export class BankChains {
  readonly #places = new WeakMap<Lost, number>();
  #count = 0;
  /** Each part of the books is other than it was from the chain at this place on. */
  readonly #parted = new Map<string, number>();

  /** Says why a chain must not be booked. Ask again after an earlier chain was dropped. */
  fateOf(chain: Lost, batch: Batch<AskedTransfer>): Fate | undefined {
    const role = roleOf(chain);
    if (role === null || chain.members.every((one) => batch.isPresent(one))) return undefined;
    const place = this.#places.get(chain) ?? ++this.#count;
    this.#places.set(chain, place);
    const head = chain.members[0]!;
    const hasParted = (part: string): boolean => (this.#parted.get(part) ?? place) < place;
    const ids = [...chain.members.map(({ asked }) => asked.id), ...firstIdsOf(chain)];
    const isOvertaken = ids.some((id) => batch.found.has(id));
    if (role.kind === 'close' && !isOvertaken) {
      this.#part([`open day ${head.asked.ledger}`], place);
      return 'day_not_closed';
    }
    const isOutdated = isOvertaken || role.reads.some(hasParted);
    if (role.kind !== 'order') return isOutdated ? 'replaced' : undefined;
    // A closing has no id of its caller's, and ends with a derived one.
    const closing = chain.members.find(({ asked }) => asked.code === TransferCode.depositClosed);
    if (batch.isPresent(closing ?? head)) return 'replaced';
    if (!isOutdated || batch.found.has(head.asked.id)) return undefined;
    return !isOvertaken && hasParted(`open day ${head.asked.ledger}`)
      ? 'day_not_closed'
      : 'loan_changed';
  }

  /** Notes that a chain, whose fate was asked, is not booked. */
  drop(chain: Lost, batch: Batch<AskedTransfer>): void {
    const place = this.#places.get(chain);
    if (place !== undefined && !hasSameEffect(chain, batch))
      this.#part(roleOf(chain)!.writes, place);
  }

  #part(parts: readonly string[], place: number): void {
    for (const part of parts)
      this.#parted.set(part, Math.min(this.#parted.get(part) ?? place, place));
  }
}

/** Gives null for a chain that is not the bank's, or that can be booked like any other. */
function roleOf(chain: Lost): Role | null {
  const { id, code, ledger } = chain.members[0]!.asked;
  // Another program may use the same codes.
  const isDerived = isDerivedFrom(id, dayIn(id));
  const [loan, days, work] = [loanOf(chain), `days ${ledger}`, `work ${ledger}`];
  if (loan?.startsWith('deposit ')) {
    // An opening takes only what the ledger finds on the current account.
    if (code === TransferCode.depositOpened) return { kind: 'order', reads: [], writes: [loan] };
    const isEarly = chain.members.some(
      ({ asked }) =>
        asked.code === TransferCode.paidOut && (asked.flags & TransferFlag.balancingDebit) === 0,
    );
    if (isEarly)
      return { kind: 'order', reads: [loan, days, `open day ${ledger}`], writes: [loan] };
    return { kind: 'work', reads: [loan, days], writes: [loan, work] };
  }
  if (loan !== undefined) {
    if (isDerived && (code === charge || code === turn))
      return { kind: 'work', reads: [loan, days], writes: [loan, work] };
    if (chain.members.some(({ asked }) => asked.code === turn))
      return { kind: 'order', reads: [loan, `open day ${ledger}`], writes: [loan] };
    // A draw on a credit line depends only on the limit, which the ledger keeps.
    return code === limit ? { kind: 'order', reads: [], writes: [loan] } : null;
  }
  if (!isDerived) return null;
  if (accountOf(chain, OverdraftCode.overdraftInterest) !== undefined)
    return { kind: 'work', reads: [days], writes: [work] };
  if (code === total && (accountOf(chain, OwnCode.accrued) ?? accountOf(chain, IdEnd.accrued)))
    return { kind: 'work', reads: [days], writes: [days] };
  // An institution that was opened again has another secret, so its loans may have other accounts.
  if (code === opening || accountOf(chain, OwnCode.diary) === undefined) return null;
  if (code === closed) return { kind: 'close', reads: [], writes: [days] };
  if (code === TransferCode.yearEnd) return { kind: 'work', reads: [days], writes: [] };
  if (code === worked || code === progress || code === rateTaken)
    return { kind: 'work', reads: [days, work], writes: [] };
  return { kind: 'order', reads: [], writes: [] };
}

/** Names the loan or deposit that a chain is for. */
export function loanOf(chain: Lost): string | undefined {
  const passage = accountOf(chain, IdEnd.interest);
  if (passage !== undefined) return `deposit ${passage}`;
  const account =
    accountOf(chain, BorrowerCode.undrawn) ?? accountOf(chain, BorrowerCode.interestDue);
  return account === undefined ? undefined : `loan ${siblingId(account, 0)}`;
}

function accountOf({ members }: Lost, code: number): bigint | undefined {
  return members
    .flatMap(({ asked }) => [asked.debitAccountId, asked.creditAccountId])
    .find((id) => hasBankId(id, members[0]!.asked.ledger, code));
}

/** A turn or a charge takes the first of its ids that is not burnt, which may be another one in the successor. */
export function firstIdsOf({ members }: Lost): bigint[] {
  return members.flatMap(({ asked: { id, code, debitAccountId, creditAccountId, userData32 } }) => {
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

/** True if the successor has booked a loan's chain again in the same turn, and from the same state. */
function hasSameEffect(chain: Lost, batch: Batch<AskedTransfer>): boolean {
  const { members } = chain;
  if (loanOf(chain) === undefined || !batch.isPresent(members[0]!)) return false;
  const at = members.findIndex(({ asked }) => asked.code === turn);
  const mark = members[at];
  if (mark === undefined) return true;
  const timeOf = (i: number): bigint => batch.found.get(members[i]!.asked.id)!.timestamp;
  if (!batch.isPresent(mark) || timeOf(at) !== timeOf(0) + BigInt(at)) return false;
  // The mark of an instalment loan has the whole step. That of a credit line has only its number.
  const isStep = mark.asked.userData128 !== 0n;
  return isStep || members.every((one) => one.asked.code !== charge || batch.isPresent(one));
}
