import { describe, expect, it } from 'vitest';
import { REPLICA_CONFIRM_MS, REPLICA_STALE_MS } from '../limits.ts';
import { StalenessMonitor, staleFeedError } from './staleness.ts';

const STEP_MS = 50;
const MINUTE_MS = 60_000;

/** A replica whose barriers end after `lagMs`, and succeed if it has a leader. */
class Replica {
  readonly unit = 3;
  nowMs = 0;
  lagMs = 0;
  hasLeader = true;
  barriers = 0;
  pending: { readonly askedMs: number; readonly confirmed: (isCurrent: boolean) => void }[] = [];
  readonly staleness = new StalenessMonitor({ monotonicMs: () => this.nowMs }, (confirmed) => {
    this.barriers += 1;
    if (this.hasLeader) this.pending.push({ askedMs: this.nowMs, confirmed });
    else confirmed(false);
  });

  /** Lets time pass, and returns for how many ms of it the replica was stale. */
  run(ms: number, { isWatched = true } = {}): number {
    let staleMs = 0;
    for (const endMs = this.nowMs + ms; this.nowMs < endMs; this.nowMs += STEP_MS) {
      if (isWatched && this.staleness.isStale()) staleMs += STEP_MS;
      this.staleness.tick(this.nowMs);
      while (this.pending.length > 0 && this.pending[0]!.askedMs + this.lagMs <= this.nowMs)
        this.pending.shift()!.confirmed(true);
    }
    return staleMs;
  }
}

describe('a replica', () => {
  it('asks its leader once per interval while it is watched, and otherwise never', () => {
    const replica = new Replica();
    replica.run(MINUTE_MS, { isWatched: false });
    expect(replica.barriers).toBe(0);
    expect(replica.run(MINUTE_MS)).toBe(0);
    expect(replica.barriers).toBe(MINUTE_MS / REPLICA_CONFIRM_MS);
    replica.run(MINUTE_MS, { isWatched: false });
    expect(replica.barriers).toBe(MINUTE_MS / REPLICA_CONFIRM_MS);
    expect(replica.run(MINUTE_MS)).toBe(0);
  });

  it('is never stale while its lag stays within the limit', () => {
    const replica = new Replica();
    replica.lagMs = REPLICA_STALE_MS;
    expect(replica.run(MINUTE_MS)).toBe(0);
  });

  it('stays stale while it advances with a greater lag', () => {
    const replica = new Replica();
    replica.lagMs = REPLICA_STALE_MS + 2 * REPLICA_CONFIRM_MS;
    replica.run(REPLICA_STALE_MS + STEP_MS);
    expect(replica.run(MINUTE_MS)).toBe(MINUTE_MS);
    replica.lagMs = 0;
    replica.run(2 * REPLICA_CONFIRM_MS);
    expect(replica.run(MINUTE_MS)).toBe(0);
  });

  it('is not stale during an election', () => {
    const replica = new Replica();
    replica.hasLeader = false;
    expect(replica.run(REPLICA_STALE_MS - REPLICA_CONFIRM_MS)).toBe(0);
    replica.hasLeader = true;
    expect(replica.run(MINUTE_MS)).toBe(0);
  });

  it('holds few barriers however long it applies nothing', () => {
    const replica = new Replica();
    replica.lagMs = Number.POSITIVE_INFINITY;
    expect(replica.run(MINUTE_MS)).toBe(MINUTE_MS - REPLICA_STALE_MS - STEP_MS);
    expect(replica.pending).toHaveLength(6);
  });

  it('refuses the next watch at once, but not if it has recovered meanwhile', () => {
    const replica = new Replica();
    const error = () => staleFeedError({ isCutOff: false }, replica);
    replica.hasLeader = false;
    expect(error()).toBeNull();
    replica.run(MINUTE_MS, { isWatched: false });
    expect(error()?.code).toBe('unavailable');
    expect(error()?.message).toContain('unit 3 is behind');
    replica.hasLeader = true;
    replica.run(MINUTE_MS, { isWatched: false });
    expect(error()).toBeNull();
  });

  it('ends its watches at once on a server that is cut off', () => {
    expect(staleFeedError({ isCutOff: true }, new Replica())?.message).toContain('no other zone');
  });
});
