import type { BundleScope } from '../../../ledger/audit/bundle/request.ts';
import { type Ends, endsOf, institutionOf } from '../../../tools/statements/bundle-period.ts';
import { isDate } from '../../../tools/statements/calendar.ts';
import type { TimeFlags } from '../../../tools/terminal/time.ts';
import { type ConnectionFlags, withClient } from '../../cluster/connect.ts';

/** Gives those ends of a period that are dates, if the scope has an institution's business days. */
export async function businessPeriod(
  scope: BundleScope,
  flags: ConnectionFlags & TimeFlags,
): Promise<Ends> {
  const { from = '', to = '' } = flags;
  if (scope.kind === 'all' || ![from, to].some(isDate)) return {};
  return withClient(flags, async (client) => {
    const institution = await institutionOf(client, scope);
    return institution === null ? {} : endsOf(institution, from, to);
  });
}
