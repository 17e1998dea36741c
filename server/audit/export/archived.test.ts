import { describe, expect, it } from 'vitest';
import type { BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import { verifyBundle } from '../../../ledger/audit/bundle/verify.mjs';
import { MadeUpUnit, madeUpLogs, slotsOf } from '../testing/made-up-logs.ts';
import { notedBank } from '../testing/noted-bank.ts';
import { filesOf, inMemory } from '../testing/small-bank.ts';
import { exportBundle } from './bundle.ts';
import type { ExportedLogs } from './cluster-logs.ts';
import { collect } from './unit-requests.ts';

const EPOCHS = 9;
const BASE = 5;
const RETIRED_ID = 2n ** 80n;

/** Each of three days has three seals, and each seal more than a tile of transfers. */
function books(): MadeUpUnit {
  const unit = new MadeUpUnit(1, slotsOf());
  for (const id of [100n, 101n]) unit.account(id);
  for (let epoch = 1n; epoch <= EPOCHS; epoch += 1n) {
    unit.account(epoch);
    for (let i = 0n; i < 270n; i += 1n) {
      const credit = i === 0n ? epoch : 101n;
      unit.transfer({ id: epoch * 1_000n + i, debit: 100n, credit, amount: 1n, moves: [0n, 1n] });
    }
    unit.seal(Number(epoch));
    if (epoch === 3n || epoch === 7n) unit.passDays(2);
  }
  return unit;
}

const before = madeUpLogs([books()], EPOCHS);
const timeOf = (epoch: number) => ({ timeNs: before.units[0]!.store.sealOf(epoch)!.timestamp });
const manifestOf = (logs: ExportedLogs, request: Partial<BundleRequest>): string =>
  filesOf(logs, request).get('MANIFEST')!.toString();

/** The base lies in the middle of a day that is thinned. */
function replica(isSeeded: boolean): ExportedLogs {
  const unit = books();
  if (isSeeded) unit.archive(before.units[0]!, BASE);
  const logs = madeUpLogs([unit], EPOCHS);
  const { store } = logs.units[0]!;
  const shrink = (): boolean => store.shrink() && shrink();
  shrink();
  if (!isSeeded) unit.archive(before.units[0]!, BASE);
  shrink();
  return logs;
}

describe.each([
  ['has deleted what is behind its base', false],
  ['began at a base', true],
])('a replica that %s', (_, isSeeded) => {
  const logs = replica(isSeeded);
  const since = [before.epochs.checkpointOver(2)!.note];

  it.each<Partial<BundleRequest>>([
    { from: { epoch: BASE }, since },
    { from: timeOf(BASE), to: { epoch: 6 } },
    { scope: { kind: 'ledger', ledger: 1 }, from: { epoch: 6 }, to: { epoch: 7 } },
    { scope: { kind: 'account', account: 2n }, from: { epoch: BASE } },
    { scope: { kind: 'trial-balance' }, to: timeOf(BASE - 1) },
    { scope: { kind: 'transfer', transfer: 6_000n } },
    { scope: { kind: 'consistency' }, since },
  ])('exports the same bundle as before (%#)', (request) => {
    expect(manifestOf(logs, request)).toBe(manifestOf(before, request));
  });

  it.each<Partial<BundleRequest>>([
    { since },
    { scope: { kind: 'ledger', ledger: 1 }, to: { epoch: BASE + 1 } },
    { scope: { kind: 'account', account: 2n } },
  ])('begins a period without a start at the horizon (%#)', (request) => {
    const fromHorizon = { ...request, from: { epoch: BASE } };
    expect(manifestOf(logs, request)).toBe(manifestOf(before, fromHorizon));
  });

  it.each<[Partial<BundleRequest>, string]>([
    [{ from: { epoch: 0 } }, 'ask with --from 5 or later'],
    [{ to: { epoch: BASE } }, 'ask with a --to after epoch 5'],
    [{ to: timeOf(1) }, 'ask with a --to after epoch 5'],
    [{ from: { epoch: BASE - 1 } }, 'ask with --from 5'],
    [{ from: timeOf(1), to: timeOf(2) }, 'ask with --from 5'],
    [{ scope: { kind: 'balance', account: 2n }, to: timeOf(BASE - 2) }, 'ask with --at 5'],
    [
      { scope: { kind: 'transfer', transfer: 5_269n } },
      'the transfer may be among them: give --backup',
    ],
    [
      { scope: { kind: 'transfer', transfer: RETIRED_ID } },
      'the transfer may be among them: give --backup',
    ],
  ])('refuses a period that starts before the horizon (%#)', (request, advice) => {
    const text = `archived: the records up to 1970-01-03T00:00:00.001Z (epoch 5) are in the backup only; ${advice}`;
    expect(() => filesOf(logs, request)).toThrow(text);
  });

  it('distinguishes a transfer that never existed from an archived one', () => {
    const scope = { kind: 'transfer', transfer: 77n } as const;
    expect(() => filesOf(logs, { scope })).toThrow('transfer_not_found');
  });

  it('exports no backup cut from before the horizon', () => {
    const question = { kind: 'cutEnd', epoch: EPOCHS, fromEpoch: BASE - 1 } as const;
    expect(() => collect(logs.ask(1, question))).toThrow(/^archived: .*continue the backup/);
  });
});

describe('an export during which the replica takes a base', () => {
  const expected = manifestOf(before, { from: { epoch: BASE } });

  /** Gives the outcomes with the base taken before each of the export's reads of the books. */
  function outcomes(request: Partial<BundleRequest>): string[] {
    const [unit, archived] = [books(), books()];
    archived.archive(before.units[0]!, BASE);
    const logs = madeUpLogs([unit], EPOCHS);
    while (logs.units[0]!.store.shrink());
    const read = unit.read.bind(unit);
    let left = 0;
    unit.base = () => (left < 0 ? archived.base() : null);
    unit.read = (...asked) => (--left < 0 ? archived.read(...asked) : read(...asked));
    const all: string[] = [];
    for (;;) {
      left = all.length;
      try {
        const manifest = manifestOf(logs, request);
        if (left >= 0) return all;
        const isRight = [expected, manifestOf(before, request)].includes(manifest);
        all.push(isRight ? 'done' : 'wrong');
      } catch (error) {
        const { code, message } = error as { code: string; message: string };
        all.push(code === 'archived' ? message : code);
      }
    }
  }

  it('goes on if it was replaying a thinned seal', () => {
    const unit = books();
    const logs = madeUpLogs([unit], EPOCHS);
    while (logs.units[0]!.store.shrink());
    // Its replay begins two seals earlier.
    const epoch = BASE + 1;
    const request = { scope: { kind: 'all' }, from: { epoch }, to: null, since: [] } as const;
    let [steps, manifest] = [0, ''];
    for (const { path, bytes } of exportBundle(logs, request)) {
      if (path === 'MANIFEST') manifest = Buffer.from(bytes).toString();
      // The first empty part creates the file, and each step of the replay yields another.
      if (path !== 'unit-1/states-from.bin' || bytes.length > 0 || ++steps !== 2) continue;
      unit.archive(before.units[0]!, epoch);
      while (logs.units[0]!.store.shrink());
    }
    expect([unit.base()?.epoch, manifest]).toEqual([epoch, manifestOf(before, request)]);
  });

  it.each([{}, { from: { epoch: BASE } }])('is done or starts over with %j', (request) => {
    expect(new Set(outcomes(request))).toEqual(new Set(['done', 'unavailable']));
  });

  it('is refused with advice if its start is now behind the horizon', () => {
    const refusals = new Set(outcomes({ from: { epoch: 1 } }).filter((one) => one !== 'done'));
    expect([...refusals]).toEqual([expect.stringMatching(/^archived: .*ask with --from 5/)]);
  });
});

it("a unit's checkpoint between two archived seals is refused, with what works instead", () => {
  const unit = new MadeUpUnit(1, slotsOf());
  for (let id = 1n; id < 800n; id += 1n) unit.account(id);
  unit.seal(1);
  const logs = madeUpLogs([unit], 1);
  unit.archive(logs.units[0]!, 1);
  const since = [logs.units[0]!.store.newestCheckpoint()!.note.replace('\n801\n', '\n300\n')];
  expect(() => filesOf(logs, { scope: { kind: 'consistency' }, since })).toThrow(
    /^archived: .*epochs\/checkpoint/,
  );
});

it('notes of holds from behind the base are refused, and later ones are proved', async () => {
  const units = notedBank();
  const logs = madeUpLogs(units, 3);
  for (const [i, unit] of units.entries()) unit.archive(logs.units[i]!, 1);
  expect(() => filesOf(logs, { from: { epoch: 1 }, notes: true })).toThrow(
    /^archived: .*leave out --notes/,
  );
  const files = filesOf(logs, { scope: { kind: 'transfer', transfer: 22n }, notes: true });
  const { verdict } = await verifyBundle(inMemory(files), { policy: Buffer.from(logs.policy) });
  expect(verdict).toBe('VERIFIED');
});
