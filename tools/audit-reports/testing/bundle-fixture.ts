import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Ledger } from '../../../client/index.ts';
import {
  AUDIT_RECORD_WORDS,
  AUDIT_VERSION,
  AuditRecordWord,
  RECORD_KIND,
  SALT_BYTES,
  SEALED_ACCOUNT_WORDS,
  SealedAccountWord,
} from '../../../ledger/audit-layout.ts';
import { RowKind, TransferFlag, TransferWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { putWords } from '../../../ledger/testing/records.ts';
import { writeU64 } from '../../../ledger/words.ts';

const SALT_WORDS = SALT_BYTES / WORD_BYTES;
const U64 = 2n ** 64n;

export interface FixtureAccount {
  readonly id: bigint;
  readonly unit: number;
  readonly ledger: number;
  readonly code: number;
}

export interface FixtureTransfer {
  readonly id: bigint;
  readonly debit: FixtureAccount;
  readonly credit: FixtureAccount;
  readonly amount: bigint;
  /** The flag `pending` or `voidPendingTransfer`. The default is 0. */
  readonly flags?: number;
  readonly code?: number;
  readonly userData32?: number;
  readonly userData64?: bigint;
  readonly userData128?: bigint;
}

interface State extends FixtureAccount {
  readonly otherUnit: number;
  /** Debits pending, debits posted, credits pending and credits posted. */
  readonly balances: [bigint, bigint, bigint, bigint];
}

interface Unit {
  readonly entries: Uint32Array[];
  readonly states: Map<bigint, State>;
}

export interface Cut {
  readonly time: bigint;
  readonly counts: ReadonlyMap<number, number>;
  readonly states: ReadonlyMap<number, readonly State[]>;
}

/**
 * A simple model of a few units' books that writes audit bundles, as the ledger and its exporter
 * would, without using either.
 */
export class BundleFixture {
  /** The current time in ns. It advances by 1 s with each entry. */
  time = 1_767_225_600_000_000_000n;
  readonly ledgers: readonly Ledger[];
  readonly #units = new Map<number, Unit>();

  constructor(units: readonly number[], ledgers: readonly Ledger[]) {
    this.ledgers = ledgers;
    for (const unit of units) this.#units.set(unit, { entries: [], states: new Map() });
  }

  /** Adds an account to its unit. A spread (sharded) account must be added once for each unit. */
  addAccount(account: FixtureAccount): FixtureAccount {
    this.#addState({ ...account, otherUnit: 0, balances: [0n, 0n, 0n, 0n] });
    return account;
  }

  /**
   * Books a transfer in one unit. For a cross-unit transfer, the returned function completes it in
   * the originating unit.
   */
  transfer(transfer: FixtureTransfer): () => void {
    const { debit, credit } = transfer;
    const made = this.#tick();
    if (debit.unit === credit.unit) {
      this.#book(debit.unit, transfer, RowKind.both, 0, made);
      return () => {};
    }
    this.#book(debit.unit, transfer, RowKind.reservation, credit.unit, made);
    this.#book(credit.unit, transfer, RowKind.creditSide, debit.unit, made);
    return () => this.#book(debit.unit, transfer, RowKind.debitSide, credit.unit, made);
  }

  /**
   * Returns each account's posted debits minus credits, summed over all units. Clearing accounts
   * are summed under id 0.
   */
  static balancesOf({ states }: Cut): Map<bigint, bigint> {
    const sums = new Map<bigint, bigint>();
    for (const { id, otherUnit, balances } of [...states.values()].flat()) {
      const key = otherUnit === 0 ? id : 0n;
      sums.set(key, (sums.get(key) ?? 0n) + balances[1] - balances[3]);
    }
    return sums;
  }

  cut(): Cut {
    const units = [...this.#units];
    return {
      time: this.#tick(),
      counts: new Map(units.map(([unit, { entries }]) => [unit, entries.length])),
      states: new Map(
        units.map(([unit, { states }]) => [unit, structuredClone([...states.values()])]),
      ),
    };
  }

  /** Writes an audit bundle of all accounts. A null `from` means the beginning of the books. */
  write(folder: string, from: Cut | null, to: Cut): void {
    const units = [...this.#units].map(([unit, { entries }]) => {
      const first = from?.counts.get(unit) ?? 0;
      const path = join(folder, `unit-${unit}`);
      mkdirSync(path, { recursive: true });
      writeRows(join(path, 'records.bin'), entries.slice(first, to.counts.get(unit)));
      writeRows(join(path, 'states-to.bin'), to.states.get(unit)!.map(packed));
      if (from !== null) {
        writeRows(join(path, 'states-from.bin'), from.states.get(unit)!.map(packed));
      }
      return { unit, fromTime: `${from?.time ?? 0}`, toTime: `${to.time}` };
    });
    const form = {
      version: 1,
      cluster: 'fixture',
      scope: { kind: 'all' },
      fromEpoch: from === null ? 0 : 1,
      toEpoch: 2,
      ledgers: this.ledgers.map(({ number, ...rest }) => ({ ledger: number, ...rest })),
      units,
      made: '2026-02-01T00:00:00.000Z',
    };
    writeFileSync(join(folder, 'bundle.json'), JSON.stringify(form));
  }

  #tick(): bigint {
    this.time += 1_000_000_000n;
    return this.time;
  }

  #addState(state: State): State {
    this.#units.get(state.unit)!.states.set(state.id, state);
    return state;
  }

  /** Updates the balances that docs/reference/audit-format.md specifies for each row kind. */
  #book(
    unit: number,
    transfer: FixtureTransfer,
    leg: number,
    otherUnit: number,
    made: bigint,
  ): void {
    const { debit, credit, amount, flags = 0 } = transfer;
    const clearing = () => this.#clearing(unit, debit.ledger, otherUnit);
    const isCreditAway = leg === RowKind.debitSide || leg === RowKind.reservation;
    const debitState = leg === RowKind.creditSide ? clearing() : this.#stateOf(unit, debit);
    const creditState = isCreditAway ? clearing() : this.#stateOf(unit, credit);
    const move = (pending: bigint, posted: bigint) => {
      debitState.balances[0] += pending;
      debitState.balances[1] += posted;
      creditState.balances[2] += pending;
      creditState.balances[3] += posted;
    };
    if (leg === RowKind.debitSide) move(-amount, 0n);
    if (leg === RowKind.reservation || (flags & TransferFlag.pending) !== 0) move(amount, 0n);
    else if ((flags & TransferFlag.voidPendingTransfer) !== 0) move(-amount, 0n);
    else move(0n, amount);
    const time = leg === RowKind.both ? made : this.#tick();
    this.#units.get(unit)!.entries.push(entryOf(transfer, leg, otherUnit, made, time));
  }

  #stateOf(unit: number, { id }: FixtureAccount): State {
    return this.#units.get(unit)!.states.get(id)!;
  }

  #clearing(unit: number, ledger: number, otherUnit: number): State {
    const id = U64 * U64 - U64 + (BigInt(ledger) << 32n) + (BigInt(otherUnit) << 16n) + 1n;
    const known = this.#units.get(unit)!.states.get(id);
    if (known !== undefined) return known;
    return this.#addState({ id, unit, ledger, code: 1, otherUnit, balances: [0n, 0n, 0n, 0n] });
  }
}

