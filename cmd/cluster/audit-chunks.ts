import { setTimeout as sleep } from 'node:timers/promises';
import { GrpcStatus, unavailable } from '../../client/connection/call-end.ts';
import type { BundlePart } from '../../ledger/audit/bundle/request.ts';
import { AuditCalls, withRedirects } from '../../server/audit/calls.ts';
import { CallError, UserCalls } from '../../tools/cluster/user-calls.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import type { ProgressLine } from '../../tools/terminal/progress.ts';
import { addressesOf } from './addresses.ts';
import { type ConnectionFlags, withClient } from './connect.ts';
import { clientCredentials } from './credentials.ts';
import { withOutage } from './outage.ts';
import { withProbe } from './probe.ts';

type Open = (calls: AuditCalls, address: string, signal: AbortSignal) => AsyncGenerator<BundlePart>;

const RETRY_MS = 500;
/** Maximum attempts, including the first, at an export or backup whose server fails midstream. */
const ATTEMPTS_MAX = 3;
/**
 * Minimum timeout for the next chunk of an audit export or backup. It is long because, before the
 * first chunk, a server may wait a minute for the audit log to be signed.
 */
const STALL_MS = 120_000;

/** The server became unavailable after it had sent some chunks, so the stream must start over. */
class MidstreamError extends FailedError {}

/**
 * Returns a function that streams an audit export or backup from the first server that can supply
 * it. A server may redirect it to one that stores all units. A server that failed midstream is
 * tried last on the function's next call, because it may stall at the same point.
 */
export function auditChunks(
  flags: ConnectionFlags,
): (interrupt: AbortSignal, open: Open) => AsyncGenerator<BundlePart> {
  const lost = new Set<string>();
  return (interrupt, open) => streamChunks(flags, lost, interrupt, open);
}

async function* streamChunks(
  flags: ConnectionFlags,
  lost: Set<string>,
  interrupt: AbortSignal,
  open: Open,
): AsyncGenerator<BundlePart> {
  const addresses = addressesOf(flags);
  const credentials = clientCredentials(flags);
  // Probe with the ordinary client, which fails at once and with a hint on an untrusted server, the
  // wrong cluster or rejected credentials.
  if (credentials.tls !== undefined || credentials.clusterId !== undefined) {
    await withClient(flags, async (client) => {
      await client.topology({ signal: interrupt }).finally(() => interrupt.throwIfAborted());
    });
  }
  const abort = new AbortController();
  const signal = AbortSignal.any([interrupt, abort.signal]);
  const calls = new AuditCalls(new UserCalls(credentials, Math.max(STALL_MS, flags.wait.ms)));
  const untilMs = performance.now() + flags.wait.ms;
  // Try every server at least once, even if one of them uses up the whole `--wait`.
  const triesMin = addresses.length * (lost.size === 0 ? 1 : 2);
  const begin = async () => {
    for (let tried = 0; ; tried += 1) {
      const address = addresses[tried % addresses.length]!;
      try {
        return await withRedirects(address, async (at) => {
          if (lost.has(at) && tried < addresses.length)
            throw new CallError(at, unavailable('the server failed during an earlier attempt'));
          const chunks = open(calls, at, signal);
          return { at, first: await chunks.next(), chunks };
        });
      } catch (error) {
        const isOver = tried + 1 >= triesMin && performance.now() > untilMs;
        if (!isTransient(error) || isOver) throw error;
      }
      if ((tried + 1) % addresses.length === 0) await sleep(RETRY_MS, null, { signal });
    }
  };
  let source: string | null = null;
  try {
    const { at, first, chunks } = await withProbe(addresses, flags.wait, begin);
    source = at;
    if (first.done !== true) yield first.value;
    yield* chunks;
  } catch (error) {
    interrupt.throwIfAborted();
    if (source !== null) lost.add(source);
    if (!(error instanceof CallError)) throw error;
    throw source === null ? await withOutage(wrap(error, false), flags) : wrap(error, true);
  } finally {
    abort.abort();
    calls.close();
  }
}

/**
 * Runs `work`, which consumes `auditChunks`, and restarts it if the server fails midstream, for up
 * to 3 attempts. It cannot resume, because another server's chunks don't continue the first's.
 */
export async function withRestarts<T>(progress: ProgressLine, work: () => Promise<T>): Promise<T> {
  for (let attempts = 1; ; attempts += 1) {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof MidstreamError) || attempts === ATTEMPTS_MAX) throw error;
      progress.note(`interrupted, starting over: ${error.message}`);
    }
  }
}

/**
 * Whether the server is unavailable or overloaded, so that another server or a retry may succeed.
 */
function isTransient(error: unknown): boolean {
  const { code } = error as Partial<CallError>;
  return code === GrpcStatus.unavailable || code === GrpcStatus.resourceExhausted;
}

function wrap(cause: CallError, hasBegun: boolean): FailedError {
  if (cause.code !== GrpcStatus.unavailable) return new FailedError(cause.message, { cause });
  return new (hasBegun ? MidstreamError : FailedError)(cause.message, {
    cause,
    // A redirect to other servers already has its own error code at the start of its message.
    code: cause.servers === undefined ? 'unavailable' : undefined,
    hint: "'evenkeel status' shows which servers answer",
  });
}
