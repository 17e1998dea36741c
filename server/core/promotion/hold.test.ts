import { describe, expect, it } from 'vitest';
import { votersOnly } from '../../../consensus/membership.ts';
import { TwoUnits } from '../../../ledger/testing/two-units.ts';
import { HOLD_IDLE_ROUND_MS, HOLD_STALL_MS } from '../limits.ts';
import type { Topology } from '../topology.ts';
import { type HoldOptions, WriteBackHold } from './hold.ts';

const TOPOLOGY: Topology = {
  zones: [
    { name: 'hz1', city: 'hz', leaderWeight: 1 },
    { name: 'sh1', city: 'sh', leaderWeight: 0 },
  ],
  servers: [
    { id: 1, zone: 'hz1' },
    { id: 3, zone: 'sh1' },
  ],
  ledgers: [],
  units: 3,
};

/**
 * A server that has a cross-unit transfer's decision but not its opening, so that only a completed
 * round of commit-index queries releases a write batch.
 */
class FarServer {
  readonly hold: WriteBackHold;
  readonly units = new TwoUnits();
  isWrittenBack = false;
  nowMs = 0;
  stillUntilMs = 0;
  readonly #askers: ((index: number) => void)[] = [];
  readonly #group = {
    loggedCommit: 1,
    membership: votersOnly([1, 3]),
    raft: { membership: votersOnly([1, 3]) },
    askCommit: (answered: (index: number) => void) => this.#askers.push(answered),
  };

  constructor(limits?: HoldOptions['limits']) {
    this.units.of(2).applyEntry(new TwoUnits().book(1n).decide().lastEntry(2));
    this.hold = new WriteBackHold({
      ...{ self: 3, limits, topology: () => TOPOLOGY, arbiter: () => null },
      units: this.units.machines.map((machine) => ({
        machine,
        leads: false,
        books: { corruption: null },
      })),
      groups: [this.#group],
      siteOf: () => undefined,
      nowMs: () => this.nowMs,
      stillUntilMs: (sinceMs: number) => Math.max(sinceMs, this.stillUntilMs),
    } as unknown as HoldOptions);
    this.run(5);
    this.answer();
  }

  run(ms: number): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs; this.hold.step(this.nowMs))
      this.nowMs += 5;
  }

  /** The leader answers the round that is under way. */
  answer(commit = 1): void {
    this.#askers.shift()!(commit);
    this.run(5);
  }

  logged(index: number): void {
    this.#group.loggedCommit = index;
    this.run(5);
  }

  writeBatch(): void {
    this.hold.admit(2, () => {
      this.isWrittenBack = true;
    });
  }
}

describe('a write batch of the far server', () => {
  it('waits for a round that begins after it, and until the log has what the leaders had committed', () => {
    const far = new FarServer();
    far.run(HOLD_IDLE_ROUND_MS);
    far.writeBatch();
    far.answer();
    far.run(50);
    far.answer(7);
    expect(far.isWrittenBack).toBe(false);
    far.logged(7);
    expect(far.isWrittenBack).toBe(true);
  });

  it('is released without a round only once the state machines are consistent, however long it waits', () => {
    const far = new FarServer();
    far.writeBatch();
    far.run(10 * HOLD_STALL_MS);
    expect([far.hold.releaseIfConsistent(), far.isWrittenBack]).toEqual([false, false]);
    far.units.book(1n);
    far.run(HOLD_IDLE_ROUND_MS);
    expect([far.hold.view.state, far.isWrittenBack]).toEqual(['promotable', true]);
  });

  it('is released under memory pressure, and the server is not promotable until a later round has ended', () => {
    const far = new FarServer({ bytes: 1, stallMs: 100 });
    far.writeBatch();
    far.run(95);
    expect([far.hold.view.state, far.isWrittenBack]).toEqual(['promotable', false]);
    far.run(5);
    far.answer();
    expect([far.hold.view.state, far.isWrittenBack]).toEqual(['catching_up', true]);
    far.run(HOLD_IDLE_ROUND_MS);
    far.answer();
    expect(far.hold.view.state).toBe('promotable');
  });
});

describe('the loss that the far server shows', () => {
  it('grows while no round ends', () => {
    const far = new FarServer();
    expect(far.hold.view).toEqual({ state: 'promotable', lossMs: 5 });
    far.run(3_000);
    expect(far.hold.view).toEqual({ state: 'promotable', lossMs: 3_005 });
  });

  it('includes the time in which the process was paused', () => {
    const far = new FarServer();
    far.nowMs += 3_000;
    expect(far.hold.view).toEqual({ state: 'promotable', lossMs: 3_005 });
    far.run(5);
    expect(far.hold.view).toEqual({ state: 'promotable', lossMs: 3_010 });
  });
});
