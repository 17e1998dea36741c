import type { ArbiterStatus, Topology } from '../../client/index.ts';
import { shortLine } from '../../server/system/text/plain-text.ts';
import { registryViewOf } from '../../tools/cluster/unit-placements.ts';

const PROBLEM_CHARS_MAX = 500;

/**
 * The state of the arbiter (the tie-breaker between 2 cities), merged from all responding servers.
 * `silent` lists the servers that cannot use it.
 */
export interface ArbiterReport extends Omit<ArbiterStatus, 'problem' | 'aloneMs'> {
  readonly silent: readonly { readonly serverId: number; readonly problem: string }[];
}

/**
 * Summarizes what the servers report about the arbiter, the storage bucket that decides which of 2
 * cities may continue alone. Its state is taken from the server that has seen its latest version.
 * Returns null if the cluster has no arbiter.
 */
export function arbiterReport(views: readonly Topology[]): ArbiterReport | null {
  const { arbiter } = registryViewOf(views);
  if (arbiter === undefined) return null;
  const { url, city, isChanging } = arbiter;
  const seen = views.flatMap(({ serverId, arbiter: one }) =>
    one?.url === url ? [{ serverId, ...one }] : [],
  );
  const { state, record, farServerId } = seen.reduce((a, b) => (b.record > a.record ? b : a));
  const silent = seen
    .filter(({ problem }) => problem !== '')
    .map(({ serverId, problem }) => ({ serverId, problem }));
  return { url, city, isChanging, state, record, farServerId, silent };
}

export function arbiterText(report: ArbiterReport): string {
  const { url, city, state, record, farServerId: far, isChanging, silent } = report;
  const meanings: Readonly<Record<string, string>> = {
    both: `server ${far} has every commit`,
    alone: `${city} may commit without the far server`,
    promoted: `server ${far} goes on as a new cluster; to finish the promotion, run 'evenkeel promote' on that server`,
  };
  const says = state === '' ? 'no record yet' : `${state} (record ${record}): ${meanings[state]}`;
  const failing = silent.length === 0 ? '' : 'failing (see arbiter_silent); last read: ';
  return `arbiter ${url}: ${failing}${says}${isChanging ? '; it is being changed or dropped' : ''}`;
}

export function arbiterWarnings({ state, city, silent }: ArbiterReport): string[] {
  const atRisk = `until the arbiter says both (the far server has every commit), the loss of ${city} may lose acknowledged writes`;
  return [
    ...(state === 'alone' || state === '' ? [atRisk] : []),
    ...silent.map(
      ({ serverId, problem }) =>
        `arbiter_silent: server ${serverId} can't use the arbiter, so the loss of a city may stop the bank: ${shortLine(problem, PROBLEM_CHARS_MAX)}`,
    ),
  ];
}
