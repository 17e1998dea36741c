// Staff work through the service Bank alone, by commands or with the client.
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { block, blockAccount, EvenkeelClient, id, type Role } from '../../client/index.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { until } from '../../live/until.ts';
import { Access } from '../../proto/evenkeel/v1/access_pb.ts';
import { Bank } from '../../proto/evenkeel/v1/bank_pb.ts';
import { GuardedCluster, type Limits, ROOT } from '../../server/api/access/testing/cluster.ts';
import { stored } from '../../server/api/access-log/testing/logs.ts';
import { issueClient } from '../../server/system/tls/issue.ts';
import { MIGRATION, newBank, refusal, SAVINGS, TERMS } from '../bank-setup.ts';
import { Command, run } from './support/command.ts';
import { forFile } from './support/defer.ts';

const WAIT_MS = 40_000;
const MIB = 1 << 20;
const IBAN = 'DE89370400440532013000';
const RETAINED = { code: 3100, name: 'Retained earnings', class: 'equity' };

const defer = forFile();
const [httpPort] = await freePorts(1);
const cluster = await GuardedCluster.start(1, { httpListen: `127.0.0.1:${httpPort}` });
defer(() => cluster.remove());
for (const role of ['operator', 'reader', 'writer', 'lender', 'compliance'] as const)
  await cluster.grant('local', role);
const { addresses } = cluster;
const client = new EvenkeelClient({ addresses });
defer(() => client.close());
await until('the newest rules', WAIT_MS, async () => {
  const { units, ruleVersion } = await client.topology();
  return units.every((unit) => unit.ruleVersion === ruleVersion);
});

let ledgers = 8_000;

function saved(name: string, text: string | Buffer): string {
  writeFileSync(cluster.path(name), text);
  return cluster.path(name);
}

/** Gives a name these roles, and gives what runs its commands. That resolves with their exit code and output. */
async function staff(name: string, roles: readonly Role[], limits: Limits = {}) {
  for (const role of roles) await cluster.grant(`cert:${name}`, role, limits);
  const { certFile, keyFile } = cluster.pki.writePair(name, issueClient(cluster.pki.ca, name));
  const tls = ['--tls-ca', cluster.pki.caFile, '--tls-cert', certFile, '--tls-key', keyFile];
  return async (line: string): Promise<string> => {
    const connection = ['--servers', addresses[0]!, '--wait', '60', ...tls];
    const end = await run(defer, [...line.split(' '), ...connection]);
    return `${end.code} ${end.stdout}${end.code === 0 ? '' : end.stderr}`;
  };
}

/** Returns a name's orders in the access log, without the lines that list their transfers. */
async function logOf(name: string, outcome: string): Promise<string[]> {
  return (await stored(cluster.path('data-1'), 'calls'))
    .filter((line) => line.who === `cert:${name}` && line.outcome === outcome)
    .filter(({ detail }) => !detail.startsWith('transfers '))
    .map(({ call, detail }) => `${call} ${detail}`);
}

