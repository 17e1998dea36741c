import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { formatCheckpoint } from '../../../ledger/audit/checkpoint.ts';
import { Hasher } from '../../../ledger/audit/hasher.ts';
import { TRANSFER_ROW_WORDS } from '../../../ledger/layout.ts';
import { MadeUpUnit, slotsOf } from '../testing/made-up-logs.ts';
import { PACED_ACCOUNTS_MIN, PACED_MS_MAX } from './seal-pace.ts';
import { AuditStore, removeStore, StoreVersion } from './store.ts';
import { UnitTailer } from './tailer.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-follower-'));
afterAll(() => rmSync(folder, { recursive: true }));
let files = 0;
const hasher = new Hasher();

/** The books of a unit, and a server that follows them. */
class Bank {
  readonly unit = new MadeUpUnit(1, slotsOf());
  storeFile = join(folder, `${++files}.sqlite`);
  readonly told: string[] = [];
  released = 0;
  nowMs = 1_000_000;
  isCrowded = false;
  /** Reading the books fails with this error. */
  failure: Error | null = null;
  base = () => this.unit.base();
  #transfers = 0;
  follower = this.start();

  constructor() {
    this.unit.account(1n);
    this.unit.account(2n);
    this.book(10);
    this.unit.seal(1);
    this.book(5);
  }

