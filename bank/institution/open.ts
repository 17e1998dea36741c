import { AccountFlag, chain, type EvenkeelClient, isChainDone } from '../../client/index.ts';
import { OwnCode, ownAccountId, TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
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
  /** These terms of the institution are yet to begin, and the charter leaves them out. */
  readonly unlistedTerms: readonly Terms[];
}

/**
 * Makes the ledger, its accounts and its products, or adds the terms that it lacks, and replaces those
 * that are yet to begin. The same charter again changes nothing, and completes a call that broke off.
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
  return { institution, isNew, ...(await addTerms(institution, charter.terms)) };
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
async function addTerms(
  institution: Institution,
  asked: readonly Terms[],
): Promise<Pick<Opened, 'addedTerms' | 'unlistedTerms'>> {
  const { diary } = institution;
  const keyOf = ({ product, from }: Terms) => `${product}/${from}`;
  for (;;) {
    const today = await institution.today();
    const entries = (await diary.page(SET_UP_PAGE))
      .filter(({ code }) => code === TransferCode.terms)
      .map(termsOf);
    // A later entry for the same product and day replaces the earlier one.
    const known = new Map(entries.map((terms) => [keyOf(terms), terms]));
    const added = asked.filter((terms, i) => isToAdd(terms, i, known.get(keyOf(terms)), today));
    for (const terms of asked) known.delete(keyOf(terms));
    const unlistedTerms = [...known.values()].filter(({ from }) => from > today);
    const name = `terms after ${entries.length}`;
    if (added.length === 0 || (await diary.enter(0, name, added.map(termsEntry))) === 'created')
      return { addedTerms: added.length, unlistedTerms };
  }
}

/** `known` are the institution's terms for the same product and day. */
function isToAdd(terms: Terms, i: number, known: Terms | undefined, today: Day): boolean {
  const { product, from } = terms;
  if (known === undefined) {
    if (from >= today) return true;
    throw new BankError(
      'day_closed',
      `terms.${i}.from: ${formatDay(from)} is closed; take ${formatDay(today)} or a later day`,
    );
  }
  if (termsEntry(known).userData128 === termsEntry(terms).userData128) return false;
  if (from > today) return true;
  throw new BankError(
    'terms_differ',
    `terms.${i}: product ${product} has had other terms since ${formatDay(from)}, which never change; add new ones from a later day`,
  );
}
