import { setTimeout as sleep } from 'node:timers/promises';
import type { BundlePart } from '../../../ledger/audit/bundle/request.ts';
import type { Server } from '../../core/server/server.ts';
import { holdersOf, placementOf, preferredLeader, zoneOfServer } from '../../core/topology.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import { serversOf } from '../../system/config/servers.ts';
import type { Repairs } from '../thread/repairs.ts';
import type { ExportHost } from './export-thread.ts';

type Chunks = AsyncGenerator<BundlePart>;

export interface ExportHostOptions {
  readonly config: ServerConfig;
  readonly core: Pick<Server, 'units' | 'unit' | 'registry' | 'health' | 'version'>;
  readonly repairs: Repairs;
  readonly calls: {
    exportUnit(address: string, unit: number, request: Uint8Array, signal: AbortSignal): Chunks;
  };
}

/**
 * A server that has not been heard from for this long counts as silent, and is tried last for an
 * export.
 */
const SILENT_MS = 3_000;
/** Timeout for one chunk from another server. The export command gives up soon after. */
const CHUNK_MS_MAX = 100_000;
/**
 * Timeout for one chunk from a server that has gone silent. It is long enough that a stall of
 * either server does not end a long backup.
 */
const SILENT_CHUNK_MS_MAX = 10_000;
const POLL_MS = 500;

/**
 * Returns the main thread's services for one export thread. `close` cancels the current request to
 * another server.
 */
export function hostOf(options: ExportHostOptions): ExportHost & { close(): void } {
  const { config, core, calls, repairs } = options;
  const self = config.server;
  const generations = new Map(core.units.map(({ unit }) => [unit, repairs.generationOf(unit)]));
  const isSilent = (id: number) =>
    !core.health.peers.some(({ server, heardMsAgo }) => server === id && heardMsAgo < SILENT_MS);
  let call: { server: number; ending: AbortController; chunks: Chunks };
  const close = () => call?.ending.abort();
  return {
    close,
    found: (finding) => repairs.foundByExport(finding, generations.get(finding.log) ?? -1),
    pause: (ms) => sleep(ms, undefined, { ref: false }),
    crossings: (unit, epoch) => core.unit(unit)?.machine.sealedCrossings.get(epoch),
    /**
     * Returns the servers with a replica of the unit, best first: this server, then responsive
     * before silent, others before the preferred leader, and near before far.
     */
    holders(unit) {
      const { topology } = core.registry;
      const own = repairs.isUsable(unit) ? [self] : [];
      if (topology === null) return own;
      const cityOf = (id: number) => zoneOfServer(topology, id)?.city;
      const leader = preferredLeader(topology, unit);
      const cost = (id: number) =>
        4 * +isSilent(id) + 2 * +(id === leader) + +(cityOf(id) !== cityOf(self));
      const all = new Set(
        holdersOf(topology, unit).concat(placementOf(topology, unit)?.before ?? []),
      );
      all.delete(self);
      return [...own, ...[...all].sort((a, b) => cost(a) - cost(b))];
    },
    send(server, unit, request) {
      close();
      const row = serversOf(config, core.registry.topology).find(({ id }) => id === server);
      if (row === undefined) throw new Error('it is no longer a member of the cluster');
      const ending = new AbortController();
      call = {
        server,
        ending,
        chunks: calls.exportUnit(row.address, unit, request, ending.signal),
      };
    },
    async receive() {
      const { server, ending, chunks } = call;
      const startMs = performance.now();
      const timer = setInterval(() => {
        const limitMs = isSilent(server) ? SILENT_CHUNK_MS_MAX : CHUNK_MS_MAX;
        if (performance.now() - startMs > limitMs) ending.abort(new Error('it does not respond'));
      }, POLL_MS).unref();
      const { done, value } = await chunks.next().finally(() => clearInterval(timer));
      // Copy the bytes: posting a view would clone its whole buffer.
      return done === true ? null : { path: value.path, bytes: new Uint8Array(value.bytes) };
    },
  };
}