function entryOf(
  { id, debit, credit, amount, flags = 0, code = 7, ...data }: FixtureTransfer,
  leg: number,
  otherUnit: number,
  made: bigint,
  booked: bigint,
): Uint32Array {
  const entry = new Uint32Array(SALT_WORDS + AUDIT_RECORD_WORDS).fill(0x5a17, 0, SALT_WORDS);
  const record = entry.subarray(SALT_WORDS);
  record[AuditRecordWord.head] = (RECORD_KIND.transfer << 8) | AUDIT_VERSION;
  record[AuditRecordWord.rowKind] = (otherUnit << 16) | leg;
  writeU64(record, AuditRecordWord.time, booked);
  const body = record.subarray(AuditRecordWord.body);
  putWords(body, TransferWord.id, 4, id);
  putWords(body, TransferWord.debitAccountId, 4, debit.id);
  putWords(body, TransferWord.creditAccountId, 4, credit.id);
  putWords(body, TransferWord.amount, 4, amount);
  body[TransferWord.ledger] = debit.ledger;
  body[TransferWord.codeAndFlags] = (flags << 16) | code;
  body[TransferWord.userData32] = data.userData32 ?? 0;
  writeU64(body, TransferWord.userData64, data.userData64 ?? 0n);
  putWords(body, TransferWord.userData128, 4, data.userData128 ?? 0n);
  writeU64(body, TransferWord.timestamp, made);
  return entry;
}

function packed({ id, ledger, code, otherUnit, balances }: State): Uint32Array {
  const state = new Uint32Array(SEALED_ACCOUNT_WORDS);
  putWords(state, SealedAccountWord.id, 4, id);
  state[SealedAccountWord.ledger] = ledger;
  state[SealedAccountWord.codeAndUnit] = (otherUnit << 16) | code;
  balances.forEach((balance, i) => {
    putWords(state, SealedAccountWord.balances + i * 4, 4, balance);
  });
  return state;
}

function writeRows(path: string, rows: readonly Uint32Array[]): void {
  writeFileSync(path, Buffer.concat(rows.map((row) => Buffer.from(row.buffer))));
}
