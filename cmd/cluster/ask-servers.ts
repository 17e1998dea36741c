import { EvenkeelClient, type Topology } from '../../client/index.ts';
import { reaching } from './reach.ts';

const ANSWER_MS = 2_000;

/** A server as it describes itself, or the reason why it doesn't. */
export type Answer =
  | { address: string; topology: Topology & { readonly program?: { readonly version: string } } }
  | { address: string; error: string };

/**
 * Asks each of these servers, and then the other servers that their answers name. Throws
 * `NoServerError` if all of these refuse the connection.
 */
export async function askAll(addresses: readonly string[]): Promise<Answer[]> {
  const answers = await reaching(addresses, null, () => Promise.all(addresses.map(ask)));
  const named = answers.flatMap((answer) =>
    'topology' in answer ? answer.topology.servers.map((server) => server.address) : [],
  );
  const more = [...new Set(named)].filter((address) => !addresses.includes(address));
  return [...answers, ...(await Promise.all(more.map(ask)))];
}

export async function ask(address: string): Promise<Answer> {
  const client = new EvenkeelClient({ addresses: [address], retryWindowMs: ANSWER_MS });
  try {
    return { address, topology: await client.topology() };
  } catch (error) {
    return { address, error: (error as Error).message };
  } finally {
    client.close();
  }
}

export function topologiesOf(answers: readonly Answer[]): Topology[] {
  return answers.flatMap((answer) => ('topology' in answer ? [answer.topology] : []));
}
