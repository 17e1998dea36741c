import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { accountId, id, TransferFlag } from '../../client/index.ts';
import { COLUMNS } from '../../tools/migrate/book/book.ts';
import { parseBook } from '../../tools/migrate/book/csv.ts';
import { customerAccountId, u128 } from '../../tools/migrate/replay/accounts.ts';
import { openAccounts } from '../../tools/migrate/replay/open.ts';
import { planTransfer } from '../../tools/migrate/replay/plan.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { connect, startBalancedCluster } from './support/cluster.ts';
import { run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';

const LEDGER = 978;
const TAG = 4_711n;
const defer = forFile();
const [alice, bob] = [accountId(7n), accountId(7n)];
let servers = '';
let between = 0n;

beforeAll(async () => {
  const cluster = await startBalancedCluster(defer, tempFolder(defer));
  servers = cluster.addresses.join(',');
  const client = connect(defer, cluster.addresses);
  await client.createAccounts([alice, bob].map((one) => ({ id: one, ledger: LEDGER, code: 1 })));
  const transfer = (amount: bigint, flags = 0, timeout = 0) =>
    client.transfer({
      id: id(),
      debitAccountId: alice,
      creditAccountId: bob,
      amount,
      ledger: LEDGER,
      code: 1,
      userData64: TAG + amount,
      flags,
      timeout,
    });
  between = (await transfer(1_250n)).timestamp;
  await transfer(500n, TransferFlag.pending, 1);
  await transfer(75n);
});

const evenkeel = (...args: string[]) => run(defer, [...args, '--servers', servers]);

function linesOf(stdout: string): Record<string, unknown>[] {
  const lines = stdout.trim().split('\n');
  return lines.map((line) => JSON.parse(line) as Record<string, unknown>);
}

describe('reading by command', { timeout: 60_000 }, () => {
  it('shows the balance of now and of then', async () => {
    const now = await evenkeel('balance', formatId(alice));
    expect(now.stdout).toContain('balance  -13.25 EUR');
    const then = await evenkeel('balance', formatId(bob), '--at', `${between}`, '--json');
    expect(linesOf(then.stdout)).toMatchObject([{ creditsPosted: '1250', final: true }]);
    const before = await evenkeel('balance', formatId(bob), '--at', '1999-12-31');
    expect(before).toMatchObject({ code: 1, stdout: '' });
    expect(before.stderr).toContain('not yet at 1999-12-31');
  });

  it('shows a statement with the balance after each line', async () => {
    const { stdout, code } = await evenkeel('statement', formatId(alice), '--json');
    expect(code).toBe(0);
    expect(linesOf(stdout).map(({ change, balance }) => [change, balance])).toEqual([
      ['-1250', '-1250'],
      ['0', '-1250'],
      ['-75', '-1325'],
    ]);
    const text = await evenkeel('statement', formatId(alice), '--limit', '1');
    expect(text.stdout).toMatch(/-0\.75 EUR +-13\.25 EUR/);
    expect(text.stdout).toContain('Opening balance  -12.50 EUR');
    expect(text.stdout.match(/^\d{4}-/gm)).toHaveLength(1);
  });

  it('finds transfers and accounts by what they carry', async () => {
    const found = await evenkeel('query', 'transfers', '--user-data-64', `${TAG + 75n}`, '--json');
    expect(linesOf(found.stdout)).toMatchObject([{ amount: '75' }]);
    const cheap = ['--ledger', 'EUR', '--amount-max', '5.00', '--reversed', '--json'];
    const few = await evenkeel('query', 'transfers', ...cheap);
    expect(linesOf(few.stdout).map(({ amount }) => amount)).toEqual(['75', '500']);
    const accounts = await evenkeel('query', 'accounts', '--code', '1', '--json');
    expect(linesOf(accounts.stdout).map((account) => account.id)).toEqual([
      formatId(alice),
      formatId(bob),
    ]);
    const wrong = await evenkeel('query', 'transfers', '--amount-min', '5.00');
    expect(wrong).toMatchObject({ code: 2, stdout: '' });
  });

  it('watches from the beginning, live, until it has seen enough', async () => {
    const { stdout, code } = await evenkeel('watch', '--from', '0', '--count', '6', '--json');
    expect(code).toBe(0);
    const events = linesOf(stdout);
    expect(events.map(({ kind }) => kind)).toEqual([
      'account_created',
      'account_created',
      'transfer',
      'pending',
      'transfer',
      'expired',
    ]);
    expect(events.at(-1)).toMatchObject({
      pendingTransfer: { amount: '500', pendingState: 'expired' },
      debitAccount: { debitsPending: '0', debitsPosted: '1325' },
    });
  });
});

describe('replay', { timeout: 120_000 }, () => {
  const folder = tempFolder(defer);
  const [deposit, withdrawal, fee, later] = [
    '910001,2026-01-05,9001,credit,cash-deposit,,100000,100000,,',
    '910002,2026-01-06,9001,debit,cash-withdrawal,,20000,80000,,',
    '910003,2026-01-07,9001,debit,cash-withdrawal,statement-fee,10000,70000,,',
    '910004,2026-01-12,9001,credit,transfer-in,,5000,75000,AB,',
  ];

  async function replay(...lines: string[]) {
    const file = join(folder, 'book.csv');
    writeFileSync(file, `${[COLUMNS.join(','), ...lines].join('\n')}\n`);
    const { code, stdout, stderr } = await evenkeel('replay', file, '--rate', 'max', '--json');
    return { code, stderr, ...(JSON.parse(stdout) as object) };
  }
  const balance = async () => (await evenkeel('balance', formatId(customerAccountId(9001)))).stdout;

  it('books a transaction once, whatever file and line it is in', async () => {
    const all = { code: 0, ok: true };
    const first = await replay(deposit!, withdrawal!, fee!);
    expect(first).toMatchObject({ ...all, booked: 3, existed: 0, balances_exact: 3 });
    const moved = await replay(deposit!, fee!, withdrawal!);
    expect(moved).toMatchObject({ ...all, booked: 3, existed: 3, balances_exact: 1 });
    expect(await balance()).toContain('balance  700.00 CZK');
    const overlapping = await replay(withdrawal!, fee!, later!);
    expect(overlapping).toMatchObject({ ...all, booked: 3, existed: 2, balances_exact: 3 });
    expect(await balance()).toContain('balance  750.00 CZK');
  });

  it('books nothing of a file with a row that is booked otherwise, and names the row', async () => {
    const refused = await replay(
      later!.replace('910004', '910005'),
      withdrawal!.replace('20000', '30000'),
      fee!.replace('9001', '9002'),
    );
    expect(refused).toMatchObject({ code: 1, ok: false, booked: 0, existed: 0 });
    expect(refused.stderr).toContain(
      'line 3: transaction 910002 is booked already, with different values',
    );
    expect(refused.stderr).toContain('amount_haler was 20000, is 30000');
    expect(refused.stderr).toMatch(/line 4: .* account_id was 9001, is 9002/);
    expect(await balance()).toContain('balance  750.00 CZK');
  });

  it('finds what the release of 2026-12-22 booked, whose ids have the line in them', async () => {
    const lines = [1, 2].map(
      (id) => `${id},2026-01-05,9003,credit,cash-deposit,,500,${id * 500},,`,
    );
    const { rows } = parseBook(
      'book.csv',
      Buffer.from(`${COLUMNS.join(',')}\n${lines.join('\n')}\n`),
    );
    const client = connect(defer, servers.split(','));
    await openAccounts(client, rows);
    const results = await client.createTransfers(
      rows.map((row) => ({
        ...planTransfer(row),
        id: u128(BigInt(row.line), BigInt(row.transactionId)),
      })),
    );
    expect(results.map(({ status }) => status)).toEqual(['created', 'created']);
    const again = await replay(...lines.toReversed());
    expect(again).toMatchObject({ code: 0, ok: true, booked: 2, existed: 2 });
    const changed = await replay(lines[1]!.replace('500,1000', '600,1100'));
    expect(changed).toMatchObject({ code: 1, ok: false, existed: 0 });
    expect(changed.stderr).toContain('amount_haler was 500, is 600');
  });

  it('reports the state of the replay when no server answers', async () => {
    const file = join(folder, 'book.csv');
    const args = ['replay', file, '--servers', '127.0.0.1:1', '--wait', '0.2', '--json'];
    const { code, stdout, stderr } = await run(defer, args);
    expect(JSON.parse(stdout)).toMatchObject({ ok: false, booked: 0, unanswered: 0 });
    expect([code, stderr]).toEqual([1, expect.stringContaining('"code":"unavailable"')]);
  });
});
