import { TAKES_NO_DEBITS } from '../../../ledger/block.ts';
import { codeOf, flagsOf, hasFlag, isPending } from '../../../ledger/fields.ts';
import { AccountWord, TransferRowWord, TransferWord } from '../../../ledger/layout.ts';
import { limitToRest } from '../../../ledger/u128.ts';
import { NS_PER_SECOND } from '../../../proto/time.ts';
import { u64At } from '../words.ts';
import { AccountTag, TransferTag } from './fields.ts';
import { writeNote } from './note.ts';
import type { ProtoWriter } from './writer.ts';

/**
 * Maximum size of an encoded `Account`. With tag and length, a u128 takes up to 18 bytes, a u64 9,
 * a u32 6 and a u16 4.
 */
export const ACCOUNT_BYTES_MAX = 3 + 7 * 18 + 2 * 9 + 2 * 6 + 2 * 4;
export const TRANSFER_BYTES_MAX = 3 + 6 * 18 + 3 * 9 + 3 * 6 + 3 * 4;
export const BALANCES_BYTES_MAX = 2 + 4 * 18;

const AVAILABLE = new Uint32Array(4);

/** Writes the packed account record at `base` as a protobuf `Account`. */
export function writeAccount(
  writer: ProtoWriter,
  tag: number,
  words: Uint32Array,
  base: number,
  withAvailable = true,
): void {
  const start = writer.open(tag);
  writer.u128(AccountTag.id, words, base + AccountWord.id);
  writer.u128(AccountTag.debitsPending, words, base + AccountWord.debitsPending);
  writer.u128(AccountTag.debitsPosted, words, base + AccountWord.debitsPosted);
  writer.u128(AccountTag.creditsPending, words, base + AccountWord.creditsPending);
  writer.u128(AccountTag.creditsPosted, words, base + AccountWord.creditsPosted);
  writer.u128(AccountTag.userData128, words, base + AccountWord.userData128);
  writer.fixed64(AccountTag.userData64, words, base + AccountWord.userData64);
  writer.uint32(AccountTag.userData32, words[base + AccountWord.userData32]!);
  writer.uint32(AccountTag.ledger, words[base + AccountWord.ledger]!);
  writer.uint32(AccountTag.code, codeOf(words, base));
  writer.uint32(AccountTag.flags, flagsOf(words, base));
  writer.fixed64(AccountTag.timestamp, words, base + AccountWord.timestamp);
  if (withAvailable && !hasFlag(words, base, TAKES_NO_DEBITS))
    writeAvailable(writer, AccountTag.available, words, base + AccountWord.debitsPending);
  writer.close(start);
}

/**
 * Writes the available balance (posted credits less pending and posted debits, at least 0) of the 4
 * balances at `base`.
 */
export function writeAvailable(
  writer: ProtoWriter,
  tag: number,
  words: Uint32Array,
  base: number,
): void {
  limitToRest(AVAILABLE.fill(0xffff_ffff), words, base + 12, base + 4, base);
  writer.u128(tag, AVAILABLE, 0);
}

/**
 * Writes the packed transfer row at `base` as a protobuf `Transfer`. It takes at most
 * TRANSFER_BYTES_MAX plus the size of the packed `note`.
 */
export function writeTransfer(
  writer: ProtoWriter,
  tag: number,
  words: Uint32Array,
  base: number,
  note?: Uint32Array | null,
): void {
  const start = writer.open(tag);
  writer.u128(TransferTag.id, words, base + TransferWord.id);
  writer.u128(TransferTag.debitAccountId, words, base + TransferWord.debitAccountId);
  writer.u128(TransferTag.creditAccountId, words, base + TransferWord.creditAccountId);
  writer.u128(TransferTag.amount, words, base + TransferWord.amount);
  writer.u128(TransferTag.pendingId, words, base + TransferWord.pendingId);
  writer.u128(TransferTag.userData128, words, base + TransferWord.userData128);
  writer.fixed64(TransferTag.userData64, words, base + TransferWord.userData64);
  writer.uint32(TransferTag.userData32, words[base + TransferWord.userData32]!);
  writer.uint32(TransferTag.timeout, words[base + TransferWord.timeout]!);
  writer.uint32(TransferTag.ledger, words[base + TransferWord.ledger]!);
  writer.uint32(TransferTag.code, codeOf(words, base));
  writer.uint32(TransferTag.flags, flagsOf(words, base));
  writer.fixed64(TransferTag.timestamp, words, base + TransferWord.timestamp);
  writer.uint32(TransferTag.pendingState, words[base + TransferRowWord.pendingState]!);
  writeExpiry(writer, words, base);
  if (note != null) writeNote(writer, note);
  writer.close(start);
}

function writeExpiry(writer: ProtoWriter, words: Uint32Array, base: number): void {
  const timeout = words[base + TransferWord.timeout]!;
  if (timeout === 0 || !isPending(words, base)) return;
  const booked = u64At(words, base + TransferWord.timestamp);
  const expires = booked + BigInt(timeout) * NS_PER_SECOND;
  const lo = Number(expires & 0xffff_ffffn);
  const hi = Number((expires >> 32n) & 0xffff_ffffn);
  writer.fixed64(TransferTag.expiresTimestamp, Uint32Array.of(lo, hi), 0);
}

/**
 * Writes the 4 packed u128 balances at `base` (debits and credits, each pending and posted) as a
 * nested message.
 */
export function writeBalances(
  writer: ProtoWriter,
  tag: number,
  words: Uint32Array,
  base: number,
): void {
  const start = writer.open(tag);
  writer.u128(0x0a, words, base);
  writer.u128(0x12, words, base + 4);
  writer.u128(0x1a, words, base + 8);
  writer.u128(0x22, words, base + 12);
  writer.close(start);
}
