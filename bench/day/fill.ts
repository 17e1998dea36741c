import { derivedId } from '../../bank/basics/derived-id.ts';
import { refused } from '../../bank/basics/error.ts';
import { inParallel } from '../../bank/basics/in-parallel.ts';
import type { Institution, Loan } from '../../bank/index.ts';
import { transfersOfDraw } from '../../bank/loans/draw.ts';
import { accountsOf, grantOf } from '../../bank/loans/open.ts';
import { chain, id, isChainDone } from '../../client/index.ts';
import { loanOf, type Plan } from './plan.ts';

/** The five accounts of this many loans fill one request. */
export const LOANS_A_REQUEST = 1_638;
const REQUESTS_AT_ONCE = 4;
/** The customers of a run can use up neither the limit nor what was drawn. */
const LIMIT = 10_000_000_000n;
const DRAWN_MIN = 10_000_000n;

/** Opens all loans and draws on each, with what `openLoan` and `draw` book, but in large requests. */
export async function fill(
  institution: Institution,
  plan: Plan,
  tell: (loans: number) => void,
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
      loans.map((loan) => chain(accountsOf(loan))),
      (accounts) => client.createAccounts(accounts),
    );
    await createChains(loans.flatMap(firstChainsOf), (transfers) =>
      client.createTransfers(transfers),
    );
    done += loans.length;
    tell(done);
  });
}

/** The limit is there before the draw, because a unit applies the transfers of a request in order. */
function firstChainsOf(loan: Loan) {
  const { once, granting } = grantOf(loan, LIMIT);
  const amount = DRAWN_MIN + ((loan.party * 7_919n) % DRAWN_MIN);
  return [
    chain([{ ...granting, id: derivedId(once.day, once.name, 0) }]),
    chain(transfersOfDraw(loan, { id: id(), amount })),
  ];
}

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
