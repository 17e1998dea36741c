import { setTimeout as sleep } from 'node:timers/promises';
import {
  ClientError,
  type ClusterServer,
  type EvenkeelClient,
  type Topology,
} from '../../../client/index.ts';
import { FailedError } from '../../terminal/exit.ts';
import type { Progress } from '../../terminal/progress.ts';

const POLL_MS = 250;
/**
 * Maximum number of server ids to try. A concurrent replacement may take one first, and servers up
 * to release 0.2.0 don't report which ids were used.
 */
const IDS_TRIED_MAX = 64;

/** What is needed to change a cluster's membership and wait for the result. */
export interface Changing {
  readonly client: Pick<EvenkeelClient, 'topology' | 'grants' | 'addServer' | 'removeServers'>;
  readonly progress: Pick<Progress, 'step' | 'update' | 'note'>;
  /** Timeout for each membership change, including any wait for a second person's approval. */
  readonly timeoutMs: number;
}

/** Removes a server from the cluster, and resolves once it is not a member. Idempotent. */
export async function removeMember(changing: Changing, id: number): Promise<void> {
  await change(
    changing,
    `removing server ${id}`,
    () => changing.client.removeServers([id]),
    ({ servers }) => servers.every((server) => server.id !== id),
  );
}

/**
 * Returns the id of the member at the address of the removed server `former`, adding one if there
 * is none yet. A rerun requests the same id, so that it finds its pending approval request again.
 */
export async function addSuccessor(changing: Changing, former: ClusterServer): Promise<number> {
  const { client } = changing;
  const successorIn = ({ servers }: Topology) =>
    servers.find(({ id, peerAddress }) => id !== former.id && peerAddress === former.peerAddress);
  const { servers, roster } = await client.topology();
  const used = [former.id, ...servers.map(({ id }) => id), ...(roster?.removedServerIds ?? [])];
  const first = Math.max(...used) + 1;
  for (let id = first; id < first + IDS_TRIED_MAX; id += 1) {
    try {
      const now = await change(
        changing,
        `adding server ${id} at ${former.address}`,
        () => client.addServer({ ...former, id }),
        (topology) =>
          successorIn(topology) !== undefined || topology.servers.some((one) => one.id === id),
      );
      const successor = successorIn(now);
      if (successor !== undefined) return successor.id;
    } catch (error) {
      if (reasonOf(error) !== 'server_id_used') throw error;
    }
  }
  throw new FailedError(
    `server_id_used: the ${IDS_TRIED_MAX} ids from ${first} on are used; upgrade the other servers, which can then report a free one`,
  );
}

/**
 * Requests a membership change unless `isMade` already holds, waits for it, and returns the first
 * topology that shows it.
 */
async function change(
  { client, progress, timeoutMs }: Changing,
  what: string,
  ask: () => Promise<void>,
  isMade: (topology: Topology) => boolean,
): Promise<Topology> {
  const untilMs = performance.now() + timeoutMs;
  let asked: Asked | null = null;
  for (;;) {
    // Read the list of approval requests first, because that makes the server catch up with the
    // registry.
    const isDropped = asked?.request !== undefined && !(await waits(client, asked.request));
    const topology = await client.topology();
    if (isMade(topology)) return topology;
    if (isDropped) {
      throw new FailedError(
        `request_dropped: request ${asked!.request} was rejected or has expired; run this again to ask anew`,
      );
    }
    if (asked === null) progress.step(what);
    if (asked === null || asked.mustRepeat) {
      asked = await outcomeOf(ask, async () => {
        await client.grants().catch(() => {});
        return isMade(await client.topology());
      });
      if (asked.request !== undefined) progress.note(asked.waitsFor);
      else if (!asked.mustRepeat) continue;
    }
    if (performance.now() >= untilMs) {
      const text = `${what}: not finished after ${timeoutMs / 1_000} s, ${asked.waitsFor}; run this again to continue`;
      throw new FailedError(text, { code: 'timeout' });
    }
    progress.update(`${what}: ${asked.waitsFor}`);
    await sleep(POLL_MS);
  }
}

/** The state of a requested membership change that has not taken effect yet. */
interface Asked {
  readonly waitsFor: string;
  readonly mustRepeat?: true;
  /** Number of the approval request that a second person must approve, if the change needs one. */
  readonly request?: number;
}

async function outcomeOf(ask: () => Promise<void>, isMade: () => Promise<boolean>): Promise<Asked> {
  try {
    await ask();
  } catch (error) {
    const reason = reasonOf(error);
    if (reason === 'change_in_flight') {
      return { waitsFor: 'an earlier change of members is under way', mustRepeat: true };
    }
    if (reason === 'approval_needed') {
      const request = Number(/request (\d+)/.exec((error as Error).message)![1]);
      return { waitsFor: `somebody else must run 'evenkeel access approve ${request}'`, request };
    }
    if (error instanceof ClientError && ['unavailable', 'outcome_unknown'].includes(error.code)) {
      throw new FailedError('the other servers have not confirmed the change', {
        cause: error,
        hint: "they must be able to commit without this one, which 'evenkeel status' shows; then run this again",
      });
    }
    // An earlier attempt whose response was lost may have made the change.
    if (!['member_exists', 'member_unknown'].includes(reason) || !(await isMade())) throw error;
  }
  return { waitsFor: 'the registry has yet to show it' };
}

async function waits(client: Changing['client'], request: number): Promise<boolean> {
  const { waiting } = await client.grants();
  return waiting.some(({ number }) => number === request);
}

/** Returns the reason code with which a server's error message begins, or '' if there is none. */
function reasonOf(error: unknown): string {
  return error instanceof ClientError ? (/^\[\w+\] (\w+): /.exec(error.message)?.[1] ?? '') : '';
}
