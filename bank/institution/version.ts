// Upgrades the version of an institution's stored format and loan rules. Each version locks out
// earlier releases, so it is entered only when first needed.

import { hash } from 'node:crypto';
import { AccountFlag } from '../../client/index.ts';
import { BorrowerCode, borrowerAccountId } from '../basics/chart.ts';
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
import type { BankState, Institution } from './institution.ts';
import { createLaterAccounts } from './own-accounts.ts';

/**
 * For versions 3 and 4 of a bank's stored format, the cluster's feature version from which all
 * servers support it. No bank is upgraded earlier.
 */
const CLUSTER_VERSIONS = { 3: 26, 4: 27 } as const;

/** A version of a bank's stored format that must wait until all servers support it. */
type GatedVersion = keyof typeof CLUSTER_VERSIONS;

/**
 * Prepares a bank for several loans per borrower (numbered loans), which includes all instalment
 * loans. It makes the bank's first day final, and locks out release 0.2.0, which would overlook
 * them. Call it before opening one.
 */
export async function allowNumberedLoans(institution: Institution): Promise<void> {
  // Due days are calendar dates, which could not move with the first day.
  await institution.fixFirstDay();
  await enterVersion1(institution);
}

/**
 * Upgrades a bank's stored format from version 0, to lock out release 0.2.0. That release knows
 * only one loan per borrower, and would accrue too little interest. It checks no version, so two
 * tricks stop it: a notice that it reads as an invalid time zone fails its day close, and a dummy
 * loan with invalid terms fails its end-of-day processing. Later releases stop at a version that
 * they don't know.
 */
async function enterVersion1(institution: Institution): Promise<void> {
  if (institution.version > 0) return;
  const { client, controlRecords, ledger } = institution;
  const { today } = await institution.present();
  // Stored ids derive from the names given to `enter` in this file, so these strings must never
  // change.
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
  // Store version 1 too, so that its id is taken. Otherwise release 0.3.0 could store it after
  // version 2, and the last record wins.
  await controlRecords.enter(0, 'version 1', [versionEntry(1)]);
  await switchToRulesV2(institution);
}

/**
 * Returns the id of the dummy loan account on which the end-of-day processing of release 0.2.0
 * fails, to lock it out.
 */
export function guardIdOf({ ledger, secret }: Institution): bigint {
  // The stored id derives from this string, so it must never change.
  const party = hash('sha256', `${secret}/the guard`, 'buffer').readBigUInt64BE() >> 1n;
  return borrowerAccountId(ledger.number, party, BorrowerCode.principal);
}

/**
 * Switches the bank to version 2 of its loan rules from the open day on, so that earlier bookings
 * stay valid. This locks out release 0.3.0. So a bank with instalment loans from that release
 * switches only for new product terms, or a command that the rules affect.
 */
export async function switchToRulesV2(institution: Institution): Promise<void> {
  const { today } = await institution.present();
  await institution.controlRecords.enter(0, 'version 2', [versionEntry(2, today)]);
  await institution.present();
}

/**
 * Upgrades the bank's stored format to version 2, which locks out release 0.3.0, and makes its
 * first business day final. Call it before booking anything that that release would overlook.
 */
export async function needVersion2(institution: Institution): Promise<void> {
  await enterVersion2(institution);
  await institution.fixFirstDay();
}

/**
 * Upgrades the bank's stored format to version 2 if it is older, which locks out release 0.3.0. The
 * bank's first business day can still be corrected afterwards.
 */
export async function enterVersion2(institution: Institution): Promise<void> {
  if (institution.version >= 2) return;
  await enterVersion1(institution);
  await switchToRulesV2(institution);
}

/**
 * Upgrades the bank's stored format to `version`, and makes its first business day final. Call it
 * before booking anything that earlier releases would overlook. Throws `release_too_old` until all
 * servers are upgraded.
 */
export async function needVersion(institution: Institution, version: GatedVersion): Promise<void> {
  await requireVersion(institution, version);
  await institution.fixFirstDay();
}

/**
 * Upgrades the bank's stored format to `version`, or throws `release_too_old` until all servers are
 * upgraded. The bank's first business day can still be corrected afterwards.
 */
export async function requireVersion(
  institution: Institution,
  version: GatedVersion,
): Promise<void> {
  if (!(await enterVersion(institution, version)))
    throw new BankError(
      'release_too_old',
      `institution: this needs cluster version ${CLUSTER_VERSIONS[version]}; upgrade all servers first`,
    );
}

/**
 * Upgrades the bank's stored format and loan rules to `version` from the open day on. Version 3
 * locks out release 0.4.0, and version 4 release 0.5.0. Returns false, and changes nothing, while
 * the cluster may still have servers of that release.
 */
export async function enterVersion(
  institution: Institution,
  version: GatedVersion,
): Promise<boolean> {
  if (institution.version >= version) return true;
  if (!(await mayEnter(institution, version))) return false;
  await (version === 3 ? enterVersion2(institution) : enterVersion(institution, 3));
  const { today } = await institution.present();
  await institution.controlRecords.enter(0, `version ${version}`, [versionEntry(version, today)]);
  await institution.present();
  return true;
}

async function mayEnter({ client }: Institution, version: GatedVersion): Promise<boolean> {
  const { units } = await client.topology();
  return units.some(({ ruleVersion }) => ruleVersion >= CLUSTER_VERSIONS[version]);
}

/**
 * Returns the bank's state `read` as if the bank had switched to version 3 of its loan rules today,
 * if it has not yet and could. Previews and quotes use it to match what a booking would do.
 */
export async function asIfV3<Read extends BankState>(
  institution: Institution,
  read: Read,
): Promise<Read> {
  const isComing = !hasRulesV3(read) && (await mayEnter(institution, 3));
  return isComing ? { ...read, rulesV3From: read.today } : read;
}

/**
 * Whether any product has late charges or a coming cut of a loan rate. Version 3 of the bank's loan
 * rules changes how both are handled, so the bank should switch to it.
 */
export function termsNeedV3({ terms, today }: BankState): boolean {
  return terms.some(({ product, from, rate, late, deposit }) => {
    if (late !== undefined && (late.fee > 0n || late.penaltyRate > 0)) return true;
    return !deposit && from >= today && rate < (termsOn(terms, product, from - 1)?.rate ?? rate);
  });
}

/**
 * Switches the bank to version 3 of its loan rules if it may have instalment loans, and a product
 * has late charges or a coming rate cut, which that version handles differently.
 */
export async function enterV3ForTerms(institution: Institution): Promise<void> {
  if (institution.version === 0 || institution.version >= 3) return;
  if (termsNeedV3(await institution.present())) await enterVersion(institution, 3);
}
