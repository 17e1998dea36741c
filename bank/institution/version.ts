import { hash } from 'node:crypto';
import { AccountFlag } from '../../client/index.ts';
import { BorrowerCode, borrowerAccountId, LaterOwnCode } from '../basics/chart.ts';
import { createSpare } from '../basics/create-accounts.ts';
import { BankError } from '../basics/error.ts';
import {
  GUARD_PRODUCT,
  guardEntry,
  noticeEntries,
  versionEntry,
} from '../control-records/entries.ts';
import { termsOn } from '../interest/terms.ts';
import { hasRulesV3 } from '../schedule/rule-versions.ts';
import type { Institution, Present } from './institution.ts';

/** From this cluster version on, the service Bank of every server knows books of version 3. */
const CLUSTER_VERSION_FOR_3 = 26;

/** Must precede an institution's first loan with a number. */
export async function allowNumberedLoans(institution: Institution): Promise<void> {
  // Due days are dates, which could not move with the first day.
  await institution.fixFirstDay();
  await enterVersion1(institution);
}

/**
 * A runner of release 0.2.0 would skip numbered loans, and book totals that are too low for good. It
 * reads no version, so its close is stopped by a notice that it takes for the time zone, and its work by
 * an account that it takes for a loan of the guard's product. Later releases stop at a version that they
 * don't know.
 */
async function enterVersion1(institution: Institution): Promise<void> {
  if (institution.version > 0) return;
  const { client, controlRecords, ledger } = institution;
  const { today } = await institution.present();
  // Stored ids derive from the names given to `enter` in this file, so these strings must never change.
  await controlRecords.enter(0, 'the guard', [guardEntry(today), ...noticeEntries()]);
  await createSpare(client, 'the account that stops runners of earlier releases', [
    {
      id: guardIdOf(institution),
      ledger: ledger.number,
      code: BorrowerCode.principal,
      userData32: GUARD_PRODUCT,
      userData128: BigInt(today),
      flags: AccountFlag.closed,
    },
  ]);
  await createLaterAccounts(institution);
  // Release 0.3.0 could otherwise enter this after version 2, and the last entry counts.
  await controlRecords.enter(0, 'version 1', [versionEntry(1)]);
  await reviseSchedules(institution);
}

/** Gives the id of the account that stops the work of release 0.2.0. */
export function guardIdOf({ ledger, secret }: Institution): bigint {
  // The stored id derives from this string, so it must never change.
  const party = hash('sha256', `${secret}/the guard`, 'buffer').readBigUInt64BE() >> 1n;
  return borrowerAccountId(ledger.number, party, BorrowerCode.principal);
}

/**
 * Lets schedules follow the revised rules from the open day on, so that all that is charged stays. This
 * stops programs of release 0.3.0, which would charge otherwise. So an institution that has numbered
 * loans from that release gets here only with new terms, or an order to which the rules matter.
 */
export async function reviseSchedules(institution: Institution): Promise<void> {
  const { today } = await institution.present();
  await institution.controlRecords.enter(0, 'version 2', [versionEntry(2, today)]);
  await institution.present();
}

/** Must precede what programs of release 0.3.0 would overlook, and so get wrong. */
export async function needVersion2(institution: Institution): Promise<void> {
  await enterVersion2(institution);
  await institution.fixFirstDay();
}

/** Works as `needVersion2` for terms, under which the first day can still be corrected. */
export async function enterVersion2(institution: Institution): Promise<void> {
  if (institution.version >= 2) return;
  await enterVersion1(institution);
  await reviseSchedules(institution);
}

/** Must precede what programs of release 0.4.0 would overlook, and so get wrong. */
export async function needVersion3(institution: Institution): Promise<void> {
  await requireVersion3(institution);
  await institution.fixFirstDay();
}

/** Works as `needVersion3` for terms, under which the first day can still be corrected. */
export async function requireVersion3(institution: Institution): Promise<void> {
  if (!(await enterVersion3(institution)))
    throw new BankError(
      'release_too_old',
      `institution: this needs cluster version ${CLUSTER_VERSION_FOR_3}; upgrade all servers first`,
    );
}

/**
 * Lets the amended rules hold from the open day on, which stops programs of release 0.4.0. Gives false,
 * and changes nothing, while a server of that release may still have to serve the institution.
 */
export async function enterVersion3(institution: Institution): Promise<boolean> {
  if (institution.version >= 3) return true;
  if (!(await mayEnterVersion3(institution))) return false;
  await enterVersion2(institution);
  const { today } = await institution.present();
  await institution.controlRecords.enter(0, 'version 3', [versionEntry(3, today)]);
  await institution.present();
  return true;
}

async function mayEnterVersion3({ client }: Institution): Promise<boolean> {
  return (await client.topology()).units.some((one) => one.ruleVersion >= CLUSTER_VERSION_FOR_3);
}

/** Gives the books as they will be once a corrected rule has mattered, for a preview or a quote. */
export async function asAmended<Read extends Present>(
  institution: Institution,
  read: Read,
): Promise<Read> {
  const isComing = !hasRulesV3(read) && (await mayEnterVersion3(institution));
  return isComing ? { ...read, rulesV3From: read.today } : read;
}

/** True if some terms have late charges, or will lower the rate of loans. */
export function termsNeedAmendment({ terms, today }: Present): boolean {
  return terms.some(({ product, from, rate, late, deposit }) => {
    if (late !== undefined && (late.fee > 0n || late.penaltyRate > 0)) return true;
    return !deposit && from >= today && rate < (termsOn(terms, product, from - 1)?.rate ?? rate);
  });
}

/** Enters version 3 if the institution may have instalment loans, and its terms call for that. */
export async function amendForTerms(institution: Institution): Promise<void> {
  if (institution.version === 0 || institution.version >= 3) return;
  if (termsNeedAmendment(await institution.present())) await enterVersion3(institution);
}

/** Creates the institution's accounts with these purposes and codes, unless they are there. */
export async function createCoded(
  institution: Institution,
  wanted: readonly (readonly [purpose: Parameters<Institution['coded']>[0], code: number])[],
): Promise<void> {
  const codes = new Map(wanted.map(([purpose, code]) => [institution.coded(purpose, code), code]));
  for (const [id, code] of codes) {
    const account = { id, ledger: institution.ledger.number, code, flags: AccountFlag.spread };
    await createSpare(institution.client, `the institution's account ${code}`, [account]);
  }
}

export async function createLaterAccounts(institution: Institution): Promise<void> {
  const accounts = Object.entries(LaterOwnCode).map(([name, code]) => ({
    id: institution.own(name as keyof typeof LaterOwnCode),
    ledger: institution.ledger.number,
    code,
    flags: AccountFlag.spread,
  }));
  await createSpare(institution.client, "the institution's accounts for arrears", accounts);
}
