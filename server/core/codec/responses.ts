import {
  BALANCES_WORDS,
  RESULT_WITH_BALANCES_WORDS,
  RESULT_WORDS,
  ResultFlag,
  ResultWord,
} from '../../../ledger/layout.ts';
import { AccountStatus } from '../../../ledger/status.ts';
import { BALANCES_BYTES_MAX, writeBalances } from './records.ts';
import { ProtoWriter } from './writer.ts';

const LIST_TAG = 0x0a;
/**
 * Maximum size of an encoded result: 3 bytes of framing, 11 for the status (including any
 * `chain_exists`), and 9 for the timestamp.
 */
const RESULT_BYTES_MAX = 3 + 11 + 9;
const RESULT_WITH_BALANCES_BYTES_MAX = RESULT_BYTES_MAX + 2 * BALANCES_BYTES_MAX;
/**
 * Maximum encoded size of the sequence number by which a stream's response names the request
 * message that it answers: a tag and a 32-bit varint.
 */
const MESSAGE_BYTES_MAX = 6;
const MESSAGE_TAG = 0x10;
const MESSAGES_TAG = 0x1a;
const ResultTag = {
  status: 0x08,
  timestamp: 0x11,
  debitAccount: 0x1a,
  creditAccount: 0x22,
  chainExists: 0x28,
} as const;

/**
 * An internal result status for a member of a chain of linked transfers that a client retries
 * although it is already booked. Clients get it as `linked_event_failed` with `chain_exists` set.
 * The API layer sets it; the ledger's state machine never does.
 */
export const CHAIN_EXISTS = 0x7fff_ffff;

/** Encodes packed results, of RESULT_WORDS each, as a CreateAccountsResponse. */
export function encodeAccountResults(results: Uint32Array): Buffer {
  return encodeResults(results);
}

/**
 * Encodes packed results as a CreateTransfersResponse. Each has RESULT_WORDS, or
 * RESULT_WITH_BALANCES_WORDS if `balances` is true. `messages` has the numbers of the stream
 * messages that it answers.
 */
export function encodeTransferResults(
  results: Uint32Array,
  balances: boolean,
  messages: readonly number[] = [],
): Buffer {
  return balances ? encodeResultsWithBalances(results, messages) : encodeResults(results, messages);
}

function encodeResults(results: Uint32Array, messages: readonly number[] = []): Buffer {
  const count = results.length / RESULT_WORDS;
  const writer = new ProtoWriter(
    count * RESULT_BYTES_MAX + (messages.length + 1) * MESSAGE_BYTES_MAX,
  );
  for (let base = 0; base < results.length; base += RESULT_WORDS) {
    const start = writer.open(LIST_TAG);
    writeOutcome(writer, results, base);
    writer.close(start);
  }
  writeMessages(writer, messages);
  return writer.finish();
}

function encodeResultsWithBalances(results: Uint32Array, messages: readonly number[]): Buffer {
  const count = results.length / RESULT_WITH_BALANCES_WORDS;
  const writer = new ProtoWriter(
    count * RESULT_WITH_BALANCES_BYTES_MAX + (messages.length + 1) * MESSAGE_BYTES_MAX,
  );
  for (let base = 0; base < results.length; base += RESULT_WITH_BALANCES_WORDS) {
    const start = writer.open(LIST_TAG);
    writeOutcome(writer, results, base);
    const flags = results[base + ResultWord.flags]!;
    const debit = base + RESULT_WORDS;
    if ((flags & ResultFlag.debitBalances) !== 0) {
      writeBalances(writer, ResultTag.debitAccount, results, debit);
    }
    if ((flags & ResultFlag.creditBalances) !== 0) {
      writeBalances(writer, ResultTag.creditAccount, results, debit + BALANCES_WORDS);
    }
    writer.close(start);
  }
  writeMessages(writer, messages);
  return writer.finish();
}

function writeMessages(writer: ProtoWriter, messages: readonly number[]): void {
  if (messages.length <= 1) {
    writer.uint32(MESSAGE_TAG, (messages[0] ?? 0) >>> 0);
    return;
  }
  let bytes = 0;
  for (const message of messages) bytes += Math.ceil((32 - Math.clz32(message | 1)) / 7);
  writer.uint32(MESSAGES_TAG, bytes);
  for (const message of messages) writer.varint(message >>> 0);
}

function writeOutcome(writer: ProtoWriter, results: Uint32Array, base: number): void {
  const status = results[base + ResultWord.status]!;
  // An InternalStatus is for use between servers, and means nothing to clients.
  if (status === 0 || (status >= 0x8000_0000 && status !== AccountStatus.created)) {
    throw new Error(`codec: status ${status} is not for clients`);
  }
  const isRetry = status === CHAIN_EXISTS;
  writer.enumValue(ResultTag.status, isRetry ? AccountStatus.linked_event_failed : status);
  writer.fixed64(ResultTag.timestamp, results, base + ResultWord.timestamp);
  if (isRetry) writer.uint32(ResultTag.chainExists, 1);
}
