import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises';
import type { Ledger } from '../../../client/index.ts';
import type { BundlePart, BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import { openStoppedCluster } from '../../../live/audit/stopped-cluster.ts';
import { unsealedText } from '../../../live/audit/unsealed.ts';
import { userChannels } from '../../../live/cluster/user-channel.ts';
import { AuditCalls } from '../../../server/node/audit/calls.ts';
import { exportBundle } from '../../../server/node/audit/export/bundle.ts';
import type { OpenLogs } from '../../../server/node/audit/export/open-logs.ts';
import { inPieces } from '../../../server/node/audit/export/pieces.ts';
import { type ConnectionFlags, withClient } from '../../cluster/connect.ts';
import { credentialsOf } from '../../cluster/credentials.ts';
import { reaching } from '../../cluster/reach.ts';
import { addressesOf } from '../../cluster/servers.ts';
import { FailedError } from '../../terminal/exit.ts';

/** A bundle comes from a running cluster, or from the folder of one that has stopped. */
export interface ExportSource {
  ledgers(): Promise<readonly Ledger[]>;
  pieces(request: BundleRequest, signal: AbortSignal): AsyncIterable<BundlePart>;
  /** Describes bookings that no bundle can have yet, or gives null if there are none. */
  unsealed(): string | null;
}

/** gRPC uses these codes for a server that can't answer just now. Another server may. */
const RESOURCE_EXHAUSTED = 8;
const UNAVAILABLE = 14;
const RETRY_MS = 500;

export function runningCluster(flags: ConnectionFlags): ExportSource {
  const addresses = addressesOf(flags);
  const credentials = credentialsOf(flags);
  return {
    async ledgers() {
      let found: readonly Ledger[] = [];
      await withClient(flags, async (client) => {
        found = await client.ledgers();
      });
      return found;
    },
    async *pieces(request, interrupt) {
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
          const pieces = calls.export(address, request, signal);
          const first = await pieces.next().catch((error: Error) => error);
          if (!(first instanceof Error)) return { first, pieces };
          const isFinal = !isPassing(first) || performance.now() > untilMs;
          if (isFinal) throw first;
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
    },
    // A running server seals everything before it exports up to now.
    unsealed: () => null,
  };
}

export function stoppedCluster(folder: string): ExportSource {
  const using = <T>(work: (logs: OpenLogs) => T): T => {
    const logs = openStoppedCluster(folder);
    try {
      return work(logs);
    } finally {
      logs.close();
    }
  };
  return {
    ledgers: () =>
      Promise.resolve(
        using(({ ledgers }) =>
          ledgers.map(({ ledger, currency, scale }) => ({ number: ledger, currency, scale })),
        ),
      ),
    async *pieces(request, signal) {
      const logs = openStoppedCluster(folder);
      try {
        for (const piece of inPieces(exportBundle(logs, request))) {
          yield piece;
          // The pause lets Ctrl-C and the live line work.
          await turn();
          signal.throwIfAborted();
        }
      } finally {
        logs.close();
      }
    },
    unsealed: () => using(unsealedText),
  };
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
