import { afterAll, expect, it } from 'vitest';
import { claimName } from '../../bank/index.ts';
import {
  AccountFlag,
  accountId,
  block,
  blockAccount,
  blockAmount,
  chain,
  EvenkeelClient,
  formatId,
  id,
  liftOf,
  type NewBlock,
  type NewTransfer,
  post,
  TransferFlag,
  voidOf,
} from '../../client/index.ts';
import { seize } from '../../docs/recipes/seizure.ts';
import { until } from '../../live/until.ts';
import { GuardedCluster } from '../../server/api/access/testing/cluster.ts';
import { stored } from '../../server/api/access-log/testing/logs.ts';
import { issueClient } from '../../server/system/tls/issue.ts';
import { run } from './support/command.ts';
import { forFile } from './support/defer.ts';

const [EUR, USD] = [978, 840];
const REASON = '=1+1 <script> 法院冻结';
const DENIED = { code: 'permission_denied' };
const defer = forFile();
const cluster = await GuardedCluster.start(1);
const clients: EvenkeelClient[] = [];
afterAll(async () => {
  for (const client of clients) client.close();
  await cluster.remove();
});

async function clientOf(name: string, roles: Parameters<typeof cluster.grant>[1][], limits = {}) {
  for (const role of roles) await cluster.grant(`cert:${name}`, role, limits);
  const pair = cluster.pki.writePair(name, issueClient(cluster.pki.ca, name));
  const tls = { ...pair, caFile: cluster.pki.caFile };
  clients.push(new EvenkeelClient({ addresses: cluster.addresses, tls }));
  return clients.at(-1)!;
}

const teller = await clientOf('teller', ['operator', 'reader', 'writer']);
const officer = await clientOf('officer', ['compliance'], { ledgers: [EUR] });
const bailiff = await clientOf('bailiff', ['compliance', 'writer'], { ledgers: [EUR] });
await teller.createLedger({ number: EUR, currency: 'EUR', scale: 2 });
await teller.createLedger({ number: USD, currency: 'USD', scale: 2 });
const employer = await open(2);

async function open(unit: number, ledger = EUR): Promise<bigint> {
  const account = { id: accountId(await teller.partyIn(unit)), ledger, code: 1 };
  await teller.createAccounts([account]);
  return account.id;
}

function payment(debitAccountId: bigint, creditAccountId: bigint, amount = 1n): NewTransfer {
  return { id: id(), debitAccountId, creditAccountId, amount, ledger: EUR, code: 1 };
}

function orderOn(account: bigint, more: Partial<NewBlock> = {}): NewBlock {
  return { id: id(), accountId: account, ledger: EUR, sides: 'debits', reason: REASON, ...more };
}

async function pay(debit: bigint, credit: bigint, amount?: bigint): Promise<string> {
  return (await teller.transfer(payment(debit, credit, amount))).status;
}

async function standing(account: bigint, limit = 100): Promise<bigint[]> {
  const page = await officer.accountTransfers(account, { blocks: true, limit, reversed: true });
  return page.transfers.map((one) => one.id);
}

it('the commands block, list and lift with the role compliance alone, from nothing', async () => {
  await cluster.grant('local', 'compliance', { ledgers: [EUR] });
  const account = await open(1);
  const evenkeel = (...args: string[]) => run(defer, [...args, '--servers', cluster.addresses[0]!]);
  const name = formatId(account);
  const add = ['block', 'add', name, '--debits', '--reason', REASON, '--until', '2099-01-31'];
  expect((await evenkeel(...add, '--id', '900')).stdout).toContain(
    `block 900: created, debits of account ${name} until 2099-02-01T00:00:0`,
  );
  expect(await pay(account, employer)).toBe('debit_account_blocked');
  expect((await evenkeel('account', 'show', name)).stdout).toContain('it is blocked for debits');
  const { stdout } = await evenkeel('block', 'list', name);
  expect(stdout).toMatch(/^900 +debits +\S+ +2099-02-01\S+ +=1\+1 <script> 法院冻结$/m);
  expect((await evenkeel(...add, '--id', '900')).stdout).toContain('block 900: exists');
  expect((await evenkeel('block', 'lift', '900')).stdout).toContain('is not blocked');
  expect(await pay(account, employer)).toBe('created');
});

