import type { EvenkeelClient, Ledger, OpenCrossing, Topology } from '../../client/index.ts';
import { NS_PER_MS } from '../../proto/time.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { formatId, parseDuration, parseWhole } from '../../tools/terminal/parse.ts';
import { ageText, amountText, table, toJson } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient } from './connect.ts';

/** Maximum number of cross-unit transfers (crossings) that one call can list. */
export const CROSSINGS_MAX = 1_000;
const AGE_MS_MAX = 2 ** 32 - 1;

export interface CrossingFlags extends ConnectionFlags {
  readonly unit?: string;
  readonly olderThan?: string;
  readonly limit: string;
}

/**
 * Runs `unit crossings`: prints the unfinished cross-unit transfers, oldest first. If a unit does
 * not respond, it still prints those of the other units, and then throws.
 */
export async function printCrossings(flags: CrossingFlags): Promise<void> {
  const query = crossingQueryOf(flags);
  await withClient(flags, async (client) => {
    const topology = await client.topology();
    const { crossings, more, silent } = await list(client, chosenUnits(flags, topology), query);
    if (flags.json) for (const crossing of crossings) console.log(crossingJson(crossing));
    else if (crossings.length > 0 || silent.length === 0)
      console.log(crossingTable(topology.ledgers, crossings));
    if (more)
      console.error(`there are more than ${query.limit}: --limit takes up to ${CROSSINGS_MAX}`);
    if (silent.length > 0) throw new FailedError(silent.join('\n'), { code: 'unavailable' });
  });
}

/**
 * Parses `--older-than` and `--limit`, so that usage errors surface before a server is contacted.
 */
export function crossingQueryOf({ olderThan, limit }: Pick<CrossingFlags, 'olderThan' | 'limit'>) {
  const minAgeMs = olderThan === undefined ? 0 : parseDuration('--older-than', olderThan);
  if (minAgeMs > AGE_MS_MAX) throw new MisuseError('--older-than takes at most 1000h');
  return { minAgeMs, limit: parseWhole('--limit', limit, CROSSINGS_MAX, 1) };
}

export function chosenUnits(
  { unit }: Pick<CrossingFlags, 'unit'>,
  { units }: Pick<Topology, 'units'>,
): number[] {
  if (unit !== undefined) return [parseWhole('--unit', unit, units.length, 1)];
  return units.map(({ id }) => id);
}

/**
 * Formats a cross-unit transfer (crossing) as JSON. If the caller may not read it, its accounts and
 * amount are null, so that a script cannot mistake them for 0.
 */
export function crossingJson(crossing: OpenCrossing): string {
  const unknown = { debitAccountId: null, creditAccountId: null, amount: null };
  return toJson({ ...crossing, ...(crossing.hidden && unknown) });
}

export function crossingTable(
  ledgers: readonly Ledger[],
  crossings: readonly OpenCrossing[],
): string {
  if (crossings.length === 0) return 'no such crossing is open';
  const rows = crossings.map((crossing) => [
    ageText(Number(crossing.ageNs / NS_PER_MS)),
    `${crossing.homeUnitId}`,
    `${crossing.farUnitId}`,
    crossing.step === 'decided' ? 'to be completed' : `waits for unit ${crossing.farUnitId}`,
    crossing.hidden ? 'hidden' : amountText({ ledgers }, crossing.ledger, crossing.amount),
    formatId(crossing.id),
    crossing.hidden ? 'hidden' : formatId(crossing.debitAccountId),
    crossing.hidden ? 'hidden' : formatId(crossing.creditAccountId),
  ]);
  const header = [
    'age',
    'from',
    'to',
    'step',
    'amount',
    'transfer',
    'debit account',
    'credit account',
  ];
  return table([header, ...rows]);
}

/**
 * Fetches the unfinished cross-unit transfers of `units`, oldest first. Each unit is queried
 * separately, so that one without a leader only adds a message to `silent`.
 */
async function list(
  client: EvenkeelClient,
  units: readonly number[],
  query: { readonly minAgeMs: number; readonly limit: number },
) {
  const results = await Promise.all(
    units.map((unit) =>
      client.openCrossings({ unit, ...query }).catch((error: Error) => {
        const silent = `unit ${unit} does not answer: ${error.message}`;
        return { crossings: [], more: false, silent };
      }),
    ),
  );
  const all = results.flatMap(({ crossings }) => crossings);
  all.sort((a, b) => (a.ageNs === b.ageNs ? 0 : a.ageNs > b.ageNs ? -1 : 1));
  const crossings = all.slice(0, query.limit);
  return {
    crossings,
    more: crossings.length < all.length || results.some(({ more }) => more),
    silent: results.flatMap((result) => ('silent' in result ? [result.silent] : [])),
  };
}
