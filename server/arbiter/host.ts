import type { MessageInitShape } from '@bufbuild/protobuf';
import type { ArbiterStatusSchema } from '../../proto/evenkeel/v1/cluster_pb.ts';
import type { ArbiterHost } from '../core/arbiter/records.ts';
import { HEARD_MS } from '../core/limits.ts';
import type { LogLine } from '../core/log-line.ts';
import type { Server } from '../core/server/server.ts';
import { bucketOf, type Objects } from './objects.ts';

export interface HostOptions {
  readonly self: number;
  readonly objects: Objects;
  /** Runs a call into the core, and asks for a turn. */
  readonly input: (run: () => void) => void;
  readonly supersede: (cause: string) => void;
  readonly log: LogLine;
}

/**
 * A far server finds its own promotion only if that was interrupted. It may run on: every commit still
 * needs it, and the promotion that is finished later begins from what it has then.
 */
export function arbiterHost({ self, objects, input, supersede, log }: HostOptions): ArbiterHost {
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

/** Only then does a server heed a request to stop for its promotion. */
export function isPromotionDue({ arbiter }: Server): boolean {
  return arbiter !== null && (arbiter.aloneMs > HEARD_MS || arbiter.newest?.says === 'promoted');
}

/** Gives the arbiter's part of GetTopology, if there is an arbiter. */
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