it('compliance blocks by IBAN or account number, and is told if digits could be either', async () => {
  const [account, other] = [await open(1), await open(2)];
  await claimName(teller, { name: 'DE89 3704 0044 0532 0130 00', accountId: account });
  await claimName(teller, { name: '471100', accountId: other });
  await teller.createAccounts([{ id: 471100n, ledger: EUR, code: 1 }]);
  const options = ['--debits', '--reason', REASON, '--servers', cluster.addresses[0]!];
  const add = (name: string) => run(defer, ['block', 'add', name, ...options]);
  expect((await add('DE89370400440532013000')).stdout).toContain(`account ${formatId(account)}`);
  expect(await pay(account, employer)).toBe('debit_account_blocked');
  const listed = await run(defer, ['block', 'list', 'DE89370400440532013000', ...options.slice(3)]);
  expect(listed.stdout).toMatch(/ debits +\S+ +no end /);
  expect((await add('471100')).stderr).toContain('write name:471100 for that account');
  expect((await add('NOBODY')).stderr).toContain('no account has the name NOBODY');
});

it('a salary arrives, the last block counts, and one ends by itself', async () => {
  const account = await open(1);
  const first = block(orderOn(account));
  const second = block(orderOn(account, { sides: 'both', timeout: 2 }));
  expect(await officer.transfer(first)).toMatchObject({ status: 'created' });
  expect(await pay(employer, account)).toBe('created');
  expect(await officer.createTransfers([second])).toMatchObject([{ status: 'created' }]);
  expect(await standing(account)).toEqual([second.id, first.id]);
  expect(await pay(employer, account)).toBe('credit_account_blocked');
  await until('the block to end', 20_000, async () => (await standing(account)).length === 1);
  expect(await pay(employer, account)).toBe('created');

  await cluster.stop(1);
  await cluster.start(1);
  await cluster.ready();
  expect(await pay(account, employer)).toBe('debit_account_blocked');
  expect(await teller.lookupAccounts([account])).toMatchObject([
    { flags: AccountFlag.debitsBlocked },
  ]);
  const lift = liftOf(first, { id: id() });
  expect(await officer.transfer(lift)).toMatchObject({ status: 'created' });
  expect(await pay(account, employer)).toBe('created');

  const what = `debits of account ${formatId(account)}`;
  const logged = async () =>
    (await stored(cluster.path('data-1'), 'calls')).filter(({ detail }) => detail.endsWith(what));
  await until('the outcome to be logged', 20_000, async () => (await logged()).length === 4);
  const set = `set block ${formatId(first.id)}: ${what}`;
  const lifted = `lift block ${formatId(first.id)} by transfer ${formatId(lift.id)}: ${what}`;
  expect((await logged()).map(({ who, detail, outcome }) => [who, detail, outcome])).toEqual([
    ['cert:officer', set, 'begun'],
    ['cert:officer', set, 'created'],
    ['cert:officer', lifted, 'begun'],
    ['cert:officer', lifted, 'created'],
  ]);
  expect(JSON.stringify(await stored(cluster.path('data-1'), 'calls'))).not.toContain('script');
});

it('a writer neither sets nor lifts a block, by any route', async () => {
  const account = await open(1);
  const order = block(orderOn(account));
  await officer.transfer(order);
  const imported = { flags: order.flags! | TransferFlag.imported, timestamp: 1n };
  const attempts = [
    block(orderOn(account)),
    liftOf(order, { id: id() }),
    { ...block(orderOn(account)), ...imported },
  ];
  for (const one of attempts) {
    const linked = chain([payment(employer, account), one]);
    await expect(teller.createTransfers(linked)).rejects.toMatchObject(DENIED);
    // The two may share a bundle, in which the block must fail alone.
    const both = [teller.transfer(payment(employer, account)), teller.transfer(one)];
    expect(await Promise.allSettled(both)).toMatchObject([
      { value: { ok: true } },
      { reason: DENIED },
    ]);
  }
  const unnamed = { ...voidOf(order, { id: id() }), debitAccountId: 0n, creditAccountId: 0n };
  for (const one of [voidOf(order, { id: id() }), post(order, { id: id() }), unnamed]) {
    expect((await teller.transfer(one)).status).toBe(
      'pending_transfer_has_different_blocking_flags',
    );
  }
  const taken = { ...blockAccount(USD), ledger: EUR };
  await expect(teller.createAccounts([taken])).rejects.toMatchObject(DENIED);
  expect(await standing(account)).toEqual([order.id]);
});

