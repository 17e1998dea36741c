import { derivedId } from '../../bank/basics/derived-id.ts';
import { refused } from '../../bank/basics/error.ts';
import { inParallel } from '../../bank/basics/in-parallel.ts';
import type { Institution, Loan } from '../../bank/index.ts';
import { transfersOfDraw } from '../../bank/loans/draw.ts';
import { grantOf, loanAccounts } from '../../bank/loans/open.ts';
import { chain, id, isChainDone } from '../../client/index.ts';
import { type DayPlan, loanOf } from './plan.ts';

/** Loans opened per request. Their 5 accounts each make up the maximum of 8,190 events. */
export const LOANS_A_REQUEST = 1_638;
const REQUESTS_AT_ONCE = 4;
/** Limit of every credit line, in minor units: too high for the customers to reach during a run. */
const LIMIT = 10_000_000_000n;
/** Minimum first draw, in minor units: more than a customer can spend during a run. */
const DRAWN_MIN = 10_000_000n;

/**
 * Opens all credit lines of `plan` and draws on each. Books the same records as `openLoan` and
 * `draw`, but in large batches. `report` gets the number of loans done so far.
 */
export async function fillLoans(
  institution: Institution,
  plan: DayPlan,
  report: (loans: number) => void,
): Promise<void> {
  const { client } = institution;
  const length = Math.ceil(plan.borrowers / LOANS_A_REQUEST);
  const firsts = Array.from({ length }, (_, i) => i * LOANS_A_REQUEST);
  let done = 0;
  await inParallel(firsts, REQUESTS_AT_ONCE, async (first) => {
    const loans = Array.from(
      { length: Math.min(LOANS_A_REQUEST, plan.borrowers - first) },
      (_, i) => loanOf(institution, plan, first + i),
    );
    await createChains(
      loans.map((loan) => chain(loanAccounts(loan))),
      (accounts) => client.createAccounts(accounts),
    );
    await createChains(loans.flatMap(firstChainsOf), (transfers) =>
      client.createTransfers(transfers),
    );
    done += loans.length;
    report(done);
  });
}

/**
 * Returns the two chains that grant a new credit line's limit and draw on it. They can share a
 * request, because a unit applies its transfers in order.
 */
function firstChainsOf(loan: Loan) {
  const { once, granting } = grantOf(loan, LIMIT);
  const amount = DRAWN_MIN + ((loan.party * 7_919n) % DRAWN_MIN);
  return [
    chain([{ ...granting, id: derivedId(once.day, once.name, 0) }]),
    chain(transfersOfDraw(loan, { id: id(), amount })),
  ];
}

/**
 * Sends all `chains` of linked accounts or transfers in one request, and throws if any is refused.
 */
export async function createChains<Event>(
  chains: readonly (readonly Event[])[],
  create: (events: Event[]) => Promise<readonly { readonly status: string }[]>,
): Promise<void> {
  const results = await create(chains.flat());
  let next = 0;
  for (const { length } of chains) {
    const own = results.slice(next, next + length);
    if (!isChainDone(own)) throw refused("the bench's loans", own);
    next += length;
  }
}
