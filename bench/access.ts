import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClientError, type EvenkeelClient } from '../client/index.ts';
import { pinnedClientsOf } from '../live/cluster/clients.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { tlsFilesIn } from '../server/system/tls/names.ts';
import { certsFolderOf, SUPERVISOR } from '../tools/local/certificates.ts';
import { LEDGER } from './accounts.ts';
import { type OnClusterOptions, onCluster, SETTLE_MS_MAX } from './on-cluster.ts';
import { loadFully, openLoad } from './runner/load.ts';
import { inRounds } from './runner/rounds.ts';
import { type Estimate, estimateOf, mean, timed } from './runner/timings.ts';

export interface AccessBenchOptions extends OnClusterOptions {
  readonly accounts: number;
  readonly batch: number;
  readonly rounds: number;
  readonly seconds: number;
}

/**
 * Result of `bench access`, as `--json` prints it. Each loss is relative to the setup before it:
 * plaintext, then TLS, then access control, then a grant limited to some ledgers and transfer
 * codes.
 */
export interface AccessBenchReport {
  readonly plaintext_per_second: number;
  /** Throughput lost by TLS, in percent, over all rounds. */
  readonly lost_by_tls: Estimate;
  /** Further throughput lost by checking rights, in percent. */
  readonly lost_by_rights: Estimate;
  /** Further throughput lost by checking ranges of codes, in percent. */
  readonly lost_by_codes: Estimate;
  /**
   * Longest time from requesting the revocation of a role until its open streams on all servers
   * have ended.
   */
  readonly revoke_ms_max: number;
}

const WARM_UP_SECONDS = 12;
const REVOKES = 10;
/**
 * Client names for the two clusters with access control: one gets an unrestricted grant, the other
 * a grant limited by ledger and code. Both are made administrators, because that gets them
 * certificates.
 */
const [FREE, LIMITED] = ['free', 'limited'];

/**
 * Measures the throughput cost of TLS and access control, and how fast a revocation takes effect.
 * Each setup has its own cluster, because on a shared one a client would be throttled for the load
 * of the previous client. The setups alternate, so that all see the same machine conditions.
 */
export function benchAccess(options: AccessBenchOptions): Promise<AccessBenchReport> {
  const setup = <T>(name: string | null, work: (setup: Setup) => Promise<T>): Promise<T> => {
    const dataDir = mkdtempSync(join(options.dataDir, name ?? 'plain'));
    const administrators = name === FREE || name === LIMITED ? { administrators: [name] } : {};
    const more = { zones: 3, tls: name !== null, ...administrators } as const;
    return onCluster({ ...options, dataDir }, more, (cluster) => {
      const tls = name === null ? {} : { tls: tlsFilesIn(certsFolderOf(dataDir), name) };
      return work({ cluster, clients: pinnedClientsOf(cluster, tls) });
    });
  };
  return setup(null, (plain) =>
    setup(SUPERVISOR, (tls) =>
      setup(FREE, (free) =>
        setup(LIMITED, (limited) => measure(options, plain, tls, free, limited)),
      ),
    ),
  );
}

interface Setup {
  readonly cluster: LocalCluster;
  readonly clients: readonly EvenkeelClient[];
}

async function measure(
  options: AccessBenchOptions,
  ...[plain, tls, free, limited]: [Setup, Setup, Setup, Setup]
): Promise<AccessBenchReport> {
  await free.clients[0]!.grant({ name: `cert:${FREE}`, role: 'writer' });
  const codes = [4_000, 2_000, 1].map((first) => ({ first, last: first + 99 }));
  const administrator = limited.clients[0]!;
  await administrator.grant({ name: `cert:${LIMITED}`, role: 'writer', ledgers: [LEDGER], codes });
  options.progress('opening accounts, and warming up');
  const cases = {
    plaintext: await warmedUp(options, plain),
    tls: await warmedUp(options, tls),
    rights: await warmedUp(options, free),
    codes: await warmedUp(options, limited),
  };
  const rates = await inRounds({ ...options, alternates: true }, cases);
  options.progress('revoking');
  return {
    plaintext_per_second: Math.round(mean(rates.plaintext)),
    lost_by_tls: lossOf(rates.plaintext, rates.tls),
    lost_by_rights: lossOf(rates.tls, rates.rights),
    lost_by_codes: lossOf(rates.rights, rates.codes),
    revoke_ms_max: await longestRevokeMs(administrator, limited.clients),
  };
}

/**
 * Opens the accounts and warms the cluster up. Returns a function that measures its transfers per
 * second once, and then waits for the books and the audit log to catch up.
 */
async function warmedUp(options: AccessBenchOptions, setup: Setup): Promise<() => Promise<number>> {
  const load = await openLoad(setup.clients, options);
  const rate = async (seconds: number): Promise<number> => {
    const { perSecond } = await loadFully(load, seconds);
    await setup.cluster.seal(SETTLE_MS_MAX);
    return perSecond;
  };
  await rate(WARM_UP_SECONDS);
  return () => rate(options.seconds);
}

/**
 * Returns the longest time, over 10 tries, from revoking the reader role until all watch streams
 * have ended. The streams are idle, which is the worst case because only a timer re-checks them.
 */
async function longestRevokeMs(administrator: EvenkeelClient, readers: readonly EvenkeelClient[]) {
  const role = { name: `cert:${LIMITED}`, role: 'reader' } as const;
  let longestMs = 0;
  for (let i = 0; i < REVOKES; i += 1) {
    await administrator.grant(role);
    await Promise.all(readers.map((reader) => reader.grants()));
    const ends = Promise.all(readers.map(watchUntilRefused));
    await sleep(100 + 20 * i);
    const { ms } = await timed(() => administrator.revoke(role).then(() => ends));
    longestMs = Math.max(longestMs, ms);
  }
  return Math.round(longestMs);
}

async function watchUntilRefused(reader: EvenkeelClient): Promise<void> {
  try {
    await reader.watch({ unit: 1, after: BigInt(Date.now()) * 1_000_000n }).next();
  } catch (error) {
    if (error instanceof ClientError && error.code === 'permission_denied') return;
    throw error;
  }
  throw new Error('a stream had an event, although nothing is being booked');
}

function lossOf(before: readonly number[], after: readonly number[]): Estimate {
  const losses = before.map((rate, i) => (100 * (rate - after[i]!)) / mean(before));
  return estimateOf(losses, 1);
}
