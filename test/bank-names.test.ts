import { describe, expect, it, vi } from 'vitest';
import { NameCode, ownAccountId, spareAccountId, TransferCode } from '../bank/basics/chart.ts';
import { allNames, claimName, namesOf, resolveNames } from '../bank/index.ts';
import { claimId, nameKey } from '../bank/names/claims.ts';
import { AccountFlag, accountId, ClientError, id } from '../client/index.ts';
import { parseBorrower, partyOf } from '../cmd/bank/borrower-arg.ts';
import { accountIdOf, parseAccount } from '../cmd/ledger/account-arg.ts';
import { refusal, startBanks } from './bank-setup.ts';

const { client, newBank } = await startBanks();
const IBAN = 'DE89370400440532013000';
let ledgers = 20_000;

async function newLedger() {
  const ledger = ++ledgers;
  await client.createLedger({ number: ledger, currency: `plain-${ledger}`, scale: 2 });
  const open = async (id = accountId(), code = 1, flags = 0) => {
    expect(await client.createAccounts([{ id, ledger, code, flags }])).toMatchObject([
      { ok: true },
    ]);
    return id;
  };
  const owners = async (name: string) =>
    (await resolveNames(client, [name], { ledger }))[0]!.map((one) => one.accountId);
  return { ledger, open, owners, a: await open(), b: await open() };
}

describe('a name', () => {
  it('is claimed once in each ledger, and found in all', async () => {
    const [one, other] = [await newLedger(), await newLedger()];
    const claim = (accountId: bigint, name = IBAN) => claimName(client, { name, accountId });
    expect(await claim(one.a, 'de89 3704 0044 0532 0130 00')).toEqual({
      name: IBAN,
      ledger: one.ledger,
      accountId: one.a,
      isNew: true,
    });
    expect(await claim(one.a)).toMatchObject({ isNew: false });
    expect(await refusal(claim(one.b))).toBe('name_taken');
    expect(await refusal(claim(77n))).toBe('account_unknown');
    expect(
      await refusal(claimName(client, { name: IBAN, accountId: one.a, ledger: other.ledger })),
    ).toBe('account_unknown');
    await claim(other.b);
    await claim(one.a, 'SECOND');
    const [found, unknown] = await resolveNames(client, [IBAN, 'NOBODY']);
    expect([found!.map((named) => named.accountId), unknown]).toEqual([[one.a, other.b], []]);
    expect((await namesOf(client, one.a)).map(({ name }) => name)).toEqual([IBAN, 'SECOND']);
    const arg = parseAccount('account', IBAN);
    await expect(accountIdOf(client, arg)).rejects.toThrow('choose one with --ledger');
    expect(await accountIdOf(client, arg, `plain-${other.ledger}`)).toBe(other.b);
  });

  it('is neither hijacked nor blocked by transfers that look like claims, or by taken ids', async () => {
    const [own, stranger] = [await newLedger(), await newLedger()];
    const name = 'WANTED';
    const spare = spareAccountId(ownAccountId(own.ledger, NameCode.names), 1);
    const like = {
      ...nameKey(name),
      amount: 0n,
      code: TransferCode.name,
      userData128: own.b,
      note: { text: name },
    };
    await claimName(client, { name: 'OTHER', accountId: stranger.a });
    const theirs = {
      ledger: stranger.ledger,
      debitAccountId: ownAccountId(stranger.ledger, NameCode.names),
      creditAccountId: ownAccountId(stranger.ledger, NameCode.namesContra),
    };
    await stranger.open(ownAccountId(own.ledger, NameCode.names), 1, AccountFlag.spread);
    await own.open(spare, 1, AccountFlag.spread);
    const results = await client.createTransfers([
      { ...like, ...theirs, id: claimId(own.ledger, nameKey(name)) },
      { ...like, id: id(), ledger: own.ledger, debitAccountId: own.b, creditAccountId: own.a },
      { ...like, id: id(), ledger: own.ledger, debitAccountId: spare, creditAccountId: own.a },
    ]);
    expect(results.map(({ status }) => status)).toEqual(Array(3).fill('created'));
    expect(await resolveNames(client, [name])).toEqual([[]]);

    const claims = [own.a, own.b].map((accountId) =>
      refusal(claimName(client, { name, accountId })),
    );
    const ends = await Promise.all(claims);
    expect(ends.toSorted()).toEqual(['done', 'name_taken']);
    const winner = ends[0] === 'done' ? own.a : own.b;
    expect(await own.owners(name)).toEqual([winner]);
    expect(await Array.fromAsync(allNames(client, own.ledger))).toMatchObject([
      { name, accountId: winner },
    ]);
  });

  it('stays taken and leads to its account when its note is erased', async () => {
    const { a, b, owners } = await newLedger();
    await claimName(client, { name: 'ERASED', accountId: a });
    await client.eraseNotes((await namesOf(client, a)).map(({ transferId }) => transferId));
    expect(await namesOf(client, a)).toMatchObject([{ name: null }]);
    expect(await owners('ERASED')).toEqual([a]);
    expect(await claimName(client, { name: 'ERASED', accountId: a })).toMatchObject({
      isNew: false,
    });
    expect(await refusal(claimName(client, { name: 'ERASED', accountId: b }))).toBe('name_taken');
  });
});

