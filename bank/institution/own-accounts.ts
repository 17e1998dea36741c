import { randomInt } from 'node:crypto';
import {
  AccountFlag,
  type EvenkeelClient,
  type Topology,
  unitOfAccount,
} from '../../client/index.ts';
import {
  hasOwnId,
  LaterOwnCode,
  OwnCode,
  ownAccountId,
  siblingId,
  spareAccountId,
} from '../basics/chart.ts';
import { createSpare, createUnlessTaken } from '../basics/create-accounts.ts';
import { BankError } from '../basics/error.ts';
import { ControlRecords } from '../control-records/control-records.ts';
import { openingEntry, timeZoneEntries } from '../control-records/entries.ts';
import type { Charter } from './charter.ts';
import type { Institution } from './institution.ts';

/**
 * Creates a new bank's general-ledger accounts, and stores its first day and time zone. Returns
 * false if another call did so first. If a writer of another ledger has taken the usual account
 * ids, random fallback ids are used.
 */
export async function createInstitution(
  client: EvenkeelClient,
  { ledger: { number: ledger }, firstDay, timeZone }: Charter,
  units: Topology['units'],
): Promise<boolean> {
  const usual = ownAccountId(ledger, OwnCode.diary);
  const create = (controlRecords: bigint) => {
    const flags = AccountFlag.spread;
    const accounts = Object.values(OwnCode).map((code) => ({
      id: siblingId(controlRecords, code),
      ledger,
      code,
      flags,
    }));
    return createUnlessTaken(client, "the institution's own accounts", accounts, {
      isSpare: controlRecords !== usual,
    });
  };
  const enter = async (controlRecords: bigint, secret: bigint | null) => {
    // Stored ids derive from the name "the opening", so it must never change.
    const opening = [openingEntry(firstDay, false), ...timeZoneEntries(timeZone)];
    return (
      (await new ControlRecords({ client, secret }, ledger, controlRecords, units).enter(
        0,
        'the opening',
        opening,
      )) === 'created'
    );
  };
  const oldestSpare = async () => {
    const query = { unit: unitOfAccount(units, usual), ledger, code: OwnCode.diary };
    for await (const { id } of client.queryAccounts(query))
      if (id !== usual && hasOwnId(id, ledger, OwnCode.diary)) return id;
    return null;
  };

  try {
    if (await create(usual)) return await enter(usual, null);
  } catch (error) {
    if (!(error instanceof BankError) || error.code !== 'ids_taken') throw error;
  }
  // Concurrent calls draw different ids, and all continue with those that were created first.
  if ((await oldestSpare()) === null) await create(spareAccountId(usual, randomInt(2 ** 32)));
  const spare = await oldestSpare();
  if (spare !== null && (await create(spare))) return enter(spare, spare);
  throw new BankError(
    'ids_taken',
    "the ids of the institution's own accounts are taken; ask again",
  );
}

/**
 * Creates the general-ledger accounts whose codes the bank has configured, such as a deposit
 * product's interest expense, unless they exist.
 */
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

/** Creates the institution's internal accounts for recoveries and arrears, unless they exist. */
export async function createLaterAccounts(institution: Institution): Promise<void> {
  const accounts = Object.entries(LaterOwnCode).map(([name, code]) => ({
    id: institution.own(name as keyof typeof LaterOwnCode),
    ledger: institution.ledger.number,
    code,
    flags: AccountFlag.spread,
  }));
  await createSpare(institution.client, "the institution's accounts for arrears", accounts);
}