test('a lender who is only a reader does a whole day, and the log names each order once', async () => {
  const [ledger, from] = [++ledgers, '2023-12-30'];
  const terms = [TERMS, SAVINGS].map((one) => ({ ...one, from }));
  await newBank(client, ledger, { firstDay: from, terms, chart: [MIGRATION, RETAINED] });
  await (await cluster.as(ROOT)).call(Access.method.reserveLedger, { ledger });
  const clerk = await staff('clerk', ['lender', 'reader'], { ledgers: [ledger] });
  const book = saved('book.csv', 'borrower,principal,rate,next_due,count\n51,100,9%,2024-01-15,12');
  const savings = saved('savings.csv', 'customer,amount,start\n52,100,2020-01-01');
  const current = (await client.bank.openAccount({ ledger, customer: 6n })).accountId;
  const on = (borrower: number, more: string) =>
    `{"ledger":${ledger},"borrower":"${borrower}",${more}}`;
  const day: [line: string, logged?: string | string[]][] = [
    [`account open 7 ${IBAN}`, `OpenAccount {"ledger":${ledger},"customer":"7"}`],
    [`account claim ${current} SAVER6`, `ClaimName {"ledger":${ledger},"accountId":"${current}"}`],
    ['loan open 7 --product 1 --limit 5000', `OpenLoan ${on(7, '"product":1,"margin":"0%"')}`],
    [
      'loan draw 7 1000 --id 1 --reference R1 --metadata __proto__=kept',
      `Draw ${on(7, '"id":"1"')}`,
    ],
    ['loan fee 7 5 --id 2', `ChargeFee ${on(7, '"id":"2"')}`],
    ['loan waive 7 --fees all --reason Goodwill --id 3', `Waive ${on(7, '"id":"3","all":true')}`],
    ['loan repay 7 100 --id 4', `Repay ${on(7, '"id":"4"')}`],
    ['loan reverse 7 4 --id 5', `ReverseRepayment ${on(7, '"id":"5","repaymentId":"4"')}`],
    ['loan fee 7 5 --id 31', `ChargeFee ${on(7, '"id":"31"')}`],
    ['loan repay 7 5 --id 32', `Repay ${on(7, '"id":"32"')}`],
    ['loan refund 7 all --reason Goodwill --id 33', `RefundFee ${on(7, '"id":"33","all":true')}`],
    ['loan limit 7 2000 --id 6', `SetLimit ${on(7, '"id":"6"')}`],
    [
      'deposit open 7 --product 7 --amount 100 --until 2025-01-01 --rate 900%',
      `OpenDeposit {"ledger":${ledger},"customer":"7","deposit":1,"product":7,"until":"2025-01-01","rate":"900%"}`,
    ],
    ['loan open 8 --product 1 --limit 10', `OpenLoan ${on(8, '"product":1,"margin":"0%"')}`],
    ['loan cancel 8 --id 7', `CancelLoan ${on(8, '"id":"7"')}`],
    [
      `loan import ${book} --against 2990 --product 1`,
      `ImportLoans {"ledger":${ledger},"loans":[{"borrower":"51","loan":1,"product":1,"rate":"9%","asOfDay":"${from}"}]}`,
    ],
    [
      `deposit import ${savings} --against 2990 --product 7`,
      `ImportDeposits {"ledger":${ledger},"asOfDay":"${from}","deposits":[{"customer":"52","deposit":1,"product":7}]}`,
    ],
    [
      'loan change 51 --rate 0% --id 8',
      `ChangeLoan ${on(51, '"loan":1,"id":"8","terms":{"rate":"0%"}')}`,
    ],
    ['day close 2023-12-30 --cut-only', `CloseDay {"ledger":${ledger},"day":"2023-12-30"}`],
    ['day run', `WorkDays {"ledger":${ledger}}`],
    [
      'day close 2023-12-31',
      [`CloseDay {"ledger":${ledger},"day":"2023-12-31"}`, `WorkDays {"ledger":${ledger}}`],
    ],
    ['day run'],
    ['day check'],
    ['day status'],
    ['bank close-year 2023 --into 3100', `CloseYear {"ledger":${ledger},"year":2023,"into":3100}`],
    [
      'loan correct 7 --draw 10 --day 2023-12-31 --id 9',
      `Correct ${on(7, '"id":"9","kind":"CORRECTION_KIND_DRAW","day":"2023-12-31"')}`,
    ],
    ['loan write-off 7 --id 10', `WriteOff ${on(7, '"id":"10"')}`],
    ['loan undo 7 --id 11', `UndoOrder ${on(7, '"id":"11"')}`],
    ['deposit close 7', `CloseDeposit {"ledger":${ledger},"customer":"7","deposit":1}`],
    ['report balance-sheet'],
    [`statement ${IBAN} --day 2023-12-30`],
  ];
  for (const [line] of day) expect(await clerk(line), line).toMatch(/^0 /);
  const decisions = day.flatMap(([, logged = []]) => logged).map((one) => `Bank/${one}`);
  // A close takes a trial balance, and these are rate-limited. On a fast machine the second close
  // is therefore refused and retried, and the log rightly has that attempt too.
  const throttled = await logOf('clerk', 'resource_exhausted');
  expect(throttled.filter((one) => !one.startsWith('Bank/CloseDay '))).toEqual([]);
  const attempts = decisions.flatMap((one) => [...throttled.filter((other) => other === one), one]);
  expect(await logOf('clerk', 'begun')).toEqual(attempts);
  expect(await logOf('clerk', 'ok')).toEqual(decisions);
  expect(await stored(cluster.path('data-1'), 'refusals')).toEqual([]);
  const [drawn] = await Array.fromAsync(client.queryTransfers({ reference: 'R1', notes: true }));
  expect(Object.entries(drawn!.note!.metadata!)).toEqual([['__proto__', 'kept']]);

  expect(await clerk('loan draw 7 9000')).toMatch(/^1 evenkeel: over_limit: amount: /);
  expect(await clerk('loan change 51 --next-due 2020-01-01')).toMatch(
    /^2 .*bad_input: --next-due: /,
  );
  expect(await clerk('day close 2024-02-01')).toMatch(/^1 .*day_not_next.*\(--with-missed\)/);
}, 600_000);

