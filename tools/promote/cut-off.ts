import { EntryKind } from '../../consensus/types.ts';
import { notesOf, readEntry, type SubBatch } from '../../ledger/entry.ts';
import { codeOf, flagsOf } from '../../ledger/fields.ts';
import {
  RECORD_WORDS,
  SubBatchFlag,
  SubBatchKind,
  TransferFlag,
  TransferWord,
} from '../../ledger/layout.ts';
import {
  ERASURE_REASON_WORD,
  ERASURE_WORDS,
  ErasureReason,
  isNoted,
  NoteWord,
  noteEnd,
} from '../../ledger/note.ts';
import { EntryUnpacker } from '../../ledger/packed-entry.ts';
import { toBigInt } from '../../ledger/u128.ts';
import { readU64 } from '../../ledger/words.ts';
import type { Log } from '../../server/core/log/log.ts';
import { unpackNote } from './packed-note.ts';

const READ_BYTES = 1 << 20;

/**
 * Yields the JSON lines of cut-off.jsonl, which lists the requests that a forced failover drops.
 * `cuts` has the last Raft log index that is kept in each shard (unit). Each later command entry
 * yields an array, with a line for each account, transfer or erasure of a remittance text in it.
 * Those entries were never applied, so the ledger might have refused any of the requests.
 */
export function* cutOffLines(
  log: Log,
  cuts: readonly { readonly unit: number; readonly index: number }[],
): Generator<string[]> {
  const unpacker = new EntryUnpacker();
  for (const { unit, index: last } of cuts) {
    const stored = log.unit(unit);
    for (let from = last + 1; from <= stored.lastIndex();) {
      const entries = stored.entries(from, stored.lastIndex() + 1, READ_BYTES);
      from += entries.length;
      for (const { kind, index, payload } of entries) {
        if (kind !== EntryKind.command) continue;
        const position = { unit, index, isCommitted: index <= stored.hardState().commit };
        yield requestsIn(unpacker.wordsOf(payload)).map(
          (request) => `${JSON.stringify({ ...position, ...request })}\n`,
        );
      }
    }
  }
}

function requestsIn(words: Uint32Array): object[] {
  return readEntry(words).subBatches.flatMap((subBatch): object[] => {
    const { kind, flags, count, bodyAt } = subBatch;
    if (kind === SubBatchKind.eraseNotes) {
      return Array.from({ length: count }, (_, i) => bodyAt + i * ERASURE_WORDS)
        .filter((at) => words[at + ERASURE_REASON_WORD] === ErasureReason.requested)
        .map((at) => ({ erasure: { transferId: u128At(words, at + NoteWord.id) } }));
    }
    const offsets = Array.from({ length: count }, (_, i) => bodyAt + i * RECORD_WORDS);
    if (kind === SubBatchKind.createTransfers) return transfersAt(words, offsets, subBatch);
    const isRequested = kind === SubBatchKind.createAccounts && (flags & SubBatchFlag.parts) === 0;
    return isRequested ? offsets.map((at) => ({ account: commonAt(words, at) })) : [];
  });
}

/**
 * Decodes logged transfers in the form that the client takes: with their remittance information
 * (note), and without the flag `noted`, which only a server may set.
 */
function transfersAt(words: Uint32Array, offsets: readonly number[], subBatch: SubBatch): object[] {
  let next = notesOf(subBatch);
  return offsets.map((at) => {
    const transfer = transferAt(words, at);
    if ((subBatch.flags & SubBatchFlag.notes) === 0 || !isNoted(words, at)) return { transfer };
    const note = unpackNote(words, next);
    next = noteEnd(words, next);
    const flags = flagsOf(words, at) & ~TransferFlag.noted;
    return { transfer: { ...transfer, flags, note } };
  });
}

function transferAt(words: Uint32Array, at: number): object {
  return {
    ...commonAt(words, at),
    debitAccountId: u128At(words, at + TransferWord.debitAccountId),
    creditAccountId: u128At(words, at + TransferWord.creditAccountId),
    amount: u128At(words, at + TransferWord.amount),
    pendingId: u128At(words, at + TransferWord.pendingId),
    timeout: words[at + TransferWord.timeout],
  };
}

/** Decodes the fields that accounts and transfers have at the same offsets. */
function commonAt(words: Uint32Array, at: number): object {
  return {
    id: u128At(words, at + TransferWord.id),
    ledger: words[at + TransferWord.ledger],
    code: codeOf(words, at),
    flags: flagsOf(words, at),
    userData128: u128At(words, at + TransferWord.userData128),
    userData64: `${readU64(words, at + TransferWord.userData64)}`,
    userData32: words[at + TransferWord.userData32],
    timestamp: `${readU64(words, at + TransferWord.timestamp)}`,
  };
}

function u128At(words: Uint32Array, at: number): string {
  return `${toBigInt(words, at)}`;
}
