// An import that was killed may be repeated days later, and its figures are still those of the first
// day. Loans that are there can't tell that day, since newer rows may have been added to their file.
import { hash } from 'node:crypto';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import type { Institution } from '../institution/institution.ts';

/** No day has this page of the diary. */
const IMPORTS_PAGE = 0xffff_fffb;

/** Gives the day as of which the import with this key has begun, if it has. */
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

/** Must precede the import's first loan. Only the first day that is entered for a key counts. */
export async function enterImport(institution: Institution, key: string, day: Day): Promise<void> {
  const userData128 = hashOf(key);
  const entry = {
    code: TransferCode.importBegun,
    page: IMPORTS_PAGE,
    userData32: day,
    userData128,
  };
  await institution.controlRecords.enter(institution.firstDay, `the import ${userData128}`, [
    entry,
  ]);
}

function hashOf(key: string): bigint {
  return BigInt(`0x${hash('sha256', key).slice(0, 32)}`);
}