test('day close tells a lender what it tells a runner', async () => {
  const firstDay = new Date(Date.now() - 2 * 86_400_000).toISOString().slice(0, 10);
  const told: string[] = [];
  for (const role of ['writer', 'lender'] as const) {
    const ledger = ++ledgers;
    const terms = [{ ...TERMS, product: 9 }, TERMS, SAVINGS].map((one) => ({
      ...one,
      from: firstDay,
    }));
    await newBank(client, ledger, { firstDay, terms, timeZone: 'UTC' });
    const ask = await staff(`closing-${role}`, [role, 'reader'], { ledgers: [ledger] });
    const closed = await ask('day close --all --json');
    expect(closed).toMatch(/^0 .*"status":"created".*"deposits":.*"deposits":/s);
    told.push(closed.replace(/\d{19}|"epoch":\d+/g, '').replaceAll(`${ledger}`, ''));
  }
  expect(told[1]).toBe(told[0]);
});

test('a writer of the codes for names alone can claim one by command', async () => {
  const ledger = ++ledgers;
  const { accountId } = await (await newBank(client, ledger)).customer(0n);
  await cluster.grant('cert:namer', 'reader', { ledgers: [ledger] });
  const codes = [{ first: 9903, last: 9904 }];
  const namer = await staff('namer', ['writer'], { ledgers: [ledger], codes });
  expect(await namer(`account claim ${accountId} ${IBAN}`)).toMatch(/^0 .*: created/);
});

test('OpenInstitution takes the largest file that bank open reads, and no larger one', async () => {
  const chart = Array.from({ length: 2_000 }, (_, i) => ({
    ...{ code: 20_000 + i, name: `${i}`.padEnd(70, '账'), class: 'memo' },
  }));
  const fileOf = (ledger: number) => {
    const charter = { name: `big-${ledger}`, ledger, scale: 2, timeZone: 'UTC', terms: [TERMS] };
    const json = JSON.stringify({ ...charter, firstDay: '2024-01-01', chart }, null, 2);
    return `\ufeff${json.replaceAll('\n', '\r\n')}`;
  };
  const requestOf = (ledger: number, bytes: number) => {
    const file = fileOf(ledger);
    return { ledger, file: file + '\n'.repeat(bytes - Buffer.byteLength(file)) };
  };
  const post = (body: object) =>
    fetch(`http://127.0.0.1:${httpPort}/v1/Bank/OpenInstitution`, {
      ...{ method: 'POST', headers: { 'content-type': 'application/json' } },
      body: JSON.stringify(body),
    });
  const opened = { status: 'created', chartedCodes: 2_000 };
  expect(await client.bank.openInstitution(requestOf(++ledgers, 4 * MIB))).toMatchObject(opened);
  expect(await (await post(requestOf(++ledgers, 4 * MIB))).json()).toMatchObject(opened);
  expect((await post(requestOf(++ledgers, 5 * MIB))).status).toBe(400);
  const local = await cluster.as('local');
  await expect(
    local.call(Bank.method.openInstitution, requestOf(ledgers, 5 * MIB)),
  ).rejects.toThrow(/^RESOURCE_EXHAUSTED/);
  await expect(
    local.call(Bank.method.openAccount, { ledger: 1, name: 'x'.repeat(2 * MIB) }),
  ).rejects.toThrow(/^RESOURCE_EXHAUSTED/);

  const founder = await staff('founder', ['operator', 'lender', 'reader']);
  const path = saved('bank.json', Buffer.from(fileOf(++ledgers), 'utf16le'));
  expect(await founder(`bank open ${path}`)).toMatch(/^0 .*created.*2000 codes added/s);
  expect((await logOf('founder', 'begun')).join()).toBe(
    `Bank/OpenInstitution {"ledger":${ledgers}}`,
  );
});

