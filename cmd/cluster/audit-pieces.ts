import { setTimeout as sleep } from 'node:timers/promises';
import { GrpcStatus, unavailable } from '../../client/connection/call-end.ts';
import type { BundlePart } from '../../ledger/audit/bundle/request.ts';
import { AuditCalls, atKeeper } from '../../server/audit/calls.ts';
import { CallError, UserCalls } from '../../tools/cluster/user-calls.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import type { Progress } from '../../tools/terminal/progress.ts';
import { type ConnectionFlags, withClient } from './connect.ts';
import { credentialsOf } from './credentials.ts';
import { withOutage } from './outage.ts';
import { reaching } from './reach.ts';
import { addressesOf } from './servers.ts';

type Ask = (calls: AuditCalls, address: string, signal: AbortSignal) => AsyncGenerator<BundlePart>;

const RETRY_MS = 500;
/** An export or a backup whose server is lost on the way is begun this often in all. */
const STARTS_MAX = 3;
/** A server may wait a minute for the signatures of a seal before it gives its first piece. */
const STALL_MS = 120_000;

/** The server was lost after it had given some pieces. */
class BrokeOffError extends FailedError {}

/**
 * Gives a function that yields the pieces of an export or a backup, from the first keeper that gives
 * any. A server that was lost in one call comes last in the next, for it may stall at the same place.
 */
export function auditPieces(
  flags: ConnectionFlags,
): (interrupt: AbortSignal, ask: Ask) => AsyncGenerator<BundlePart> {
  const lost = new Set<string>();
  return (interrupt, ask) => piecesOf(flags, lost, interrupt, ask);
}

async function* piecesOf(
  flags: ConnectionFlags,
  lost: Set<string>,
  interrupt: AbortSignal,
  ask: Ask,
): AsyncGenerator<BundlePart> {
  const addresses = addressesOf(flags);
  const credentials = credentialsOf(flags);
  // The client tells at once, and with advice, if no server is trusted, is of the cluster or takes the credentials.
  if (credentials.tls !== undefined || credentials.clusterId !== undefined) {
    await withClient(flags, async (client) => {
      await client.topology({ signal: interrupt }).finally(() => interrupt.throwIfAborted());
    });
  }
  const ending = new AbortController();
  const signal = AbortSignal.any([interrupt, ending.signal]);
  const calls = new AuditCalls(new UserCalls(credentials, Math.max(STALL_MS, flags.wait.ms)));
  const untilMs = performance.now() + flags.wait.ms;
  // One server may use up all the time, and the others must still be asked.
  const triesMin = addresses.length * (lost.size === 0 ? 1 : 2);
  const begin = async () => {
    for (let tried = 0; ; tried += 1) {
      const address = addresses[tried % addresses.length]!;
      try {
        return await atKeeper(address, async (at) => {
          if (lost.has(at) && tried < addresses.length)
            throw new CallError(at, unavailable('the server was lost before'));
          const pieces = ask(calls, at, signal);
          return { at, first: await pieces.next(), pieces };
        });
      } catch (error) {
        const isOver = tried + 1 >= triesMin && performance.now() > untilMs;
        if (!isPassing(error) || isOver) throw error;
      }
      if ((tried + 1) % addresses.length === 0) await sleep(RETRY_MS, null, { signal });
    }
  };
  let giver: string | null = null;
  try {
    const { at, first, pieces } = await reaching(addresses, flags.wait, begin);
    giver = at;
    if (first.done !== true) yield first.value;
    yield* pieces;
  } catch (error) {
    interrupt.throwIfAborted();
    if (giver !== null) lost.add(giver);
    if (!(error instanceof CallError)) throw error;
    throw giver === null ? await withOutage(told(error, false), flags) : told(error, true);
  } finally {
    ending.abort();
    calls.close();
  }
}

/**
 * Does work that reads `auditPieces`, and does it again if their server is lost on the way. Another
 * server's pieces don't continue the first one's.
 */
export async function startingOver<T>(progress: Progress, work: () => Promise<T>): Promise<T> {
  for (let starts = 1; ; starts += 1) {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof BrokeOffError) || starts === STARTS_MAX) throw error;
      progress.note(`interrupted, starting over: ${error.message}`);
    }
  }
}

/** The server can't answer just now. Another server may. */
function isPassing(error: unknown): boolean {
  const { code } = error as Partial<CallError>;
  return code === GrpcStatus.unavailable || code === GrpcStatus.resourceExhausted;
}

function told(cause: CallError, hasBegun: boolean): FailedError {
  if (cause.code !== GrpcStatus.unavailable) return new FailedError(cause.message, { cause });
  return new (hasBegun ? BrokeOffError : FailedError)(cause.message, {
    cause,
    // A server that names others begins its text with a code of its own.
    code: cause.servers === undefined ? 'unavailable' : undefined,
    hint: "'evenkeel status' shows which servers answer",
  });
}
