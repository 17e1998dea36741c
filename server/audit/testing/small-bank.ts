import type { BundleRequest, BundleScope } from '../../../ledger/audit/bundle/request.ts';
import type { BundleFiles } from '../../../ledger/audit/bundle/verify.mjs';
import { RowKind, TransferFlag } from '../../../ledger/layout.ts';
import { exportBundle } from '../export/bundle.ts';
import type { ExportedLogs } from '../export/cluster-logs.ts';
import {
  clearingId,
  decidedRow,
  type MadeUpTransfer,
  MadeUpUnit,
  openRow,
  slotsOf,
} from './made-up-logs.ts';

const P = TransferFlag;
const CROSSING: MadeUpTransfer = { id: 50n, debit: 1n, credit: 9n, amount: 30n, moves: [0n, 0n] };

/**
 * Builds 2 units with all kinds of postings, sealed twice. One cross-unit transfer is in flight at
 * each seal.
 */
export function smallBank(): [MadeUpUnit, MadeUpUnit] {
  const slots = slotsOf(8n, 9n);
  const [home, far] = [new MadeUpUnit(1, slots), new MadeUpUnit(2, slots)];
  for (const id of [1n, 2n, 3n]) home.account(id);
  home.account(4n, 2, 20);
  home.account(5n, 2, 21);
  home.transfer({ id: 10n, debit: 1n, credit: 2n, amount: 1_000n, moves: [0n, 1_000n] });
  home.transfer({ id: 11n, debit: 4n, credit: 5n, amount: 7n, ledger: 2, moves: [0n, 7n] });
  home.transfer({
    id: 12n,
    debit: 2n,
    credit: 3n,
    amount: 90n,
    flags: P.pending,
    moves: [90n, 0n],
  });
  far.account(9n);
  far.account(8n);
  far.transfer({ id: 20n, debit: 8n, credit: 9n, amount: 5n, moves: [0n, 5n] });

  // By the first seal the far unit has booked this crossing, and the home unit only holds the
  // amount.
  home.account(clearingId(1, 2), 1, 1);
  home.transfer({ ...CROSSING, leg: RowKind.reservation, otherUnit: 2, moves: [30n, 0n] });
  far.account(clearingId(1, 1), 1, 1);
  far.transfer({ ...CROSSING, leg: RowKind.creditSide, otherUnit: 1, moves: [0n, 30n] });
  home.seal(1, [openRow(CROSSING, 2, 1)]);
  far.seal(1, [], [decidedRow(1, 1)]);

  home.transfer({ ...CROSSING, leg: RowKind.debitSide, otherUnit: 2, moves: [-30n, 30n] });
  home.transfer({
    id: 13n,
    debit: 2n,
    credit: 3n,
    amount: 60n,
    flags: P.postPendingTransfer,
    moves: [-60n, 60n],
  });
  home.transfer({ id: 12n, debit: 2n, credit: 3n, amount: 30n, kind: 3, moves: [-30n, 0n] });
  home.account(6n);
  home.transfer({ id: 14n, debit: 6n, credit: 1n, amount: 3n, moves: [0n, 3n] });
  const waiting = { ...CROSSING, id: 51n, amount: 4n };
  home.transfer({ ...waiting, leg: RowKind.reservation, otherUnit: 2, moves: [4n, 0n] });
  home.seal(2, [openRow(waiting, 2, 2)]);
  far.seal(2);
  home.transfer({ id: 15n, debit: 1n, credit: 2n, amount: 1n, moves: [0n, 1n] });
  return [home, far];
}

/** Exports an audit bundle, and returns its files by path. */
export function filesOf(logs: ExportedLogs, request: Partial<BundleRequest>): Map<string, Buffer> {
  const files = new Map<string, Buffer>();
  const whole = { scope: { kind: 'all' }, from: null, to: null, since: [], ...request } as const;
  for (const { path, bytes } of exportBundle(logs, whole)) {
    files.set(path, Buffer.concat([files.get(path) ?? Buffer.alloc(0), bytes]));
  }
  return files;
}

export function inMemory(files: ReadonlyMap<string, Uint8Array>): BundleFiles {
  const sizes = new Map([...files].map(([path, bytes]) => [path, bytes.length]));
  const read = (path: string, at: number, length: number) =>
    Promise.resolve(files.get(path)!.subarray(at, at + length));
  return { sizes, read };
}

/** Each kind of scope once, for the accounts and transfers of `smallBank`. */
export const SCOPES: readonly BundleScope[] = [
  { kind: 'all' },
  { kind: 'ledger', ledger: 1 },
  { kind: 'account', account: 1n },
  { kind: 'balance', account: 1n },
  { kind: 'trial-balance' },
  { kind: 'transfer', transfer: 50n },
  { kind: 'consistency' },
];
