import { randomUUID } from 'node:crypto';
import { EvenkeelError } from '../core/error.ts';
import type { Objects } from './objects.ts';

/** The servers race for so many names, each with two requests at once. */
const RACES = 4;
const RACERS = 2;
export const PROBE_ID = /^[0-9a-f-]{36}$/;

export const UNCONDITIONAL =
  'it lets two writers create one name, so both cities could go on; use a store that honours If-None-Match on PutObject';

export interface Probed {
  /** For each name, this many of the server's creates have succeeded. */
  readonly wins: readonly number[];
  /** This is empty if the server could use the bucket. */
  readonly problem: string;
}

/** One server's part in a check. All servers run it at once, with the same `probeId`. */
export async function probe(
  objects: Objects,
  url: string,
  clusterId: string,
  probeId: string,
): Promise<Probed> {
  const nameOf = (part: number | string): string => `${clusterId}/probes/${probeId}-${part}`;
  const race = async (name: string): Promise<number> => {
    const creates = Array.from({ length: RACERS }, () => objects.create(url, name, 'first\n'));
    // A store may answer the loser of a race with an error.
    const settled = await Promise.allSettled(creates);
    if (settled.every(({ status }) => status === 'rejected')) await creates[0];
    const wins = settled.filter((one) => one.status === 'fulfilled' && one.value).length;
    const isOverwritten = wins === 1 && (await objects.create(url, name, 'second\n'));
    const text = await objects.read(url, name);
    if (text === null) throw new Error('an object that was created could not be read at once');
    return wins + Number(isOverwritten || text !== 'first\n');
  };
  try {
    // Without the right to list, a store answers this with a refusal.
    if ((await objects.read(url, nameOf('absent'))) !== null)
      throw new Error('it has an object that nobody has created');
    const wins = await Promise.all(Array.from({ length: RACES }, (_, i) => race(nameOf(i))));
    return { wins, problem: '' };
  } catch (error) {
    return { wins: [], problem: (error as Error).message };
  }
}

/**
 * Throws `arbiter_unfit` unless every server can use the bucket, and each name was created once. That
 * also shows that all servers reach the same bucket. Throws `server_silent` if one can't be asked.
 */
export async function assertFit(
  url: string,
  servers: readonly { readonly id: number; readonly address: string }[],
  ask: (address: string, probeId: string) => Promise<Probed>,
): Promise<void> {
  const probeId = randomUUID();
  const answers = await Promise.all(
    servers.map(({ id, address }) =>
      ask(address, probeId).catch((cause: Error) => {
        const text = `server_silent: server ${id} has not checked the arbiter (${cause.message}); start it, or remove it`;
        throw new EvenkeelError('server_silent', text, { cause });
      }),
    ),
  );
  const unfit = (why: string) =>
    new EvenkeelError('arbiter_unfit', `arbiter_unfit: ${url} can't be the arbiter: ${why}`);
  const failed = answers.findIndex(({ problem }) => problem !== '');
  if (failed >= 0)
    throw unfit(
      `server ${servers[failed]!.id} can't use it: ${answers[failed]!.problem}; each server takes these settings from its own environment`,
    );
  for (let race = 0; race < RACES; race += 1) {
    const wins = answers.map((answer) => answer.wins[race] ?? 0);
    if (wins.some((count) => count > 1)) throw unfit(UNCONDITIONAL);
    if (wins.filter(Boolean).length > 1)
      throw unfit(`either the servers have different endpoints, or ${UNCONDITIONAL}`);
    if (!wins.includes(1))
      throw unfit('it has confirmed none of the creates of one name; ask again');
  }
}
