import { OwnCode } from '../../bank/basics/chart.ts';
import { inParallel } from '../../bank/basics/in-parallel.ts';
import { BankError, type Chart, chartOf, Institution } from '../../bank/index.ts';
import {
  ClientError,
  type EvenkeelClient,
  type Ledger,
  type LedgerBalance,
} from '../../client/index.ts';
import { readableIn } from './readable.ts';

const LEDGERS_AT_ONCE = 32;

/**
 * Returns the chart of accounts of each institution in a trial balance, by ledger. One that can't
 * be read is left out, because the trial balance must not fail for lack of names.
 */
export async function chartsOf(
  client: EvenkeelClient,
  ledgers: readonly Ledger[],
  balances: readonly LedgerBalance[],
): Promise<Map<number, Chart>> {
  const charts = new Map<number, Chart>();
  const likely = new Set(
    balances
      .filter(({ codes }) => codes.some(({ code }) => code === OwnCode.diary))
      .map(({ ledger }) => ledger),
  );
  if (likely.size === 0) return charts;
  const { units } = await client.topology();
  await inParallel(
    ledgers.filter(({ number }) => likely.has(number)),
    LEDGERS_AT_ONCE,
    async (ledger) => {
      try {
        if ((await readableIn(client, ledger.number)) !== 'all') return;
        const institution = await Institution.find(client, ledger, units);
        if (institution !== null) charts.set(ledger.number, await chartOf(institution));
      } catch (error) {
        if (!(error instanceof ClientError || error instanceof BankError)) throw error;
        console.error(`warning: the chart of ${ledger.currency} can't be read: ${error.message}`);
      }
    },
  );
  return charts;
}
