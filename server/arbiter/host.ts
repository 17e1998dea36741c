import type { MessageInitShape } from '@bufbuild/protobuf';
import type { ArbiterStatusSchema } from '../../proto/evenkeel/v1/cluster_pb.ts';
import type { ArbiterHost } from '../core/arbiter/records.ts';
import { HEARD_MS } from '../core/limits.ts';
import type { LogLine } from '../core/log-line.ts';
import type { Server } from '../core/server/server.ts';
import { type ArbiterStore, bucketOf } from './objects.ts';

export interface ArbiterHostOptions {
  readonly self: number;
  readonly objects: ArbiterStore;
  /**
   * Runs a callback that changes the server's state, such as a response from the bucket, and
   * schedules an event-loop iteration to process its effects.
   */
  readonly input: (run: () => void) => void;
  /**
   * Stops this server for good, because another server has founded a new cluster that replaces this
   * one after a disaster.
   */
  readonly supersede: (cause: string) => void;
  readonly log: LogLine;
}

/**
 * Connects the server core to the arbiter, a bucket that decides which of two cities may go on
 * alone. If the bucket says that a surviving server is founding a new cluster (promotion), all
 * other servers stop. The survivor itself sees this only if its promotion was interrupted. It may
 * keep running, because every commit still needs it, and the resumed promotion starts from its
 * latest data.
 */
export function arbiterHost({
  self,
  objects,
  input,
  supersede,
  log,
}: ArbiterHostOptions): ArbiterHost {
  return {
    ...bucketOf(objects, input),
    promoted: ({ far, number }) => {
      if (far !== self) supersede(`record ${number} of the arbiter promotes server ${far}`);
      else
        log(
          'error',
          "this server's promotion is not finished; stop it, and run 'evenkeel promote'",
        );
    },
  };
}

/**
 * Whether this server should obey a request to stop so that it can found a new cluster after a
 * disaster (promotion). True if it has heard no peer for over HEARD_MS, or the tie-breaker bucket
 * (arbiter) already records a promotion.
 */
export function isPromotionDue({ arbiter }: Server): boolean {
  return arbiter !== null && (arbiter.aloneMs > HEARD_MS || arbiter.newest?.says === 'promoted');
}

/**
 * Returns the arbiter's status for the GetTopology response, or undefined if the cluster has no
 * arbiter.
 */
export function arbiterStatusOf(
  { registry, arbiter }: Server,
  checkProblem: string | null,
): MessageInitShape<typeof ArbiterStatusSchema> | undefined {
  const setting = registry.topology?.layout?.arbiter;
  if (setting === undefined) return undefined;
  return {
    url: setting.url,
    city: setting.city,
    isChanging: setting.next !== undefined,
    state: arbiter?.newest?.says ?? '',
    record: arbiter?.newest?.number ?? 0,
    farServerId: arbiter?.newest?.far ?? 0,
    problem: arbiter?.problem ?? checkProblem ?? '',
    aloneMs: BigInt(Math.floor(arbiter?.aloneMs ?? 0)),
  };
}
