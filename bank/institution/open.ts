import { AccountFlag, chain, type EvenkeelClient, isChainDone } from '../../client/index.ts';
import { OwnCode, ownAccountId, TransferCode } from '../basics/chart.ts';
import { formatDay } from '../basics/dates.ts';
import { BankError, refused } from '../basics/error.ts';
import { Diary } from '../diary/diary.ts';
import { openingEntries, SET_UP_PAGE, termsEntry, termsOf } from '../diary/entries.ts';
import type { Terms } from '../interest/terms.ts';
import type { Charter } from './charter.ts';
import { assertClusterFits, Institution } from './institution.ts';

export interface Opened {
  readonly institution: Institution;
  /** False if the institution was there before. */
  readonly isNew: boolean;
  readonly addedTerms: number;
}

/**
 * Makes the ledger, its accounts and its products, or adds the terms that it lacks. The same charter
 * again changes nothing, and completes a call that broke off.
 */
export async function openInstitution(client: EvenkeelClient, charter: Charter): Promise<Opened> {
  const { ledger, firstDay, timeZone } = charter;
  const { units } = await client.topology();
  await assertClusterFits(
    client,
    units.map(({ id }) => id),
  );
  await client.createLedger(ledger);
  let institution = await Institution.find(client, ledger, units);
  let isNew = false;
  if (institution === null) {
    await createOwnAccounts(client, ledger.number);
    const opening = openingEntries(firstDay, timeZone);
    isNew = (await new Diary(client, ledger.number).enter(0, 'the opening', opening)) === 'created';
    institution = (await Institution.find(client, ledger, units))!;
  }
  assertSame('firstDay', formatDay(institution.firstDay), formatDay(firstDay));
  assertSame('timeZone', institution.timeZone, timeZone);
  return { institution, isNew, addedTerms: await addTerms(institution, charter.terms) };
}

async function createOwnAccounts(client: EvenkeelClient, ledger: number): Promise<void> {
  const accounts = Object.values(OwnCode).map((code) => ({
    id: ownAccountId(ledger, code),
    ledger,
    code,
    flags: AccountFlag.spread,
  }));
  const results = await client.createAccounts(chain(accounts));
  if (!isChainDone(results)) throw refused("the institution's own accounts", results);
}

function assertSame(field: string, holds: string, asked: string): void {
  if (holds === asked) return;
  throw new BankError(
    'institution_differs',
    `${field}: the institution has ${holds}, and that never changes; write that in place of ${asked}`,
  );
}

/** New terms go in as one chain that is named by the count of those before, so two files can't mix. */
async function addTerms(institution: Institution, asked: readonly Terms[]): Promise<number> {
  const { diary } = institution;
  for (;;) {
    const today = await institution.today();
    const known = (await diary.page(SET_UP_PAGE))
      .filter(({ code }) => code === TransferCode.terms)
      .map(termsOf);
    const added = asked.filter((terms, i) => {
      const same = known.find(
        ({ product, from }) => product === terms.product && from === terms.from,
      );
      if (same !== undefined && termsEntry(same).userData128 !== termsEntry(terms).userData128)
        throw new BankError(
          'terms_differ',
          `terms.${i}: product ${terms.product} has other terms from ${formatDay(terms.from)}, which never change; add new ones from a later day`,
        );
      if (same === undefined && terms.from < today)
        throw new BankError(
          'day_closed',
          `terms.${i}.from: ${formatDay(terms.from)} is closed; take ${formatDay(today)} or a later day`,
        );
      return same === undefined;
    });
    if (added.length === 0) return 0;
    if ((await diary.enter(0, `terms after ${known.length}`, added.map(termsEntry))) === 'created')
      return added.length;
  }
}
