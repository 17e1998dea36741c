import { join } from 'node:path';
import type { CutAbout } from '../../server/audit/export/cut-about.ts';
import type { CutSettings } from '../../server/audit/export/cut-settings.ts';
import { newClusterId } from '../../server/system/files/data-folder.ts';
import type { NewCluster } from '../../tools/backup/restore/restore.ts';
import {
  administratorsOf,
  type CarriedSettings,
  carrySettings,
  type DroppedSetting,
} from '../../tools/backup/restore/settings.ts';
import { CLIENT_FILE, serverFolders, writeClusterFiles } from '../../tools/init/cluster-files.ts';
import { configsOf, type LayoutFlags } from '../../tools/init/configs.ts';
import { table } from '../../tools/terminal/show.ts';
import { addAdministrator } from '../access/administrators.ts';
import { DEFAULT_ADMINISTRATOR } from '../init/prompts.ts';

/** Description of the cluster from which a backup was taken. */
export interface SourceCluster extends CutAbout {
  readonly spareUnits: number;
}

/** The cluster that a restore creates, with what the command prints about it. */
export interface RestorePlan extends NewCluster {
  readonly nextSteps: string;
  readonly dropped: readonly DroppedSetting[];
  /** Additional fields for the `--json` output. */
  readonly json: object;
}

/**
 * Plans a restored cluster for separate machines (`restore --server`). Each server gets the files
 * that `init` writes, plus a data folder. Nothing is written until `write` is called.
 */
export function planOnMachines(
  root: string,
  { units, spareUnits, registry }: SourceCluster,
  settings: CutSettings | null,
  layout: Omit<LayoutFlags, 'units'>,
): RestorePlan & CarriedSettings {
  const clusterId = newClusterId();
  const isNamed = layout.administrator.length > 0;
  const administrator = isNamed ? layout.administrator : adminsToReissue(settings);
  const flags = { ...layout, administrator, units: `${units.length}`, spareUnits: `${spareUnits}` };
  const given = configsOf(clusterId, flags).map((config) => ({
    ...config,
    ledgers: configLedgers(registry),
  }));
  const { configs, survives, dropped } = carrySettings(given, settings, registry, !isNamed);
  const { administrators } = configs[0]!.access!;
  const servers = serverFolders(root, configs).map((server) => ({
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
    json: { servers, clientFile, administrators },
  };
}

/**
 * A restored cluster has a new CA, so administrators who log in with a certificate need a new one.
 * Returns their names from the backed-up settings. If there are none, it returns the default
 * administrator's name, because the generated client.json needs a certificate. Other administrators
 * are carried over as settings.
 */
function adminsToReissue(settings: CutSettings | null): string[] {
  let names: string[] = [];
  for (const former of administratorsOf(settings).filter((name) => name.startsWith('cert:'))) {
    try {
      names = addAdministrator(former, names);
    } catch {
      // Skip a name that is reserved or not valid as a file name.
    }
  }
  return names.length > 0 ? names : [DEFAULT_ADMINISTRATOR];
}

/**
 * Returns the ledgers in the form of a server's configuration, which has no ISO currency codes.
 * Those are restored with the cluster registry.
 */
export function configLedgers({
  ledgers,
}: CutAbout['registry']): { ledger: number; currency: string; scale: number }[] {
  return ledgers.map(({ ledger, currency, scale }) => ({ ledger, currency, scale }));
}
