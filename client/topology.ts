import { fromBinary } from '@bufbuild/protobuf';
import { GetTopologyResponseSchema, Survives } from '../proto/evenkeel/v1/cluster_pb.ts';
import { plain } from './messages.ts';
import type { Forecast, Ledger, Topology } from './types.ts';

const ROLES = ['unspecified', 'none', 'follower', 'candidate', 'leader', 'learner'] as const;

export function decodeTopology(bytes: Uint8Array): Topology {
  const topology = plain(fromBinary(GetTopologyResponseSchema, bytes));
  // The first release has a copy of each unit, and tells neither that nor its rule for commits.
  const hasAll = topology.survives === Survives.UNSPECIFIED;
  const units = topology.units.map((unit) => ({
    ...unit,
    role: ROLES[unit.role] ?? 'unspecified',
    survives: ruleOf(unit.survives),
    hasCopy: unit.hasCopy || hasAll,
  }));
  const ledgers = topology.ledgers.map(ledgerOf);
  const forecast = topology.forecast && { forecast: forecastOf(topology.forecast) };
  return { ...topology, survives: ruleOf(topology.survives), units, ledgers, ...forecast };
}

/** On the wire, days that are not known are -1. */
function forecastOf(forecast: Forecast): Forecast {
  const known = (days: number | null) => (days === -1 ? null : days);
  return {
    ...forecast,
    diskDays: known(forecast.diskDays),
    memoryDays: known(forecast.memoryDays),
  };
}

/** A ledger without a currency code lacks that field, and one that is not reserved lacks `isReserved`. */
export function ledgerOf({ currencyCode, isReserved, ...ledger }: Ledger): Ledger {
  return { ...ledger, ...(currencyCode && { currencyCode }), ...(isReserved && { isReserved }) };
}

function ruleOf(survives: Survives) {
  return survives === Survives.CITY ? ('city' as const) : ('zone' as const);
}
