import { SERVERS_MAX } from '../../server/core/limits.ts';
import { memoryFor } from '../../server/core/server/memory.ts';
import type { UnitCounts } from '../../server/core/topology.ts';
import { UNITS_MAX, unitFlagsText } from './unit-flags.ts';

const GIB = 2 ** 30;
/**
 * Number of accounts that one server should not exceed. It then uses about 15 GiB, and its machine
 * needs twice that.
 */
const SERVER_ACCOUNTS_MAX = 20_000_000;
/** Maximum number of servers in each of three equal zones. */
const ZONE_SERVERS_MAX = Math.floor(SERVERS_MAX / 3);

/** Describes a cluster's units, such as `1 busy unit and 3 spare ones`. */
export function unitCountsText({ units, spareUnits = 0 }: UnitCounts): string {
  const busyUnits = units - spareUnits;
  if (spareUnits === 0) return units === 1 ? '1 unit' : `${units} even units`;
  return `${busyUnits} busy ${busyUnits === 1 ? 'unit' : 'units'} and ${spareUnits} spare ${spareUnits === 1 ? 'one' : 'ones'}`;
}

/** Describes a new cluster's units, and how far they let it grow. */
export function growthText(counts: UnitCounts): string {
  const limit = counts.units === 1 ? 'one server' : `${counts.units} servers`;
  const how = counts.spareUnits ? ', by opening new customers in the spare units' : '';
  return `${unitCountsText(counts)}: can use up to ${limit} in each zone${how}`;
}

/**
 * Says how much memory each server needs for the expected number of `accounts`, and advises more
 * servers and busy units if that is too much for one machine. Without that number, it says how many
 * accounts the busy units suit. `serversPerZone` is that of the smallest zone. With
 * `hasFullReplica`, one server holds all units, however many servers there are.
 */
export function capacityText(
  { units, spareUnits = 0 }: UnitCounts,
  { serversPerZone, hasFullReplica }: { serversPerZone: number; hasFullReplica: boolean },
  accounts?: number,
): string {
  const busyUnits = units - spareUnits;
  const count = (value: number): string => value.toLocaleString('en-US');
  if (accounts === undefined)
    return `The number of units never changes. For more than ${count(busyUnits * SERVER_ACCOUNTS_MAX)} accounts, run init again with --accounts N for advice.`;
  const gibFor = (held: number): number =>
    Math.ceil((2 * memoryFor(accounts / busyUnits, held)) / GIB);
  const unitsPerServer = Math.ceil(busyUnits / serversPerZone);
  const advice = growthAdvice({ units, spareUnits }, serversPerZone, accounts);
  const namesFullReplica = hasFullReplica && (advice !== null || unitsPerServer < busyUnits);
  return [
    `With ${count(accounts)} accounts, a machine needs up to ${gibFor(unitsPerServer)} GiB of memory.`,
    ...(advice === null ? [] : [advice]),
    ...(namesFullReplica
      ? [
          `The far city's full replica holds all units however many servers there are, and needs ${gibFor(busyUnits)} GiB.`,
        ]
      : []),
  ].join(' ');
}

/** Says which units and servers this many accounts need, or returns null if the cluster has them. */
function growthAdvice(
  { units, spareUnits }: Required<UnitCounts>,
  serversPerZone: number,
  accounts: number,
): string | null {
  const needed = Math.ceil(accounts / SERVER_ACCOUNTS_MAX);
  const advised = Math.min(needed, ZONE_SERVERS_MAX);
  const hasUnits = advised <= units - spareUnits;
  const servers = `plan for ${advised} servers in each zone`;
  const spare = Math.min(spareUnits, UNITS_MAX - advised);
  const flags = unitFlagsText({ units: advised + spare, spareUnits: spare });
  const advice = [];
  if (!hasUnits) {
    const alsoServers = advised > serversPerZone ? `, and ${servers}` : '';
    advice.push(`A unit is never split, so run init again with ${flags}${alsoServers}.`);
  } else if (advised > serversPerZone) advice.push(`To need less on each machine, ${servers}.`);
  if (needed > advised)
    advice.push(
      `A cluster has at most ${SERVERS_MAX} servers, so use large machines or several clusters.`,
    );
  return advice.join(' ') || null;
}
