import type { BankState } from '../institution/institution.ts';
import { reprice } from '../loans/reprice.ts';
import { claimOf } from './claim.ts';
import { principalOver } from './history.ts';
import type { Overdraft } from './overdraft.ts';
import { historiesThrough } from './use.ts';

/**
 * Applies backdated rates to an overdraft. Returns whether this call booked anything. A written-off
 * overdraft keeps its claim: a lower rate is refunded to the current account, because the write-off
 * can't be undone, and a higher rate is waived.
 */
export function repriceOverdraft(overdraft: Overdraft, present: BankState): Promise<boolean> {
  const last = present.today - 1;
  return reprice(overdraft, present, {
    async principalSince(first) {
      const [history] = await historiesThrough([overdraft], [first], last, present);
      return principalOver(first, last, (day) => history!.owedOn(day));
    },
    waivesIncrease: async () => (await claimOf(overdraft)) > 0n,
    // The refund goes to the account, from which end-of-day processing collects any interest due.
    refunding: async (refund) => refund.slice(0, 1),
  });
}
