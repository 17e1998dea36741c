import { hash } from 'node:crypto';
import { inParallel } from '../../bank/basics/in-parallel.ts';
import {
  checkDay,
  closeDay,
  draw,
  type Institution,
  openInstitution,
  openLoan,
  parseCharter,
  workDays,
} from '../../bank/index.ts';
import { type EvenkeelClient, id, jsonReplacer } from '../../client/index.ts';
import { clientsOf } from '../../live/cluster/clients.ts';
import { median } from '../../sim/report/quantile.ts';
import { type OnClusterOptions, onCluster } from '../on-cluster.ts';
import { round, timed } from '../runner/timings.ts';
import { charterOf, contractOf, FIRST_DAY, LIMIT } from './plan.ts';

export interface InstitutionsOptions extends OnClusterOptions {
  readonly institutions: number;
}

export interface InstitutionsReport {
  readonly institutions: number;
  readonly loans: number;
  /** Time to open one institution, measured on the last 20, which are opened one at a time. */
  readonly open_ms: { readonly median: number; readonly max: number };
  /** Time for the first institution alone to close its day and do the end-of-day work. */
  readonly close_one_seconds: number;
  /**
   * Number of accounts and transfers of the other institutions that were checked to be unchanged by
   * the first one's close.
   */
  readonly rows_compared: number;
  /** Time for all institutions except the first to close their day together. */
  readonly close_all_seconds: number;
  readonly work_all_seconds: number;
  readonly check_all_seconds: number;
  readonly wrong: readonly string[];
  readonly ok: boolean;
}

/**
 * Number of institutions that are processed concurrently, as many as in the `evenkeel` commands.
 */
const AT_ONCE = 16;
const OPENINGS_TIMED = 20;
const LOANS_EACH = 2;
const DRAWN = 1_000_000n;
const WRONG_SHOWN_MAX = 20;
const LONG_RETRY = { retryWindowMs: 120_000 };

/**
 * Opens many institutions on a new cluster, and times the close of a business day: first for one,
 * which must not affect the rest, and then for all.
 */
export function benchInstitutions(options: InstitutionsOptions): Promise<InstitutionsReport> {
  return onCluster(options, { zones: 3 }, (cluster) =>
    run(clientsOf(cluster, LONG_RETRY)[0]!, options),
  );
}

async function run(client: EvenkeelClient, options: InstitutionsOptions) {
  const { institutions, progress } = options;
  const step = <T>(name: string, work: () => Promise<T>) => {
    progress(name);
    return timed(work);
  };
  const { all, openMs } = await openAll(client, options);
  const [first, ...others] = all as [Institution, ...Institution[]];
  progress('opening loans');
  await inParallel(all, AT_ONCE, openLoans);

  const closing = { day: FIRST_DAY, withMissed: false, nowMs: Date.now() };
  const work = async (one: Institution) => {
    await Array.fromAsync(workDays(one));
  };
  const before = await digestsOf(client);
  const closeOne = await step('closing a day of one', async () => {
    await closeDay([first], closing);
    await work(first);
  });
  const after = await digestsOf(client);
  const hasChanged = ({ ledger }: Institution) =>
    before.get(ledger.number)!.digest !== after.get(ledger.number)!.digest;
  const wrong = others.filter(hasChanged).map(({ ledger }) => `${ledger.currency} has changed`);
  if (!hasChanged(first)) wrong.push('the close of the first left no trace in its own books');

  const closeAll = await step('closing that day of all', () => closeDay(others, closing));
  const cuts = new Set(closeAll.result.map(({ closed }) => closed.epoch)).size;
  if (cuts !== 1) wrong.push(`the others were closed by ${cuts} cuts`);
  const workAll = await step("doing the day's work", () => inParallel(others, AT_ONCE, work));
  const checkAll = await step('checking the day', () =>
    inParallel(all, AT_ONCE, async (one) => {
      const found = await checkDay(one, FIRST_DAY);
      wrong.push(...found.wrong.map((line) => `${one.ledger.currency}: ${line}`));
    }),
  );
  return {
    institutions,
    loans: institutions * LOANS_EACH,
    open_ms: { median: median(openMs, 'above'), max: Math.max(...openMs) },
    close_one_seconds: round(closeOne.seconds),
    rows_compared: others.reduce((sum, { ledger }) => sum + before.get(ledger.number)!.rows, 0),
    close_all_seconds: round(closeAll.seconds),
    work_all_seconds: round(workAll.seconds),
    check_all_seconds: round(checkAll.seconds),
    wrong: wrong.slice(0, WRONG_SHOWN_MAX),
    ok: wrong.length === 0,
  };
}

async function openAll(
  client: EvenkeelClient,
  { institutions, progress, onWait }: InstitutionsOptions,
): Promise<{ all: Institution[]; openMs: number[] }> {
  progress(`opening ${institutions} institutions`);
  const all: Institution[] = [];
  const open = async (n: number) => {
    onWait?.(`opening institution ${n} of ${institutions}`);
    const charter = parseCharter({ ...charterOf(365), name: `bank-${n}`, ledger: 10_000 + n });
    all[n - 1] = (await openInstitution(client, charter)).institution;
  };
  const numbers = Array.from({ length: institutions }, (_, i) => i + 1);
  await inParallel(numbers.slice(0, -OPENINGS_TIMED), AT_ONCE, open);
  const openMs: number[] = [];
  for (const n of numbers.slice(-OPENINGS_TIMED))
    openMs.push(Math.round((await timed(() => open(n))).ms));
  return { all, openMs };
}

/**
 * Opens 2 credit lines and draws on them. All institutions use the same borrowers, so only the
 * ledger number keeps their accounts apart.
 */
async function openLoans(institution: Institution): Promise<void> {
  await Promise.all(
    Array.from({ length: LOANS_EACH }, async (_, borrower) => {
      const { loan } = await openLoan(institution, { ...contractOf(borrower), limit: LIMIT });
      await draw(loan, { id: id(), amount: DRAWN });
    }),
  );
}

/**
 * Returns, for each ledger, its number of rows and a hash of every field of its accounts and
 * transfers, including its control records.
 */
async function digestsOf(client: EvenkeelClient) {
  const ledgers = new Map<number, { digest: string; rows: number }>();
  for (const table of [client.queryAccounts(), client.queryTransfers()])
    for await (const row of table) {
      const { digest = '', rows = 0 } = ledgers.get(row.ledger) ?? {};
      const next = hash('sha256', digest + JSON.stringify(row, jsonReplacer));
      ledgers.set(row.ledger, { digest: next, rows: rows + 1 });
    }
  return ledgers;
}
