import { partyFor } from '../../client/index.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient } from './connect.ts';

const NUMBER_MAX = 2 ** 48 - 1;

/**
 * Runs `unit party`: prints a party (the high 64 bits of a customer's account ids) that maps to the
 * given unit. It is derived from the customer's number, or random without one.
 */
export async function printParty(
  unitText: string,
  numberText: string | undefined,
  flags: ConnectionFlags,
): Promise<void> {
  const number =
    numberText === undefined ? null : BigInt(parseWhole('number', numberText, NUMBER_MAX, 1));
  await withClient(flags, async (client) => {
    const { units } = await client.topology();
    const unit = parseWhole('unit', unitText, units.length, 1);
    const party = number === null ? await client.partyIn(unit) : partyFor(units, unit, number);
    printOut(flags, { unit, party }, `${party}`);
  });
}
