import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type * as TigerBeetle from 'tigerbeetle-node';
import { id as newId } from '../../../client/index.ts';
import { freePorts } from '../../../live/cluster/free-ports.ts';
import { until } from '../../../live/until.ts';
import { FIRST_ID, LEDGER } from '../../accounts.ts';
import { diskBytes } from '../../usage.ts';
import { BATCH, drawMany, type TransferShape } from '../workload.ts';
import { clientPackage, logFileOf, outputOf, serve } from './programs.ts';
import { type PeerSession, type StartPeer, WAIT_MS_MAX } from './system.ts';

const VERSION_MIN = '0.17.5';

/**
 * Clients for the batch workload. Each has only one request in flight, so it takes several to fill
 * the primary's pipeline.
 */
const BATCH_CLIENTS = 4;
/**
 * Clients for single transfers. All callers share one, which batches their transfers while it waits
 * for a response.
 */
const CALLER_CLIENTS = 1;

/**
 * Number of small reads that finish TigerBeetle's pending compaction. Every request, even a read,
 * advances it, and each cycle of 32 stores what the previous cycle received.
 */
const SETTLING_REQUESTS = 64;

const NO_USER_DATA = { user_data_128: 0n, user_data_64: 0n, user_data_32: 0 };
const NEW_ACCOUNT = {
  ...NO_USER_DATA,
  debits_pending: 0n,
  debits_posted: 0n,
  credits_pending: 0n,
  credits_posted: 0n,
  reserved: 0,
  ledger: LEDGER,
  code: 1,
  timestamp: 0n,
};

const shape: TransferShape<TigerBeetle.Transfer> = (id, debitId, creditId, amount, reference) => ({
  id,
  debit_account_id: debitId,
  credit_account_id: creditId,
  amount,
  pending_id: 0n,
  user_data_128: 0n,
  user_data_64: reference,
  user_data_32: 0,
  timeout: 0,
  ledger: LEDGER,
  code: 1,
  flags: 0,
  timestamp: 0n,
});

/**
 * Checks that the TigerBeetle server at `path` and its client are installed, and returns a function
 * that starts a cluster. If all runs have the same workload (`areRunsAlike`), each inherits as much
 * compaction as it leaves, as under steady load. Otherwise each run must finish its own, or single
 * transfers would pay for batches.
 */
export async function findTigerBeetle(
  path: string,
  areRunsAlike: boolean,
  signal: AbortSignal,
): Promise<StartPeer> {
  const program = resolve(path);
  const output = await outputOf([program, 'version'], signal).catch(() => '');
  signal.throwIfAborted();
  const version = /^TigerBeetle version ([\d.]+)/.exec(output)?.[1];
  if (version === undefined) {
    throw new RangeError(`'${path}' doesn't run as TigerBeetle: name its server's executable`);
  }
  if (version.localeCompare(VERSION_MIN, 'en', { numeric: true }) < 0) {
    throw new RangeError(`'${path}' is TigerBeetle ${version}: take ${VERSION_MIN} or a later one`);
  }
  const api = await clientPackage(import('tigerbeetle-node'), `"tigerbeetle-node@<=${version}"`);
  return async (site) => {
    const { folder, replicas } = site;
    const cluster = newId();
    const files = Array.from({ length: replicas }, (_, i) => join(folder, `${i}.tigerbeetle`));
    const format = [program, 'format', `--cluster=${cluster}`, `--replica-count=${replicas}`];
    await Promise.all(
      files.map((file, i) => outputOf([...format, `--replica=${i}`, file], site.signal)),
    );
    const addresses = (await freePorts(replicas)).map((port) => `127.0.0.1:${port}`);
    const start = [program, 'start', `--addresses=${addresses.join()}`];
    const names = files.map((_, i) => `tigerbeetle-${i}`);
    const pids = names.map((name, i) => serve(site, name, [...start, files[i]!], 'SIGKILL'));
    // A client that connects too early floods the terminal with warnings.
    await until('TigerBeetle to listen', WAIT_MS_MAX, () => {
      site.signal.throwIfAborted();
      return names.every((name) => readFileSync(logFileOf(site, name)).includes('listening on'));
    });
    return {
      name: 'TigerBeetle',
      version,
      durable: `The log is written by synchronous direct I/O${replicas === 1 ? '' : ' on two of three replicas, which speak plaintext'}.`,
      deferred: areRunsAlike
        ? 'Compaction keeps step with requests: a run pays for what the one before has left.'
        : `Settled after ${SETTLING_REQUESTS} small reads, with which its compaction keeps step.`,
      pids,
      diskBytes: () => diskBytes(folder),
      connect() {
        const clients = Array.from({ length: site.clients ?? BATCH_CLIENTS }, () =>
          api.createClient({ cluster_id: cluster, replica_addresses: addresses }),
        );
        const settle = async () => {
          if (areRunsAlike) return;
          for (let i = 0; i < SETTLING_REQUESTS; i += 1)
            await clients[0]!.lookupAccounts([FIRST_ID]);
        };
        return Promise.resolve(sessionOf(api, clients, site.clients ?? CALLER_CLIENTS, settle));
      },
    };
  };
}

function sessionOf(
  api: typeof TigerBeetle,
  clients: readonly TigerBeetle.Client[],
  callerClients: number,
  settle: PeerSession['settle'],
): PeerSession {
  const first = clients[0]!;
  const { created } = api.CreateTransferStatus;
  return {
    async createAccounts(ids, hasLimit) {
      const flags = hasLimit ? api.AccountFlags.debits_must_not_exceed_credits : 0;
      const results = await first.createAccounts(ids.map((id) => ({ ...NEW_ACCOUNT, id, flags })));
      const refused = results.find(({ status }) => status !== api.CreateAccountStatus.created);
      if (refused) throw new Error(`TigerBeetle refused an account with status ${refused.status}`);
    },
    async bookBatch(draw, count, caller) {
      const client = clients[caller % clients.length]!;
      const results = await client.createTransfers(drawMany(draw, shape, count));
      return results.reduce((sum, { status }) => sum + Number(status === created), 0);
    },
    async bookOne(draw, caller) {
      const results = await clients[caller % callerClients]!.createTransfers([draw(shape)]);
      return Number(results[0]!.status === created);
    },
    settle,
    async sums(ids) {
      const accounts = await first.lookupAccounts([...ids]);
      return accounts.map((of) => ({
        id: of.id,
        debits: of.debits_posted,
        credits: of.credits_posted,
      }));
    },
    async statementLength(id) {
      const flags = api.AccountFilterFlags.debits | api.AccountFilterFlags.credits;
      const filter = { ...NO_USER_DATA, account_id: id, code: 0, timestamp_max: 0n, flags };
      for (let length = 0, from = 0n; ; length += BATCH) {
        const page = await first.getAccountTransfers({
          ...filter,
          timestamp_min: from,
          limit: BATCH,
        });
        if (page.length < BATCH) return length + page.length;
        from = page.at(-1)!.timestamp + 1n;
      }
    },
    close() {
      for (const client of clients) client.destroy();
    },
  };
}
