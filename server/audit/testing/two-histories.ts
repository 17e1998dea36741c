// Two histories of two units that part at a random record, each flawless by itself.

import type { BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import { epochEntry } from '../../../ledger/audit/epochs.ts';
import { RowKind, TransferFlag } from '../../../ledger/layout.ts';
import type { Random } from '../../../ledger/testing/random.ts';
import type { ExportedLogs } from '../export/cluster-logs.ts';
import { entryOf } from '../export/period.ts';
import { toJson } from '../export/unit-requests.ts';
import { ENTRY_BYTES, ForgedLog, forge, logKeyOf, rowsOf, SECRET } from './forger.ts';
import { clearingId, MadeUpUnit, madeUpLogs, NO_HOLD, slotsOf } from './made-up-logs.ts';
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
  /** The index of the debit account's unit, counted from 0. */
  readonly unit: number;
  readonly debit: bigint;
  readonly credit: bigint;
  readonly amount: bigint;
  readonly text: string | null;
  /** The epoch in which the transfer's note, if it has one, is erased. */
  readonly erasedIn: number;
}

const crosses = ({ unit, credit }: Payment): boolean => !ACCOUNTS[unit]!.includes(credit);

interface BundleForm {
  readonly older?: number;
  readonly isArchived?: boolean;
  readonly isUnlinked?: boolean;
  readonly hasOlderReplicas?: boolean;
}

export class History {
  readonly logs: ExportedLogs;
  /** The entries of each unit. */
  readonly entries: readonly (readonly Buffer[])[];
  readonly #archived: ExportedLogs;
  readonly #bundles = new Map<string, Files | null>();

