import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { epochEntry } from '../../../ledger/audit/epochs.ts';
import { leafHash } from '../../../ledger/audit/hash.ts';
import { addLeaves } from '../../../ledger/audit/tree.ts';
import { MadeUpUnit, madeUpLogs, slotsOf } from '../testing/made-up-logs.ts';
import type { UnitStores } from './epochs-heads.ts';
import { treeHeadOf } from './epochs-log.ts';
import { EpochsTailer } from './epochs-tailer.ts';
import { AuditStore, EPOCHS_LOG, storeFile } from './store.ts';

const EPOCHS = [1, 2, 3];

/** Units with other `rules` have other roots. */
function sealedUnits(rules: readonly number[] = []): MadeUpUnit[] {
  const units = [1, 2].map((unit) => new MadeUpUnit(unit, slotsOf(), rules));
  for (const epoch of EPOCHS) for (const unit of units) unit.seal(epoch);
  return units;
}

const RIGHT = madeUpLogs(sealedUnits(), EPOCHS.length);
const [ONE, TWO] = RIGHT.units.map(({ store }) => store) as [AuditStore, AuditStore];
const WRONG_TWO = madeUpLogs(sealedUnits([16]), EPOCHS.length).units[1]!.store;
const ROOT = RIGHT.epochs.rootAt(3);
const ENTRIES = EPOCHS.map((epoch) => {
  const heads = [ONE, TWO].map((store) => treeHeadOf(store, store.sealOf(epoch)!));
  return epochEntry(epoch, heads);
});

/** This store lacks the seals before that of epoch 3. */
function behindHorizon(store: AuditStore): AuditStore {
  const { tiles } = store;
  const newestSeal = () => store.newestSeal();
  const sealOf = (epoch: number) => store.sealOf(Math.max(epoch, 3));
  return { tiles, newestSeal, sealOf, guarded: (work) => work() } as AuditStore;
}

let servers = 0;

function serverIn(zone: string, units: UnitStores, file = ':memory:') {
  const follower = new EpochsTailer({
    storeFile: file,
    firstKey: 'k',
    zone,
    checkMs: 0,
    nowMs: () => 0,
    found: () => {},
    log: () => {},
  });
  onTestFinished(() => follower.close());
  follower.follow(units);
  const { log, store } = follower.open!;
  servers += 1;
  const self = {
    server: servers,
    zone,
    known: (epochs: number[]) => follower.known(epochs, units),
  };
  /** Asks these servers, and gives the size of the log. */
  const ask = (others: readonly (typeof self)[]): number => {
    const lacking = follower.missing(units, true);
    for (const other of others) follower.hear({ ...other, entries: other.known(lacking) });
    follower.follow(units);
    return log.size;
  };
  return {
    ...self,
    ask,
    log,
    store,
    entries: () => EPOCHS.map((epoch) => store.entries.of(epoch)),
  };
}

/** Makes a store as older releases left it: with the leaves of some entries, and no more. */
function withLeaves(entries: readonly Uint8Array[]): string {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-epochs-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = storeFile(folder, EPOCHS_LOG);
  const store = AuditStore.openToWrite(file, 'k');
  for (const [i, entry] of entries.entries()) addLeaves(store.tiles, i, leafHash(entry));
  store.tiles.flush();
  store.close();
  return file;
}

describe('the log of epochs', () => {
  it('is the same on a server with all units, with some, and with none', () => {
    const [some, none] = [serverIn('a', [ONE, null]), serverIn('a', [null, null])];
    const others = [serverIn('b', [ONE, null]), serverIn('b', [null, TWO])];
    const all = serverIn('c', [ONE, TWO]);
    expect([some.ask([...others, all]), none.ask([some, all])]).toEqual([3, 3]);
    for (const { store, entries } of [all, some, none]) {
      expect(store.rootAt(3)).toEqual(ROOT);
      expect(entries()).toEqual(ENTRIES);
    }
  });

  it('takes no head from one zone alone', () => {
    const server = serverIn('a', [ONE, null]);
    const wrong = [serverIn('b', [ONE, WRONG_TWO]), serverIn('b', [null, WRONG_TWO])];
    expect(server.ask(wrong)).toBe(0);
    expect(server.ask([serverIn('c', [null, TWO])])).toBe(0);
    expect(server.ask([serverIn('a', [null, TWO])])).toBe(3);
    expect(server.store.rootAt(3)).toEqual(ROOT);
  });

  it('takes no head of a later seal for an epoch behind the horizon', () => {
    const late = [ONE, TWO].map(behindHorizon);
    const server = serverIn('a', [null, null]);
    expect(server.ask([serverIn('b', late), serverIn('c', late)])).toBe(0);
  });

  it('is rebuilt from books that begin at a base', () => {
    const units = sealedUnits();
    for (const [i, unit] of units.entries()) unit.archive(RIGHT.units[i]!, 2);
    const stores = madeUpLogs(units, EPOCHS.length).units.map(({ store }) => store);
    expect(serverIn('a', stores).entries()).toEqual(ENTRIES);
  });

  it('never runs ahead of a server that holds all units', () => {
    const unit = new MadeUpUnit(2, slotsOf());
    unit.seal(1);
    const server = serverIn('a', [ONE, madeUpLogs([unit], 1).units[0]!.store]);
    const ahead = ['b', 'c'].map((zone) => serverIn(zone, [ONE, TWO]));
    expect(server.ask(ahead.map((one) => ({ ...one, known: () => one.known(EPOCHS) })))).toBe(1);
  });

  it('gets the entries that an older release has not stored', () => {
    const all = serverIn('a', [ONE, TWO], withLeaves(ENTRIES.slice(0, 2)));
    const none = serverIn('c', [null, null], withLeaves(ENTRIES));
    expect(none.entries()).toEqual([null, null, null]);
    none.ask([all, serverIn('b', [ONE, TWO])]);
    expect([all.entries(), none.entries()]).toEqual([ENTRIES, ENTRIES]);
  });

  it('stores no entry that differs from its leaf', () => {
    const server = serverIn('a', [ONE, WRONG_TWO], withLeaves(ENTRIES));
    expect(server.entries()).toEqual([null, null, null]);
  });
});
