import { describe, expect, it } from 'vitest';
import { LEDGERS_MAX } from '../limits.ts';
import type { LayoutRevision } from '../placement/revision.ts';
import type { LedgerDefinition, Topology } from '../topology.ts';
import { decodeRegistryEntry, encodeRegistryEntry, type RegistryEntry } from './entry.ts';
import { checkConfigured, LedgerOutcome, missingLedgers, RegistryState } from './state.ts';

const EUR: LedgerDefinition = { ledger: 978, currency: 'EUR', scale: 2 };
const JPY: LedgerDefinition = { ledger: 392, currency: 'JPY', scale: 0 };
const TOPOLOGY: Topology = {
  zones: [{ name: 'hz1', city: 'hz', leaderWeight: 1 }],
  servers: [{ id: 1, zone: 'hz1' }],
  ledgers: [EUR],
  units: 4,
};
const add = (ledger: LedgerDefinition): RegistryEntry => ({ entry: 'ledger', ledger });

/** The entries go through the log's bytes. */
function registry(...entries: RegistryEntry[]) {
  const state = new RegistryState();
  const all: RegistryEntry[] = [{ entry: 'topology', topology: TOPOLOGY }, ...entries];
  const outcomes = all.map((entry, i) =>
    state.apply(decodeRegistryEntry(encodeRegistryEntry(entry)), i + 1),
  );
  return { state, outcomes: outcomes.slice(1) };
}

describe('the registry', () => {
  it('gives a ledger a currency code once, which a restore and a configuration leave alone', () => {
    const bank = { ledger: 7, currency: 'bank', scale: 2 };
    const coded = (currencyCode: string): RegistryEntry => ({
      entry: 'currency',
      ledger: { ...bank, currencyCode },
    });
    const { state } = registry(add(bank));
    expect(state.topology!.ledgers).toEqual([bank, EUR]);
    const { codeAdded, exists, differs } = LedgerOutcome;
    const later = [coded('CNY'), coded('CNY'), add(bank), coded('USD')];
    expect(later.map((entry, i) => state.apply(entry, i + 3))).toEqual([
      codeAdded,
      exists,
      exists,
      differs,
    ]);
    const ledgers = [{ ...bank, currencyCode: 'CNY' }, EUR];
    expect(state.topology!.ledgers).toEqual(ledgers);
    expect(registry(coded('CNY')).state.topology!.ledgers).toEqual(ledgers);
    const first = encodeRegistryEntry({ entry: 'topology', topology: state.topology! });
    expect(decodeRegistryEntry(first)).toMatchObject({ topology: { ledgers } });
    expect(() => checkConfigured(state, { ...TOPOLOGY, ledgers: [bank] })).not.toThrow();
  });

  it('holds nothing before its first entry, and of topologies the first only', () => {
    const state = new RegistryState();
    expect([state.topology, state.slotOwners]).toEqual([null, null]);
    const second = { ...TOPOLOGY, units: 2, ledgers: [] };
    expect(registry({ entry: 'topology', topology: second }).state.topology).toEqual(TOPOLOGY);
  });

  it('knows the zone of a server that was removed, for its vote may still count', () => {
    const server = { id: 2, zone: 'hz1', address: 'a:1', peerAddress: 'a:2' };
    const { state } = registry(
      { entry: 'cluster', change: { change: 'addServer', server } },
      { entry: 'cluster', change: { change: 'removeServers', ids: [2] } },
    );
    expect(state.topology!.servers.map(({ id }) => id)).toEqual([1]);
    expect([1, 2, 3].map((id) => state.siteOf(id)?.zone)).toEqual(['hz1', 'hz1', undefined]);
  });

  it('adds ledgers in order of their numbers', () => {
    const { state, outcomes } = registry(add(JPY));
    expect(outcomes).toEqual([LedgerOutcome.created]);
    expect(state.topology!.ledgers).toEqual([JPY, EUR]);
  });

  it('never changes a ledger: the same again exists, and any other differs', () => {
    const { state, outcomes } = registry(
      add(EUR),
      add({ ...EUR, scale: 3 }),
      add({ ...EUR, currency: 'Points' }),
    );
    const { exists, differs } = LedgerOutcome;
    expect(outcomes).toEqual([exists, differs, differs]);
    expect(state.topology!.ledgers).toEqual([EUR]);
  });

  it('finds the ledger of another number that has a name, in any case, and keeps both if the log has them', () => {
    const second = { ...EUR, ledger: 11, currency: 'eur' };
    const { state, outcomes } = registry(add(second));
    expect(outcomes).toEqual([LedgerOutcome.created]);
    expect(state.ledgerNamedLike({ ...EUR, ledger: 12, currency: 'Eur' })).toEqual(second);
    expect(state.ledgerNamedLike(EUR)).toEqual(second);
    expect(state.ledgerNamedLike(JPY)).toBeUndefined();
    expect(registry().state.ledgerNamedLike(EUR)).toBeUndefined();
  });

  it('takes a number for the name of that ledger alone, be it there or not', () => {
    const { state } = registry(add(EUR));
    const named = (ledger: number, currency: string) =>
      state.ledgerNamedLike({ ledger, currency, scale: 2 });
    expect(named(53, '978')).toEqual(EUR);
    expect(named(53, '414')).toEqual({ ledger: 53, currency: '414', scale: 2 });
    expect(named(414, '414')).toBeUndefined();
  });

  it('takes no more ledgers than it may hold, and still finds those it has', () => {
    const fill = Array.from({ length: LEDGERS_MAX }, (_, i) => ({
      ledger: 1_000 + i,
      currency: `Points ${i}`,
      scale: 0,
    }));
    const { state, outcomes } = registry(...fill.map(add));
    expect(outcomes.filter((outcome) => outcome === LedgerOutcome.full)).toHaveLength(1);
    expect(state.topology!.ledgers).toHaveLength(LEDGERS_MAX);
    expect(state.apply(add(EUR), LEDGERS_MAX + 2)).toBe(LedgerOutcome.exists);
  });

  it('is not read from entries of another release', () => {
    const bytes = new TextEncoder().encode(JSON.stringify(TOPOLOGY));
    expect(() => decodeRegistryEntry(bytes)).toThrow('registry_entry_unknown');
  });
});