test('ImportLoans books all loans or none, and the log has each', async () => {
  const ledger = ++ledgers;
  await newBank(client, ledger, { chart: [MIGRATION] });
  const terms = { ledger, loan: 999, product: 1, against: MIGRATION.code, count: 12 };
  const loans = Array.from({ length: 513 }, (_, i) => ({
    ...{ ...terms, borrower: 2n ** 63n + BigInt(i), principal: 100_00n },
    ...{ rate: '９,8765 %', nextDueDay: '2024-01-15' },
  }));
  const [first, second] = [loans[0]!, loans[1]!];
  const send = (...some: typeof loans) => client.bank.importLoans({ ledger, loans: some });
  await expect(send()).rejects.toThrow(/loans: missing/);
  await expect(send(...loans)).rejects.toThrow(/loans: 513, at most 512/);
  await expect(send(first, first)).rejects.toThrow(/loans\[1\]\.loan: .* twice/);
  await expect(send(first, { ...second, ledger: 1 })).rejects.toThrow(/loans\[1\]: /);
  for (const nextDueDay of ['soon', '2023-01-01'])
    await expect(send(first, { ...second, nextDueDay })).rejects.toThrow(
      /loans\[1\]\.next_due_day: /,
    );
  expect(await send(second)).toMatchObject({ status: 'created' });
  const { status, results } = await send(...loans.slice(0, 512));
  expect([status, ...results.slice(0, 3).map((one) => one.status)].join()).toBe(
    'created,created,exists,created',
  );
  const logged = (await stored(cluster.path('data-1'), 'calls'))
    .filter(({ who, call, outcome }) => `${who} ${call} ${outcome}` === 'local Bank/ImportLoans ok')
    .flatMap(({ detail }) => JSON.parse(detail).loans);
  expect(logged.slice(1)).toEqual(
    loans
      .slice(0, 512)
      .map(({ borrower }) => ({ borrower: `${borrower}`, loan: 999, product: 1, rate: '9.8765%' })),
  );
});

test('ImportDeposits books all deposits or none, and the log has each', async () => {
  const ledger = ++ledgers;
  await newBank(client, ledger, { chart: [MIGRATION], terms: [SAVINGS] });
  const deposits = Array.from({ length: 513 }, (_, i) => ({
    ...{ customer: 2n ** 63n + BigInt(i), deposit: 999, product: 7, amount: 100_00n },
    ...{ startDay: '2023-07-01', until: '2024-07-01', rate: '9.8765%', accrued: 4_00n },
  }));
  const [first, second] = [deposits[0]!, deposits[1]!];
  const send = (some: typeof deposits, against = MIGRATION.code) =>
    client.bank.importDeposits({ ledger, against, deposits: some });
  await expect(send([])).rejects.toThrow(/deposits: missing/);
  await expect(send(deposits)).rejects.toThrow(/deposits: 513, at most 512/);
  await expect(send([first], 2020)).rejects.toThrow(/against: 2020 is a code of product 7/);
  await expect(send([first, first])).rejects.toThrow(/deposits\[1\]\.deposit: .* twice/);
  await expect(send([first, { ...second, startDay: '2024-02-01' }])).rejects.toThrow(
    /deposits\[1\]\.start_day: /,
  );
  expect(await send([second])).toMatchObject({ status: 'created' });
  const { results } = await send(deposits.slice(0, 40));
  expect(results.slice(0, 3).map((one) => one.status)).toEqual(['created', 'exists', 'created']);
  const logged = (await stored(cluster.path('data-1'), 'calls'))
    .filter(
      ({ who, call, outcome }) => `${who} ${call} ${outcome}` === 'local Bank/ImportDeposits ok',
    )
    .flatMap(({ detail }) => JSON.parse(detail).deposits);
  const terms = { deposit: 999, product: 7, until: '2024-07-01', rate: '9.8765%' };
  expect(logged.slice(1)).toEqual(
    deposits.slice(0, 40).map(({ customer }) => ({ customer: `${customer}`, ...terms })),
  );
});

