import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClientError, type EvenkeelClient } from '../client/index.ts';
import { certsFolderOf, SUPERVISOR, tlsFilesIn } from '../live/cluster/certificates.ts';
import { loneClientsOf } from '../live/cluster/clients.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { BenchAccounts, LEDGER } from './accounts.ts';
import { loadFully } from './load.ts';
import { type OnClusterOptions, onCluster } from './on-cluster.ts';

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
const SEALED_MS_MAX = 120_000;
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

async function measure(
  options: AccessBenchOptions,
  ...steps: [plain: Step, tls: Step, free: Step, limited: Step]
): Promise<AccessBenchReport> {
  const [, , free, limited] = steps;
  await free.clients[0]!.grant({ name: `cert:${FREE}`, role: 'writer' });
  const codes = [4_000, 2_000, 1].map((first) => ({ first, last: first + 99 }));
  const administrator = limited.clients[0]!;
  await administrator.grant({ name: `cert:${LIMITED}`, role: 'writer', ledgers: [LEDGER], codes });
  const rates = await takeTurns(options, steps);
  options.progress('revoking');
  return {
    plaintext_per_second: Math.round(meanOf(rates[0]!)),
    lost_by_tls: lossOf(rates[0]!, rates[1]!),
    lost_by_rights: lossOf(rates[1]!, rates[2]!),
    lost_by_codes: lossOf(rates[2]!, rates[3]!),
    revoke_ms_max: await longestRevokeMs(administrator, limited.clients),
  };
}

interface Step {
  readonly cluster: LocalCluster;
  readonly clients: readonly EvenkeelClient[];
}

/** Gives each step's rate in each round. Books and audit log catch up between the turns. */
async function takeTurns(options: AccessBenchOptions, steps: readonly Step[]): Promise<number[][]> {
  const { batch, rounds, progress } = options;
  const turns: ((seconds: number) => Promise<number>)[] = [];
  progress('opening accounts, and warming up');
  for (const { cluster, clients } of steps) {
    const accounts = await BenchAccounts.create(clients[0]!, options.accounts);
    turns.push(async (seconds) => {
      const load = await loadFully({ clients, accounts, batch, seconds, crossings: 0.1 });
      await cluster.seal(SEALED_MS_MAX);
      return load.answered / load.seconds;
    });
    await turns.at(-1)!(WARM_UP_SECONDS);
  }
  const rates = steps.map((): number[] => []);
  const order = [...steps.keys()];
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}`);
    for (const step of order) rates[step]!.push(await turns[step]!(options.seconds));
    order.reverse();
  }
  return rates;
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
    const startMs = performance.now();
    await administrator.revoke(role);
    await ends;
    longestMs = Math.max(longestMs, performance.now() - startMs);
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
  throw new Error('a stream had an event, though nobody books');
}

function lossOf(before: readonly number[], after: readonly number[]): Loss {
  const losses = before.map((rate, round) => (100 * (rate - after[round]!)) / meanOf(before));
  const mean = meanOf(losses);
  const error = Math.sqrt(meanOf(losses.map((loss) => (loss - mean) ** 2)) / (losses.length - 1));
  return { mean: Math.round(10 * mean) / 10, standard_error: Math.round(10 * error) / 10 };
}

function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value) / values.length;
}
