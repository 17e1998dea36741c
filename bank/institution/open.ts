import type { EvenkeelClient } from '../../client/index.ts';
import { type Day, formatDay, isAmbiguousZone } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { unitsOf } from '../basics/units.ts';
import {
  backdatedEntry,
  openingEntry,
  termsEntries,
  timeZoneEntries,
} from '../control-records/entries.ts';
import type { EnteredTerms, SetUp } from '../control-records/set-up.ts';
import { assertFits, codesIn, gainsTaxCode } from '../interest/deposit-product.ts';
import { type Terms, termsOn } from '../interest/terms.ts';
import { assertClasses, chartOf, storeChart } from './chart.ts';
import { type Charter, inheritOmitted, writtenOf } from './charter.ts';
import { assertUnitsAnswer, Institution } from './institution.ts';
import { changesOf, differences, type FieldChange } from './left-out.ts';
import { assertNoneImported } from './migration.ts';
import { createCoded, createInstitution } from './own-accounts.ts';
import { enterV3ForTerms, enterVersion2, requireVersion, switchToRulesV2 } from './version.ts';

export interface OpenedInstitution {
  readonly institution: Institution;
  /** False if the institution already existed. */
  readonly isNew: boolean;
  /** The fields of an existing institution that the call has corrected. */
  readonly corrected: readonly ('firstDay' | 'timeZone')[];
  /** Number of product terms that the call has stored, including those that replace others. */
  readonly addedTerms: number;
  /**
   * Added product terms whose first day was closed while the call ran. They apply from the next day
   * that was open.
   */
  readonly lateTerms: readonly Terms[];
  /**
   * Stored product terms with a future first day that the configuration file does not list. They
   * stay in effect.
   */
  readonly unlistedTerms: readonly Terms[];
  /** Number of account codes that the call has added to the chart of accounts, or corrected. */
  readonly chartedCodes: number;
  /**
   * The fields of existing products and account codes that the call has changed. New products and
   * codes are not listed.
   */
  readonly changes: readonly FieldChange[];
}

/** Maximum attempts to change the institution while others change it concurrently. */
const TRIES_MAX = 64;

/**
 * Applies a bank's configuration (charter). It creates the ledger, accounts and products, or
 * updates an existing bank: it adds missing terms, and corrects what no closed day depends on.
 * Idempotent: a repeat completes an interrupted call.
 * With `backdates`, terms may change a loan product's rate from a closed day. `repriceLoans`, or
 * else the open day's end-of-day processing, then books the differences.
 */
export async function openInstitution(
  client: EvenkeelClient,
  charter: Charter,
  { backdates = false }: { readonly backdates?: boolean } = {},
): Promise<OpenedInstitution> {
  const { ledger, timeZone } = charter;
  const units = await unitsOf(client);
  await assertUnitsAnswer(
    client,
    units.map(({ id }) => id),
  );
  if (isAmbiguousZone(timeZone)) {
    // An institution that an earlier release opened with a time zone abbreviation may keep it.
    const hasLedger = (await client.ledgers()).some(({ number }) => number === ledger.number);
    const stored = hasLedger ? await Institution.find(client, ledger, units) : null;
    if (stored?.timeZone !== timeZone)
      throw new BankError(
        'bad_input',
        `timeZone: ${timeZone} may stand for several zones; write a name such as Asia/Shanghai or Europe/London`,
      );
  }
  await client.createLedger(ledger);
  let institution = await Institution.find(client, ledger, units);
  let isNew = false;
  if (institution === null) {
    isNew = await createInstitution(client, charter, units);
    institution = (await Institution.find(client, ledger, units))!;
  }
  if (!isNew) await assertClasses(institution, charter);
  if (!isNew) await assertNoneImported(institution, charter.terms);
  const corrected = await correctOpening(institution, charter);
  const stored = isNew || !charter.chart ? null : await chartOf(institution);
  const terms = await addTerms(institution, charter, backdates);
  const chartedCodes = await storeChart(institution, charter.chart ?? []);
  const renamed = (charter.chart ?? []).flatMap((one) =>
    differences({ code: one.code }, stored?.get(one.code) ?? one, one),
  );
  const changes = [...terms.changes, ...renamed];
  return { institution, isNew, corrected, ...terms, chartedCodes, changes };
}

