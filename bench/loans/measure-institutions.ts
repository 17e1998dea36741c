import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inParallel } from '../../bank/basics/in-parallel.ts';
import { Institution, loanBook, openInstitution } from '../../bank/index.ts';
import { loanAccounts } from '../../bank/loans/open.ts';
import { chain, type Ledger } from '../../client/index.ts';
import { MAIN } from '../../package/files.ts';
import { createChains } from '../day/fill.ts';
import { loanOf } from '../day/plan.ts';
import { onCluster, SETTLE_MS_MAX } from '../on-cluster.ts';
import { inRounds } from '../runner/rounds.ts';
import { type CpuTime, charterFor, cpuOf, cpuOfOne, type LoanBench } from './stage.ts';

// Measures the CPU time of client and server to load one institution and read its loan book, beside
// 1 other institution and beside 999. Each case has its own server, and the two alternate:
//   node bench/loans/measure-institutions.ts

const PLAN = { borrowers: 40, due: 1, rounds: 1 };
const [ROUNDS, READS_A_ROUND] = [8, 40];
const OPENED_AT_ONCE = 32;

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-measure-'));
const cpu = await beside(1, (few) =>
  beside(999, (many) =>
    inRounds({ rounds: 1 + ROUNDS, alternates: true, progress: () => {} }, { few, many }),
  ),
).finally(() => rmSync(folder, { recursive: true }));
// The first round is only a warm-up.
const [few, many] = [cpu.few, cpu.many].map((rounds) => {
  const { own, servers } = cpuOfOne(rounds.slice(1), ROUNDS * READS_A_ROUND);
  return own + servers;
}) as [number, number];
const ratio = (many / few).toFixed(2);
console.log(`${few.toFixed(1)} ms beside 1, ${many.toFixed(1)} ms beside 999: ${ratio} times`);

function beside<T>(
  others: number,
  work: (round: () => Promise<CpuTime>) => Promise<T>,
): Promise<T> {
  const options = {
    dataDir: mkdtempSync(join(folder, `beside-${others}-`)),
    units: 4,
    command: [process.execPath, fileURLToPath(MAIN), 'server'],
    signal: new AbortController().signal,
    progress: (text: string) => console.error(`beside ${others}: ${text}`),
  };
  return onCluster(options, { zones: 1 }, async (cluster, [client]) => {
    const stage = { ...options, cluster, client: client! };
    const charters = Array.from({ length: 1 + others }, (_, i) =>
      charterFor(`bank-${i}`, 7001 + i, 0),
    );
    await inParallel(charters, OPENED_AT_ONCE, async (charter) => {
      const { institution } = await openInstitution(stage.client, charter);
      const loans = Array.from({ length: PLAN.borrowers }, (_, i) => loanOf(institution, PLAN, i));
      const chains = loans.map((loan) => chain(loanAccounts(loan)));
      await createChains(chains, (accounts) => stage.client.createAccounts(accounts));
    });
    await cluster.seal(SETTLE_MS_MAX);
    return work(() => cpuOf(stage, () => read(stage, charters[0]!.ledger)));
  });
}

async function read({ client }: LoanBench, ledger: Ledger): Promise<void> {
  for (let i = 0; i < READS_A_ROUND; i += 1) {
    let found = 0;
    await loanBook(await Institution.load(client, ledger), (loans) => (found = loans));
    if (found !== PLAN.borrowers) throw new Error(`${found} of ${PLAN.borrowers} loans were read`);
  }
}
