import { randomInt } from 'node:crypto';
import {
  AccountFlag,
  type EvenkeelClient,
  type Topology,
  unitOfAccount,
} from '../../client/index.ts';
import { hasOwnId, OwnCode, ownAccountId, siblingId, spareAccountId } from '../basics/chart.ts';
import { createUnlessTaken } from '../basics/create-accounts.ts';
import { BankError } from '../basics/error.ts';
import { ControlRecords } from '../control-records/control-records.ts';
import { openingEntry, timeZoneEntries } from '../control-records/entries.ts';
import type { Charter } from './charter.ts';

/**
 * Creates the institution's own accounts and begins its diary. Gives false if another call has. Where
 * a writer of another ledger has taken the usual ids of either, spare ones are drawn.
 */
export async function enterOpening(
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
  // Calls that overlap draw different ids, and all go on with those that were created first.
  if ((await oldestSpare()) === null) await create(spareAccountId(usual, randomInt(2 ** 32)));
  const spare = await oldestSpare();
  if (spare !== null && (await create(spare))) return enter(spare, spare);
  throw new BankError(
    'ids_taken',
    "the ids of the institution's own accounts are taken; ask again",
  );
}