  start(): UnitTailer {
    return new UnitTailer({
      unit: 1,
      storeFile: this.storeFile,
      saltKey: new Uint8Array(32),
      hasher,
      firstKey: 'key',
      release: () => {
        this.released += 1;
      },
      nowMs: () => this.nowMs,
      lagMax: 1_000_000,
      checkMs: 0,
      found: () => {},
      isCrowded: () => this.isCrowded,
      log: (level, text) => this.told.push(`${level} ${text}`),
      openBooks: () => ({
        read: (after, limit) => {
          if (this.failure !== null) throw this.failure;
          return this.unit.read(after, limit);
        },
        transfers: () => this.#transfers,
        transfersAfter: (row) => (row === 0n ? this.#transfers : 0),
        base: () => this.base(),
        close: () => {},
      }),
    });
  }

  book(count: number): void {
    for (let i = 0; i < count; i += 1) {
      this.#transfers += 1;
      const id = BigInt(this.#transfers);
      this.unit.transfer({ id, debit: 1n, credit: 2n, amount: id, moves: [0n, id] });
    }
  }

  /** Follows the books to their end, and gives the size and the root of the log. */
  follow(): { size: number; root: string } {
    for (let slices = 0; this.follower.work(); slices += 1) expect(slices).toBeLessThan(100);
    const { log, store } = this.follower.open ?? {};
    const root = log === undefined ? '' : Buffer.from(store!.rootAt(log.size)).toString('hex');
    return { size: log?.size ?? 0, root };
  }
}

function checkpoint({ follower }: Bank): void {
  const { store, log } = follower.open!;
  const text = formatCheckpoint({ origin: 'log', size: log.size, root: store.rootAt(log.size) });
  const note = `${text}\n— log AAAAAAAA\n`;
  store.transaction(() => store.addCheckpoint({ size: log.size, note }));
}

describe("a unit's tailer", () => {
  it('computes the same log in one go, after a restart, and from a damaged store', () => {
    const bank = new Bank();
    const whole = bank.follow();
    expect(whole.size).toBe(bank.unit.records.length);
    bank.follower.close();
    bank.follower = bank.start();
    expect(bank.follow()).toEqual(whole);
    bank.follower.close();
    rmSync(`${bank.storeFile}-wal`, { force: true });
    writeFileSync(bank.storeFile, 'no database at all');
    bank.follower = bank.start();
    expect(bank.follow()).toEqual(whole);
    expect(bank.told).toEqual([
      expect.stringMatching(/^warn unit 1: .*corrupt, and is being rebuilt/),
    ]);
    expect(bank.follower.progress).toMatchObject({ behind: 0, hasCaughtUp: true, error: '' });
  });

  it('keeps its store in the newest version', () => {
    const bank = new Bank();
    bank.follow();
    expect(bank.follower.open!.store.version).toBe(StoreVersion.thinned);
  });

  it('logs once that it is stalled, and retries, also when the clock was set back', () => {
    const bank = new Bank();
    bank.failure = new Error('disk I/O error');
    bank.follow();
    bank.nowMs += 10_000;
    bank.follow();
    expect(bank.follower.progress).toMatchObject({ size: 0, error: 'disk I/O error' });
    expect(bank.told).toEqual(['error unit 1: its audit log is stalled: disk I/O error']);
    bank.failure = null;
    expect(bank.follow().size).toBe(0);
    bank.nowMs -= 3_600_000;
    expect(bank.follow().size).toBe(bank.unit.records.length);
    expect(bank.follower.progress.error).toBe('');
  });

  it('holds no commits before it has caught up, or while it is stalled', () => {
    const bank = new Bank();
    const none = new Uint32Array(0);
    const rows = new Uint32Array(TRANSFER_ROW_WORDS).fill(0x7fff_ffff);
    const commit = { unit: 1, bytes: rows.byteLength, rows, requested: none, events: none };
    bank.follower.committed(commit);
    expect(bank.released).toBe(1);
    bank.follow();
    bank.follower.committed(commit);
    expect(bank.released).toBe(1);
    bank.failure = new Error('disk I/O error');
    bank.follow();
    bank.follower.committed(commit);
    expect(bank.released).toBe(3);
  });

  it('knows how many transfers it is behind', () => {
    const bank = new Bank();
    bank.follow();
    bank.book(10_000);
    bank.follower.notify();
    expect(bank.follower.work()).toBe(true);
    expect(bank.follower.progress.behind).toBe(10_000 - 4_096);
    bank.follow();
    expect(bank.follower.progress.behind).toBe(0);
  });
});

describe('a store without most of its leaves', () => {
  const rootsOf = ({ follower }: Bank, from = 0): string[] => {
    const { log, store } = follower.open!;
    const sizes = Array.from(
      { length: Math.floor((log.size - from) / 211) },
      (_, i) => log.size - i * 211,
    );
    return sizes.map((size) => Buffer.from(store.rootAt(size)).toString('hex'));
  };
  const tilesOfLeaves = ({ storeFile }: Bank): unknown[] => {
    const file = new Sqlite(storeFile, { readonly: true });
    onTestFinished(() => void file.close());
    return file.prepare('SELECT number FROM tile WHERE level = 0 ORDER BY 1').pluck().all();
  };
  const STEPS: readonly ((bank: Bank) => unknown)[] = [
    (bank) => bank.book(300),
    checkpoint,
    () => {},
    (bank) => bank.book(600),
    checkpoint,
    (bank) => bank.book(400),
    (bank) => bank.unit.seal(2),
    (bank) => bank.book(500),
    checkpoint,
    (bank) => bank.book(600),
    checkpoint,
  ];
  /** The server is killed after step `killedAt`: it goes on from the files as they are. */
  function afterSteps(upgradedAt: number, killedAt = -1): Bank {
    const bank = new Bank();
    const upgrade = Reflect.get(AuditStore.prototype, 'upgrade');
    const upgrading = vi.spyOn(AuditStore.prototype, 'upgrade');
    for (const [i, step] of STEPS.entries()) {
      // An earlier release has written the store so far.
      upgrading.mockImplementation(function (this: AuditStore, version) {
        upgrade.call(this, i < upgradedAt ? StoreVersion.regions : version);
      });
      step(bank);
      bank.follower.notify();
      bank.follow();
      if (i !== killedAt) continue;
      for (const end of ['', '-wal'])
        copyFileSync(`${bank.storeFile}${end}`, `${bank.storeFile}.left${end}`);
      bank.follower.close();
      bank.storeFile += '.left';
      bank.follower = bank.start();
      bank.follow();
    }
    upgrading.mockRestore();
    return bank;
  }
  const whole = afterSteps(STEPS.length);

  it('adds leaves only where a seal or its first checkpoint ends', () => {
    expect(tilesOfLeaves(whole)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    expect(tilesOfLeaves(afterSteps(2))).toEqual([0, 1, 5, 7]);
  });

  it.each([...STEPS.keys()])('has all roots after an upgrade and a crash at step %i', (step) => {
    const bank = afterSteps(2, step);
    expect(rootsOf(bank)).toEqual(rootsOf(whole));
    expect(bank.told).toEqual([]);
  });

  it('needs no books for the roots of seals and of what is yet to be signed, but for others', () => {
    const bank = afterSteps(0);
    const { store, log } = bank.follower.open!;
    bank.book(1_000);
    bank.follower.notify();
    bank.follow();
    bank.failure = new Error('disk I/O error');
    expect(rootsOf(bank, store.checkpointSize)).toHaveLength(4);
    const { sealedSize } = log;
    for (const size of [sealedSize, store.checkpointOver(sealedSize)!.size])
      expect(store.rootAt(size)).toEqual(whole.follower.open!.store.rootAt(size));
    expect(() => store.rootAt(1_000)).toThrow('disk I/O error');
  });
});

it('thinning goes on after a kill at any step, and leaves two rows of states for an old day', () => {
  const bank = new Bank();
  for (let epoch = 2; epoch <= 9; epoch += 1) {
    bank.book(1);
    bank.unit.seal(epoch);
    if (epoch % 4 === 0) bank.unit.passDays(1);
  }
  const level = bank.follow();
  while (bank.follower.shrink()) {
    for (const end of ['', '-wal'])
      copyFileSync(`${bank.storeFile}${end}`, `${bank.storeFile}.left${end}`);
    bank.follower.close();
    bank.storeFile += '.left';
    bank.follower = bank.start();
    expect([bank.follow(), bank.told]).toEqual([level, []]);
  }
  const file = new Sqlite(bank.storeFile, { readonly: true });
  onTestFinished(() => void file.close());
  expect(file.prepare('SELECT epoch FROM states').pluck().all()).toEqual([1, 4, 5, 6, 7, 8, 9]);
});

describe('books with a base', () => {
  const saltKey = new Uint8Array(32);
  const rootOf = (bank: Bank) => {
    bank.follower.notify();
    return bank.follow();
  };
  const shrink = (bank: Bank, stepsMax = 100): void => {
    bank.nowMs += 60_000;
    for (let steps = 0; steps < stepsMax && bank.follower.shrink();) steps += 1;
  };
  const restart = (bank: Bank): void => {
    bank.follower.close();
    bank.follower = bank.start();
  };
  /** Each window has a new account, some tiles of transfers, and two seals. */
  function addWindow(bank: Bank, window: number): void {
    bank.unit.account(BigInt(10 + window));
    for (const epoch of [2 * window, 2 * window + 1]) {
      bank.book(300);
      bank.unit.seal(epoch);
    }
  }
  /** This replica has the same records, and never a base. */
  const whole = new Bank();
  for (const window of [1, 2, 3]) addWindow(whole, window);
  const expected = rootOf(whole);
  const archive = ({ unit }: Bank, epoch: number) =>
    unit.archive({ store: whole.follower.open!.store, saltKey }, epoch);
  const countsOf = ({ storeFile }: Bank): unknown[] => {
    const file = new Sqlite(storeFile, { readonly: true });
    onTestFinished(() => void file.close());
    const tables = ['seal', 'states', 'state_roots', 'mark', 'tile'];
    return tables.map((table) => file.prepare(`SELECT count(*) FROM ${table}`).pluck().get());
  };

  it.each<[string, (bank: Bank) => void]>([
    [
      'a new replica',
      (bank) => {
        bank.follower.close();
        removeStore(bank.storeFile);
      },
    ],
    ['a store that is behind them', restart],
    ['a log that they overtake while it is open', () => {}],
  ])('give the same log to %s', (kind, change) => {
    const bank = new Bank();
    addWindow(bank, 1);
    bank.follow();
    bank.follower.open!.store.addCheckpoint({ size: 20, note: 'kept' });
    for (const window of [2, 3]) addWindow(bank, window);
    archive(bank, 5);
    change(bank);
    expect(rootOf(bank)).toEqual(expected);
    expect(bank.follower.open!.store.checkpointSize).toBe(kind === 'a new replica' ? 0 : 20);
    restart(bank);
    expect([rootOf(bank), bank.told]).toEqual([expected, []]);
  });

  it('leave a store that does not grow with age, whenever deleting is interrupted', () => {
    const bank = new Bank();
    const counts = [1, 2, 3].map((window) => {
      addWindow(bank, window);
      const level = rootOf(bank);
      archive(bank, 2 * window);
      for (let steps = 1; steps < 8; steps += 1) {
        shrink(bank, steps);
        restart(bank);
        expect(rootOf(bank)).toEqual(level);
      }
      return countsOf(bank);
    });
    expect(counts.map(([seals, states, roots]) => [seals, states, roots])).toEqual(
      Array.from(counts, () => [2, 1, 2]),
    );
    expect(counts[2]).toEqual(counts[1]);
    expect([rootOf(bank), bank.told]).toEqual([expected, []]);
  });

  it.each([0, 2, 4, 6, 8, 10, 12, 14, 16, 20, 24])(
    'that arrives at step %i of a check are not taken for corrupt',
    (step) => {
      const bank = new Bank();
      for (const window of [1, 2, 3]) {
        addWindow(bank, window);
        rootOf(bank);
        checkpoint(bank);
      }
      bank.follower.checker.suspect();
      for (let i = 0; i < step; i += 1) bank.follower.check();
      archive(bank, 5);
      for (let tries = 0; tries < 2; tries += 1) {
        shrink(bank);
        while (bank.follower.check());
      }
      expect(bank.follower.progress.checkedMs).toBeGreaterThan(0);
      expect(bank.told.join()).not.toContain('corrupt');
    },
  );

  it('that is older than what the store has deleted make it start there again', () => {
    const bank = new Bank();
    for (const window of [1, 2, 3]) addWindow(bank, window);
    bank.follow();
    archive(bank, 2);
    const older = bank.base();
    archive(bank, 6);
    shrink(bank);
    bank.base = () => older;
    shrink(bank);
    expect(bank.told).toEqual([expect.stringContaining("begins after the books' base")]);
  });
});

describe('a large seal on a machine with all cores busy', () => {
  function sealing(isCrowded: boolean): Bank {
    const bank = new Bank();
    // The made-up records have their times in the first millisecond.
    bank.nowMs = 0;
    bank.isCrowded = isCrowded;
    for (let i = 0; i < PACED_ACCOUNTS_MIN; i += 1) bank.unit.account(BigInt(3 + i), 1, i % 7);
    bank.unit.seal(2);
    bank.book(200);
    return bank;
  }
  const atOnce = sealing(false).follow();
  const stopped = (): Bank => {
    const bank = sealing(true);
    const { size } = bank.follow();
    bank.nowMs += 1_000;
    expect(bank.follow().size).toBe(size);
    expect(size).toBe(atOnce.size - 201);
    expect(bank.follower.open!.log.openSeal).toMatchObject({ accounts: 4_098, hashed: 2_000 });
    expect(bank.follower.open!.store.newestSeal()!.epoch).toBe(1);
    return bank;
  };

  it.each<[string, (bank: Bank) => unknown]>([
    ['its time is over', (bank) => (bank.nowMs += PACED_MS_MAX)],
    ['the clock is set back', (bank) => (bank.nowMs -= 3_600_000)],
    ['the machine has room', (bank) => (bank.isCrowded = false)],
    [
      'the server has started again',
      (bank) => {
        bank.follower.close();
        bank.isCrowded = false;
        bank.follower = bank.start();
      },
    ],
  ])('is hashed step by step, and yields the same log without new commits once %s', (_, change) => {
    const bank = stopped();
    change(bank);
    expect(bank.follow()).toEqual(atOnce);
    expect(bank.follower.open!.store.newestSeal()!.epoch).toBe(2);
    expect(bank.told).toEqual([]);
  });

  it('is hashed at once if it has waited too long, as behind others', () => {
    const bank = sealing(true);
    bank.nowMs = PACED_MS_MAX;
    expect(bank.follow()).toEqual(atOnce);
  });

  it('is finished once the customers have gone, and not while they book', () => {
    const epochAfter = (transfers: number) => {
      const bank = sealing(true);
      for (let i = 0; i < 20_000; i += 1) bank.unit.account(BigInt(10_000 + i));
      bank.unit.seal(3);
      bank.book(10);
      for (const nowMs of [0, 2_100]) {
        bank.nowMs = nowMs;
        bank.follow();
      }
      bank.nowMs += 1_000;
      bank.book(transfers);
      bank.follow();
      return bank.follower.open!.store.newestSeal()!.epoch;
    };
    expect([epochAfter(0), epochAfter(1)]).toEqual([3, 2]);
  });

  it("says once that it can't be stored, however often it is tried", () => {
    const bank = stopped();
    const addSeal = vi.spyOn(AuditStore.prototype, 'addSeal').mockImplementation(() => {
      throw new Error('disk full');
    });
    onTestFinished(() => addSeal.mockRestore());
    for (let i = 0; i < 4; i += 1) {
      bank.nowMs += PACED_MS_MAX;
      bank.follow();
    }
    expect(bank.told).toEqual(['error unit 1: its audit log is stalled: disk full']);
    addSeal.mockRestore();
    bank.nowMs += PACED_MS_MAX;
    expect(bank.follow()).toEqual(atOnce);
    expect(bank.follower.progress.error).toBe('');
  });

  it('counts the transfers that wait behind it', () => {
    const bank = stopped();
    bank.book(50);
    bank.follow();
    expect(bank.follower.progress.behind).toBe(250);
  });
});