it('only an overdrawer overdraws, within its grant, and only compliance blocks an amount', async () => {
  const customer = { id: accountId(await teller.partyIn(1)), ledger: EUR, code: 2 };
  await teller.createAccounts([{ ...customer, flags: AccountFlag.debitsMustNotExceedCredits }]);
  const forced = () => ({
    ...payment(customer.id, employer, 4_90n),
    flags: TransferFlag.overdrawing,
  });
  const cards = await clientOf('cards', ['writer', 'overdrawer'], { ledgers: [EUR] });
  const alone = await clientOf('alone', ['overdrawer']);
  await cluster.grant('cert:narrow', 'overdrawer', {
    ledgers: [EUR],
    codes: [{ first: 1, last: 1 }],
  });
  const narrow = await clientOf('narrow', ['writer']);
  const field = { ...DENIED, message: expect.stringMatching(/transfers\[1\].*may not overdraw/) };
  for (const one of [teller, bailiff, narrow]) {
    const request = [payment(employer, customer.id), forced()];
    await expect(one.createTransfers(request)).rejects.toMatchObject(field);
  }
  await expect(alone.transfer(forced())).rejects.toMatchObject(DENIED);
  const both = [teller.transfer(payment(employer, customer.id, 1_00n)), teller.transfer(forced())];
  expect(await Promise.allSettled(both)).toMatchObject([
    { value: { ok: true } },
    { reason: DENIED },
  ]);
  expect((await cards.transfer(forced())).status).toBe('created');

  await officer.createAccounts([blockAccount(EUR)]);
  const order = blockAmount({ ...orderOn(customer.id), amount: 1_500_00n });
  await expect(cards.transfer(order)).rejects.toMatchObject(DENIED);
  expect((await officer.transfer(order)).status).toBe('created');
  await expect(cards.transfer(liftOf(order, { id: id() }))).rejects.toMatchObject(DENIED);
  expect((await cards.transfer(post(order, { id: id() }))).ok).toBe(false);
  expect(await standing(customer.id)).toEqual([order.id]);
  expect(await teller.lookupAccounts([customer.id])).toMatchObject([
    { creditsPosted: 1_00n, debitsPosted: 4_90n, debitsPending: 1_500_00n },
  ]);
});

it('compliance does nothing else, and nothing outside its ledgers', async () => {
  const [account, foreign] = [await open(1), await open(1, USD)];
  await teller.createAccounts([blockAccount(USD)]);
  const paid = payment(employer, account);
  await teller.transfer(paid);
  const calls = [
    () => officer.transfer(payment(account, employer)),
    () => officer.createTransfers(chain([block(orderOn(account)), payment(account, employer)])),
    () => officer.transfer(block(orderOn(foreign, { ledger: USD }))),
    () => officer.transfer(block(orderOn(foreign))),
    () => officer.createAccounts([{ id: accountId(), ledger: EUR, code: 1 }]),
    () => officer.createAccounts([blockAccount(USD)]),
    () => officer.accountTransfers(account),
  ];
  for (const call of calls) await expect(call()).rejects.toMatchObject(DENIED);
  const moving = { ...block(orderOn(account)), amount: 5n };
  expect((await officer.transfer(moving)).status).toBe('block_must_be_pending_and_zero');
  expect(await officer.lookupAccounts([foreign, account])).toMatchObject([{ id: account }]);
  expect(await officer.lookupTransfers([paid.id])).toEqual([]);
  await expect(standing(foreign)).rejects.toMatchObject({ code: 'not_found' });
  for (const note of [undefined, { reference: 'K-17' }, { text: ' ' }]) {
    await expect(officer.createTransfers([{ ...block(orderOn(account)), note }])).rejects.toThrow(
      'transfers[0].note: a block needs its reason',
    );
  }
});

it('a seizure pays into another unit while the owner keeps trying to pay', async () => {
  const [account, creditor] = [await open(1), await open(2)];
  await pay(employer, account, 100n);
  const order = orderOn(account);
  await officer.transfer(block(order));
  const seizure = { order, creditor, amount: 500n, ids: [id(), id(), id()] as const };
  await expect(seize(officer, seizure)).rejects.toMatchObject(DENIED);
  const seized = seize(bailiff, seizure);
  const tries = new Set<string>();
  for (let i = 0; i < 20; i += 1) tries.add(await pay(account, employer));
  expect([await seized, await seize(bailiff, seizure)]).toEqual([true, true]);
  expect([...tries]).toEqual(['debit_account_blocked']);
  expect(await teller.lookupAccounts([creditor])).toMatchObject([{ creditsPosted: 100n }]);
  expect(await standing(account)).toEqual([seizure.ids[2]]);
});

it('lists many blocks in pages', async () => {
  const account = await open(2);
  const orders = Array.from({ length: 300 }, () => block(orderOn(account)));
  await officer.createTransfers(orders);
  const first = await officer.accountTransfers(account, { blocks: true, limit: 200 });
  const next = { blocks: true, limit: 200, pageToken: first.nextPageToken! };
  const { transfers } = await officer.accountTransfers(account, next);
  expect([...first.transfers, ...transfers].map((one) => one.id)).toEqual(
    orders.map((one) => one.id),
  );
});
