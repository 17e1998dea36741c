import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { horizonSchema } from '../../audit/export/cut-about.ts';
import { invalid } from '../../core/codec/reader.ts';
import { FEED_NAME_CHARS_MAX, FEEDS_MAX, LEDGERS_MAX } from '../../core/limits.ts';
import { type ArchiveOperation, describeRequest } from '../../core/registry/access-change.ts';
import type { ClusterHorizon } from '../../core/registry/horizon.ts';
import { parseOrNull } from '../../system/files/atomic-file.ts';
import type { Caller } from '../access/caller.ts';
import type { ServiceDeps } from './deps.ts';
import { asyncHandlers } from './method-handler.ts';
import { type ReadAllDeps, readAllFor } from './read-all.ts';

/**
 * Maximum size of a text field in an archive request. It fits the JSON of the largest archive
 * horizon.
 */
const TEXT_BYTES_MAX = 64 << 10;
const FEED_NAME = new RegExp(`^[^\\p{C}]{1,${FEED_NAME_CHARS_MAX}}$`, 'u');

export function archiveHandlers(deps: ServiceDeps & ReadAllDeps) {
  const { archiving } = deps;
  const handle = asyncHandlers(deps.onDefect, TEXT_BYTES_MAX);
  return {
    Archive: handle(Cluster.method.archive, async (request, caller, signal) => {
      const { ignoredFeeds, ignoredLedgers, dryRun } = request;
      if (ignoredFeeds.length > FEEDS_MAX || ignoredFeeds.join().length > TEXT_BYTES_MAX)
        throw invalid('ignored_feeds: too many');
      if (ignoredLedgers.length > LEDGERS_MAX) throw invalid('ignored_ledgers: too many');
      const operation = {
        change: 'archive',
        horizon: parse(request.horizon),
        ignoredFeeds,
        ...(ignoredLedgers.length > 0 && { ignoredLedgers }),
      } as const;
      if (!(await checkHorizon(deps, caller, operation, signal)) || dryRun) return {};
      // The call's own line is truncated inside the horizon, so log a readable one, also for a
      // request that needs approval.
      await caller.writeLine(describeRequest(operation), 'begun');
      await deps.access.administration.assertMayDoAlone(caller, operation);
      await archiving.store(operation, signal);
      return {};
    }),
    ReportFeed: handle(
      Cluster.method.reportFeed,
      async ({ name, beforeTimestamp }, caller, signal) => {
        if (!FEED_NAME.test(name))
          throw invalid(`name: must be 1 to ${FEED_NAME_CHARS_MAX} printable characters`);
        await archiving.reportFeed(caller.name, name, Number(beforeTimestamp / 1_000_000n), signal);
        return {};
      },
    ),
  };
}

/**
 * Validates a proposed archive horizon against the books, and returns false if it is already in
 * force. Concurrent checks are shared, because the result is the same for every caller and for a
 * dry run.
 */
export function checkHorizon(
  deps: ServiceDeps & ReadAllDeps,
  caller: Caller,
  operation: ArchiveOperation,
  signal: AbortSignal,
): Promise<boolean> {
  return deps.access.administration.inFlight.join(operation, signal, (ended) =>
    deps.archiving.check(operation, readAllFor(deps, caller, ended)),
  );
}

function parse(json: string): ClusterHorizon {
  const horizon = parseOrNull(horizonSchema, json);
  if (horizon === null)
    throw invalid('horizon: must be the JSON of a horizon, as a base backup records it');
  return horizon;
}
