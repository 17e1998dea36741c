import type { MessageInitShape } from '@bufbuild/protobuf';
import type { PromotionSchema } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import type { Server } from '../../core/server/server.ts';
import { holdersOf, isRemote } from '../../core/topology.ts';

/**
 * Returns the part of GetTopology's response about disaster recovery, in which one surviving server
 * founds a new cluster (promotion). It lists the remote servers that have every unit, whether this
 * one could be promoted, and the clusters replaced earlier. Undefined until the cluster's metadata
 * is loaded.
 */
export function promotionView({
  registry: { topology, formers },
  promotability,
}: Server): MessageInitShape<typeof PromotionSchema> | undefined {
  if (topology === null) return undefined;
  const holders = Array.from({ length: topology.units }, (_, i) => holdersOf(topology, i + 1));
  const lossMs = promotability.state === 'promotable' ? promotability.lossMs : null;
  return {
    farServerIds: topology.servers
      .map(({ id }) => id)
      .filter((id) => isRemote(topology, id) && holders.every((ids) => ids.includes(id))),
    state: promotability.state,
    lossMs: BigInt(lossMs ?? -1),
    formers: formers.map(({ clusterId, resendFrom, isLossless, events }) => ({
      clusterId,
      resendFrom,
      isLossless,
      keptThrough: [...events],
    })),
  };
}