async function correctOpening(
  institution: Institution,
  charter: Charter,
): Promise<OpenedInstitution['corrected']> {
  const { firstDay, timeZone } = charter;
  if (institution.firstDay === firstDay && institution.timeZone === timeZone) return [];
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const setUp = await institution.readSetUp();
    const today = await institution.today();
    const fields = (['firstDay', 'timeZone'] as const).filter((one) => setUp[one] !== charter[one]);
    if (fields.length === 0) return [];
    const isFixed = setUp.isFixed || institution.hasClosed(today - 1);
    if (isFixed) {
      assertSame('firstDay', formatDay(setUp.firstDay), formatDay(firstDay));
      // Closed days keep their cut-off times, so an abbreviation can still be replaced by the zone
      // that was meant.
      if (!isAmbiguousZone(setUp.timeZone)) assertSame('timeZone', setUp.timeZone, timeZone);
      // Validate the terms first, so that a refusal does not leave the zone corrected.
      termsToAdd(setUp, charter, today);
    }
    // An earlier release reads the old and new time zone as one invalid name, and so closes no day
    // under the old settings.
    const entries = [openingEntry(firstDay, isFixed), ...timeZoneEntries(timeZone)];
    if ((await institution.controlRecords.enter(0, setUp.nextOpening, entries)) !== 'created')
      continue;
    await institution.readSetUp();
    return fields;
  }
  throw keptChanging();
}

function assertSame(field: string, holds: string, wanted: string): void {
  if (holds === wanted) return;
  throw new BankError(
    'institution_differs',
    `${field}: the institution has ${holds}, which can't change once it has a closed day, a numbered loan or a deposit; write that value in place of ${wanted}`,
  );
}

/**
 * Stores the new product terms of a configuration file (charter) as one atomic chain of transfers.
 * Its id derives from the number of terms stored before, so of two concurrent changes one fails and
 * retries.
 */
async function addTerms(
  institution: Institution,
  charter: Charter,
  backdates: boolean,
): Promise<Pick<OpenedInstitution, 'addedTerms' | 'lateTerms' | 'unlistedTerms' | 'changes'>> {
  let entered = { addedTerms: 0, changes: [] as FieldChange[] };
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const today = await institution.today();
    const setUp = await institution.readSetUp();
    const { added, unlistedTerms, changes } = termsToAdd(setUp, charter, today, backdates);
    if (added.length === 0) return { ...entered, lateTerms: [], unlistedTerms };
    const codes = codesIn(added);
    const isBackdated = ({ from }: Terms) => from < today;
    if (codes.length > 0 || added.some((one) => one.late || isBackdated(one)))
      await enterVersion2(institution);
    // Release 0.4.0 would close deposits without their penalty, and could miss a tax code that was
    // added later.
    const all = [...setUp.entered.map(({ terms }) => terms), ...added];
    if (added.some(({ deposit }) => deposit?.penalty) || gainsTaxCode(all))
      await requireVersion(institution, 3);
    if (added.some((one) => one.unarrangedOverdrafts)) await requireVersion(institution, 4);
    await createCoded(
      institution,
      codes.flatMap(([role, code]) => (role === 'deposit' ? [] : [[role, code] as const])),
    );
    // A new rate resizes instalments, so switch to version 2 of the loan rules, which sizes them
    // better.
    if (setUp.version === 1) await switchToRulesV2(institution);
    // Each backdated rate ends where a later one begins, so the later ones are stored first.
    const ordered = [
      ...added.filter(isBackdated).sort((a, b) => b.from - a.from),
      ...added.filter((one) => !isBackdated(one)),
    ];
    const entries = ordered.flatMap((one) => [
      ...termsEntries(one),
      ...(isBackdated(one) ? [backdatedEntry(today)] : []),
    ]);
    const booked = await institution.controlRecords.enter(0, setUp.nextTerms, entries);
    // The client's own retry of a successful request also reports `exists`.
    if (booked === 'exists') entered = { addedTerms: added.length, changes };
    if (booked !== 'created') continue;
    await enterV3ForTerms(institution);
    const now = await institution.present();
    const lateTerms = added.filter(
      (one) =>
        !isBackdated(one) &&
        one.from < now.today &&
        !isSame(one, termsOn(now.terms, one.product, one.from)),
    );
    return { addedTerms: added.length, lateTerms, unlistedTerms, changes };
  }
  throw keptChanging();
}

