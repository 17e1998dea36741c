import { AccountFlag, availableOf } from '../../client/index.ts';
import type { Day } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import type { Deposit } from '../deposits/deposit.ts';

const { closed, creditsBlocked, debitsBlocked } = AccountFlag;

/**
 * Gives the deposits that have matured by the day after `day`, and which the day's work has had to leave
 * unpaid, with the reason. What holds and blocked amounts keep is not payable. They must be of one unit.
 */
export async function unpaidAmong(
  deposits: readonly Deposit[],
  day: Day,
): Promise<[Deposit, BankError][]> {
  const matured = deposits.filter(({ contract }) => (contract.maturity ?? day + 2) <= day + 1);
  if (matured.length === 0) return [];
  const { institution } = matured[0]!;
  const ids = matured.flatMap((one) => [one.account('principal'), one.account('current')]);
  const found = await institution.client.lookupAccounts([...new Set(ids)]);
  const byId = new Map(found.map((account) => [account.id, account]));
  return matured.flatMap((deposit): [Deposit, BankError][] => {
    const own = byId.get(deposit.account('principal'))!;
    const current = byId.get(deposit.account('current'))?.flags ?? closed;
    const payable = availableOf({ ...own, flags: 0 });
    if (payable === 0n || !(own.flags & debitsBlocked || current & (closed | creditsBlocked)))
      return [];
    const text = `${institution.amountText(payable)} have matured, and are paid out when`;
    const error =
      current & closed
        ? new BankError('account_closed', `${text} the current account is opened again`)
        : new BankError('account_blocked', `${text} the block is lifted`);
    return [[deposit, error]];
  });
}
