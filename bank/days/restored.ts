import type { EvenkeelClient } from '../../client/index.ts';
import { dateIn } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { isSimulatedDay, MS_NS } from '../institution/calendar.ts';
import type { Institution } from '../institution/institution.ts';
import { accountPages } from './accounts-at.ts';
import { recordClose } from './close.ts';
import { assertShown, cutsOfDates, takeTrialBalance } from './cuts.ts';

/**
 * Closes business days that were left open for so long that the transfers needed to compute their
 * balances have been archived and deleted. The balances come from `restored`, a second cluster
 * restored from the backup. Each day is cut off at its midnight, as usual.
 */
export async function closeArchivedDays(
  institution: Institution,
  restored: EvenkeelClient,
): Promise<void> {
  const { client, ledger } = institution;
  const { epoch = 0, timeMs = 0 } = (await client.topology()).archive ?? {};
  const first = await institution.today();
  const last = dateIn(institution.timeZone, timeMs) - 1;
  if (last < first || isSimulatedDay(institution, first)) return;
  const horizon = BigInt(timeMs + 1) * MS_NS - 1n;
  // Posted sums only grow, so they are equal only if the restored cluster has every transfer.
  const sums = [client, restored].map((source) => postedAt(source, institution, horizon));
  const [wanted, found] = await Promise.all(sums);
  if (found !== wanted)
    throw new BankError(
      'refused',
      `${ledger.currency} has other transfers in the restored cluster than in this cluster, up to the archive horizon; restore this cluster's backup to the first cut after epoch ${epoch}`,
    );
  const balance = await takeTrialBalance([institution], restored);
  assertShown(institution, balance);
  await institution.fixOpening(first);
  const source = { client: restored, horizon: 0n, onProgress: undefined };
  const [days] = await cutsOfDates([{ institution, first, last }], balance, source);
  await recordClose(institution, days!, epoch);
}

async function postedAt(
  client: EvenkeelClient,
  { ledger, units }: Institution,
  at: bigint,
): Promise<bigint> {
  let sum = 0n;
  for (const unit of units) {
    for await (const page of accountPages(client, { unit, ledger: ledger.number, at }))
      for (const { debitsPosted, creditsPosted } of page) sum += debitsPosted + creditsPosted;
  }
  return sum;
}
