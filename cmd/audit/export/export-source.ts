import { setImmediate as nextIteration } from 'node:timers/promises';
import type { Ledger } from '../../../client/index.ts';
import type { BundlePart, BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import { exportBundle } from '../../../server/audit/export/bundle.ts';
import { inChunks } from '../../../server/audit/export/chunks.ts';
import type { OpenLogs } from '../../../server/audit/export/open-logs.ts';
import { openStoppedCluster } from '../../../tools/audit/stopped-cluster.ts';
import { unsealedWarning } from '../../../tools/audit/unsealed.ts';
import { MisuseError } from '../../../tools/terminal/exit.ts';
import { addressesOf } from '../../cluster/addresses.ts';
import { auditChunks } from '../../cluster/audit-chunks.ts';
import { type ConnectionFlags, withClient } from '../../cluster/connect.ts';
import { clientCredentials } from '../../cluster/credentials.ts';
import { type AccountArg, accountIdOf } from '../../ledger/account-arg.ts';

/** The source of an audit export: a running cluster, or the data folder of a stopped local one. */
export interface ExportSource {
  ledgers(): Promise<readonly Ledger[]>;
  /**
   * Resolves an account argument to its id. `ledger` is the raw `--ledger`, which limits the search
   * for a name.
   */
  accountId(arg: AccountArg, ledger: string | undefined): Promise<bigint>;
  /** Streams the files of the requested audit bundle. */
  chunks(request: BundleRequest, signal: AbortSignal): AsyncIterable<BundlePart>;
  /**
   * Returns a warning about transfers that cannot be exported because no signed seal (balance
   * snapshot) covers them yet, or null if there are none.
   */
  unsealed(): string | null;
}

export function runningCluster(flags: ConnectionFlags): ExportSource {
  // Validate the flags now, before an output folder is created.
  addressesOf(flags);
  clientCredentials(flags);
  const chunks = auditChunks(flags);
  return {
    ledgers: () => withClient(flags, (client) => client.ledgers()),
    accountId: async (arg, ledger) =>
      arg.name === null ? arg.id! : withClient(flags, (client) => accountIdOf(client, arg, ledger)),
    chunks: (request, interrupt) =>
      chunks(interrupt, (calls, address, signal) => calls.export(address, request, signal)),
    // A running server seals everything before an export that ends now.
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
        using(({ ledgers }) => ledgers.map(({ ledger, ...rest }) => ({ number: ledger, ...rest }))),
      ),
    accountId: ({ field, id }) =>
      id === null
        ? Promise.reject(
            new MisuseError(
              `${field}: only a running cluster finds names; with --data give the id`,
            ),
          )
        : Promise.resolve(id),
    async *chunks(request, signal) {
      const logs = openStoppedCluster(folder);
      try {
        for (const chunk of inChunks(exportBundle(logs, request))) {
          yield chunk;
          // Yield to the event loop, so that Ctrl-C and the progress display work.
          await nextIteration();
          signal.throwIfAborted();
        }
      } finally {
        logs.close();
      }
    },
    unsealed: () => using(unsealedWarning),
  };
}
