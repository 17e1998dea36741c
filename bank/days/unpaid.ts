import { AccountFlag, availableOf } from '../../client/index.ts';
import type { Day } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import type { Deposit } from '../deposits/deposit.ts';
import { BLOCKED } from '../deposits/state.ts';
import { termOn } from '../interest/deposit-term.ts';

const { closed, creditsBlocked, debitsBlocked } = AccountFlag;

/**
 * Returns the term deposits that are due for payout by the day after `day` but that end-of-day
 * processing could not pay out, each with the reason. Money under holds or blocked amounts doesn't
 * count as payable. The deposits must all be in one unit.
 */
export async function unpaidAmong(
  deposits: readonly Deposit[],
  day: Day,
): Promise<[Deposit, BankError][]> {
  const matured = deposits.filter(({ contract }) =>
    contract.renew === undefined
      ? (contract.maturity ?? day + 2) <= day + 1
      : contract.renew === 'principal' && termOn(contract, day).maturity === day + 1,
  );
  if (matured.length === 0) return [];
  const { institution } = matured[0]!;
  const ids = matured.flatMap((one) => [one.account('principal'), one.account('current')]);
  const found = await institution.client.lookupAccounts([...new Set(ids)]);
  const byId = new Map(found.map((account) => [account.id, account]));
  return matured.flatMap((deposit): [Deposit, BankError][] => {
    const own = byId.get(deposit.account('principal'))!;
    if (deposit.contract.renew !== undefined) {
      // An account freeze prevented lifting the hold that locks the deposit, and so delayed the
      // interest payout at renewal.
      const text = "the term's interest will be paid out when the deposit's block is lifted";
      const isHeldUp = own.flags & closed && own.flags & BLOCKED && !deposit.rules.payOut;
      return isHeldUp ? [[deposit, new BankError('account_blocked', text)]] : [];
    }
    const current = byId.get(deposit.account('current'))?.flags ?? closed;
    const payable = availableOf({ ...own, flags: 0 });
    if (payable === 0n || !(own.flags & debitsBlocked || current & (closed | creditsBlocked)))
      return [];
    const text = `${institution.amountText(payable)} have matured, and will be paid out when`;
    const error =
      current & closed
        ? new BankError('account_closed', `${text} the current account is opened again`)
        : new BankError('account_blocked', `${text} the block is lifted`);
    return [[deposit, error]];
  });
}
