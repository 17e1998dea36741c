import { fromBinary } from '@bufbuild/protobuf';
import { GetTopologyResponseSchema, Survives } from '../proto/evenkeel/v1/cluster_pb.ts';
import { toApi } from './messages.ts';
import type { Forecast, Ledger, Topology } from './types.ts';

const ROLES = ['unspecified', 'none', 'follower', 'candidate', 'leader', 'learner'] as const;

export function decodeTopology(bytes: Uint8Array): Topology {
  const topology = toApi(fromBinary(GetTopologyResponseSchema, bytes));
  // A server of release 0.1.0 has a replica of every unit, but reports neither that nor its commit
  // rule.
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

/** Converts a decoded forecast, replacing -1 (unknown days on the wire) by null. */
function forecastOf(forecast: Forecast): Forecast {
  const known = (days: number | null) => (days === -1 ? null : days);
  return {
    ...forecast,
    diskDays: known(forecast.diskDays),
    memoryDays: known(forecast.memoryDays),
    repairDays: forecast.repairBytes ? known(forecast.repairDays!) : null,
  };
}

/** Converts a decoded ledger, omitting an empty `currencyCode` and a false `isReserved`. */
export function ledgerOf({ currencyCode, isReserved, ...ledger }: Ledger): Ledger {
  return { ...ledger, ...(currencyCode && { currencyCode }), ...(isReserved && { isReserved }) };
}

function ruleOf(survives: Survives) {
  return survives === Survives.CITY ? ('city' as const) : ('zone' as const);
}
