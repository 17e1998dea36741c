import { formatDay } from '../../bank/basics/dates.ts';
import { BankError } from '../../bank/basics/error.ts';
import { lastMomentOf } from '../../bank/institution/calendar.ts';
import { Institution } from '../../bank/institution/institution.ts';
import { ClientError, type EvenkeelClient, type Topology } from '../../client/index.ts';
import { FailedError } from '../../tools/terminal/exit.ts';

/**
 * Throws `day_open` if an institution's open day has ended before this time: closing it needs the
 * rows since. Gives the number of ledgers that the caller may not read.
 */
export async function assertDaysClosed(
  client: EvenkeelClient,
  { ledgers, units }: Topology,
  time: bigint,
): Promise<number> {
  let unread = 0;
  for (const ledger of ledgers) {
    const institution = await Institution.find(client, ledger, units).catch((error: unknown) => {
      if (error instanceof ClientError && error.code === 'permission_denied') unread += 1;
      else if (!(error instanceof BankError)) throw error;
      return null;
    });
    if (institution === null) continue;
    const day = await institution.today();
    if ((lastMomentOf(institution, day) ?? time) >= time) continue;
    throw new FailedError(
      `${ledger.currency} has not closed ${formatDay(day)}, and never could behind the horizon`,
      { code: 'day_open', hint: "run 'evenkeel day close' for it first" },
    );
  }
  return unread;
}
