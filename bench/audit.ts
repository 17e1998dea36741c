import { Hasher } from '../ledger/audit/hasher.ts';
import { AuditLog } from '../ledger/audit/log.ts';
import { MemoryHashes } from '../ledger/audit/memory-hashes.ts';
import { median } from '../sim/report/quantile.ts';
import { AuditLoad } from './audit-load.ts';
import { threadCpuMs } from './usage.ts';

export interface AuditBenchOptions {
  readonly accounts: number;
  /** Number of timed rounds of 32,768 transfers each. The median is reported. */
  readonly rounds: number;
  readonly progress: (text: string) => void;
}

export interface AuditBenchReport {
  /** Transfers hashed and appended to the audit log per second of this thread's CPU time. */
  readonly events_per_second: number;
  readonly bytes_per_account: number;
  /**
   * CPU time of an epoch seal (balance snapshot) when all accounts have changed since the last one.
   */
  readonly full_seal_ms: number;
  /** Median CPU time of an epoch seal (balance snapshot) after 1,000 transfers. */
  readonly small_seal_ms: number;
  /**
   * Longest CPU time to append a batch of 1,024 new accounts. It stays short because account
   * storage grows page by page.
   */
  readonly longest_pause_ms: number;
}

const BATCH = 8_192;
const BATCHES_EACH = 4;
const EVENTS_EACH = BATCH * BATCHES_EACH;
const WARM_UP_ROUNDS = 3;
const ACCOUNTS_AT_ONCE = 1_024;
const FEW = 1_000;
const SMALL_SEALS = 9;

/**
 * Microbenchmark of one unit's audit log: appends synthetic records on this thread, without servers
 * or disk.
 */
export function benchAudit({ accounts, rounds, progress }: AuditBenchOptions): AuditBenchReport {
  const log = new AuditLog(
    { saltKey: new Uint8Array(32), hashes: new MemoryHashes(), hasher: new Hasher() },
    null,
  );
  const load = new AuditLoad(accounts);
  progress('accounts');
  let longestMs = 0;
  for (let made = 0; made <= accounts; made += ACCOUNTS_AT_ONCE) {
    const batch = load.accounts(made, Math.min(ACCOUNTS_AT_ONCE, accounts + 1 - made));
    longestMs = Math.max(
      longestMs,
      msOf(() => log.append(batch)),
    );
  }
  const perSecond: number[] = [];
  for (let round = -WARM_UP_ROUNDS; round < rounds; round += 1) {
    progress(`transfers, round ${Math.max(round + 1, 0)} of ${rounds}`);
    const batches = Array.from({ length: BATCHES_EACH }, () => load.transfers(BATCH));
    const ms = msOf(() => {
      for (const batch of batches) log.append(batch);
    });
    if (round >= 0) perSecond.push((EVENTS_EACH / ms) * 1_000);
  }
  progress('seals');
  const fullSealMs = msOf(() => log.append(load.seal()));
  const small = Array.from({ length: SMALL_SEALS }, () => {
    log.append(load.transfers(FEW));
    const seal = load.seal();
    return msOf(() => log.append(seal));
  });
  return {
    events_per_second: Math.round(median(perSecond, 'above')),
    bytes_per_account: Math.round(log.accountBytes / log.accountCount),
    full_seal_ms: Math.round(fullSealMs),
    small_seal_ms: Math.round(median(small)),
    longest_pause_ms: Math.round(longestMs * 10) / 10,
  };
}

function msOf(work: () => void): number {
  const startMs = threadCpuMs();
  work();
  return threadCpuMs() - startMs;
}