describe('a configuration held against the registry', () => {
  it('may know fewer ledgers, or more, which are named', () => {
    const { state } = registry(add(JPY));
    for (const ledgers of [[], [EUR], [JPY, EUR]]) {
      const configured = { ...TOPOLOGY, ledgers };
      expect(() => checkConfigured(state, configured)).not.toThrow();
      expect(missingLedgers(state, configured)).toEqual([]);
    }
    const gold = { ledger: 1, currency: 'Gold', scale: 3 };
    expect(missingLedgers(state, { ...TOPOLOGY, ledgers: [EUR, gold] })).toEqual([gold]);
  });

  it('must define a ledger as the registry does', () => {
    const { state } = registry(add(JPY));
    const configured = { ...TOPOLOGY, ledgers: [{ ...JPY, currency: 'Points' }] };
    expect(() => checkConfigured(state, configured)).toThrow(
      'topology_differs: the cluster was made with ledger {"ledger":392,"currency":"JPY","scale":0}',
    );
  });

  it('may name servers that are gone or not there yet', () => {
    const { state } = registry();
    const servers = [{ id: 9, zone: 'hz1' }];
    expect(() => checkConfigured(state, { ...TOPOLOGY, servers })).not.toThrow();
  });

  it('must have the same units, and each server in its zone, but may have other zones', () => {
    const { state } = registry();
    const moved = TOPOLOGY.servers.map((server) => ({ ...server, zone: 'elsewhere' }));
    const others: Partial<Topology>[] = [{ units: 2 }, { servers: moved }];
    for (const other of others) {
      expect(() => checkConfigured(state, { ...TOPOLOGY, ...other })).toThrow('topology_differs');
    }
    expect(() => checkConfigured(state, { ...TOPOLOGY, zones: [] })).not.toThrow();
  });
});

describe("the registry's layout", () => {
  const layout = (revision: LayoutRevision): RegistryEntry => ({ entry: 'layout', revision });

  it('names for each unit the last entry that affects its members', () => {
    const { state } = registry(
      layout({ keepers: [1, 2], placements: [1, 2].map((unit) => ({ unit, servers: [1, 2, 3] })) }),
      layout({ placements: [{ unit: 1, servers: [1, 2, 4] }] }),
      layout({ placements: [{ unit: 2, servers: [3, 2, 1], goal: [3, 2, 4] }] }),
    );
    expect([1, 2, 3].map((unit) => state.decisionIndex(unit))).toEqual([3, 2, 1]);
    state.apply(layout({ survives: 'city' }), 5);
    expect([1, 2, 3].map((unit) => state.decisionIndex(unit))).toEqual([5, 5, 5]);
  });

  it('recognises a request that it has made', () => {
    const { state } = registry(layout({ request: 'a' }));
    expect(['a', 'b'].map((id) => state.hasMade(id))).toEqual([true, false]);
  });

  it('spreads only a cluster that was founded with more servers than replicas per unit', () => {
    const isDue = (topology: Topology, ...later: RegistryEntry[]) => {
      const state = new RegistryState();
      [{ entry: 'topology', topology } as const, ...later].forEach(
        (entry, i) => void state.apply(entry, i + 1),
      );
      return state.isSpreadDue;
    };
    const servers = [1, 2, 3, 4].map((id) => ({ id, zone: 'hz1' }));
    const server = { id: 9, zone: 'hz1', address: 'a:1', peerAddress: 'a:2' };
    const added: RegistryEntry = { entry: 'cluster', change: { change: 'addServer', server } };
    expect(isDue({ ...TOPOLOGY, servers, copies: 3 })).toBe(true);
    expect(isDue({ ...TOPOLOGY, servers })).toBe(false);
    expect(isDue({ ...TOPOLOGY, servers: servers.slice(1), copies: 3 }, added)).toBe(false);
  });
});

it('stores a first entry under another kind only if it has spare units', () => {
  const stored = (spareUnits: number) =>
    encodeRegistryEntry({ entry: 'topologyWithRights', topology: { ...TOPOLOGY, spareUnits } });
  const textOf = (spareUnits: number) => new TextDecoder().decode(stored(spareUnits));
  expect(textOf(0)).toBe(JSON.stringify({ entry: 'topologyWithRights', topology: TOPOLOGY }));
  expect(JSON.parse(textOf(3)).entry).toBe('withSpareUnits');
  const state = new RegistryState();
  state.apply(decodeRegistryEntry(stored(3)), 1);
  expect([state.access.isInForce, ...state.slotOwners!.slice(-4)]).toEqual([true, 1, 2, 3, 4]);
});
