import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { slotOf } from '../../../ledger/slot.ts';
import { Audit } from '../../../proto/evenkeel/v1/audit_pb.ts';
import {
  Ledger,
  PendingState,
  TransferFlag,
  TransferStatus,
} from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { until } from '../../../proto/testing/clock.ts';
import { slotOwners } from '../../core/topology.ts';
import { GuardedCluster, numberOf, u128 } from './testing/cluster.ts';
import type { TestUser } from './testing/user.ts';

const { method } = Ledger;
const [EUR, USD] = [978, 840];
const OWNERS = slotOwners(2);
const inUnit = (unit: number, nth: number) =>
  Array.from({ length: 99 }, (_, i) => i + 1).filter(
    (id) => OWNERS[slotOf(Uint32Array.of(id, 0, 0, 0), 0)] === unit,
  )[nth]!;

/** The cards' service has the first two. A far account lives in the other unit. */
const card = { id: inUnit(1, 0), ledger: EUR, code: 1000 };
const farCard = { id: inUnit(2, 0), ledger: EUR, code: 4000 };
const loan = { id: inUnit(1, 1), ledger: EUR, code: 2000 };
const farLoan = { id: inUnit(2, 1), ledger: EUR, code: 999 };
const dollars = { id: inUnit(1, 2), ledger: USD, code: 1000 };
const moreDollars = { id: inUnit(1, 3), ledger: USD, code: 1000 };
const missing = { id: 999, ledger: EUR, code: 1000 };
const unnamed = { id: 0, ledger: 0, code: 0 };
const ACCOUNTS = [card, farCard, loan, farLoan, dollars, moreDollars];
const CARDS = {
  ledgers: [EUR],
  codes: [
    { first: 1000, last: 1999 },
    { first: 4000, last: 4000 },
  ],
};

type Account = typeof card;
let lastId = 100;
const account = (one: Account) => ({ ...one, id: u128(one.id) });
const transfer = (from: Account, to: Account, rest = {}) => ({
  id: u128(++lastId),
  debitAccountId: u128(from.id),
  creditAccountId: u128(to.id),
  amount: u128(5),
  ledger: from.ledger,
  code: 1,
  ...rest,
});
const idsOf = (rows: readonly { id: Uint8Array }[]) => rows.map(({ id }) => numberOf(id));
const byCode = (value: number) => ({ ifCode: { case: 'code' as const, value } });

/** The transfers 1 to 7 have code 7. Only 2, 4 and 6 have a card on one side. */
const BOOKED = [
  transfer(loan, farLoan),
  transfer(card, loan),
  transfer(dollars, moreDollars, { flags: TransferFlag.PENDING }),
  transfer(loan, farCard),
  transfer(farLoan, loan),
  transfer(farCard, card),
  transfer(farLoan, loan),
].map((one, i) => ({ ...one, id: u128(i + 1), code: 7 }));

let cluster: GuardedCluster;
let bank: TestUser;

beforeAll(async () => {
  cluster = await GuardedCluster.start(1);
  await cluster.grant('cert:bank', 'reader');
  await cluster.grant('cert:bank', 'writer');
  bank = await cluster.as('cert:bank');
  await bank.call(method.createAccounts, { accounts: ACCOUNTS.map(account) });
  for (const one of BOOKED) await bank.call(method.createTransfers, { transfers: [one] });
});
afterAll(() => cluster.remove());

