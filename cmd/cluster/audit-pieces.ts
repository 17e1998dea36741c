import { setTimeout as sleep } from 'node:timers/promises';
import type { BundlePart } from '../../ledger/audit/bundle/request.ts';
import { userChannels } from '../../live/cluster/user-channel.ts';
import { AuditCalls, atKeeper } from '../../server/node/audit/calls.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { type ConnectionFlags, withClient } from './connect.ts';
import { credentialsOf } from './credentials.ts';
import { reaching } from './reach.ts';
import { addressesOf } from './servers.ts';

type Ask = (calls: AuditCalls, address: string, signal: AbortSignal) => AsyncGenerator<BundlePart>;

/** gRPC uses these codes for a server that can't answer just now. Another server may. */
const RESOURCE_EXHAUSTED = 8;
const UNAVAILABLE = 14;
const RETRY_MS = 500;

/** Yields the pieces of an export or a backup, from the first keeper that gives any. */
export async function* auditPieces(
  flags: ConnectionFlags,
  interrupt: AbortSignal,
  ask: Ask,
): AsyncGenerator<BundlePart> {
  const addresses = addressesOf(flags);
  const credentials = credentialsOf(flags);
  // grpc-js takes a server that isn't trusted for one that is away. The client tells at once.
  if (credentials.tls !== undefined) {
    await withClient(flags, async (client) => {
      await client.topology({ signal: interrupt }).finally(() => interrupt.throwIfAborted());
    });
  }
  const ending = new AbortController();
  const signal = AbortSignal.any([interrupt, ending.signal]);
  const calls = new AuditCalls(userChannels(credentials));
  const untilMs = performance.now() + flags.wait.ms;
  const begin = async () => {
    for (let tried = 0; ; tried += 1) {
      const address = addresses[tried % addresses.length]!;
      try {
        return await atKeeper(address, async (at) => {
          const pieces = ask(calls, at, signal);
          return { first: await pieces.next(), pieces };
        });
      } catch (error) {
        if (!isPassing(error as Error) || performance.now() > untilMs) throw error;
      }
      if ((tried + 1) % addresses.length === 0) await sleep(RETRY_MS, null, { signal });
    }
  };
  try {
    const { first, pieces } = await reaching(addresses, flags.wait, begin);
    if (first.done !== true) yield first.value;
    yield* pieces;
  } catch (error) {
    interrupt.throwIfAborted();
    throw told(error as Error);
  } finally {
    ending.abort();
    calls.close();
  }
}

function isPassing(error: Error): boolean {
  const { code } = error as { code?: unknown };
  return code === UNAVAILABLE || code === RESOURCE_EXHAUSTED;
}

/** Gives the server's own words, without those that gRPC adds. */
function told(error: Error): Error {
  const { code, details } = error as { code?: unknown; details?: unknown };
  if (typeof details !== 'string') return error;
  const hint = code === UNAVAILABLE ? "\n'evenkeel status' shows which servers answer" : '';
  return new FailedError(`${details}${hint}`, { cause: error });
}
