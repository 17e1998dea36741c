import { BLOCKING } from '../../../ledger/block.ts';
import {
  AccountWord,
  EVENTS_PER_REQUEST_MAX,
  RECORD_WORDS,
  TransferFlag,
  TransferWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import {
  AccountSchema,
  CreateAccountsRequestSchema,
  CreateTransfersRequestSchema,
  LookupAccountsRequestSchema,
  LookupTransfersRequestSchema,
  TransferSchema,
} from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { TRACEPARENT_CHARS } from '../../../proto/trailers.ts';
import { Slab } from '../gateway/slab.ts';
import { NOTED_REQUEST_BYTES_MAX, NOTED_ROWS_MAX } from '../limits.ts';
import { AccountTag, TransferTag } from './fields.ts';
import { fieldsOf, type MessageFields } from './messages.ts';
import { NotePacker } from './note.ts';
import { FIRST_HINT, invalid, ProtoReader, SET_BY_LEDGER } from './reader.ts';

/**
 * Hand-written decoders for create and look-up requests. They read protobuf straight into packed
 * u32 words, without an object or BigInt per event, and throw only EvenkeelError 'invalid_request',
 * whatever the bytes.
 */

export interface DecodedTransfers {
  /**
   * The packed transfers, of RECORD_WORDS each, followed by their packed remittance information, if
   * any.
   */
  readonly records: Uint32Array;
  readonly count: number;
  readonly balances: boolean;
  /** Whether the response may overtake the responses to earlier messages of the stream. */
  readonly anyOrder: boolean;
  /**
   * Whether the client has combined independent single transfers into this message, to save
   * overhead. Each transfer then counts as if it had been sent on the stream in a message of its
   * own.
   */
  readonly isBundle: boolean;
  /**
   * The W3C `traceparent` of each transfer, in order. They are not validated, and may be fewer than
   * the transfers.
   */
  readonly traceparents: readonly string[];
}

export interface DecodedAccounts {
  /** The packed accounts, of RECORD_WORDS each. */
  readonly records: Uint32Array;
  readonly count: number;
}

export interface DecodedIds {
  /** The ids, of 4 u32 words each. */
  readonly ids: Uint32Array;
  readonly count: number;
  readonly consistent: boolean;
  readonly notes: boolean;
}

const CREATE_TRANSFERS = withoutHints(fieldsOf(CreateTransfersRequestSchema));
const CREATE_ACCOUNTS = fieldsOf(CreateAccountsRequestSchema);
const LOOKUPS = {
  accounts: fieldsOf(LookupAccountsRequestSchema),
  transfers: fieldsOf(LookupTransfersRequestSchema),
};
const ACCOUNT = fieldsOf(AccountSchema);
const TRANSFER = fieldsOf(TransferSchema);
const TRANSFER_WIRE_TYPES = TRANSFER.wireTypes
  .with(TransferTag.pendingState >>> 3, SET_BY_LEDGER)
  .with(TransferTag.expiresTimestamp >>> 3, SET_BY_LEDGER);

const EVENTS_TAG = 0x0a;
const BALANCES_TAG = 0x10;
const ANY_ORDER_TAG = 0x18;
const BUNDLE_TAG = 0x20;
const TRACEPARENT_TAG = (FIRST_HINT << 3) | 2;
const CONSISTENT_TAG = 0x10;
const NOTES_TAG = 0x18;
const TRANSFERS_FLAGS: readonly number[] = [BALANCES_TAG, ANY_ORDER_TAG, BUNDLE_TAG];
/**
 * A reserved transfer flag, which makes the ledger refuse the transfer. The decoder sets it if a
 * client flags a transfer as having remittance information (`noted`) but sends none.
 */
const RESERVED_FLAG = 1 << 15;

const packer = new NotePacker();

export function decodeCreateTransfers(
  bytes: Uint8Array,
  slab = new Slab(),
  isStream = false,
): DecodedTransfers {
  const reader = new ProtoReader(bytes, CREATE_TRANSFERS.names);
  const count = countEvents(reader, 'transfers', TRANSFERS_FLAGS, CREATE_TRANSFERS.wireTypes);
  const records = slab.take(count * RECORD_WORDS);
  let balances = false;
  let anyOrder = false;
  let isBundle = false;
  const traceparents: string[] = [];
  packer.length = 0;
  let index = 0;
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag !== EVENTS_TAG) {
      if (tag === BALANCES_TAG) balances = reader.bool();
      else if (tag === ANY_ORDER_TAG) anyOrder = reader.bool();
      else if (tag === BUNDLE_TAG) isBundle = reader.bool();
      else if (tag === TRACEPARENT_TAG && traceparents.length < count)
        traceparents.push(readTraceparent(reader));
      else reader.skipUnknown(CREATE_TRANSFERS.wireTypes);
      continue;
    }
    reader.enterElement('transfers', index, TRANSFER.names);
    readTransfer(reader, records, index * RECORD_WORDS);
    reader.leaveElement(CREATE_TRANSFERS.names);
    index += 1;
  }
  const decoded = { records, count, balances, anyOrder, isBundle, traceparents };
  if (packer.length === 0) return decoded;
  const words = records.length + packer.length;
  // Independent transfers on a stream are exempt, because they are later split into requests that
  // fit.
  if (words * WORD_BYTES > NOTED_REQUEST_BYTES_MAX && !(isBundle && isStream)) {
    throw invalid(
      `transfers: ${count} take ${words * WORD_BYTES} bytes with their notes, at most ${NOTED_REQUEST_BYTES_MAX}; send fewer in each request: 750 always fit`,
    );
  }
  return { ...decoded, records: packer.appendTo(records, slab.take(words)) };
}

