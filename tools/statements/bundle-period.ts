import { type Day, Institution, parseDay } from '../../bank/index.ts';
import { lastMomentOf } from '../../bank/institution/calendar.ts';
import type { EvenkeelClient } from '../../client/index.ts';
import type { BundlePoint, BundleRequest, BundleScope } from '../../ledger/audit/bundle/request.ts';
import { isDate } from './calendar.ts';
import { readableIn } from './readable.ts';

/** The ledger number that stands for all ledgers in a grant. */
const ALL_LEDGERS = 0;

export type PeriodEnds = Partial<Pick<BundleRequest, 'from' | 'to'>>;

/**
 * Converts `--from` and `--to`, where they are dates, to the start and end of the institution's
 * business days, for an audit bundle's period. Other values are left out of the result.
 */
export async function businessDayEnds(
  institution: Institution,
  from: string,
  to: string,
): Promise<PeriodEnds> {
  const today = await institution.today();
  const endOf = async (day: Day): Promise<BundlePoint> => {
    const midnight = lastMomentOf(institution, day);
    if (day >= today && midnight !== null) return { timeNs: midnight };
    // A day that was closed before its midnight ends at the cluster-wide snapshot (epoch) of that
    // close.
    const { cuts, epoch } = await institution.controlRecords.closed(day);
    const isAtMidnight = cuts.some(({ timestamp }) => timestamp === midnight);
    return isAtMidnight ? { timeNs: midnight! } : { epoch };
  };
  const startOf = (day: Day) => (day > institution.firstDay ? endOf(day - 1) : { epoch: 0 });
  return {
    ...(isDate(from) && { from: await startOf(parseDay('--from', from)) }),
    ...(isDate(to) && { to: await endOf(parseDay('--to', to)) }),
  };
}

/**
 * Returns the institution whose ledger an audit bundle's scope is in. Null if the scope is not
 * within one institution, or the caller may not read its whole ledger.
 */
export async function institutionOf(
  client: EvenkeelClient,
  scope: BundleScope,
): Promise<Institution | null> {
  let number = 'ledger' in scope ? scope.ledger : undefined;
  if ('account' in scope && (await readableIn(client, undefined)) !== 'none') {
    number = (await client.lookupAccounts([scope.account]))[0]?.ledger;
    // The export will report that the account does not exist.
    if (number === undefined && (await readableIn(client, ALL_LEDGERS)) === 'all') return null;
  }
  if (number === undefined || (await readableIn(client, number)) !== 'all') {
    console.error(
      'warning: dates are in UTC; business days need the role reader for the whole ledger',
    );
    return null;
  }
  const ledger = (await client.ledgers()).find((one) => one.number === number)!;
  return Institution.find(client, ledger, (await client.topology()).units);
}
