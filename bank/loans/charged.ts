import type { Account, AccountTransfers, Transfer } from '../../client/index.ts';
import { BorrowerCode, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { isDerivedFrom } from '../basics/derived-id.ts';
import { unseen } from '../basics/error.ts';
import type { Institution } from '../institution/institution.ts';

/** A loan or a deposit, as far as its interest is read. */
export interface Bearer {
  readonly institution: Institution;
  readonly unit: number;
  readonly contract: { readonly firstDay: Day };
  /** Its charges are on this side of its account for interest due. */
  readonly chargedSide: 'debits' | 'credits';
  account(name: 'principal' | 'interestDue'): bigint;
}

/** A loan is charged through this day. The numbers are parts of a minor unit. */
export interface Charged {
  readonly through: Day;
  /** The remainder goes into the next charge. */
  readonly carried: bigint;
  /** All charges that were rounded by themselves have left out this much together, or added it. */
  readonly dropped: bigint;
}

/** A charge has its last day, the remainder, and above its first day what was dropped so far. */
export function userDataOf(first: Day, { through, carried, dropped }: Charged) {
  return {
    userData32: through,
    userData64: carried,
    userData128: BigInt.asUintN(128, (dropped << 32n) | BigInt(first)),
  };
}

function chargedOf({ userData32, userData64, userData128 }: Transfer): Charged {
  return {
    through: userData32,
    carried: userData64,
    dropped: BigInt.asIntN(128, userData128) >> 32n,
  };
}

/** Another program may use the same code, but its ids do not follow from a first day. */
export function isCharge({ id, code, userData128 }: Transfer): boolean {
  const first = Number(BigInt.asUintN(32, userData128));
  return code === TransferCode.charge && first > 0 && isDerivedFrom(id, first);
}

/**
 * Says how far each loan is charged, by what was booked up to the time `to`, or up to now. `account` is
 * that for interest due.
 */
export async function chargedSoFar(
  loans: readonly Bearer[],
  to = 0n,
): Promise<(Charged & { account: Account })[]> {
  const query = {
    code: TransferCode.charge,
    side: loans[0]!.chargedSide,
    reversed: true,
    limit: 1,
    to,
  } as const;
  const { client } = loans[0]!.institution;
  const ids = loans.map((loan) => loan.account('interestDue'));
  const pages = await client.statementPages(ids, query);
  if (pages.length < ids.length) throw unseen(BorrowerCode.interestDue);
  const charges: (Charged & { account: Account })[] = [];
  for (const [i, loan] of loans.entries()) {
    let page = pages[i]!;
    while (chargedIn(loan, page) === null)
      page = await client.accountTransfers(ids[i]!, { ...query, pageToken: page.nextPageToken! });
    charges.push({ ...chargedIn(loan, page)!, account: pages[i]!.account });
  }
  return charges;
}

/** The page is of the account for interest due, newest first. Gives null if a later page must tell. */
export function chargedIn(loan: Bearer, page: AccountTransfers): Charged | null {
  const last = page.transfers.find(
    (row) =>
      (row.debitAccountId === page.account.id) === (loan.chargedSide === 'debits') && isCharge(row),
  );
  if (last !== undefined) return chargedOf(last);
  return page.nextPageToken === null ? neverCharged(loan) : null;
}

export function neverCharged({ contract }: Bearer): Charged {
  return { through: contract.firstDay - 1, carried: 0n, dropped: 0n };
}
