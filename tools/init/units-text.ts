import { memoryFor } from '../../server/core/server/memory.ts';
import type { UnitCounts } from '../../server/core/topology.ts';
import { UNITS_MAX } from './unit-flags.ts';

const GIB = 2 ** 30;
/**
 * Number of accounts that one unit should not exceed. A server then uses about 15 GiB, and its
 * machine needs twice that.
 */
const UNIT_ACCOUNTS_MAX = 20_000_000;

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
 * Says whether the expected number of `accounts` suits the busy units, and otherwise advises more
 * even ones. Without that number, it says how many accounts they suit.
 */
export function capacityText({ units, spareUnits = 0 }: UnitCounts, accounts?: number): string {
  const busyUnits = units - spareUnits;
  const count = (value: number): string => value.toLocaleString('en-US');
  if (accounts === undefined)
    return `The units never change. For more than ${count(busyUnits * UNIT_ACCOUNTS_MAX)} accounts, run init again with --accounts N for advice.`;
  const unitGib = Math.ceil((2 * memoryFor(accounts / busyUnits)) / GIB);
  const needs = `With ${count(accounts)} accounts, a machine that holds one busy unit needs ${unitGib} GiB of memory.`;
  const advised = Math.min(UNITS_MAX, Math.ceil(accounts / UNIT_ACCOUNTS_MAX));
  if (advised <= busyUnits) return needs;
  return `${needs} A unit is never split, so run init again with --units ${advised} or more, which up to ${advised} servers in each zone can share.`;
}
