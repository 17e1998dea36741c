import { votersOnly } from '../../consensus/membership.ts';
import type { PromotionCut } from '../../server/core/promotion/cut.ts';
import {
  successionEntry,
  successorTopology,
  successorWriteBatch,
} from '../../server/core/promotion/successor.ts';
import type { Survivor } from '../../server/core/promotion/survivor.ts';
import { beginLog } from '../../server/core/registry/begin-log.ts';
import { CLUSTER_ID, type World } from './world.ts';

const SUCCESSOR_ID = 'fedcba9876543210fedcba9876543210';

/**
 * Completes a simulated disaster promotion: writes the new cluster's SQLite books and then its log
 * on the surviving host, in the same order as `evenkeel promote`.
 */
export function foundSuccessor(
  world: World,
  survivor: Survivor,
  cut: PromotionCut,
  done: () => void,
): void {
  const { self, units } = survivor;
  const entry = successionEntry(survivor, {
    clusterId: CLUSTER_ID,
    resendFrom: `${cut.resendFrom}`,
    isLossless: cut.isLossless,
    events: cut.units.map(({ committedThrough }) => `${committedThrough}`),
    peerAddresses: [],
    notice: '',
  });
  let left = units.length;
  const committed = (error: Error | null) => {
    if (error !== null) throw error;
    left -= 1;
    if (left > 0) return;
    const membership = votersOnly([self]);
    const marks = units.map(({ machine: { index, term } }) => ({ index, term, membership }));
    const topology = successorTopology(survivor);
    world.host(self).foundCluster(SUCCESSOR_ID, topology, (log) => beginLog(log, [entry], marks));
    world.succeed(self, topology);
    done();
  };
  for (const unit of units) unit.books.commit(successorWriteBatch(self, unit), committed);
}
