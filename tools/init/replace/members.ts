import { setTimeout as sleep } from 'node:timers/promises';
import {
  ClientError,
  type ClusterServer,
  type EvenkeelClient,
  type Topology,
} from '../../../client/index.ts';
import { FailedError } from '../../terminal/exit.ts';
import type { ProgressLine } from '../../terminal/progress.ts';

const POLL_MS = 250;
/**
 * Maximum number of ids to try when adding a replacement server. Ids are never reused, and one that
 * seems free may not be: a concurrent replacement may take it first, and servers up to release
 * 0.2.0 don't report the ids of removed servers.
 */
const IDS_TRIED_MAX = 64;

/** What is needed to change a cluster's membership and wait for the result. */
export interface ChangeContext {
  readonly client: Pick<EvenkeelClient, 'topology' | 'grants' | 'addServer' | 'removeServers'>;
  readonly progress: Pick<ProgressLine, 'step' | 'update' | 'note'>;
  /** Timeout for each membership change, including any wait for a second person's approval. */
  readonly timeoutMs: number;
}

/** Removes a server from the cluster, and resolves once it is not a member. Idempotent. */
export async function removeMember(context: ChangeContext, id: number): Promise<void> {
  await change(
    context,
    `removing server ${id}`,
    () => context.client.removeServers([id]),
    ({ servers }) => servers.every((server) => server.id !== id),
  );
}

/**
 * Adds a new cluster member at the address of the removed server `former`, unless there is one
 * already, and returns its id. The change may need a second person's approval. A rerun asks for the
 * same id, so that it finds that pending request again.
 */
export async function addSuccessor(context: ChangeContext, former: ClusterServer): Promise<number> {
  const { client } = context;
  const successorIn = ({ servers }: Topology) =>
    servers.find(({ id, peerAddress }) => id !== former.id && peerAddress === former.peerAddress);
  const { servers, roster } = await client.topology();
  const used = [former.id, ...servers.map(({ id }) => id), ...(roster?.removedServerIds ?? [])];
  const first = Math.max(...used) + 1;
  for (let id = first; id < first + IDS_TRIED_MAX; id += 1) {
    try {
      const now = await change(
        context,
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
    `server_id_used: the ${IDS_TRIED_MAX} ids from ${first} on are used; upgrade the other servers, which can then report a free id`,
  );
}

/**
 * Requests a membership change unless `isMade` already holds, waits for it, and returns the first
 * topology that shows it.
 */
async function change(
  { client, progress, timeoutMs }: ChangeContext,
  what: string,
  send: () => Promise<void>,
  isMade: (topology: Topology) => boolean,
): Promise<Topology> {
  const untilMs = performance.now() + timeoutMs;
  let pending: PendingChange | null = null;
  for (;;) {
    // Read the list of approval requests first, because that makes the server catch up with the
    // registry.
    const isDropped = pending?.request !== undefined && !(await isWaiting(client, pending.request));
    const topology = await client.topology();
    if (isMade(topology)) return topology;
    if (isDropped) {
      throw new FailedError(
        `request_dropped: request ${pending!.request} was rejected or has expired; run this again to make a new request`,
      );
    }
    if (pending === null) progress.step(what);
    if (pending === null || pending.mustRepeat) {
      pending = await outcomeOf(send, async () => {
        await client.grants().catch(() => {});
        return isMade(await client.topology());
      });
      if (pending.request !== undefined) progress.note(pending.waitsFor);
      else if (!pending.mustRepeat) continue;
    }
    if (performance.now() >= untilMs) {
      const text = `${what}: not finished after ${timeoutMs / 1_000} s, ${pending.waitsFor}; run this again to continue`;
      throw new FailedError(text, { code: 'timeout' });
    }
    progress.update(`${what}: ${pending.waitsFor}`);
    await sleep(POLL_MS);
  }
}

/** The state of a requested membership change that has not taken effect yet. */
interface PendingChange {
  readonly waitsFor: string;
  readonly mustRepeat?: true;
  /** Number of the approval request that a second person must approve, if the change needs one. */
  readonly request?: number;
}

async function outcomeOf(
  send: () => Promise<void>,
  isMade: () => Promise<boolean>,
): Promise<PendingChange> {
  try {
    await send();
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
        hint: "check with 'evenkeel status' that they can commit without this server, then run this again",
      });
    }
    // An earlier attempt whose response was lost may have made the change.
    if (!['member_exists', 'member_unknown'].includes(reason) || !(await isMade())) throw error;
  }
  return { waitsFor: 'the registry does not show the change yet' };
}

async function isWaiting(client: ChangeContext['client'], request: number): Promise<boolean> {
  const { waiting } = await client.grants();
  return waiting.some(({ number }) => number === request);
}

/** Returns the reason code with which a server's error message begins, or '' if there is none. */
function reasonOf(error: unknown): string {
  return error instanceof ClientError ? (/^\[\w+\] (\w+): /.exec(error.message)?.[1] ?? '') : '';
}
