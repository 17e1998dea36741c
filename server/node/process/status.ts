// What a server says of itself: to clients, to metrics and the console, and to drills.

import type { GetTopologyResponse } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import type { Figures } from '../../api/metrics/metrics.ts';
import { EPOCHS_LOG } from '../../audit/log/store.ts';
import { troublesOf } from '../../audit/troubles.ts';
import type { ServerWork } from './control.ts';
import type { ProcessParts } from './parts.ts';
import { topologyView } from './topology-view.ts';
import { databaseBytes, usageOf } from './usage.ts';

export function topologyOf(parts: ProcessParts): GetTopologyResponse {
  const { dataFolder, booksFileOf, core, forecaster, archiving } = parts;
  const view = viewOf(parts, (unit) =>
    Math.max(0, databaseBytes(booksFileOf(unit)) - forecaster.freeBytesOfBooks(unit)),
  );
  const forecast = forecaster.forecast(Number(view.roomBytes));
  const usage = usageOf(dataFolder, core, view.units);
  return { ...view, usage, forecast, archive: archiving.status };
}

/** Gives the topology without usage and forecast, which take several system calls a unit. */
export function viewOf(
  parts: ProcessParts,
  booksBytes: (unit: number) => number,
): GetTopologyResponse {
  const { config, release, core, links, audit, tls, access, arbiterCheck, disk } = parts;
  // These peers refuse this server, or it refuses them. Each has told the other.
  const refusedPeers = links
    .stats()
    .filter(({ refusal }) => refusal !== '')
    .map(({ id, refusal }) => ({ serverId: id, reason: refusal }));
  const roomBytes = Math.max(0, disk.freeBytes() - config.limits.diskReserveBytes);
  return topologyView(
    config,
    release,
    core,
    refusedPeers,
    troublesOf(audit?.view ?? []),
    tls?.state,
    access,
    arbiterCheck.problem,
    { roomBytes, booksBytes },
  );
}

export function figuresOf(
  { config, core, storage, audit, access, otherCorruptions, latency }: ProcessParts,
  topology: GetTopologyResponse,
): Figures {
  const { health, load, requestEnds, logFlushes, erasuresPending } = core;
  const logs = new Map(audit?.progress.map(({ log, checkedMs }) => [log, checkedMs]));
  // The log of epochs belongs to no unit, so it counts for all.
  const checks = storage.books.map(({ unit, checkedMs }) => ({
    unit,
    checkedMs: Math.min(checkedMs, logs.get(unit) ?? checkedMs, logs.get(EPOCHS_LOG) ?? checkedMs),
  }));
  return {
    topology,
    peers: health.peers,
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
    audit: audit?.view ?? [],
    accessLog: access.accessLog,
    issuers: access.issuers?.all ?? [],
  };
}

export function workOf({ config, core, turns, storage }: ProcessParts): ServerWork {
  const groups = Array.from({ length: config.units }, (_, i) => core.unit(i + 1)?.group);
  return {
    turns: turns.turns,
    flushes: core.logFlushes,
    ...storage.work,
    units: groups.map((group) => ({
      leads: group?.serving ?? false,
      commitIndex: group?.raft.commit ?? 0,
    })),
  };
}
