// Two histories of two units that part at a random record, each flawless by itself.

import type { BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import { TransferFlag } from '../../../ledger/layout.ts';
import type { Random } from '../../../ledger/testing/random.ts';
import type { ExportedLogs } from '../export/cluster-logs.ts';
import { entryOf } from '../export/period.ts';
import { toJson } from '../export/unit-requests.ts';
import { ENTRY_BYTES, ForgedLog, rowsOf, SECRET } from './forger.ts';
import { MadeUpUnit, madeUpLogs, slotsOf } from './made-up-logs.ts';
import { filesOf } from './small-bank.ts';
import { type Files, signedAgain } from './tampering.ts';

export const EPOCHS = 4;
const ACCOUNTS = [
  [1n, 2n, 3n],
  [8n, 9n],
];

export interface Payment {
  readonly id: bigint;
  readonly epoch: number;
  /** The unit's index, counted from 0. */
  readonly unit: number;
  readonly debit: bigint;
  readonly credit: bigint;
  readonly amount: bigint;
  readonly text: string | null;
  /** The epoch in which the transfer's note, if it has one, is erased. */
  readonly erasedIn: number;
}

export class History {
  readonly logs: ExportedLogs;
  /** The entries of each unit. */
  readonly entries: readonly (readonly Buffer[])[];
  readonly #archived: ExportedLogs;
  readonly #bundles = new Map<string, Files | null>();

  constructor(payments: readonly Payment[], rotation = 0, horizon = 1) {
    this.logs = madeUpLogs(booksOf(payments, rotation), EPOCHS, { secret: SECRET });
    const all = filesOf(this.logs, {});
    this.entries = [1, 2].map((unit) => rowsOf(all.get(`unit-${unit}/records.bin`)!, ENTRY_BYTES));
    const books = booksOf(payments, rotation);
    for (const [i, unit] of books.entries()) unit.archive(this.logs.units[i]!, horizon);
    this.#archived = madeUpLogs(books, EPOCHS, { secret: SECRET });
  }

  /** Returns the log entry of a unit's seal of `epoch`. */
  seal(unit: number, epoch: number): Buffer {
    return this.entries[unit]![this.logs.units[unit]!.store.sealOf(epoch)!.leaf]!;
  }

  /** Returns the checkpoint of the first `size` epochs, which the store may not have kept. */
  checkpoint(size: number): string {
    const entries = Array.from({ length: size }, (_, i) => Buffer.from(entryOf(this.logs, i + 1)));
    return new ForgedLog(0, entries).checkpoint;
  }

  /**
   * Returns the honest audit bundle, or null if this history can't serve the request. With
   * `isUnlinked` it has the format of release 0.4.0.
   */
  bundle(
    request: Partial<BundleRequest>,
    { older = 0, isArchived = false, isUnlinked = false } = {},
  ): Files | null {
    const key = toJson([request, older, isArchived, isUnlinked]);
    if (this.#bundles.has(key)) return this.#bundles.get(key)!;
    const logs = isArchived ? this.#archived : this.logs;
    const since = older === 0 ? [] : [this.checkpoint(older)];
    try {
      this.#bundles.set(key, (isUnlinked ? unlinkedFilesOf : filesOf)(logs, { ...request, since }));
    } catch (error) {
      if (!/^(archived|transfer_not_found)$/.test((error as { code: string }).code)) throw error;
      this.#bundles.set(key, null);
    }
    return this.#bundles.get(key)!;
  }

  close(): void {
    for (const { epochs, units } of [this.logs, this.#archived])
      for (const store of [epochs, ...units.map((unit) => unit.store)]) store.close();
  }
}

export interface Fork {
  readonly histories: readonly [History, History];
  readonly payments: readonly Payment[];
  /** The payment that the second history has changed, omitted or repeated. */
  readonly disputed: Payment;
}

export function drawFork(random: Random): Fork {
  const payments = Array.from({ length: EPOCHS * 4 }, (_, i): Payment => {
    const [epoch, unit] = [1 + (i >> 2), random.below(2)];
    const debit = random.pick(ACCOUNTS[unit]!);
    const credit = random.pick(ACCOUNTS[unit]!.filter((one) => one !== debit));
    const text = random.below(4) === 0 ? null : 'rent';
    return {
      id: BigInt(100 + i),
      epoch,
      unit,
      debit,
      credit,
      amount: BigInt(2 + random.below(1_000)),
      text,
      erasedIn: epoch + random.below(10),
    };
  });
  const disputed = random.pick(payments.filter(({ epoch }) => epoch < EPOCHS));
  const instead = random.pick<Payment[]>([
    [{ ...disputed, amount: 1n }],
    [{ ...disputed, debit: disputed.credit, credit: disputed.debit }],
    [{ ...disputed, text: 'gift' }],
    [{ ...disputed, text: 'loan', erasedIn: 0 }],
    [{ ...disputed, erasedIn: disputed.erasedIn > EPOCHS ? disputed.epoch : 0 }],
    [],
    [disputed, { ...disputed, id: 99n }],
    [disputed, { ...disputed, text: null }],
  ]);
  const other = payments.flatMap((one) => (one === disputed ? instead : [one]));
  const [rotation, horizon] = [random.below(EPOCHS + 1), 1 + random.below(EPOCHS - 1)];
  return {
    histories: [new History(payments, rotation, horizon), new History(other, rotation, horizon)],
    payments,
    disputed,
  };
}

function booksOf(payments: readonly Payment[], rotation: number): MadeUpUnit[] {
  return ACCOUNTS.map((accounts, i) => {
    const unit = new MadeUpUnit(i + 1, slotsOf(...ACCOUNTS[1]!));
    const own = payments.filter((one) => one.unit === i);
    for (const account of accounts) unit.account(account);
    for (let epoch = 1; epoch <= EPOCHS; epoch += 1) {
      for (const { id, debit, credit, amount, text } of own.filter((one) => one.epoch === epoch)) {
        const flags = text === null ? 0 : TransferFlag.noted;
        unit.transfer({ id, timestamp: id, debit, credit, amount, flags, moves: [0n, amount] });
        if (text !== null)
          unit.note(id, id, Buffer.from([0x12, text.length, ...Buffer.from(text)]));
      }
      for (const { id, text, erasedIn } of own)
        if (text !== null && erasedIn === epoch) unit.erase(id, id);
      if (epoch === rotation) unit.rotateKeys();
      unit.passDays(1);
      unit.seal(epoch);
      unit.passDays(1);
    }
    return unit;
  });
}

/**
 * Returns a bundle as release 0.4.0 exported it, without the files that link it to the auditor's
 * earlier checkpoint: the seals of that epoch, and the folders of units outside the scope.
 */
function unlinkedFilesOf(logs: ExportedLogs, request: Partial<BundleRequest>): Files {
  const ask: ExportedLogs['ask'] = (unit, asked) =>
    logs.ask(unit, 'linked' in asked ? { ...asked, linked: [] } : asked);
  const files = filesOf({ ...logs, ask }, request);
  const withoutSince = filesOf(logs, { ...request, since: [] });
  for (const path of ['bundle.json', 'README.txt']) files.set(path, withoutSince.get(path)!);
  for (const path of files.keys()) {
    const folder = /^unit-\d+\//.exec(path)?.[0];
    if (folder !== undefined && !withoutSince.has(`${folder}checkpoint`)) files.delete(path);
  }
  return signedAgain(files, logs);
}
