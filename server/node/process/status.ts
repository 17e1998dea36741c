// A server's reports on itself: for GetTopology, for metrics and the console, and for drills.

import type { GetTopologyResponse } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import type { MetricSources } from '../../api/metrics/metrics.ts';
import { EPOCHS_LOG } from '../../audit/log/store.ts';
import type { ServerWork } from './control.ts';
import type { ProcessParts } from './parts.ts';
import { baseTopologyOf } from './topology-view.ts';
import { databaseBytes, usageOf } from './usage.ts';

export function topologyOf(parts: ProcessParts): GetTopologyResponse {
  const { dataFolder, booksFileOf, core, forecaster, archiving } = parts;
  const view = baseTopologyOf(parts, (unit) =>
    Math.max(0, databaseBytes(booksFileOf(unit)) - forecaster.freeBytesOfBooks(unit)),
  );
  const forecast = forecaster.forecast(Number(view.roomBytes));
  const usage = usageOf(dataFolder, core, view.units);
  return { ...view, usage, forecast, archive: archiving.status };
}

export function metricSourcesOf(
  { config, core, storage, audit, access, otherCorruptions, latency }: ProcessParts,
  topology: GetTopologyResponse,
): MetricSources {
  const { health, load, requestEnds, logFlushes, erasuresPending } = core;
  const logs = new Map(audit?.progress.map(({ log, checkedMs }) => [log, checkedMs]));
  // The audit log of epochs belongs to no single unit, so it counts for each.
  const checks = storage.books.map(({ unit, checkedMs }) => ({
    unit,
    checkedMs: Math.min(checkedMs, logs.get(unit) ?? checkedMs, logs.get(EPOCHS_LOG) ?? checkedMs),
  }));
  return {
    topology,
    peers: health.peers,
    divergedPeers: [...core.history.diverged.keys()],
    load,
    requestEnds,
    reusedIds: core.reusedIds,
    logFlushes,
    erasuresPending,
    latency,
    corruptions: {
      books: storage.corruptions,
      audit: audit?.corruptions ?? 0,
      log: Number(core.wasLogCorrupt),
      other: otherCorruptions,
    },
    checks: config.limits.booksCheckMs > 0 ? checks : [],
    idFilters: core.units.map(({ unit, idLookUps, machine }) => ({
      unit,
      lookUps: idLookUps,
      filterBytes: machine.idFilterBytes,
    })),
    leaderContacts: core.units.map(({ unit, group }) => ({
      unit,
      hearsLeader: group.raft.hearsLeader,
    })),
    audit: audit?.view ?? [],
    accessLog: access.accessLog,
    issuers: access.issuers?.all ?? [],
  };
}

export function workOf({ config, core, driver, storage }: ProcessParts): ServerWork {
  const groups = Array.from({ length: config.units }, (_, i) => core.unit(i + 1)?.group);
  return {
    turns: driver.iterations,
    flushes: core.logFlushes,
    ...storage.work,
    units: groups.map((group) => ({
      leads: group?.serving ?? false,
      commitIndex: group?.raft.commit ?? 0,
    })),
  };
}
