import { describe, expect, it, vi } from 'vitest';
import type { BundleRequest, BundleScope } from '../../../ledger/audit/bundle/request.ts';
import { SUBTREE_STATES } from '../../../ledger/audit/seal-state.ts';
import { StoreVersion } from '../log/store.ts';
import { MadeUpUnit, madeUpLogs, slotsOf } from '../testing/made-up-logs.ts';
import { filesOf } from '../testing/small-bank.ts';
import type { ExportedLogs } from './cluster-logs.ts';

/** The manifest has the hashes of all other files. */
const manifestOf = (logs: ExportedLogs, request: Partial<BundleRequest>): string =>
  filesOf(logs, request).get('MANIFEST')!.toString();

describe('old seals', () => {
  const EPOCHS = 12;
  /** Each of four days has three seals, and each seal a new account. */
  const unit = new MadeUpUnit(1, slotsOf());
  unit.account(100n);
  for (let id = 1n; id <= EPOCHS; id += 1n) {
    unit.account(id);
    unit.transfer({ id, debit: 100n, credit: 1n + (id >> 1n), amount: id, moves: [0n, id] });
    unit.seal(Number(id));
    if (id % 3n === 0n) unit.passDays(1);
  }
  const whole = madeUpLogs([unit], EPOCHS);
  const keptOf = ({ units }: ExportedLogs): number[] =>
    Array.from({ length: EPOCHS }, (_, i) => units[0]!.store.keptUpTo(i + 1));
  const thin = ({ units }: ExportedLogs): void => {
    for (let steps = 0; units[0]!.store.shrink(); steps += 1) expect(steps).toBeLessThan(10);
  };

  it('lose their states 2 days later, except for the first and last of each day', () => {
    const logs = madeUpLogs([unit], EPOCHS);
    thin(logs);
    expect(keptOf(logs)).toEqual([1, 1, 3, 4, 4, 6, 7, 8, 9, 10, 11, 12]);
    const older = madeUpLogs([unit], EPOCHS, { storeVersion: StoreVersion.compact });
    thin(older);
    expect(keptOf(older)).toEqual(keptOf(whole));
  });

  it.each<[BundleScope, from: number, to: number]>([
    [{ kind: 'all' }, 2, 5],
    [{ kind: 'ledger', ledger: 1 }, 5, 6],
    [{ kind: 'account', account: 3n }, 2, 7],
    [{ kind: 'balance', account: 100n }, 0, 5],
    [{ kind: 'trial-balance' }, 0, 2],
  ])('give the same bundle after thinning (%#)', (scope, from, to) => {
    const request = { scope, from: { epoch: from }, to: { epoch: to } };
    const logs = madeUpLogs([unit], EPOCHS);
    thin(logs);
    expect(manifestOf(logs, request)).toBe(manifestOf(whole, request));
  });

  it('give the same bundle if they are thinned while it is made', () => {
    const request = { scope: { kind: 'ledger', ledger: 1 }, from: null, to: { epoch: 5 } } as const;
    const logs = madeUpLogs([unit], EPOCHS);
    // The export asks for the roots after it has found that the seal has its states.
    vi.spyOn(logs.units[0]!.store, 'stateRoots').mockImplementation(() => {
      thin(logs);
      return null;
    });
    expect(manifestOf(logs, request)).toBe(manifestOf(whole, request));
    expect(keptOf(logs)[4]).toBe(4);
  });
});

describe('a proof of one account', () => {
  const ACCOUNTS = 2 * SUBTREE_STATES + 5;
  const unit = new MadeUpUnit(1, slotsOf());
  for (let id = 1; id <= ACCOUNTS; id += 1) {
    unit.account(BigInt(id));
    if (id === 3) unit.seal(1);
  }
  unit.seal(2);
  const logs = madeUpLogs([unit], 2);
  const withoutRoots = madeUpLogs([unit], 2, { storeVersion: StoreVersion.compact });

  it.each([2, SUBTREE_STATES + 1, ACCOUNTS])('reads one region for account %i', (id) => {
    const request = {
      scope: { kind: 'account', account: BigInt(id) },
      from: { epoch: 1 },
    } as const;
    const regionAt = vi.spyOn(logs.units[0]!.store, 'regionAt').mockClear();
    expect(manifestOf(logs, request)).toBe(manifestOf(withoutRoots, request));
    expect(regionAt.mock.calls.filter(([epoch]) => epoch === 2)).toHaveLength(1);
  });
});
