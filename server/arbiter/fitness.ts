import { randomUUID } from 'node:crypto';
import { EvenkeelError } from '../core/error.ts';
import type { ArbiterStore } from './objects.ts';

/**
 * Number of object names used to test that a bucket's create-if-absent is atomic. All servers race
 * to create each name, and only one request may win.
 */
const RACES = 4;
const RACERS = 2;
export const PROBE_ID = /^[0-9a-f-]{36}$/;

export const UNCONDITIONAL =
  'it lets two writers create the same object, so both cities could continue alone; use a store that honours If-None-Match on PutObject';

/** One server's result of testing a bucket's conditional writes. */
export interface BucketProbe {
  /**
   * For each object name in the race, the number of this server's creates that succeeded. An
   * overwrite counts as one more.
   */
  readonly wins: readonly number[];
  /** The error message, or '' if the server could use the bucket. */
  readonly problem: string;
}

/**
 * Tests that a bucket supports create-if-absent, by racing to create the same object names. All
 * servers run this at once, with the same `probeId`.
 */
export async function probeBucket(
  objects: ArbiterStore,
  url: string,
  clusterId: string,
  probeId: string,
): Promise<BucketProbe> {
  const nameOf = (part: number | string): string => `${clusterId}/probes/${probeId}-${part}`;
  const race = async (name: string): Promise<number> => {
    const create = (): Promise<boolean> => objects.create(url, name, 'first\n');
    const settled = await Promise.allSettled(Array.from({ length: RACERS }, create));
    // A store may answer the losers of a race with an error, and another server may have won. So only
    // an error after the race shows that this server can't write.
    const wins = settled.every(({ status }) => status === 'rejected')
      ? Number(await create())
      : settled.filter((one) => one.status === 'fulfilled' && one.value).length;
    const isOverwritten = wins === 1 && (await objects.create(url, name, 'second\n'));
    const text = await objects.read(url, name);
    if (text === null) throw new Error('an object that was created could not be read at once');
    return wins + Number(isOverwritten || text !== 'first\n');
  };
  try {
    // Without permission to list, a store refuses this read instead of reporting "not found".
    if ((await objects.read(url, nameOf('absent'))) !== null)
      throw new Error('it has an object that nobody has created');
    const wins = await Promise.all(Array.from({ length: RACES }, (_, i) => race(nameOf(i))));
    return { wins, problem: '' };
  } catch (error) {
    return { wins: [], problem: (error as Error).message };
  }
}

/**
 * Has all servers probe a bucket that is to become the arbiter (tie-breaker). Throws
 * `arbiter_unfit` unless each server can use it and each name was created exactly once, which also
 * shows that all reach the same bucket. Throws `server_silent` if a server can't be reached.
 */
export async function assertFit(
  url: string,
  servers: readonly { readonly id: number; readonly address: string }[],
  ask: (address: string, probeId: string) => Promise<BucketProbe>,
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
      throw unfit('it confirmed none of the attempts to create a test object; try again');
  }
}