describe.each(['cert:cards', 'token:cards', 'local'])(
  '%s, limited to some codes of a ledger',
  (name) => {
    let cards: TestUser;
    const book = async (...transfers: ReturnType<typeof transfer>[]) =>
      (await cards.call(method.createTransfers, { transfers, balances: true })).results;

    beforeAll(async () => {
      await cluster.grant(name, 'reader', CARDS);
      await cluster.grant(name, 'writer', CARDS);
      cards = await cluster.as(name);
    });

    it('books between its accounts, and posts by naming them', async () => {
      const hold = transfer(card, farCard, { flags: TransferFlag.PENDING });
      const post = { flags: TransferFlag.POST_PENDING_TRANSFER, pendingId: hold.id, ledger: 0 };
      expect(await book(hold)).toMatchObject([
        { status: TransferStatus.CREATED, debitAccount: {} },
      ]);
      expect(await book(transfer(card, farCard, post))).toMatchObject([
        { status: TransferStatus.CREATED },
      ]);
    });

    it.each([loan, farLoan, dollars, missing])(
      'is refused whole, and alike, for %o',
      async (other) => {
        const good = transfer(card, farCard);
        const nothing = { amount: u128(0), ledger: EUR };
        for (const [side, bad] of [
          ['debit', transfer(other, card, nothing)],
          ['credit', transfer(card, other, nothing)],
        ] as const) {
          await expect(book(good, bad)).rejects.toThrow(
            `PERMISSION_DENIED permission_denied: transfers[1].${side}_account_id: ${name} may not book on this account, or the account does not exist`,
          );
        }
        expect((await bank.call(method.lookupTransfers, { ids: [good.id] })).transfers).toEqual([]);
      },
    );

    it.each([TransferFlag.POST_PENDING_TRANSFER, TransferFlag.VOID_PENDING_TRANSFER])(
      "can't end a pending transfer of others by flag %i",
      async (flags) => {
        const ending = { flags, pendingId: u128(3), ledger: 0, code: 0 };
        await expect(book(transfer(unnamed, unnamed, ending))).rejects.toThrow('must name both');
        await expect(book(transfer(card, unnamed, ending))).rejects.toThrow('must name both');
        const [result] = await book(transfer(card, farCard, ending));
        expect(result!.status).toBe(TransferStatus.PENDING_TRANSFER_HAS_DIFFERENT_DEBIT_ACCOUNT_ID);
        expect(result!.debitAccount).toBeUndefined();
        const { transfers } = await bank.call(method.lookupTransfers, { ids: [u128(3)] });
        expect(transfers[0]!.pendingState).toBe(PendingState.PENDING);
      },
    );

    it('creates no account outside, and learns no field of one by taking its id', async () => {
      for (const one of [
        { ...loan, id: 500 },
        { ...dollars, id: 500 },
        { ...card, id: loan.id },
      ]) {
        await expect(
          cards.call(method.createAccounts, { accounts: [account(one)] }),
        ).rejects.toThrow('PERMISSION_DENIED');
      }
      await cards.call(method.createAccounts, { accounts: [account(card)] });
    });

    it('treats accounts outside its scope as nonexistent', async () => {
      const found = await cards.call(method.lookupAccounts, {
        ids: ACCOUNTS.map(({ id }) => u128(id)),
      });
      expect(idsOf(found.accounts)).toEqual([card.id, farCard.id]);
      const queried = await cards.call(method.queryAccounts, {});
      expect(new Set(idsOf(queried.accounts))).toEqual(new Set([card.id, farCard.id]));
      for (const { id } of [loan, dollars, missing]) {
        const request = { accountId: u128(id) };
        await expect(cards.call(method.getAccountBalance, request)).rejects.toThrow(
          /^NOT_FOUND no such account$/,
        );
        await expect(cards.call(method.getAccountTransfers, request)).rejects.toThrow(
          /^NOT_FOUND no such account$/,
        );
      }
      const accountIds = [loan, card, dollars, missing].map(({ id }) => u128(id));
      const { statements } = await cards.call(method.getStatements, { accountIds });
      expect(idsOf(statements.map(({ account }) => account!))).toEqual([card.id]);
      const own = { accountId: u128(card.id) };
      expect((await cards.call(method.getAccountBalance, own)).ledger).toBe(EUR);
      expect(
        (await cards.call(method.getAccountTransfers, { ...own, ...byCode(7) })).transfers,
      ).toHaveLength(2);
    });

    it('sees the transfers with a side inside, in pages that have no gaps for the others', async () => {
      const found = await cards.call(method.lookupTransfers, { ids: BOOKED.map(({ id }) => id) });
      expect(idsOf(found.transfers)).toEqual([2, 4, 6]);
      const pages: number[][] = [];
      let pageToken: Uint8Array = new Uint8Array(0);
      do {
        const page = await cards.call(method.queryTransfers, { ...byCode(7), limit: 1, pageToken });
        pages.push(idsOf(page.transfers.map((row) => row.transfer!)));
        pageToken = page.nextPageToken;
      } while (pageToken.length > 0);
      expect(pages).toEqual([[2], [4], [6], []]);
    });

    it("gets nothing of another ledger by a query, by another's page token or by an export", async () => {
      const query = { ifLedger: { case: 'ledger' as const, value: USD }, limit: 1 };
      const page = await cards.call(method.queryTransfers, query);
      expect([page.transfers.length, page.nextPageToken.length]).toEqual([0, 0]);
      const { nextPageToken: pageToken } = await bank.call(method.queryAccounts, query);
      await expect(cards.call(method.queryAccounts, { ...query, pageToken })).rejects.toThrow(
        'INVALID_ARGUMENT',
      );
      await expect(
        cards.call(Audit.method.export, { scope: { case: 'ledger', value: USD } }),
      ).rejects.toThrow('PERMISSION_DENIED');
    });

    it('watches its own side of events alone', async () => {
      const watch = cards.open(method.watchEvents);
      watch.send({ unit: 1 });
      watch.call.end();
      const events = () => watch.answers.flatMap((answer) => answer.events);
      await until(() => events().length >= 3);
      watch.call.cancel();
      const [created, paid, received] = events();
      expect(idsOf([created!.account!, paid!.transfer!, received!.transfer!])).toEqual([
        card.id,
        2,
        6,
      ]);
      expect(paid!.debitAccount).toBeDefined();
      expect([paid!.creditAccount, paid!.creditAccountRecord]).toEqual([undefined, undefined]);
    });
  },
);

it('tells a writer balances only of accounts that it may read', async () => {
  await cluster.grant('cert:blind', 'writer');
  const blind = await cluster.as('cert:blind');
  const ask = (to: Account, balances = true) =>
    blind.call(method.createTransfers, {
      transfers: [transfer(card, to, { amount: u128(0) })],
      balances,
    });
  await expect(ask(farCard)).rejects.toThrow('balances: cert:blind is not a reader');
  await cluster.grant('cert:blind', 'reader', CARDS);
  await expect(ask(loan)).rejects.toThrow('may not see the balances of this account');
  expect((await ask(farCard)).results[0]!.creditAccount).toBeDefined();
  expect((await ask(loan, false)).results[0]!.status).toBe(TransferStatus.CREATED);
});
