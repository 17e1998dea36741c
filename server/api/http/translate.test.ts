import { create, type DescMessage, fromBinary, toBinary } from '@bufbuild/protobuf';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  CloseDayRequestSchema,
  DrawRequestSchema,
  OpenLoanRequestSchema,
} from '../../../proto/evenkeel/v1/bank_pb.ts';
import {
  CreateTransfersRequestSchema,
  CreateTransfersResponseSchema,
  LookupTransfersResponseSchema,
  NoteSchema,
  PendingState,
  QueryTransfersRequestSchema,
  QueryTransfersResponseSchema,
  TransferSchema,
  TransferStatus,
} from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { decodeCreateTransfers } from '../../core/codec/requests.ts';
import { CALLS } from './calls.ts';
import { openApiDocument } from './openapi.ts';
import { jsonToProto } from './request.ts';
import { protoToJson } from './response.ts';
import { misfitsOf } from './testing/document.ts';

const read = <Schema extends DescMessage>(schema: Schema, json: string) =>
  fromBinary(schema, jsonToProto(schema, Buffer.from(json)));
const transfers = (fields: string | Buffer) =>
  jsonToProto(
    CreateTransfersRequestSchema,
    Buffer.concat(
      ['{"transfers": [{"amount": "1"}, {', fields, '}]}'].map((part) => Buffer.from(part)),
    ),
  );

describe('a request', () => {
  it('has numbers as digits, ids also in hex, and names in either case', () => {
    const json = `{"id": "0x1${'0'.repeat(16)}", "debit_account_id": "258", "amount": "1250",
      "userData64": "18446744073709551615", "user_data_32": 4294967295, "flags": 2}`;
    expect(read(TransferSchema, json)).toMatchObject({
      id: Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0, 0),
      debitAccountId: Uint8Array.of(1, 2),
      amount: Uint8Array.of(0x04, 0xe2),
      userData64: 2n ** 64n - 1n,
      userData32: 2 ** 32 - 1,
      flags: 2,
    });
  });

  it("has the bank's numbers in the same forms", () => {
    const draw = read(
      DrawRequestSchema,
      '{"ledger": 1, "borrower": "0xff", "id": "7", "amount": "0"}',
    );
    expect(draw).toMatchObject({ borrower: '255', id: '7', amount: '0' });
    expect(() => read(DrawRequestSchema, '{"amount": 12.5}')).toThrow('amount: a JSON number');
    expect(() => read(DrawRequestSchema, '{"ledger": 1}')).toThrow('borrower: missing');
    expect(() => read(CloseDayRequestSchema, '{"ledger": 1}')).toThrow('day: missing');
    expect(() => read(OpenLoanRequestSchema, '{"id": "1"}')).toThrow('id: this call needs no id');
  });

  it('keeps a post of "0" apart from a post without an amount', () => {
    expect(decodeCreateTransfers(transfers('"flags": 4, "amount": "0"')).count).toBe(2);
    expect(() => decodeCreateTransfers(transfers('"flags": 4'))).toThrow('[1].amount: not given');
  });

  it.each([
    ['a plain transfer', 0, false],
    ['a hold', 2, false],
    ['a sweep', 16, false],
    ['a sweep that closes', 2 + 16 + 64, false],
    ['a void', 8, true],
    ['a closing transfer', 2 + 64, true],
    ['a block', 2 + 1024, true],
  ])('without an amount, as %s', (_, flags, isTaken) => {
    const send = expect(() => transfers(`"flags": ${flags}`));
    (isTaken ? send.not : send).toThrow('transfers[1].amount: not given');
  });

  it('keeps a condition of 0 apart from none', () => {
    const query = read(QueryTransfersRequestSchema, '{"userData32": 0, "pendingState": "posted"}');
    expect(query.ifUserData32).toEqual({ case: 'userData32', value: 0 });
    expect(query.ifCode.case).toBeUndefined();
    expect(query.pendingState).toBe(PendingState.POSTED);
  });

  it.each([
    ['"amount": 1250', 'amount: a JSON number'],
    ['"id": 1', 'id: a JSON number'],
    ['"timestamp": 1e3', 'timestamp: a JSON number'],
    ['"amount": "12.50"', 'amount: a fraction'],
    ['"amount": "-1"', 'amount: must be a string of digits'],
    ['"amount": "0x10"', 'amount: must be a string of digits'],
    ['"amount": ""', 'amount: must be a string of digits'],
    ['"amount": "1\\n"', 'amount: must be a string of digits'],
    ['"amount": null', 'amount: null'],
    [`"amount": "${2n ** 128n}"`, 'amount: must be from 0 to 2^128-1'],
    [`"userData64": "${2n ** 64n}"`, 'userData64: must be from 0 to 2^64-1'],
    ['"code": 1.0000000000000000001', 'code: must be a JSON number'],
    ['"code": "1"', 'code: must be a JSON number'],
    ['"code": -1', 'code: must be from 0'],
    ['"ledger": 4294967296', 'ledger: must be from 0'],
    ['"amout": "1"', 'amout: unknown field; Transfer has id, debitAccountId'],
    ['"\\u001b[2J": 1', '?: unknown field'],
    ['"amount": "1", "\\u0061mount": "2"', 'amount: given twice'],
    ['"pendingId": "1", "pending_id": "1"', 'pending_id: given twice'],
    ['"pendingState": 1', 'pendingState: must be one of "none", "pending"'],
    ['"note": []', 'note: must be a JSON object'],
    ['"note": {"text": "secret\\ud800"}', 'note.text: not UTF-8, or has a lone surrogate'],
    [Buffer.from('"note": {"text": "secret\xe9"}', 'latin1'), 'note.text: not UTF-8'],
    [Buffer.from('"note": {"text": "\xe9\\udc00"}', 'latin1'), 'note.text: not UTF-8'],
    ['"note": {"metadata": {"secret": "", "secret": ""}}', 'note.metadata[1]: this key is given'],
    ['"note": {"metadata": {"secret": 1}}', 'note.metadata[0]: a JSON number'],
  ])('is refused for %s', (fields, why) => {
    expect(() => transfers(fields)).toThrow(`transfers[1].${why}`);
    expect(() => transfers(fields)).not.toThrow('secret');
  });

  it.each(['', 'secret', '{"a": secret}', '{} {}', '[]', '['.repeat(100_000)])(
    'is refused if it is no JSON object, without a quotation (%#)',
    (body) => {
      expect(() => read(TransferSchema, body)).toThrow(/^the body: (?!.*secret)/);
    },
  );

  it('may have one string as long as a body', () => {
    const text = '\\"'.repeat(500_000);
    expect(read(NoteSchema, `{"text": "${text}"}`).text).toHaveLength(500_000);
  });

  it('is translated or refused as invalid, whatever its values', async () => {
    const names = TransferSchema.fields.map(({ jsonName }) => jsonName);
    const objects = fc.dictionary(fc.constantFrom(...names), fc.jsonValue(), { maxKeys: 2 });
    const property = fc.property(objects, (object) => {
      try {
        read(TransferSchema, JSON.stringify(object));
      } catch (error) {
        expect(error).toMatchObject({ code: 'invalid_request' });
      }
    });
    await fc.assert(property, { seed: 1, numRuns: 200 });
  });
});