/**
 * Protobuf fields numbered from FIRST_HINT are optional hints, which a server may ignore. Returns
 * the message's field table without their wire types, so that the decoder skips a hint of the wrong
 * wire type instead of refusing the request.
 */
function withoutHints({ names, wireTypes }: MessageFields): MessageFields {
  const own = wireTypes.slice(0, FIRST_HINT);
  return { names, wireTypes: own.slice(0, own.findLastIndex((type) => type !== undefined) + 1) };
}

function readTraceparent(reader: ProtoReader): string {
  const end = reader.length();
  const text = reader.bytes.subarray(reader.pos, end);
  reader.pos = end;
  return text.length === TRACEPARENT_CHARS
    ? (Reflect.apply(String.fromCharCode, null, text) as string)
    : '';
}

export function decodeCreateAccounts(bytes: Uint8Array): DecodedAccounts {
  const reader = new ProtoReader(bytes, CREATE_ACCOUNTS.names);
  const count = countEvents(reader, 'accounts', [], CREATE_ACCOUNTS.wireTypes);
  const records = new Uint32Array(count * RECORD_WORDS);
  for (let index = 0; index < count; index += 1) {
    reader.skipTo(EVENTS_TAG, CREATE_ACCOUNTS.wireTypes);
    reader.enterElement('accounts', index, ACCOUNT.names);
    readAccount(reader, records, index * RECORD_WORDS);
    reader.leaveElement(CREATE_ACCOUNTS.names);
  }
  return { records, count };
}

/**
 * Decodes a LookupTransfersRequest: the ids, and whether a consistent snapshot and remittance
 * information are wanted.
 */
export function decodeTransferLookup(bytes: Uint8Array): DecodedIds {
  return decodeLookup(bytes, 'transfers');
}

export function decodeLookup(bytes: Uint8Array, of: keyof typeof LOOKUPS = 'accounts'): DecodedIds {
  const { names, wireTypes } = LOOKUPS[of];
  const reader = new ProtoReader(bytes, names);
  const flags = of === 'transfers' ? [CONSISTENT_TAG, NOTES_TAG] : [CONSISTENT_TAG];
  const count = countEvents(reader, 'ids', flags, wireTypes);
  const ids = new Uint32Array(count * 4);
  let consistent = false;
  let notes = false;
  let index = 0;
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === EVENTS_TAG) {
      reader.u128(ids, index * 4);
      index += 1;
    } else if (tag === CONSISTENT_TAG) consistent = reader.bool();
    else if (tag === NOTES_TAG) notes = reader.bool();
    else reader.skipUnknown(wireTypes);
  }
  if (notes && count > NOTED_ROWS_MAX) {
    throw invalid(
      `ids: ${count}, at most ${NOTED_ROWS_MAX} with notes; ask for the others in further calls`,
    );
  }
  return { ids, count, consistent, notes };
}

/**
 * First decoding pass: counts the elements of the repeated field 1, so that their records can be
 * allocated at once, validates all top-level tags, and rewinds the reader. `flags` are the tags of
 * varint fields allowed between the elements.
 */
function countEvents(
  reader: ProtoReader,
  list: string,
  flags: readonly number[],
  wireTypes: readonly number[],
): number {
  let count = 0;
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === EVENTS_TAG) {
      reader.pos = reader.length();
      count += 1;
    } else if (flags.includes(tag)) {
      reader.varint();
    } else {
      reader.skipUnknown(wireTypes);
    }
  }
  if (count === 0) throw invalid(`${list}: none, at least 1`);
  if (count > EVENTS_PER_REQUEST_MAX) {
    throw invalid(`${list}: ${count}, at most ${EVENTS_PER_REQUEST_MAX}`);
  }
  reader.pos = 0;
  return count;
}

