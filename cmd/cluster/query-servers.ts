import { ClientError, EvenkeelClient, type Topology } from '../../client/index.ts';
import { resolver } from '../../proto/resolver.ts';
import { type TopologyResult, topologiesOf } from '../../tools/health/topology-result.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { addressesOf } from './addresses.ts';
import { clientCredentials } from './credentials.ts';
import { OUTAGE_HINT, withHint, withProbe } from './probe.ts';
import type { ServersFlags } from './servers-flags.ts';

/** How long to retry one server before it is reported as not responding. */
const TIMEOUT_MS = 2_000;

/**
 * Asks every server for its view of the cluster (topology): first the configured addresses, then
 * any other members that they list. Returns a response or an error for each address.
 *
 * Throws `NoServerError` if no configured server accepts a connection. If all their calls fail, and
 * at least one because of the caller's credentials, it throws that error.
 */
export async function queryAll(flags: ServersFlags): Promise<TopologyResult[]> {
  const addresses = addressesOf(flags);
  const errors: unknown[] = [];
  const query = (address: string) => queryServer(address, flags, (error) => errors.push(error));
  const results = await withProbe(addresses, null, () => Promise.all(addresses.map(query)));
  const refusal = errors.find(isAboutCredentials);
  const haveAllFailed = errors.length === results.length;
  if (refusal !== undefined && haveAllFailed) throw withHint(refusal);
  // The usual hint for this code does not help a revoked name, whose message says what to do.
  const denial = errors.find(
    (one) => one instanceof ClientError && one.code === 'permission_denied',
  );
  if (denial !== undefined && haveAllFailed) throw denial;
  return [...results, ...(await Promise.all(othersIn(results).map(query)))];
}

/** Returns the addresses of members that the responses list, but that have not been queried yet. */
export function othersIn(results: readonly TopologyResult[]): string[] {
  const named = topologiesOf(results).flatMap(({ servers }) => servers.map((one) => one.address));
  return [...new Set(named)].filter((other) => !results.some(({ address }) => address === other));
}

/** Returns the topology as each responding server sees it. Throws only if no server responds. */
export async function getViews(flags: ServersFlags): Promise<Topology[]> {
  return viewsOf(await queryAll(flags));
}

export function viewsOf(results: readonly TopologyResult[]): Topology[] {
  const views = topologiesOf(results);
  if (views.length > 0) return views;
  const text = ['no server answers', ...failureTexts(results)].join('\n  ');
  throw new FailedError(text, { code: 'unavailable', hint: OUTAGE_HINT });
}

export function failureTexts(results: readonly TopologyResult[]): string[] {
  return results.flatMap((result) =>
    'error' in result
      ? [`${result.address} does not answer: ${result.error.replace(/^\[\w+\] /, '')}`]
      : [],
  );
}

function isAboutCredentials(error: unknown): boolean {
  return (
    error instanceof ClientError && ['unauthenticated', 'untrusted_server'].includes(error.code)
  );
}

/** Fetches one server's topology. A failed call is returned as an error entry, not thrown. */
export async function queryServer(
  address: string,
  flags: ServersFlags,
  onError?: (error: unknown) => void,
): Promise<TopologyResult> {
  await resolver.waitForAddresses([address]);
  const client = new EvenkeelClient({
    addresses: [address],
    ...clientCredentials(flags),
    retryWindowMs: TIMEOUT_MS,
  });
  try {
    return { address, topology: await client.topology() };
  } catch (error) {
    onError?.(error);
    return { address, error: (error as Error).message };
  } finally {
    client.close();
  }
}