/**
 * Compares the product terms of a configuration file (charter) with the stored ones, and returns
 * those to add. Throws if they would change a closed day, except its rate with `backdates`.
 */
function termsToAdd(
  { entered }: SetUp,
  charter: Charter,
  today: Day,
  backdates = false,
): { added: Terms[]; unlistedTerms: Terms[]; changes: FieldChange[] } {
  const keyOf = ({ product, from }: Terms) => `${product}/${from}`;
  // A later record for the same product and day replaces the earlier one.
  const stored = new Map(entered.map(({ terms }) => [keyOf(terms), terms]));
  const [older, { scale }] = [[...stored.values()], charter.ledger];
  const leftOut = charter.terms.map((one) => charter.leftOut?.get(one) ?? []);
  const wanted = inheritOmitted(charter.terms, leftOut, older, scale);
  const added = wanted.filter((terms, i) => {
    const same = stored.get(keyOf(terms));
    if (!backdates || terms.from >= today || isSame(terms, same))
      return isToAdd(terms, i, same, today);
    assertOnlyRate(
      terms,
      i,
      older.toSorted((a, b) => a.from - b.from),
    );
    return true;
  });
  for (const terms of added) {
    assertFits(
      `terms.${wanted.indexOf(terms)}.`,
      terms,
      entered.map((one) => one.terms),
    );
    const isOther = ({ terms: was }: EnteredTerms) =>
      was.product === terms.product && was.dayCount !== 'MONTH/12';
    if (terms.dayCount === 'MONTH/12' && entered.some(isOther))
      throw new BankError(
        'terms_differ',
        `terms.${wanted.indexOf(terms)}.dayCount: product ${terms.product} may have credit lines, which can't count by MONTH/12; take a new product`,
      );
  }
  for (const terms of wanted) stored.delete(keyOf(terms));
  const unlistedTerms = [...stored.values()].filter(({ from }) => from > today);
  const written = (all: readonly Terms[]) => all.map((one) => writtenOf(one, scale));
  return { added, unlistedTerms, changes: changesOf(written(added), written(older)) };
}

/**
 * Whether a product's `terms` differ from the stored terms of the same day, and so must be added.
 * Throws if they do and that day is closed. `i` is their index in the configuration file, for the
 * error message.
 */
function isToAdd(terms: Terms, i: number, stored: Terms | undefined, today: Day): boolean {
  const { product, from } = terms;
  if (isSame(terms, stored)) return false;
  if (from >= today) return true;
  if (stored === undefined)
    throw new BankError(
      'day_closed',
      `terms.${i}.from: ${formatDay(from)} is closed; take ${formatDay(today)} or a later day, or backdate a rate with --backdate`,
    );
  throw new BankError(
    'terms_differ',
    `terms.${i}: product ${product} has had other terms since ${formatDay(from)}, which is closed; add new ones from ${formatDay(today)} or a later day, or backdate a rate with --backdate`,
  );
}

function assertOnlyRate(terms: Terms, i: number, stored: readonly Terms[]): void {
  const { product, from, rate } = terms;
  const was = termsOn(stored, product, from);
  if (was !== undefined && was.deposit === undefined && isSame(terms, { ...was, rate })) return;
  throw new BankError(
    'terms_differ',
    `terms.${i}: only the rate of a loan product can be backdated; leave the other fields as product ${product} had them on ${formatDay(from)}`,
  );
}

function isSame(terms: Terms, other: Terms | undefined): boolean {
  const keyOf = (one: Terms) =>
    termsEntries(one)
      .map(({ userData128 }) => userData128)
      .join();
  return other !== undefined && keyOf(terms) === keyOf(other);
}

function keptChanging(): BankError {
  return new BankError('refused', 'other callers kept changing the institution; try again');
}
