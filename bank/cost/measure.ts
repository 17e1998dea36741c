import type { Account, Page, Topology } from '../../client/index.ts';
import { BorrowerCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import type { Loan } from '../loans/loan.ts';
import type { Measured } from './estimate.ts';

/**
 * Fetches the topology, with resource usage, from every server of the cluster. Rejects if a server
 * doesn't respond.
 */
export type FetchTopologies = () => Promise<readonly Topology[]>;

const READING_MS = 1_000;
const PAGE_ROWS = 2_048;

/**
 * Measures the cluster's CPU and disk use per stored account or transfer, and the CPU time to read
 * one loan as end-of-day processing does. A server can't attribute its usage to callers, so the
 * results include all its other work.
 */
export async function measure(loan: Loan, fetchAll: FetchTopologies): Promise<Measured> {
  const before = await fetchAll();
  const rates = ratesOf(before, loan.unit);
  const reads = await readLoans(loan);
  const cpuUs = sum(await fetchAll(), 'cpuUs') - sum(before, 'cpuUs');
  // A server has restarted and reset its counter, so measure again.
  if (cpuUs < 0) return measure(loan, fetchAll);
  return { ...rates, cpuSecondsPerReading: cpuUs / 1e6 / reads };
}

/**
 * Computes the cluster's CPU and disk use per stored account or transfer, and its cores and disk
 * size, from each server's report. Disk use is multiplied by the number of replicas of `unit`.
 */
export function ratesOf(
  views: readonly Topology[],
  unit: number,
): Omit<Measured, 'cpuSecondsPerReading'> {
  const units = views.flatMap((view) => view.units);
  const replicas = units.filter(({ id, hasCopy }) => id === unit && hasCopy).length;
  const booked = units.reduce((all, { transfersLed }) => all + transfersLed, 0);
  if (booked === 0)
    throw new BankError(
      'nothing_measured',
      'the servers have booked no transfer since they started, so the cost of one is unknown; try again after some load',
    );
  // Servers on one host share its cores and its disk.
  const machines = [...new Map(views.map((view) => [hostOf(view), view])).values()];
  return {
    cpuSecondsPerRow: sum(views, 'cpuUs') / 1e6 / booked,
    bytesPerRow: (replicas * sum(views, 'keptBytes')) / sum(views, 'rows'),
    cores: sum(machines, 'cores'),
    diskBytes: sum(machines, 'diskBytes'),
  };
}

/**
 * Generates load for measuring the CPU cost of reading a loan: scans the bank's loans in this
 * loan's unit repeatedly for 1 s. Returns the number read, at least 1.
 */
async function readLoans({ institution, unit, contract }: Loan): Promise<number> {
  const { client, controlRecords, ledger } = institution;
  const lastClosed = (await institution.today()) - 1;
  const at = lastClosed < contract.firstDay ? 0n : await controlRecords.cutOf(lastClosed, unit);
  const query = { unit, at, ledger: ledger.number, code: BorrowerCode.principal, limit: PAGE_ROWS };
  const endMs = performance.now() + READING_MS;
  let loans = 0;
  for (let pageToken: Uint8Array | null = null; performance.now() < endMs;) {
    const page: Page<Account> = await client.accountPage({
      ...query,
      ...(pageToken && { pageToken }),
    });
    loans += page.rows.length;
    pageToken = page.nextPageToken;
  }
  return Math.max(1, loans);
}

function sum(views: readonly Topology[], field: keyof NonNullable<Topology['usage']>): number {
  return views.reduce((all, { serverId, usage }) => {
    if (usage !== undefined) return all + usage[field];
    throw new BankError(
      'release_too_old',
      `server ${serverId} is too old to report its resource usage; upgrade it first`,
    );
  }, 0);
}

function hostOf({ serverId, servers }: Topology): string {
  return (
    servers.find(({ id }) => id === serverId)?.peerAddress.replace(/:\d+$/, '') ?? `${serverId}`
  );
}
