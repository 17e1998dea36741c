import { ClientError, EvenkeelClient, type Topology } from '../../client/index.ts';
import { type Answer, topologiesOf } from '../../tools/health/answers.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import type { ServersFlags } from './connect.ts';
import { credentialsOf } from './credentials.ts';
import { withHint } from './hints.ts';
import { OUTAGE_HINT, reaching } from './reach.ts';
import { addressesOf } from './servers.ts';

/** How long to retry one server before it is reported as not responding. */
const ANSWER_MS = 2_000;

/**
 * Fetches the topology from each configured server, then from any further members that they list,
 * and returns a response or error per address. Throws `NoServerError` if all configured servers
 * refuse the connection, and the credential error if all fail and one does so over credentials.
 */
export async function askAll(flags: ServersFlags): Promise<Answer[]> {
  const addresses = addressesOf(flags);
  const errors: unknown[] = [];
  const askOne = (address: string) => ask(address, flags, (error) => errors.push(error));
  const answers = await reaching(addresses, null, () => Promise.all(addresses.map(askOne)));
  const refusal = errors.find(isAboutCredentials);
  if (refusal !== undefined && errors.length === answers.length) throw withHint(refusal);
  return [...answers, ...(await Promise.all(othersIn(answers).map(askOne)))];
}

/** Returns the addresses of members that the responses list, but that have not been queried yet. */
export function othersIn(answers: readonly Answer[]): string[] {
  const named = topologiesOf(answers).flatMap(({ servers }) => servers.map((one) => one.address));
  return [...new Set(named)].filter((other) => !answers.some(({ address }) => address === other));
}

/** Returns the topology as each responding server sees it. Throws only if no server responds. */
export async function askViews(flags: ServersFlags): Promise<Topology[]> {
  return viewsOf(await askAll(flags));
}

export function viewsOf(answers: readonly Answer[]): Topology[] {
  const views = topologiesOf(answers);
  if (views.length > 0) return views;
  const text = ['no server answers', ...silentTexts(answers)].join('\n  ');
  throw new FailedError(text, { code: 'unavailable', hint: OUTAGE_HINT });
}

export function silentTexts(answers: readonly Answer[]): string[] {
  return answers.flatMap((answer) =>
    'error' in answer
      ? [`${answer.address} does not answer: ${answer.error.replace(/^\[\w+\] /, '')}`]
      : [],
  );
}

function isAboutCredentials(error: unknown): boolean {
  return (
    error instanceof ClientError && ['unauthenticated', 'untrusted_server'].includes(error.code)
  );
}

/** Fetches one server's topology. A failed call is returned as an error entry, not thrown. */
export async function ask(
  address: string,
  flags: ServersFlags,
  onError?: (error: unknown) => void,
): Promise<Answer> {
  const client = new EvenkeelClient({
    addresses: [address],
    ...credentialsOf(flags),
    retryWindowMs: ANSWER_MS,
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
