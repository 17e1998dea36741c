// Remembers the day as of which an import file was begun. An interrupted import may be repeated
// days later, with amounts that are still those of that day. The loans already imported can't
// supply the day, because rows may have been added to the file since.
import { hash } from 'node:crypto';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import type { Institution } from '../institution/institution.ts';

/**
 * Key (page) under which begun imports are grouped in the bank's log of settings and closed days.
 * Other pages are numbered by business day, and none is this high.
 */
const IMPORTS_PAGE = 0xffff_fffb;

/**
 * Returns the day as of which the loans of the import file identified by `key` are valid, as
 * recorded when its import began. Undefined if it has not begun.
 */
export async function dayOfImport(
  { controlRecords }: Institution,
  key: string,
): Promise<Day | undefined> {
  const [records, wanted] = [
    await controlRecords.entries({ code: TransferCode.importBegun }),
    hashOf(key),
  ];
  return records.find(({ userData128 }) => userData128 === wanted)?.userData32;
}

/**
 * Records the day as of which the loans of the import file identified by `key` are valid, so that a
 * repeated import uses the same day. Call it before booking the first loan. The first day recorded
 * wins.
 */
export async function recordImportDay(
  institution: Institution,
  key: string,
  day: Day,
): Promise<void> {
  const userData128 = hashOf(key);
  const entry = {
    code: TransferCode.importBegun,
    page: IMPORTS_PAGE,
    userData32: day,
    userData128,
  };
  // Stored ids derive from this name, so it must never change.
  await institution.controlRecords.enter(institution.firstDay, `the import ${userData128}`, [
    entry,
  ]);
}

function hashOf(key: string): bigint {
  return BigInt(`0x${hash('sha256', key).slice(0, 32)}`);
}
