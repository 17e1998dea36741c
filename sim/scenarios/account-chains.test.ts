import { beforeEach, describe, expect, it } from 'vitest';
import {
  AccountFlag,
  EVENTS_PER_REQUEST_MAX,
  RESULT_WITH_BALANCES_WORDS,
  RESULT_WORDS,
  ResultFlag,
  ResultWord,
  TransferFlag,
} from '../../ledger/layout.ts';
import { spreadId } from '../../ledger/model/fields.ts';
import { AccountStatus, TransferStatus } from '../../ledger/status.ts';
import { type AccountFields, accountOf } from '../../ledger/testing/records.ts';
import { safeIntegerAt } from '../../server/core/words.ts';
import { LEDGER, ThreeUnits } from '../testing/three-units.ts';

const { created, exists, exists_with_different_code, linked_event_failed } = AccountStatus;
let units: ThreeUnits;

beforeEach(() => {
  units = new ThreeUnits();
});

const account = (id: bigint, fields: Partial<AccountFields> = {}) =>
  accountOf({ id, ledger: LEDGER, ...fields });

function linked(...accounts: AccountFields[]): AccountFields[] {
  return accounts.map((one, i) =>
    i < accounts.length - 1 ? { ...one, flags: one.flags | AccountFlag.linked } : one,
  );
}

describe('a chain of new accounts in several units', () => {
  it('creates all of them, a part of a spread one in each unit, and returns the timestamp of each', () => {
    const fees = spreadId(1);
    const ids = [...units.customers, fees];
    const chain = linked(
      ...units.customers.map((id) => account(id)),
      account(fees, { flags: AccountFlag.spread }),
    );
    const results = units.createAccounts(chain);
    const times = ids.map((_, i) =>
      safeIntegerAt(results, i * RESULT_WORDS + ResultWord.timestamp),
    );
    const found = units.lookUp(...ids);
    expect(found.map(({ id, timestamp }) => [id, Number(timestamp)])).toEqual(
      ids.map((id, i) => [id, times[i]]),
    );
    const fee = (debit: bigint, n: number) => ({ id: BigInt(n), debit, credit: fees, amount: 1n });
    const booked = units.book(...units.customers.map((debit, i) => fee(debit, i + 1)));
    expect(booked[ResultWord.status]).toBe(TransferStatus.created);
    expect(units.lookUp(fees)[0]!.creditsPosted).toBe(3n);
    const again = [exists, ...Array(3).fill(linked_event_failed)];
    expect(units.create(chain)).toEqual(again);
  });

  it('leaves none of them if one can’t be created', () => {
    const [first, second, third] = units.customers as [bigint, bigint, bigint];
    expect(units.create([account(third)])).toEqual([created]);
    const chain = linked(account(first), account(second), account(third, { code: 7 }));
    const refused = [linked_event_failed, linked_event_failed, exists_with_different_code];
    expect(units.create(chain)).toEqual(refused);
    expect(units.lookUp(first, second)).toEqual([]);
    expect(units.create(linked(account(first), account(second)))).toEqual([created, created]);
  });
});

it('a chain of transfers over units may fill a request, and all its balances are returned', () => {
  const [first, debit] = units.customers as [bigint, bigint, bigint];
  const credit = units.accountIn(2, debit + 1n);
  units.create([account(first), account(debit), account(credit)]);
  const transfers = Array.from({ length: EVENTS_PER_REQUEST_MAX }, (_, i) => {
    const flags = i < EVENTS_PER_REQUEST_MAX - 1 ? TransferFlag.linked : 0;
    // All other transfers have both accounts in the second unit.
    return { id: BigInt(i + 1), debit: i === 0 ? first : debit, credit, amount: 1n, flags };
  });
  const results = units.book(...transfers);
  const told = ResultFlag.debitBalances | ResultFlag.creditBalances;
  for (let at = 0; at < results.length; at += RESULT_WITH_BALANCES_WORDS) {
    expect(results[at + ResultWord.status]).toBe(TransferStatus.created);
    expect(results[at + ResultWord.flags]).toBe(told);
  }
  expect(units.lookUp(credit)[0]!.creditsPosted).toBe(BigInt(EVENTS_PER_REQUEST_MAX));
});
