import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClientError, type EvenkeelClient } from '../client/index.ts';
import { loneClientsOf } from '../live/cluster/clients.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { tlsFilesIn } from '../server/system/tls/names.ts';
import { certsFolderOf, SUPERVISOR } from '../tools/local/certificates.ts';
import { LEDGER } from './accounts.ts';
import { type OnClusterOptions, onCluster, SETTLE_MS_MAX } from './on-cluster.ts';
import { loadFully, openLoad } from './runner/load.ts';
import { mean, round, standardError, timed } from './runner/timings.ts';
import { inTurns } from './runner/turns.ts';

export interface AccessBenchOptions extends OnClusterOptions {
  readonly accounts: number;
  readonly batch: number;
  readonly rounds: number;
  readonly seconds: number;
}

/** A share of the throughput in percent, over all rounds. */
export interface Loss {
  readonly mean: number;
  readonly standard_error: number;
}

/** The `--json` line holds exactly this. Each loss is against the step before it. */
export interface AccessBenchReport {
  readonly plaintext_per_second: number;
  readonly lost_by_tls: Loss;
  readonly lost_by_rights: Loss;
  readonly lost_by_codes: Loss;
  /** The longest time from asking for a revoke until streams on all servers have ended. */
  readonly revoke_ms_max: number;
}

const WARM_UP_SECONDS = 12;
const REVOKES = 10;
/** Being named administrators is how the callers of the clusters with rights get certificates. */
const [FREE, LIMITED] = ['free', 'limited'];

/**
 * Each step has a cluster of its own, for on one cluster a caller would be slowed for the sake of
 * the one before it. They take turns, so that each round sees the same machine.
 */
export function benchAccess(options: AccessBenchOptions): Promise<AccessBenchReport> {
  const step = <T>(name: string | null, work: (step: Step) => Promise<T>): Promise<T> => {
    const dataDir = mkdtempSync(join(options.dataDir, name ?? 'plain'));
    const administrators = name === FREE || name === LIMITED ? { administrators: [name] } : {};
    const more = { zones: 3, tls: name !== null, ...administrators } as const;
    return onCluster({ ...options, dataDir }, more, (cluster) => {
      const tls = name === null ? {} : { tls: tlsFilesIn(certsFolderOf(dataDir), name) };
      return work({ cluster, clients: loneClientsOf(cluster, tls) });
    });
  };
  return step(null, (plain) =>
    step(SUPERVISOR, (tls) =>
      step(FREE, (free) => step(LIMITED, (limited) => measure(options, plain, tls, free, limited))),
    ),
  );
}

interface Step {
  readonly cluster: LocalCluster;
  readonly clients: readonly EvenkeelClient[];
}

async function measure(
  options: AccessBenchOptions,
  ...[plain, tls, free, limited]: [Step, Step, Step, Step]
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
  const rates = await inTurns({ ...options, alternates: true }, cases);
  options.progress('revoking');
  return {
    plaintext_per_second: Math.round(mean(rates.plaintext)),
    lost_by_tls: lossOf(rates.plaintext, rates.tls),
    lost_by_rights: lossOf(rates.tls, rates.rights),
    lost_by_codes: lossOf(rates.rights, rates.codes),
    revoke_ms_max: await longestRevokeMs(administrator, limited.clients),
  };
}

/** Returns what measures the step's rate once. Books and audit log catch up after each turn. */
async function warmedUp(options: AccessBenchOptions, step: Step): Promise<() => Promise<number>> {
  const load = await openLoad(step.clients, options);
  const rate = async (seconds: number): Promise<number> => {
    const { perSecond } = await loadFully(load, seconds);
    await step.cluster.seal(SETTLE_MS_MAX);
    return perSecond;
  };
  await rate(WARM_UP_SECONDS);
  return () => rate(options.seconds);
}

/** Idle streams are the last to notice, for nothing but a timer looks at them. */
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

function lossOf(before: readonly number[], after: readonly number[]): Loss {
  const losses = before.map((rate, i) => (100 * (rate - after[i]!)) / mean(before));
  return { mean: round(mean(losses), 1), standard_error: round(standardError(losses), 1) };
}