test('a lender repeats an import after its day has closed, also for the batches that it had not begun', async () => {
  const ledger = ++ledgers;
  const bank = await newBank(client, ledger, { chart: [MIGRATION] });
  // At this rate the whole file takes far longer than its first loan, so the import breaks off in its first batch.
  const slowly = { ledgers: [ledger], transfersPerSecond: 100 };
  await cluster.grant('cert:importer', 'lender', slowly);
  const lender = await staff('importer', ['reader'], { ledgers: [ledger] });
  const send = (count: number) => {
    const rows = Array.from({ length: count }, (_, i) => `${i + 1},1000,9%,2024-01-15,12`);
    const book = saved('book.csv', ['borrower,principal,rate,next_due,count', ...rows].join('\n'));
    return lender(`loan import ${book} --against 2990 --product 1`);
  };
  const firstDayOf = async (borrower: bigint) =>
    (await client.bank.getLoan({ ledger, borrower, loan: 1 })).loan?.firstDay;
  const broken = send(513);
  await until('the first loan', WAIT_MS, async () => (await firstDayOf(1n)) !== undefined);
  await cluster.revoke('cert:importer', 'lender');
  expect(await broken).not.toMatch(/^0 /);
  expect(await firstDayOf(513n)).toBeUndefined();
  await bank.liveThrough(1);
  await cluster.grant('cert:importer', 'lender', { ledgers: [ledger] });
  expect(await send(513)).toMatch(/^0 /);
  await bank.liveThrough(2);
  // A row that is added later has the amounts of its own day.
  expect(await send(514)).toMatch(/^0 .*1 loan imported, and 513 before/s);
  expect([await firstDayOf(513n), await firstDayOf(514n)]).toEqual(['2024-01-01', '2024-01-04']);
});

test('Waive takes an amount or all, and neither as all', async () => {
  const ledger = ++ledgers;
  const loan = { ledger, borrower: (await (await newBank(client, ledger)).lend(1n)).party };
  const waive = async (part: { amount?: bigint; all?: boolean }) => {
    await client.bank.chargeFee({ ...loan, id: id(), amount: 5n });
    const waiver = { ...loan, id: id(), debt: 'fees', note: { text: 'Goodwill' }, ...part };
    return (await client.bank.waive(waiver)).amount;
  };
  expect([await waive({ amount: 2n }), await waive({ all: true }), await waive({})]).toEqual([
    '2',
    '8',
    '5',
  ]);
  expect(await refusal(waive({ amount: 2n, all: true }))).toBe('invalid_argument');
});

test('nothing is available on an account whose debits are blocked', async () => {
  const ledger = ++ledgers;
  const { party, accountId } = await (await newBank(client, ledger)).customer(1_000n);
  await client.createAccounts([blockAccount(ledger)]);
  const available: string[] = [];
  for (const sides of ['credits', 'debits'] as const) {
    await client.transfer(block({ id: id(), accountId, ledger, sides, reason: 'Court order' }));
    available.push((await client.bank.getCustomer({ ledger, customer: party })).available);
  }
  expect(available).toEqual(['1000', '0']);
});

test("the manual's example prints what it says", async () => {
  await newBank(client, 7_001);
  const page = readFileSync(new URL('../../docs/develop/bank-service.md', import.meta.url), 'utf8');
  const source = /```ts\n(.*?)```/s.exec(page)![1]!;
  const here = source
    .replace('@evenkeel/client', new URL('../../client/index.ts', import.meta.url).href)
    .replace('127.0.0.1:7401', addresses[0]!);
  const program = new Command(onTestFinished, [saved('example.mts', here)], {}, undefined, [
    process.execPath,
  ]);
  await program.ended;
  const printed = [...source.matchAll(/console\.log\(.*\); \/\/ (.*)$/gm)].map(
    ([, text]) => `${text}\n`,
  );
  expect(program.stderr + program.stdout).toBe(printed.join(''));
  expect(printed).toHaveLength(3);
});