describe('digits', () => {
  it('are never silently taken for an id when they are a name, or the reverse', async () => {
    const [{ a, ledger, open }, other] = [await newLedger(), await newLedger()];
    const idOf = (text: string, only?: number) =>
      accountIdOf(client, parseAccount('account', text), only);
    await open(500_001n);
    expect(await refusal(claimName(client, { name: '0500001', accountId: a }))).toBe('name_taken');
    await claimName(client, { name: '500001', accountId: 500_001n });
    expect(await idOf('500001')).toBe(500_001n);

    await claimName(client, { name: '500002', accountId: a });
    const ambiguous = { facts: { code: 'account_ambiguous' } };
    await expect(idOf('500002')).rejects.toMatchObject(ambiguous);
    await open(500_002n);
    await expect(idOf('500002', ledger)).rejects.toMatchObject(ambiguous);
    expect(
      await Promise.all(
        ['name:500002', '500 002', 'id:500002', '0x7a122'].map((text) => idOf(text)),
      ),
    ).toEqual([a, a, 500_002n, 500_002n]);

    await open(500_003n);
    await claimName(client, { name: '500003', accountId: other.a });
    const warn = vi.spyOn(console, 'error').mockImplementation(() => {});
    expect([await idOf('500003', ledger), await idOf('500003')]).toEqual([500_003n, 500_003n]);
    expect(warn).toHaveBeenCalledOnce();
    warn.mockRestore();
  });

  it('need no call if they are few, in hex, or marked as an id', async () => {
    const ids = ['9999', '0x12345', 'id:123456'].map((text) =>
      accountIdOf(null as never, parseAccount('account', text)),
    );
    expect(await Promise.all(ids)).toEqual([9999n, 0x12345n, 123_456n]);
  });

  it('are taken as ids, after one wait and one warning, while names are unavailable', async () => {
    const whoami = vi.fn(() => client.whoami());
    const topology = vi.fn(() => Promise.reject(new ClientError('unavailable', 'a unit is down')));
    const failing = { whoami, topology } as never;
    const idOf = (text: string) => accountIdOf(failing, parseAccount('account', text));
    const warn = vi.spyOn(console, 'error').mockImplementation(() => {});
    const ids = [...(await Promise.all(['700001', '700002'].map(idOf))), await idOf('700003')];
    expect(ids).toEqual([700_001n, 700_002n, 700_003n]);
    expect([warn, whoami, topology].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 2]);
    warn.mockRestore();
  });

  it("name a borrower only as the current account's name", async () => {
    const { institution, lend } = await newBank();
    const loan = await lend(1n);
    await claimName(client, { name: '600001', accountId: loan.account('current') });
    await claimName(client, { name: 'DEBTS', accountId: loan.account('principal') });
    const party = (text: string) => partyOf(institution, parseBorrower(text));
    expect([await party('name:600001'), await party(`${loan.party}`)]).toEqual([
      loan.party,
      loan.party,
    ]);
    await expect(party('600001')).rejects.toMatchObject({ facts: { code: 'account_ambiguous' } });
    expect(await refusal(party('DEBTS'))).toBe('loan_unknown');
  });
});
