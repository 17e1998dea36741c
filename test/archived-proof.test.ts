import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ArchivedEntry, BundleRequest } from '../ledger/audit/bundle/request.ts';
import type { BackupRequest } from '../ledger/backup/cut.ts';
import { RowKind } from '../ledger/layout.ts';
import { ExportRequestSchema } from '../proto/evenkeel/v1/audit_pb.ts';
import { exportCut } from '../server/audit/export/cut.ts';
import { messageOf, requestOf } from '../server/audit/export/request.ts';
import {
  clearingId,
  MadeUpUnit,
  madeUpLogs,
  slotsOf,
  withCrossings,
} from '../server/audit/testing/made-up-logs.ts';
import { filesOf } from '../server/audit/testing/small-bank.ts';
import { decodeRequest, encodeMessage } from '../server/core/codec/messages.ts';
import { addCut } from '../tools/backup/add-cut.ts';
import { findInBackup, type TransferSearch } from '../tools/backup/find-transfer.ts';
import { identitiesOf, type Recipients, recipientsOf } from '../tools/backup/keys.ts';
import { FolderStore } from '../tools/backup/store/folder-store.ts';

const EPOCHS = 5;
const DAY_MS = 86_400_000;
const FIRST_DAY = 20_000;
const CROSSING = 77n;
const dayOf = (epoch: number): number => FIRST_DAY + 3 * epoch;
/** The id begins with a time shortly before the seal of its epoch. */
const timedId = (epoch: number): bigint => BigInt(dayOf(epoch) * DAY_MS - 1) << 80n;

/** Seals are three days apart. The seal of epoch 2 falls between the two sides of CROSSING. */
function books(amount = 1n): MadeUpUnit[] {
  const units = [new MadeUpUnit(1, slotsOf(9n)), new MadeUpUnit(2, slotsOf(9n))];
  const [home, far] = units as [MadeUpUnit, MadeUpUnit];
  for (const id of [1n, 2n, clearingId(1, 2)]) home.account(id);
  for (const id of [9n, clearingId(1, 1)]) far.account(id);
  const crossing = { id: CROSSING, debit: 1n, credit: 9n, amount: 3n };
  for (let epoch = 1; epoch <= EPOCHS; epoch += 1) {
    for (const unit of units) unit.passDays(epoch === 1 ? dayOf(1) : 3);
    const book = (id: bigint) =>
      home.transfer({ id, debit: 1n, credit: 2n, amount, moves: [0n, amount] });
    book(timedId(epoch));
    for (let i = 0; i < (epoch === 2 ? 4_500 : 10); i += 1) book(BigInt(epoch * 10_000 + i));
    if (epoch === 2) {
      home.transfer({ ...crossing, leg: RowKind.reservation, otherUnit: 2, moves: [3n, 0n] });
      far.transfer({ ...crossing, leg: RowKind.creditSide, otherUnit: 1, moves: [0n, 3n] });
    }
    if (epoch === 3)
      home.transfer({ ...crossing, leg: RowKind.debitSide, otherUnit: 2, moves: [-3n, 3n] });
    for (const unit of units) unit.seal(epoch);
  }
  return units;
}

const before = madeUpLogs(books(), EPOCHS);
/** These replicas began at a base at epoch 4, so they never had the old records. */
const after = madeUpLogs(
  books().map((unit, i) => {
    unit.archive(before.units[i]!, 4);
    return unit;
  }),
  EPOCHS,
);
const root = mkdtempSync(join(tmpdir(), 'evenkeel-archived-'));
afterAll(() => rmSync(root, { recursive: true }));

/** Makes a cut for each epoch, whose blocks are as small as they can be. */
async function backUp(
  name: string,
  units = books(),
  recipients?: Recipients,
): Promise<FolderStore> {
  const store = new FolderStore(join(root, name));
  const none = new Uint32Array(0);
  for (let epoch = 1; epoch <= 4; epoch += 1) {
    const crossings = new Map([[epoch, { channels: none, opened: none, decisions: none }]]);
    const registry = { ledgers: [], fourEyes: false, grants: [] };
    async function* ask({ fromEpoch }: BackupRequest) {
      const from = withCrossings(madeUpLogs(units, epoch), [crossings, crossings]);
      yield* await Promise.resolve(exportCut(from, { fromEpoch, epoch, registry }, 1));
    }
    const rest = { policy: null, recordsPerSecondMax: Infinity, onProgress: () => {} };
    await addCut({ store, ask, recipients, ...rest });
  }
  return store;
}

