import { type EvenkeelClient, partyFor } from '../../client/index.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient } from './connect.ts';

const NUMBER_MAX = 2 ** 48 - 1;

/** The option with which the bank's commands open a customer in a chosen unit. */
export const UNIT_OPTION = [
  '--unit <n>',
  'open the customer in this unit; later commands must name the customer by the party that this command prints, not by your own number',
] as const;

/**
 * Returns a party (the high 64 bits of a customer's account ids) that maps to the given unit. It is
 * derived from the customer's number, or random without one.
 */
export async function partyInUnit(
  client: EvenkeelClient,
  unitText: string,
  numberText: string | undefined,
): Promise<{ unit: number; party: bigint }> {
  const number =
    numberText === undefined ? null : BigInt(parseWhole('number', numberText, NUMBER_MAX, 1));
  const { units } = await client.topology();
  const unit = parseWhole('unit', unitText, units.length, 1);
  return {
    unit,
    party: number === null ? await client.partyIn(unit) : partyFor(units, unit, number),
  };
}

/** Runs `unit party`. */
export function printParty(
  unitText: string,
  numberText: string | undefined,
  flags: ConnectionFlags,
): Promise<void> {
  if (numberText !== undefined) parseWhole('number', numberText, NUMBER_MAX, 1);
  return withClient(flags, async (client) => {
    const found = await partyInUnit(client, unitText, numberText);
    printOut(flags, found, `${found.party}`);
  });
}
