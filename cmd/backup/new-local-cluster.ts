import { planCluster, ZONES } from '../../live/cluster/cluster-plan.ts';
import type { CutSettings } from '../../server/audit/export/cut-settings.ts';
import { carryToLocal } from '../../tools/backup/restore/settings.ts';
import { clusterIn, writeCluster } from '../../tools/local/cluster-folder.ts';
import { switchLine } from '../cluster/client-file.ts';
import { configLedgers, type RestorePlan, type SourceCluster } from './new-cluster.ts';

/** Plans a restored cluster of 3 zones on this machine, in a folder that `evenkeel up` can run. */
export function planLocal(
  root: string,
  { units, spareUnits, registry }: SourceCluster,
  settings: CutSettings | null,
): RestorePlan {
  const zones = ZONES.map(({ name }) => name);
  const counts = { units: units.length, spareUnits };
  const cluster = {
    ...clusterIn(root, counts, zones),
    ledgers: configLedgers(registry),
  };
  return {
    clusterId: cluster.clusterId,
    servers: zones.length,
    ...carryToLocal(ZONES, settings, registry),
    async write(secret) {
      writeCluster(root, cluster, secret);
      const plans = await planCluster({ dataDir: root, ...counts, zones: 3 });
      return plans.map(({ config }) => ({ config, dataFolder: config.dataDir }));
    },
    nextSteps: `Run it on this machine, where no rights are in force: evenkeel up --data ${root}
Send your commands to it, and to no other cluster: ${switchLine(root)}`,
    json: {},
  };
}