/**
 * The error text for posting a pending transfer without an amount. Treated as 0, it would release
 * the whole hold, which can't be captured again.
 */
const POST_WITHOUT_AMOUNT =
  'not given; a post must say how much: 2^128-1 for all that is reserved, or less; to post nothing, send 0 as one zero byte, or void the transfer';

function readTransfer(reader: ProtoReader, records: Uint32Array, base: number): void {
  let code = 0;
  let flags = 0;
  let hasAmount = false;
  let hasNote = false;
  while (reader.pos < reader.end) {
    switch (reader.tag()) {
      case TransferTag.id:
        reader.u128(records, base + TransferWord.id);
        break;
      case TransferTag.debitAccountId:
        reader.u128(records, base + TransferWord.debitAccountId);
        break;
      case TransferTag.creditAccountId:
        reader.u128(records, base + TransferWord.creditAccountId);
        break;
      case TransferTag.amount:
        reader.u128(records, base + TransferWord.amount);
        hasAmount = true;
        break;
      case TransferTag.pendingId:
        reader.u128(records, base + TransferWord.pendingId);
        break;
      case TransferTag.userData128:
        reader.u128(records, base + TransferWord.userData128);
        break;
      case TransferTag.userData64:
        reader.fixed64(records, base + TransferWord.userData64);
        break;
      case TransferTag.userData32:
        records[base + TransferWord.userData32] = reader.varint();
        break;
      case TransferTag.timeout:
        records[base + TransferWord.timeout] = reader.varint();
        break;
      case TransferTag.ledger:
        records[base + TransferWord.ledger] = reader.varint();
        break;
      case TransferTag.code:
        code = reader.uint16();
        break;
      case TransferTag.flags:
        flags = reader.uint16();
        break;
      case TransferTag.timestamp:
        reader.fixed64(records, base + TransferWord.timestamp);
        break;
      case TransferTag.note:
        if (hasNote) reader.fail('given twice; send one note');
        hasNote = packer.read(reader, TRANSFER.names);
        break;
      default:
        reader.skipUnknown(TRANSFER_WIRE_TYPES);
    }
  }
  if (!hasAmount && (flags & TransferFlag.postPendingTransfer) !== 0) {
    reader.failField(TransferTag.amount >>> 3, POST_WITHOUT_AMOUNT);
  }
  const isBlock = (flags & BLOCKING) !== 0 && (flags & TransferFlag.pending) !== 0;
  if (isBlock && !(hasNote && packer.hasText(reader))) {
    reader.failField(TransferTag.note >>> 3, 'a block needs its reason; give it as note.text');
  }
  if (hasNote) flags |= TransferFlag.noted;
  else if ((flags & TransferFlag.noted) !== 0)
    flags = (flags & ~TransferFlag.noted) | RESERVED_FLAG;
  records[base + TransferWord.codeAndFlags] = code | (flags << 16);
}

function readAccount(reader: ProtoReader, records: Uint32Array, base: number): void {
  let code = 0;
  let flags = 0;
  while (reader.pos < reader.end) {
    switch (reader.tag()) {
      case AccountTag.id:
        reader.u128(records, base + AccountWord.id);
        break;
      case AccountTag.debitsPending:
        reader.u128(records, base + AccountWord.debitsPending);
        break;
      case AccountTag.debitsPosted:
        reader.u128(records, base + AccountWord.debitsPosted);
        break;
      case AccountTag.creditsPending:
        reader.u128(records, base + AccountWord.creditsPending);
        break;
      case AccountTag.creditsPosted:
        reader.u128(records, base + AccountWord.creditsPosted);
        break;
      case AccountTag.userData128:
        reader.u128(records, base + AccountWord.userData128);
        break;
      case AccountTag.userData64:
        reader.fixed64(records, base + AccountWord.userData64);
        break;
      case AccountTag.userData32:
        records[base + AccountWord.userData32] = reader.varint();
        break;
      case AccountTag.ledger:
        records[base + AccountWord.ledger] = reader.varint();
        break;
      case AccountTag.code:
        code = reader.uint16();
        break;
      case AccountTag.flags:
        flags = reader.uint16();
        break;
      case AccountTag.timestamp:
        reader.fixed64(records, base + AccountWord.timestamp);
        break;
      case AccountTag.available:
        // Ignored, so that a program can send an account back as it has read it.
        reader.u128(new Uint32Array(4), 0);
        break;
      default:
        reader.skipUnknown(ACCOUNT.wireTypes);
    }
  }
  records[base + AccountWord.codeAndFlags] = code | (flags << 16);
}
