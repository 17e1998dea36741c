import type { DescMessage, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { assertParty } from '../../../bank/customers/current.ts';
import { formatDay, type Institution } from '../../../bank/index.ts';
import { decodeNote, type Note, noteProblem } from '../../../client/note.ts';
import { type Bank, BankStatus } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import type { Institutions } from './institutions.ts';

/** What a handler of the Bank service needs besides its request. */
export interface BankContext {
  readonly institutions: Institutions;
  /** The ledgers that the call is limited to, or all if the list contains `ALL_LEDGERS`. */
  readonly ledgers: readonly number[];
  /** Returns the institution of the request's ledger. */
  institution(): Promise<Institution>;
  /** Returns the request's transfer note, if it has one. Throws if the note is invalid. */
  note(): Note | undefined;
}

export type BankHandler<Request, Response = object> = (
  request: Request,
  context: BankContext,
) => Promise<Response>;

type Methods = typeof Bank.method;

/** A handler for each RPC of the Bank service. A response that sets no status gets `OK`. */
export type BankHandlers = {
  readonly [Name in keyof Methods]: BankHandler<
    MessageShape<Methods[Name]['input']>,
    MessageInitShape<Methods[Name]['output']>
  >;
};

const PAGE_ROWS_MAX = 100;
const U128_MAX = 2n ** 128n - 1n;

/**
 * Parses an id or an amount from decimal digits, up to 2^128 - 1. The bank library checks narrower
 * ranges.
 */
export function numberIn(field: string, text: string): bigint {
  if (text === '') throw invalid(`${field}: missing; give it as a string of digits`);
  if (!/^\d+$/.test(text)) {
    throw invalid(
      `${field}: must have only the digits 0 to 9; write amounts in minor units, such as 1250 for 12.50`,
    );
  }
  const number = BigInt(text);
  if (number > U128_MAX) throw invalid(`${field}: must be less than 2^128`);
  return number;
}

export function optionalNumberIn(field: string, text: string): bigint | undefined {
  return text === '' ? undefined : numberIn(field, text);
}

export function partyIn(field: string, text: string): bigint {
  const party = numberIn(field, text);
  assertParty(field, party);
  return party;
}

export function pageRowsIn(limit: number): number {
  if (limit > PAGE_ROWS_MAX) throw invalid(`limit: ${limit}, at most ${PAGE_ROWS_MAX}`);
  return limit || PAGE_ROWS_MAX;
}

export function statusOfWrite({ isNew }: { readonly isNew: boolean }): BankStatus {
  return isNew ? BankStatus.CREATED : BankStatus.EXISTS;
}

/**
 * Decodes a request's transfer note from the raw bytes, because the generated code would lose the
 * metadata key `__proto__`.
 */
export function noteIn(schema: DescMessage, request: Uint8Array): Note | undefined {
  const chunks: Uint8Array[] = [];
  for (const reader = new BinaryReader(request); reader.pos < reader.len;) {
    const [field, wireType] = reader.tag();
    if (field === schema.field.note!.number) chunks.push(reader.bytes());
    else reader.skip(wireType, field);
  }
  if (chunks.length === 0) return undefined;
  const bytes = Buffer.concat(chunks);
  const note = decodeNote(new BinaryReader(bytes), bytes.length);
  if (note.valueDay) throw invalid('note.value_day: the bank sets it; leave it out');
  const problem = noteProblem(note);
  if (problem === null) return note;
  const field = problem.field.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  throw invalid(`note${field && `.${field}`}: ${problem.text}`);
}

/** Formats a day for a response, in which a missing day is the empty string. */
export function dayText(day: number | null | undefined): string {
  return day === null || day === undefined ? '' : formatDay(day);
}

/** Parses `yes` or `no`. An empty text leaves the question open. */
export function answerIn(field: string, text: string): boolean | undefined {
  if (text !== '' && text !== 'yes' && text !== 'no')
    throw invalid(`${field}: must be yes or no, or be left out`);
  return text === '' ? undefined : text === 'yes';
}
