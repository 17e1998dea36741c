import { beforeEach, describe, expect, it } from 'vitest';
import type { TrialSums } from '../../ledger/books/trial-balance.ts';
import {
  AccountFlag,
  BALANCES_WORDS,
  RECORD_WORDS,
  RESULT_WITH_BALANCES_WORDS,
  ResultFlag,
  ResultWord,
  TRANSFER_ROW_WORDS,
  TransferWord,
} from '../../ledger/layout.ts';
import { spreadId } from '../../ledger/model/fields.ts';
import { slotOf } from '../../ledger/slot.ts';
import { AccountStatus, TransferStatus } from '../../ledger/status.ts';
import {
  type AccountFields,
  accountOf,
  idWords,
  packAccounts,
  unpackAccount,
} from '../../ledger/testing/records.ts';
import { BALANCE_WORDS, BalanceWord } from '../../server/core/reads/account-balance.ts';
import { ALL, fourOf } from '../../server/core/reads/testing/query.ts';
import { LEDGER, ThreeUnits, UNITS } from '../testing/three-units.ts';

const [fees, cash] = [spreadId(1), spreadId(2)];
const SPREAD = [fees, cash].map((id) =>
  accountOf({ id, ledger: LEDGER, flags: AccountFlag.spread }),
);

let units: ThreeUnits;

beforeEach(() => {
  units = new ThreeUnits();
});

const sumsOf = ({ debitsPosted, creditsPosted }: AccountFields) => [debitsPosted, creditsPosted];

describe('a spread account', () => {
  it('is one account to whoever reads, though each unit books on a part of its own', () => {
    const plain = units.customers.map((id) => accountOf({ id, ledger: LEDGER }));
    expect(units.create([...SPREAD, ...plain])).toEqual(Array(5).fill(AccountStatus.created));
    const results = units.book(
      ...units.customers.flatMap((customer, i) => [
        { id: BigInt(10 * i + 1), debit: cash, credit: customer, amount: 100n },
        { id: BigInt(10 * i + 2), debit: customer, credit: fees, amount: BigInt(i + 1) },
      ]),
      { id: 99n, debit: fees, credit: cash, amount: 1n },
    );
    for (let at = 0; at < results.length; at += RESULT_WITH_BALANCES_WORDS) {
      expect(results[at + ResultWord.status]).toBe(TransferStatus.created);
    }
    // Only the customer's balances are returned, because no single unit knows those of the spread
    // account.
    expect(results[ResultWord.flags]).toBe(ResultFlag.creditBalances);
    const machines = units.world.host(1).server!.units;
    units.until(() => machines.every(({ machine }) => machine.lastRowTimestamp > 0n));
    // There is no clearing account, since nothing has crossed.
    expect(machines.map(({ machine }) => machine.accountCount)).toEqual([3, 3, 3]);

    expect(sumsOf(units.lookUp(fees)[0]!)).toEqual([1n, 6n]);
    expect(sumsOf(units.lookUp(cash)[0]!)).toEqual([300n, 1n]);
    const balance = units.request((to, done) => to.accountBalance(idWords(fees), 0n, done));
    expect(balance).toHaveLength(BALANCE_WORDS);
    expect([fourOf(balance), balance[BalanceWord.ledger]]).toEqual([[0n, 1n, 0n, 6n], LEDGER]);

    // The balance is final once each unit has booked something at that time or later.
    const times = machines.map(({ machine }) => machine.lastRowTimestamp);
    const [first = 0n] = times.toSorted((a, b) => Number(a - b));
    const toCome = first + 3_600_000_000_000n;
    const balanceAt = (time: bigint) =>
      units.request((to, done) => to.accountBalance(idWords(cash), time, done));
    expect(balanceAt(first)[BalanceWord.final]).toBe(1);
    expect(balanceAt(toCome)[BalanceWord.final]).toBe(0);
    expect(fourOf(balanceAt(toCome))).toEqual([0n, 300n, 0n, 1n]);
    expect(balanceAt(1n)).toHaveLength(0);

    const query = { ...ALL, accountId: idWords(fees), balances: true };
    const page = units.request((to, done) =>
      to.accountTransfers(query, (error, words) => done(error, words)),
    );
    expect(sumsOf(unpackAccount(page, 0))).toEqual([1n, 6n]);
    const lines: [number, bigint[]][] = [];
    const stride = TRANSFER_ROW_WORDS + BALANCES_WORDS;
    for (let at = RECORD_WORDS; at < page.length; at += stride) {
      lines.push([page[at + TransferWord.id]!, fourOf(page, at + TRANSFER_ROW_WORDS)]);
    }
    expect(lines.map(([id]) => id).toSorted((a, b) => a - b)).toEqual([2, 12, 22, 99]);
    expect(lines.at(-1)![1]).toEqual([0n, 1n, 0n, 6n]);

    const listed = units.request((to, done) =>
      to.queryAccounts(ALL, (error, words) => done(error, words)),
    );
    const all = Array.from({ length: listed.length / RECORD_WORDS }, (_, i) =>
      unpackAccount(listed, i * RECORD_WORDS),
    );
    const found = all.map((account) => [account.id, ...sumsOf(account)]);
    expect(found).toHaveLength(5);
    expect(found).toContainEqual([fees, 1n, 6n]);
    expect(found).toContainEqual([cash, 300n, 1n]);

    const balances: TrialSums[] = [];
    units.gateway(2).trialBalance(0, (_error, taken) => balances.push(taken!));
    units.until(() => balances.length === 1);
    expect(balances[0]!.wrong).toEqual([]);
  });

  it('is not answered for while a unit takes no part of it, and the same request again completes it', () => {
    const lacking = UNITS.find((unit) => unit !== homeOfSpread())!;
    for (const unit of replicasOf(lacking)) unit.diskFull = true;
    const ends: (string | undefined)[] = [];
    units
      .gateway(1)
      .createAccounts(packAccounts(SPREAD), SPREAD.length, (error) => ends.push(error?.code));
    units.until(() => ends.length === 1);
    expect(ends).toEqual(['disk_full']);
    units.until(() => UNITS.every((unit) => hasPart(unit) !== (unit === lacking)));
    for (const unit of replicasOf(lacking)) unit.diskFull = false;
    const other = SPREAD.map((account) => ({ ...account, code: 7 }));
    expect(units.create(other)).toEqual(Array(2).fill(AccountStatus.exists_with_different_code));
    expect(hasPart(lacking)).toBe(false);
    expect(units.create(SPREAD)).toEqual([AccountStatus.exists, AccountStatus.exists]);
    units.until(() => hasPart(lacking));
  });
});

function homeOfSpread(): number {
  return units.world.host(1).server!.registry.slotOwners![slotOf(idWords(fees), 0)]!;
}

function replicasOf(unit: number) {
  return [1, 2, 3].map((server) => units.world.host(server).server!.units[unit - 1]!);
}

/** A majority must have applied the part. */
function hasPart(unit: number): boolean {
  const have = replicasOf(unit).filter(({ machine }) => machine.findAccount(idWords(fees), 0) >= 0);
  return have.length >= 2;
}
