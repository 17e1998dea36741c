import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inParallel } from '../../bank/basics/in-parallel.ts';
import {
  draw,
  formatDay,
  type Institution,
  openAccount,
  openDeposit,
  openInstitution,
  openLoan,
  parseCharter,
  workDays,
} from '../../bank/index.ts';
import { id } from '../../client/index.ts';
import { MAIN } from '../../package/files.ts';
import { onCluster, SETTLE_MS_MAX } from '../on-cluster.ts';
import { inRounds } from '../runner/rounds.ts';
import { DATES } from './book.ts';
import {
  type CpuTime,
  charterFor,
  closeThrough,
  cpuOf,
  cpuOfOne,
  type LoanBench,
} from './stage.ts';

// Measures the CPU time of runner and servers for the end-of-day work, averaged over a month: for
// savings with tax, and for as many credit lines. An institution with neither gives the fixed cost
// of a day.
//   node bench/loans/measure-deposits.ts [CUSTOMERS]

const CUSTOMERS = Number(process.argv[2] ?? 5_600);
const [ROUNDS, DAYS_A_ROUND] = [8, 4];
const OPENED_AT_ONCE = 128;
const AMOUNT = 1_000_00n;
const [LINE, SAVINGS] = [1, 2];

const options = {
  dataDir: mkdtempSync(join(tmpdir(), 'evenkeel-measure-')),
  units: 4,
  command: [process.execPath, fileURLToPath(MAIN), 'server'],
  signal: new AbortController().signal,
  progress: (text: string) => console.error(text),
};
const cpu = await onCluster(options, { zones: 3 }, async (cluster, [client]) => {
  const stage = { ...options, cluster, client: client! };
  const cases = {
    lines: await daysOf(stage, 7001, CUSTOMERS, lend),
    deposits: await daysOf(stage, 7002, CUSTOMERS, save),
    empty: await daysOf(stage, 7003, 0, lend),
  };
  await cluster.seal(SETTLE_MS_MAX);
  return inRounds({ rounds: ROUNDS, alternates: true, progress: options.progress }, cases);
}).finally(() => rmSync(options.dataDir, { recursive: true }));
const [lines, deposits, empty] = [cpu.lines, cpu.deposits, cpu.empty].map((rounds) => {
  const { own, servers } = cpuOfOne(rounds, ROUNDS * DAYS_A_ROUND);
  return own + servers;
}) as [number, number, number];
const ratio = ((deposits - empty) / (lines - empty)).toFixed(2);
console.log(
  `lines ${lines.toFixed(0)} ms, deposits ${deposits.toFixed(0)} ms, neither ${empty.toFixed(0)} ms: ${ratio} times`,
);

/**
 * Opens an institution and its customers. Returns a function that closes and works its next
 * DAYS_A_ROUND days, and returns their CPU time.
 */
async function daysOf(
  stage: LoanBench,
  ledger: number,
  customers: number,
  open: (institution: Institution, party: bigint) => Promise<unknown>,
): Promise<() => Promise<CpuTime>> {
  const name = `bank-${ledger}`;
  const from = formatDay(charterFor(name, ledger, ROUNDS * DAYS_A_ROUND).firstDay);
  const terms = { product: LINE, from, rate: '8.25%', dayCount: 'ACT/360' };
  const codes = { deposit: 2020, accrued: 2030, expense: 5010, tax: 2040 };
  const savings = {
    ...terms,
    product: SAVINGS,
    kind: 'deposit',
    post: 'monthly',
    tax: '25%',
    codes,
  };
  const file = { name, ledger, scale: 2, timeZone: 'UTC', firstDay: from };
  const charter = parseCharter({ ...file, terms: [open === save ? savings : terms] });
  const { institution } = await openInstitution(stage.client, charter);
  stage.progress(`opening ${customers} customers of ${name}`);
  const parties = Array.from({ length: customers }, (_, i) => BigInt(i + 1));
  await inParallel(parties, OPENED_AT_ONCE, async (party) => void (await open(institution, party)));
  return () =>
    cpuOf(stage, async () => {
      for (let i = 0; i < DAYS_A_ROUND; i += 1) {
        await closeThrough([institution], await institution.today());
        for await (const { refusals } of workDays(institution))
          if (refusals.count > 0) throw new Error(refusals.first);
      }
      // Include the writes to books and audit logs, which servers do after they have answered.
      await stage.cluster.seal(SETTLE_MS_MAX);
    });
}

async function lend(institution: Institution, party: bigint): Promise<unknown> {
  // Within the measured days, no credit line is charged twice and no deposit is credited interest
  // twice.
  const dueDate = 6 + (Number(party) % (DATES - 5));
  const request = { party, product: LINE, margin: 0, dueDate, limit: AMOUNT };
  return draw((await openLoan(institution, request)).loan, { id: id(), amount: AMOUNT });
}

async function save(institution: Institution, party: bigint): Promise<unknown> {
  const { accountId } = await openAccount(institution, { party });
  const sides = { debitAccountId: institution.own('cash'), creditAccountId: accountId };
  const { number: ledger } = institution.ledger;
  await institution.client.transfer({ id: id(), ...sides, amount: AMOUNT, ledger, code: 99 });
  return openDeposit(institution, { party, number: 1, product: SAVINGS, amount: AMOUNT });
}