let store: FolderStore;
beforeAll(async () => {
  store = await backUp('plain');
});

/** Also gives the epochs of the cuts that were read, in order. */
async function find(transfer: bigint, more: Partial<TransferSearch> = {}) {
  const cuts = new Set<number>();
  const onProgress = (_: number, __: number, path: string) =>
    void cuts.add(Number(/epochs-\d+-(\d+)/.exec(path)![1]));
  const entries = await findInBackup({
    store,
    transfer,
    from: null,
    to: null,
    onProgress,
    ...more,
  });
  return { entries, cuts: [...cuts] };
}

function manifestOf(logs: typeof before, transfer: bigint, archived: ArchivedEntry[] = []): string {
  const scope = { kind: 'transfer', transfer } as const;
  const request: BundleRequest = { scope, from: null, to: null, since: [], archived };
  const bytes = encodeMessage(ExportRequestSchema, messageOf(request));
  return filesOf(logs, requestOf(decodeRequest(ExportRequestSchema, bytes)))
    .get('MANIFEST')!
    .toString();
}

describe('the proof of an archived transfer', () => {
  // These are at both ends of a cut, within it, in a tile of two blocks, and in two units.
  it.each([10_000n, 20_000n, 20_500n, 24_080n, 24_499n, 40_009n, CROSSING])(
    'is the bundle that servers made before they deleted it: %i',
    async (transfer) => {
      expect(() => manifestOf(after, transfer)).toThrow(/^archived: .*--backup/);
      const { entries } = await find(transfer);
      expect(manifestOf(after, transfer, entries)).toBe(manifestOf(before, transfer));
    },
  );

  it('is refused if the backup has other records than the log', async () => {
    const forged = await backUp('forged', books(2n));
    for (const transfer of [20_000n, 20_500n]) {
      const { entries } = await find(transfer, { store: forged });
      expect(() => manifestOf(after, transfer, entries)).toThrow(/^backup_foreign/);
    }
    const [entry] = (await find(20_500n)).entries as [ArchivedEntry];
    expect(() => manifestOf(after, 20_501n, [entry])).toThrow(/^backup_foreign/);
    for (const leaf of [entry.leaf + 1, 2 ** 40])
      expect(() => manifestOf(after, 20_500n, [{ ...entry, leaf }])).toThrow(/^backup_foreign/);
    const short = { ...entry, tile: entry.tile.subarray(32) };
    expect(() => manifestOf(after, 20_500n, [short])).toThrow('a tile 256 hashes');
  });

  it('comes from an encrypted backup with its key', async () => {
    const key = await generateX25519Identity();
    const recipients = await recipientsOf([{ key: await identityToRecipient(key), source: '' }]);
    const locked = await backUp('encrypted', books(), recipients);
    await expect(find(40_000n, { store: locked })).rejects.toThrow('--identity');
    const identities = await identitiesOf([{ key, source: '' }]);
    expect(await find(40_000n, { store: locked, identities })).toEqual(await find(40_000n));
  });
});

describe('the search in a backup', () => {
  const timeOf = (day: number) => ({ timeNs: BigInt(day * DAY_MS) * 1_000_000n });

  it('reads only the cuts that it needs', async () => {
    const cutsOf = async (...search: Parameters<typeof find>) => (await find(...search)).cuts;
    expect(await cutsOf(timedId(2))).toEqual([2]);
    expect(await cutsOf(30_000n)).toEqual([4, 3]);
    expect(await cutsOf(CROSSING)).toEqual([4, 3, 2]);
    expect(await cutsOf(10_000n, { to: { epoch: 1 } })).toEqual([1]);
    const day = { from: timeOf(dayOf(2) - 2), to: timeOf(dayOf(2) - 1) };
    expect(await cutsOf(20_000n, day)).toEqual([2]);
  });

  it('says where it has looked', async () => {
    const elsewhere = /^not_in_backup: .* in 2 of the 4 cuts .*--from and --to$/;
    await expect(find(timedId(2) + 1n)).rejects.toThrow(elsewhere);
    await expect(find(10_000n, { from: { epoch: 2 } })).rejects.toThrow(elsewhere);
    await expect(find(5n)).rejects.toThrow(/in 4 of the 4 cuts .*check the id/);
  });
});
