// Sub-batches and their results as plain objects, and the conversion from and to packed words.
import {
  completeSubBatch,
  createAccountsSubBatch,
  createTransfersSubBatch,
  decideSubBatch,
  expireSubBatch,
} from '../entry-builder.ts';
import {
  BALANCES_WORDS,
  EXPIRE_ITEM_WORDS,
  RESULT_WITH_BALANCES_WORDS,
  RESULT_WORDS,
  ResultFlag,
  ResultWord,
  SubBatchFlag,
} from '../layout.ts';
import { AccountBit, type AccountFields, Flag, has, type TransferFields } from '../model/fields.ts';
import type { EntryResults } from '../state/results.ts';
import { getWords, idWords, packAccounts, packTransfers, putWords } from './records.ts';

/** One sub-batch of a log entry, as a plain object. */
export type Command =
  | {
      readonly kind: 'accounts';
      readonly events: readonly AccountFields[];
      readonly balances: boolean;
      /**
       * Whether the request's first event is imported. By default, the first of these events
       * decides.
       */
      readonly imported?: boolean;
      /**
       * Whether the events are parts of spread (sharded) accounts that their own unit has already
       * created.
       */
      readonly parts?: boolean;
      /** Whether the events are whole linked chains with accounts in other units too. */
      readonly overUnits?: boolean;
    }
  | {
      readonly kind: 'transfers';
      readonly events: readonly TransferFields[];
      readonly balances: boolean;
      /**
       * Whether the request's first event is imported. By default, the first of these events
       * decides.
       */
      readonly imported?: boolean;
      /** Whether the events are whole linked chains that touch other units too. */
      readonly overUnits?: boolean;
    }
  | {
      readonly kind: 'decide';
      readonly homeUnit: number;
      readonly finished: bigint;
      readonly items: readonly DecideItem[];
      readonly balances: boolean;
      /** The epoch of the originating (home) unit. @default 0 */
      readonly epoch?: number;
    }
  | {
      readonly kind: 'complete';
      readonly farUnit: number;
      readonly items: readonly CompleteItem[];
      readonly balances: boolean;
    }
  | {
      readonly kind: 'expire';
      /** Timestamps of the pending transfers to expire. */
      readonly timestamps: readonly bigint[];
    };

export interface CompleteItem {
  readonly sequence: bigint;
  readonly status: number;
  /** The epoch of the deciding (far) unit. @default 0 */
  readonly epoch?: number;
  /** The amount that the deciding unit booked, if it reports one. */
  readonly booked?: bigint;
}

export interface DecideItem {
  readonly sequence: bigint;
  /** A `CrossingKind`. */
  readonly kind: number;
  /** The transfer, or a new account's words read as the fields of a transfer. */
  readonly record: TransferFields;
}

export type Balances = readonly [dp: bigint, dc: bigint, cp: bigint, cc: bigint];

export interface Result {
  readonly status: number;
  readonly timestamp: bigint;
  readonly unit: number;
  readonly sequence: bigint;
  readonly debit: Balances | null;
  readonly credit: Balances | null;
  /**
   * The amount that a decision booked, if it reports one. The timestamp, unit and sequence are then
   * omitted.
   */
  readonly booked?: bigint;
}

export function balancesOf(account: AccountFields): Balances {
  return [
    account.debitsPending,
    account.debitsPosted,
    account.creditsPending,
    account.creditsPosted,
  ];
}

/**
 * Whether the command's request is an import: `imported` if it is given, and otherwise the flag of
 * the first event.
 */
export function importedOf(command: Command & { kind: 'accounts' | 'transfers' }): boolean {
  const first = command.events[0];
  if (command.imported !== undefined || first === undefined) return command.imported ?? false;
  return has(first, command.kind === 'accounts' ? AccountBit.imported : Flag.imported);
}

/** Packs the command into a sub-batch of a log entry. */
export function packCommand(command: Command): Uint32Array {
  if (command.kind === 'expire') {
    const items = new Uint32Array(command.timestamps.length * EXPIRE_ITEM_WORDS);
    command.timestamps.forEach((timestamp, i) => {
      putWords(items, i * EXPIRE_ITEM_WORDS, 2, timestamp);
    });
    return expireSubBatch(items);
  }
  const balances = command.balances ? SubBatchFlag.balances : 0;
  switch (command.kind) {
    case 'accounts': {
      const mode =
        (command.parts === true ? SubBatchFlag.parts : 0) |
        (command.overUnits === true ? SubBatchFlag.overUnits : 0);
      const flags = balances | mode | (importedOf(command) ? SubBatchFlag.imported : 0);
      return createAccountsSubBatch(packAccounts(command.events), command.events.length, flags);
    }
    case 'transfers': {
      const mode = command.overUnits === true ? SubBatchFlag.overUnits : 0;
      const flags = balances | mode | (importedOf(command) ? SubBatchFlag.imported : 0);
      return createTransfersSubBatch(packTransfers(command.events), command.events.length, flags);
    }
    case 'decide': {
      const items = command.items.map((item) => ({
        ...sequenceWords(item.sequence),
        kind: item.kind,
        record: packTransfers([item.record]),
      }));
      const { sequenceLo, sequenceHi } = sequenceWords(command.finished);
      const { homeUnit, epoch } = command;
      return decideSubBatch(homeUnit, sequenceLo, sequenceHi, items, balances, epoch);
    }
    case 'complete': {
      const items = command.items.map(({ sequence, booked, ...item }) => ({
        ...sequenceWords(sequence),
        ...item,
        ...(booked === undefined ? {} : { amount: idWords(booked) }),
      }));
      return completeSubBatch(command.farUnit, items, balances);
    }
  }
}

function sequenceWords(sequence: bigint): { sequenceLo: number; sequenceHi: number } {
  return { sequenceLo: Number(sequence & 0xffff_ffffn), sequenceHi: Number(sequence >> 32n) };
}

/** Returns the results of one sub-batch. */
export function unpackResults({ words, subBatches }: EntryResults, subBatch: number): Result[] {
  const { offset, count, stride } = subBatches[subBatch]!;
  return Array.from({ length: count }, (_, i) => {
    const at = offset + i * stride;
    const flags = words[at + ResultWord.flags]!;
    const wide = stride === RESULT_WITH_BALANCES_WORDS;
    const debitAt = at + RESULT_WORDS;
    const plain = {
      status: words[at + ResultWord.status]!,
      timestamp: getWords(words, at + ResultWord.timestamp, 2),
      unit: words[at + ResultWord.unit]!,
      sequence: getWords(words, at + ResultWord.sequence, 2),
      debit: wide && flags & ResultFlag.debitBalances ? balancesAt(words, debitAt) : null,
      credit:
        wide && flags & ResultFlag.creditBalances
          ? balancesAt(words, debitAt + BALANCES_WORDS)
          : null,
    };
    if ((flags & ResultFlag.amount) === 0) return plain;
    const booked = getWords(words, at + ResultWord.amount, 4);
    return { ...plain, timestamp: 0n, unit: 0, sequence: 0n, booked };
  });
}

function balancesAt(words: Uint32Array, at: number): Balances {
  const column = (n: number) => getWords(words, at + n * 4, 4);
  return [column(0), column(1), column(2), column(3)];
}