  /** Builds the logs of `payments`. Unit 2 books `others` instead, which may be another history's. */
  constructor(payments: readonly Payment[], rotation = 0, horizon = 1, others = payments) {
    this.logs = madeUpLogs(booksOf([payments, others], rotation), EPOCHS, { secret: SECRET });
    const all = filesOf(this.logs, {});
    this.entries = [1, 2].map((unit) => rowsOf(all.get(`unit-${unit}/records.bin`)!, ENTRY_BYTES));
    const books = booksOf([payments, others], rotation);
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
   * `isUnlinked` it has the format of release 0.4.0, and with `hasOlderReplicas` that of 0.5.0.
   */
  bundle(
    request: Partial<BundleRequest>,
    {
      older = 0,
      isArchived = false,
      isUnlinked = false,
      hasOlderReplicas = isUnlinked,
    }: BundleForm = {},
  ): Files | null {
    const key = toJson([request, older, isArchived, isUnlinked, hasOlderReplicas]);
    if (this.#bundles.has(key)) return this.#bundles.get(key)!;
    const logs = { ...(isArchived ? this.#archived : this.logs), hasOlderReplicas };
    const since = older === 0 ? [] : [this.checkpoint(older)];
    try {
      this.#bundles.set(key, (isUnlinked ? unlinkedFilesOf : filesOf)(logs, { ...request, since }));
    } catch (error) {
      // One of two histories may have the credit side of a transfer whose note the other lacks.
      const isWithoutNote = (error as Error).message.startsWith('no unit has the note');
      if (
        !/^(archived|transfer_not_found)$/.test((error as { code: string }).code) &&
        !isWithoutNote
      )
        throw error;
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
  /** Makes the books whose unit 1 is of the history with this index, and unit 2 of the other. */
  readonly mixed: (first: number) => History;
  readonly payments: readonly Payment[];
  /** The payment that the second history has changed, omitted or repeated. */
  readonly disputed: Payment;
}

/** With `isDiverted`, the disputed payment is between units, and differs only in its payee or id. */
export function drawFork(random: Random, isDiverted = false): Fork {
  const payments = Array.from({ length: EPOCHS * 4 }, (_, i): Payment => {
    const [epoch, unit] = [1 + (i >> 2), random.below(2)];
    const debit = random.pick(ACCOUNTS[unit]!);
    const payees = ACCOUNTS[random.below(3) === 0 ? 1 - unit : unit]!;
    const credit = random.pick(payees.filter((one) => one !== debit));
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
  const early = payments.filter(({ epoch }) => epoch < EPOCHS);
  const disputed = random.pick(isDiverted && early.some(crosses) ? early.filter(crosses) : early);
  const neighbours = ACCOUNTS.find((accounts) => accounts.includes(disputed.credit))!;
  const payee = neighbours.find((one) => one !== disputed.credit && one !== disputed.debit);
  const unit = crosses(disputed) ? 1 - disputed.unit : disputed.unit;
  const changes: Payment[][] = [
    [{ ...disputed, credit: payee ?? disputed.credit }],
    [{ ...disputed, id: 99n }],
    [{ ...disputed, amount: 1n }],
    [{ ...disputed, unit, debit: disputed.credit, credit: disputed.debit }],
    [{ ...disputed, text: 'gift' }],
    [{ ...disputed, text: 'loan', erasedIn: 0 }],
    [{ ...disputed, erasedIn: disputed.erasedIn > EPOCHS ? disputed.epoch : 0 }],
    [],
    [disputed, { ...disputed, id: 99n }],
    [disputed, { ...disputed, text: null }],
  ];
  const instead = random.pick(isDiverted ? changes.slice(0, 2) : changes);
  const other = payments.flatMap((one) => (one === disputed ? instead : [one]));
  const [rotation, horizon] = [random.below(EPOCHS + 1), 1 + random.below(EPOCHS - 1)];
  return {
    histories: [new History(payments, rotation, horizon), new History(other, rotation, horizon)],
    mixed: (first) =>
      new History([payments, other][first]!, rotation, horizon, [other, payments][first]),
    payments,
    disputed,
  };
}

function booksOf(paymentsByUnit: readonly (readonly Payment[])[], rotation: number): MadeUpUnit[] {
  return ACCOUNTS.map((accounts, i) => {
    const unit = new MadeUpUnit(i + 1, slotsOf(...ACCOUNTS[1]!));
    const payments = paymentsByUnit[i]!;
    const own = payments.filter((one) => one.unit === i);
    const otherUnit = 2 - i;
    for (const account of accounts) unit.account(account);
    if (payments.some(crosses)) unit.account(clearingId(1, otherUnit));
    for (let epoch = 1; epoch <= EPOCHS; epoch += 1) {
      for (const payment of payments.filter((one) => one.epoch === epoch)) {
        const { id, debit, credit, amount, text } = payment;
        if (payment.unit !== i && !crosses(payment)) continue;
        const leg = payment.unit === i ? RowKind.debitSide | NO_HOLD : RowKind.creditSide;
        const flags = text === null ? 0 : TransferFlag.noted;
        const row = {
          id,
          timestamp: id,
          debit,
          credit,
          amount,
          flags,
          moves: [0n, amount],
        } as const;
        unit.transfer(crosses(payment) ? { ...row, leg, otherUnit } : row);
        if (text !== null && payment.unit === i)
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

/** The logs of a history up to an epoch under a cluster's name, from that of the epochs on. */
export function logsOf(history: History, last: number, cluster: string, generation = 0) {
  const units = history.entries.map((entries, unit) => {
    const size = entries.indexOf(history.seal(unit, last)) + 1;
    return new ForgedLog(unit + 1, entries.slice(0, size), generation, cluster);
  });
  const epochs = Array.from({ length: last }, (_, i) =>
    units.map((log, unit) => log.head(log.leafOf(history.seal(unit, i + 1)) + 1)),
  );
  const entries = epochs.map((heads, i) => Buffer.from(epochEntry(i + 1, heads)));
  return {
    all: [new ForgedLog(0, entries, generation, cluster), ...units],
    /** Gives an honest bundle of this history the cluster's name and checkpoints. */
    bundle: (content: Files): Files =>
      signedAgain(forge(content, { units, epochs }, generation, cluster), {
        keyOf: () => logKeyOf(cluster, 'bundle'),
      }),
  };
}
