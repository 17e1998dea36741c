import { join } from 'node:path';
import type { CutAbout } from '../../server/audit/export/cut-about.ts';
import type { CutSettings } from '../../server/audit/export/cut-settings.ts';
import { newClusterId } from '../../server/system/files/data-folder.ts';
import type { Founding } from '../../tools/backup/restore/restore.ts';
import {
  administratorsOf,
  type Carried,
  carrySettings,
  type Dropped,
} from '../../tools/backup/restore/settings.ts';
import { CLIENT_FILE, serversIn, writeClusterFiles } from '../../tools/init/cluster-files.ts';
import { configsOf, type LayoutFlags } from '../../tools/init/configs.ts';
import { table } from '../../tools/terminal/show.ts';
import { addAdministrator } from '../access/administrators.ts';
import { DEFAULT_ADMINISTRATOR } from '../init/questions.ts';

/** A backup tells this of its cluster. */
export interface FormerCluster extends CutAbout {
  readonly spareUnits: number;
}

/** A new cluster, and what its operator does with it. */
export interface DescribedFounding extends Founding {
  readonly nextSteps: string;
  readonly dropped: readonly Dropped[];
  /** These facts go into the line of JSON. */
  readonly facts: object;
}

/** Founds a cluster of machines: each gets the files that `init` writes, and a data folder. */
export function machinesFounding(
  root: string,
  { units, spareUnits, registry }: FormerCluster,
  settings: CutSettings | null,
  layout: Omit<LayoutFlags, 'units'>,
): DescribedFounding & Carried {
  const clusterId = newClusterId();
  const isNamed = layout.administrator.length > 0;
  const administrator = isNamed ? layout.administrator : issuedAgain(settings);
  const flags = { ...layout, administrator, units: `${units.length}`, spareUnits: `${spareUnits}` };
  const given = configsOf(clusterId, flags).map((config) => ({
    ...config,
    ledgers: ledgersOf(registry),
  }));
  const { configs, survives, dropped } = carrySettings(given, settings, registry, !isNamed);
  const { administrators } = configs[0]!.access!;
  const servers = serversIn(root, configs).map((server) => ({
    ...server,
    dataFolder: `${server.folder}-data`,
  }));
  const clientFile = join(root, CLIENT_FILE);
  const rows = servers.map((one) => [
    `${one.id}`,
    one.zone,
    one.address,
    one.folder,
    one.dataFolder,
  ]);
  return {
    clusterId,
    servers: servers.length,
    configs,
    survives,
    dropped,
    write(secret) {
      writeClusterFiles(root, configs, flags, secret);
      return Promise.resolve(
        servers.map(({ dataFolder }, i) => ({ config: configs[i]!, dataFolder })),
      );
    },
    nextSteps: `${table([['server', 'zone', 'gRPC', 'files', 'data'], ...rows])}

1. Make sure that all servers of the former cluster are stopped.
2. On each machine put its files into ${flags.configDir} and the contents of its data folder into ${flags.dataDir}, and start it as after 'init'.
3. Check the cluster from any machine: EVENKEEL_CLIENT=${clientFile} evenkeel status
4. The grants are those of the cut: 'evenkeel access list' shows them. Programs need certificates of the new CA.
   The configurations make these names administrators: ${administrators!.join(', ')}`,
    facts: { servers, clientFile, administrators },
  };
}

/**
 * Lists the former administrators who get a certificate of the new CA; client.json needs one. The
 * others are carried over as settings.
 */
function issuedAgain(settings: CutSettings | null): string[] {
  let names: string[] = [];
  for (const former of administratorsOf(settings).filter((name) => name.startsWith('cert:'))) {
    try {
      names = addAdministrator(former, names);
    } catch {
      // No file can have this name.
    }
  }
  return names.length > 0 ? names : [DEFAULT_ADMINISTRATOR];
}

/** A configuration has no currency codes. The restored registry keeps them. */
export function ledgersOf({
  ledgers,
}: CutAbout['registry']): { ledger: number; currency: string; scale: number }[] {
  return ledgers.map(({ ledger, currency, scale }) => ({ ledger, currency, scale }));
}
