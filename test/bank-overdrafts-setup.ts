import { expect } from 'vitest';
import { overdraftOf, setOverdraft } from '../bank/index.ts';
import { AccountFlag, blockAccount, id, limitAccountId, TransferFlag } from '../client/index.ts';
import { changeLimit } from '../docs/recipes/overdraft.ts';
import { startGuarded } from './bank-guarded.ts';
import { newBank, SAVINGS, TERMS } from './bank-setup.ts';

/** Starts a server with access control for one file's tests of overdrafts. */
export async function startOverdraftBanks() {
  const { root, clientOf, callsOf } = await startGuarded();
  /** The runner has no role `overdrawer`. */
  const client = await clientOf('runner', ['operator', 'reader', 'writer', 'lender', 'compliance']);
  const cards = await clientOf('cards', ['reader', 'writer', 'overdrawer']);
  const clerk = await clientOf('clerk', ['reader', 'lender']);
  let ledgers = 10_000;

  /** Its days count from 2024-01-01, and it begins on that of `start`. */
  async function bankOf(terms: object[] = [TERMS, SAVINGS], start = 27) {
    const ledger = ++ledgers;
    const firstDay = `2024-01-${`${start + 1}`.padStart(2, '0')}`;
    const dated = terms.map((one) => ({ ...one, from: firstDay }));
    const bank = await newBank(client, ledger, { terms: dated, firstDay });
    const { institution } = bank;
    const cash = institution.own('cash');
    await client.createAccounts([blockAccount(ledger)]);
    const customer = async (money: bigint, limit: bigint, unit = 1) => {
      const { party, accountId } = await bank.customer(money, unit);
      const set = (to: bigint, more = {}) =>
        setOverdraft(institution, { party, limit: to, ...more });
      if (limit > 0n) await set(limit);
      return {
        ...{ party, accountId, set },
        spend: (amount: bigint, more = {}) => bank.pay(accountId, cash, amount, more),
        payIn: (amount: bigint) => bank.pay(cash, accountId, amount),
        standing: () => overdraftOf(institution, party),
      };
    };
    const byRecipe = async (account: bigint, amount: bigint) => {
      const [limit, flags] = [limitAccountId(account), AccountFlag.creditsMustNotExceedDebits];
      await client.createAccounts([{ id: limit, ledger, code: 201, flags }]);
      expect(await changeLimit(client, { account, limit, ledger }, id(), amount)).toBe(true);
    };
    const overdraw = (debitAccountId: bigint, amount: bigint) =>
      cards.transfer({
        ...{ id: id(), debitAccountId, creditAccountId: cash, amount, ledger, code: 99 },
        flags: TransferFlag.overdrawing,
      });
    return { ...bank, ledger, customer, byRecipe, overdraw };
  }

  return { root, clientOf, callsOf, client, cards, clerk, bankOf };
}

export const message = (asked: Promise<unknown>) =>
  asked.then(String, (error: Error) => error.message);