describe('a response', () => {
  it('names statuses, also those of a newer server, and says which are successes', () => {
    const { CREATED, EXISTS, EXCEEDS_CREDITS } = TransferStatus;
    const statuses = [CREATED, EXISTS, EXCEEDS_CREDITS, 999 as TransferStatus];
    const schema = CreateTransfersResponseSchema;
    const results = statuses.map((status) => ({ status, timestamp: 2n ** 62n }));
    const timestamp = '4611686018427387904';
    expect(JSON.parse(protoToJson(schema, toBinary(schema, create(schema, { results }))))).toEqual({
      results: [
        { status: 'created', timestamp, ok: true },
        { status: 'exists', timestamp, ok: true },
        { status: 'exceeds_credits', timestamp, ok: false },
        { status: 'status_999', timestamp, ok: false },
      ],
    });
  });

  it.each([...CALLS])(
    'of %s fits the OpenAPI document when no field is set',
    (path, { output }) => {
      const hollow = (schema: DescMessage): Record<string, unknown> =>
        Object.fromEntries(
          schema.fields.flatMap(({ localName, message, fieldKind, oneof }) => {
            if (message === undefined || oneof !== undefined) return [];
            return [[localName, fieldKind === 'list' ? [hollow(message)] : hollow(message)]];
          }),
        );
      const json = protoToJson(output, toBinary(output, create(output, hollow(output))));
      expect(misfitsOf(path, 200, JSON.parse(json))).toEqual([]);
    },
  );

  it("keeps users' text as it is, and only the fields that a note has", () => {
    const note =
      '{"text":"\ufeff=1+1 <script> 房租\\n\\u001b","metadata":{"__proto__":"","k":"v"}}';
    const bytes = jsonToProto(TransferSchema, Buffer.from(`{"amount": "1", "note": ${note}}`));
    expect(protoToJson(TransferSchema, bytes)).toContain(`"note":${note}`);
  });

  it('has transfers and page tokens that a request takes back', () => {
    const schema = LookupTransfersResponseSchema;
    const id = new Uint8Array(16).fill(0xab);
    const held = { id, amount: id, pendingState: PendingState.PENDING, expiresTimestamp: 5n };
    const json = protoToJson(schema, toBinary(schema, create(schema, { transfers: [held] })));
    const digits = `${BigInt(`0x${'ab'.repeat(16)}`)}`;
    expect(JSON.parse(json).transfers).toMatchObject([
      { id: digits, amount: digits, pendingId: '0' },
    ]);
    const again = jsonToProto(CreateTransfersRequestSchema, Buffer.from(json));
    expect(decodeCreateTransfers(again).records[0]).toBe(0xabababab);

    const pages = QueryTransfersResponseSchema;
    const nextPageToken = Uint8Array.of(0, 0xff, 0xfe, 7);
    const page = JSON.parse(protoToJson(pages, toBinary(pages, create(pages, { nextPageToken }))));
    const next = read(QueryTransfersRequestSchema, `{"pageToken": "${page.nextPageToken}"}`);
    expect(next.pageToken).toEqual(nextPageToken);
  });
});

it('the OpenAPI document has every call with its comment, and no dangling reference', () => {
  const text = JSON.stringify(openApiDocument('1.0.0'));
  const { paths, components } = JSON.parse(text);
  expect(Object.keys(paths)).toEqual([...CALLS.keys()]);
  expect(Object.keys(paths)).not.toContain('/v1/Ledger/WatchEvents');
  expect(paths['/v1/Ledger/CreateTransfers'].post.description).toMatch(
    /^Books 1 to.*Roles: writer/s,
  );
  const { amount, flags } = components.schemas.TransferInput.properties;
  expect(amount).toMatchObject({
    type: 'string',
    description: expect.stringContaining('smallest'),
  });
  expect(flags.description).toContain('`pending` = 2: Reserve the amount');
  const references = [...text.matchAll(/"#\/components\/(\w+)\/(\w+)"/g)];
  expect(references.filter(([, group, name]) => !(name! in components[group!]))).toEqual([]);
});
