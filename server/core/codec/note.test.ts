import { expect, it } from 'vitest';
import {
  RECORD_WORDS,
  TRANSFER_ROW_WORDS,
  TransferFlag,
  TransferWord,
} from '../../../ledger/layout.ts';
import {
  contentOf,
  matchesHash,
  NOTE_HEAD_WORDS,
  NoteForm,
  NoteWord,
} from '../../../ledger/note.ts';
import { Random } from '../../../ledger/testing/random.ts';
import { isNoteCharacter } from '../../../proto/note.ts';
import { field } from '../books/notes.fixture.ts';
import { splitByRoute } from '../gateway/coalescing.ts';
import { joinTransfers, RequestNotes, saltNotes } from '../gateway/noted-records.ts';
import { Slab } from '../gateway/slab.ts';
import { decodeQueryTransfers, decodeStatements } from './read-requests.ts';
import { encodeTransfers } from './read-responses.ts';
import { decodeCreateTransfers, decodeTransferLookup } from './requests.ts';
import { encode, message } from './testing/schema.ts';

const request = (notes: object[], more = {}) =>
  encode('CreateTransfersRequest', {
    transfers: notes.map((note) => ({ id: [1], note })),
    ...more,
  });
/** The second transfer has a note of these bytes. */
const raw = (...fields: Uint8Array[]) => {
  const note = field(1, Buffer.concat(fields)).subarray(1);
  return Buffer.concat([request([{}]), field(1, Buffer.concat([Buffer.of(0x82, 1), note]))]);
};
const pair = (key: string, value: string) =>
  field(5, Buffer.concat([field(1, key), field(2, value)]));
const packed = (bytes: Uint8Array) => {
  const { records, count } = decodeCreateTransfers(bytes);
  return records.slice(count * RECORD_WORDS);
};
function shown(note: Uint32Array): unknown {
  const type = message('LookupTransfersResponse');
  const bytes = encodeTransfers(new Uint32Array(TRANSFER_ROW_WORDS), [note]);
  return type.toObject(type.decode(bytes)).transfers[0].note;
}
const LARGEST = {
  reference: '𠀀'.repeat(35),
  text: '租'.repeat(140),
  partyName: 'ü'.repeat(140),
  partyAccount: 'x'.repeat(34),
  metadata: Object.fromEntries(
    Array.from('abcdefgh').map((key, i) => [key, 'v'.repeat(i === 0 ? 135 : 1)]),
  ),
  valueDay: '2024-02-29',
};

it.each([LARGEST, { text: '=1+1 <script>' }, { valueDay: '0001-01-01' }, { metadata: { a: '' } }])(
  'gives back a note as it was sent',
  (note) => expect(shown(packed(request([note])))).toEqual(note),
);

it('shows only the value day of an erased note', () => {
  const head = packed(request([LARGEST]))
    .slice(0, NOTE_HEAD_WORDS)
    .with(NoteWord.form, NoteForm.erased);
  expect(shown(head)).toEqual({ valueDay: '2024-02-29', erased: true });
});

it('packs the same content in whatever order the fields come, and whatever came before', () => {
  const fields = [field(1, 'r'), field(2, 'text'), pair('a', '2'), pair('ab', '1'), pair('é', '0')];
  const note = packed(raw(...fields));
  expect(Buffer.from(contentOf(note, 0))).toEqual(Buffer.concat(fields));
  packed(request([LARGEST]));
  const hint = Buffer.of(0xc0, 0x3e, 1);
  expect(packed(raw(hint, ...fields.toReversed()))).toEqual(note);
});

it('takes an empty note for none, and never lets the flag pass without a note', () => {
  const { noted } = TransferFlag;
  const transfers = [
    { note: {} },
    { flags: noted },
    { note: { text: 'a' } },
    { flags: noted, note: { text: 'a' } },
  ];
  const { records } = decodeCreateTransfers(encode('CreateTransfersRequest', { transfers }));
  const flags = transfers.map(
    (_, i) => records[i * RECORD_WORDS + TransferWord.codeAndFlags]! >>> 16,
  );
  expect(flags).toEqual([0, 0x8000, noted, noted]);
});

it.each<[string, Uint8Array[]]>([
  ['.reference: 36 characters, at most 35; shorten it', [field(1, '参'.repeat(36))]],
  ['.text: 141 characters, at most 140', [field(2, 'a'.repeat(141))]],
  ['.party_name: 141 characters, at most 140', [field(3, 'a'.repeat(141))]],
  ['.party_account: 35 characters, at most 34', [field(4, 'a'.repeat(35))]],
  ['.text: character 2 is U+000A; remove line breaks', [field(2, 'a\nb')]],
  ['.text: character 1 is U+001B', [field(2, '\x1b[2J')]],
  ['.text: character 1 is U+0085', [field(2, '\x85')]],
  ['.text: character 2 is U+2028', [field(2, '工\u2028')]],
  ['.text: character 1 is U+FFFF', [field(2, '\uffff')]],
  ['.text: not UTF-8', [field(2, Buffer.of(0xc0, 0xaf))]],
  ['.metadata.value: character 1 is U+0000', [pair('a', '\0')]],
  ['.metadata: a key is empty', [pair('', 'a')]],
  ['.metadata: two pairs have the same key', [pair('a', '1'), pair('b', '1'), pair('a', '2')]],
  ['.metadata: more than 8 pairs', Array.from('abcdefghi').map((key) => pair(key, '1'))],
  [': 1025 bytes of UTF-8 in all, at most 1024', [field(1, 'r'), pair('a', 'v'.repeat(1_023))]],
  ['.value_day: not a date; write it as YYYY-MM-DD', [field(6, '2026-02-29')]],
  ['.value_day: not a date', [field(6, '2026-1-31')]],
  ['.value_day: not a date', [field(6, '2026/01/31')]],
  ['.erased: set by the ledger', [Buffer.of(0x38, 1)]],
  [': unknown field 9: this server is older', [field(9, 'a')]],
])('refuses with "transfers[1].note%s"', (text, fields) => {
  expect(() => decodeCreateTransfers(raw(...fields))).toThrow(`transfers[1].note${text}`);
});

it('agrees with a strict decoder on what is UTF-8', () => {
  const random = new Random(1);
  const edges = [
    0x41, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc1, 0xc2, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xf8,
  ];
  const passes = (test: () => boolean) => {
    try {
      return test();
    } catch {
      return false;
    }
  };
  const strict = new TextDecoder('utf-8', { fatal: true });
  for (let i = 0; i < 1_000; i += 1) {
    const bytes = Buffer.from(
      Array.from({ length: 1 + random.below(4) }, (_, at) =>
        random.pick(at === 0 ? edges : edges.slice(0, 8)),
      ),
    );
    const isText = passes(() =>
      Array.from(strict.decode(bytes)).every((one) => isNoteCharacter(one.codePointAt(0)!)),
    );
    expect(
      passes(() => packed(raw(field(2, bytes))).length > 0),
      bytes.toString('hex'),
    ).toBe(isText);
  }
});

it('takes 750 of the largest notes, refuses a request beyond an entry, and splits a coalesced request of that size', () => {
  expect(decodeCreateTransfers(request(Array(750).fill(LARGEST))).count).toBe(750);
  const bundle = request(Array(900).fill(LARGEST), { bundle: true });
  expect(() => decodeCreateTransfers(bundle)).toThrow(
    /^transfers: 900 take \d+ bytes .* send fewer/,
  );
  const { records, count } = decodeCreateTransfers(bundle, new Slab(), true);
  for (let at = 0; at < count * RECORD_WORDS; at += RECORD_WORDS) records.fill(1, at + 4, at + 12);
  const parts = splitByRoute(records, count, 0, new Uint16Array(1_024).fill(1), new Slab());
  expect(parts.map((part) => part.records.byteLength <= 1 << 20)).toEqual([true, true]);
  expect(parts.flatMap(({ numbers }) => numbers)).toEqual([...Array(900).keys()]);
});

it('gives each note of joined messages a nonce of its own, from one draw, and its hash', () => {
  const singles = [{ text: 'a' }, {}, { text: 'a' }].map((note) =>
    decodeCreateTransfers(request([note])),
  );
  const records = joinTransfers(singles, new Slab());
  saltNotes(records, 3, (length) => Uint32Array.from({ length }, (_, i) => 1 + i));
  const notes = [0, 2].map((event) => new RequestNotes(records, 3).noteOf(event));
  expect(notes.map((note) => note.subarray(NoteWord.nonce, NoteWord.content).join())).toEqual([
    '1,2,3,4',
    '5,6,7,8',
  ]);
  expect(notes.map((note) => [matchesHash(note, 0), shown(note)])).toEqual(
    Array(2).fill([true, { text: 'a' }]),
  );
});

it('bounds the reads with notes', () => {
  const query = (fields: Record<string, unknown>) =>
    decodeQueryTransfers(encode('QueryTransfersRequest', fields));
  expect([0, 7, 5_000].map((limit) => query({ notes: true, limit }).limit)).toEqual([
    2_000, 7, 2_000,
  ]);
  const statements = encode('GetStatementsRequest', {
    accountIds: [[1], [2]],
    query: { notes: true },
  });
  expect(decodeStatements(statements).queries[0]!.limit).toBe(1_000);
  const ids = encode('LookupTransfersRequest', { ids: Array(2_001).fill([1]), notes: true });
  expect(() => decodeTransferLookup(ids)).toThrow('ids: 2001, at most 2000 with notes');
  expect(() => query({ reference: 'a'.repeat(36) })).toThrow('reference: 36 characters');
  expect(() => query({ reference: '' })).toThrow('reference: empty matches nothing');
});

it.each([
  ['MT84 MALT 0110 0001 2345 MTLC AST0 01S', 'MT84MALT011000012345MTLCAST001S'],
  ['MT84\u00a0MALT\u202f0110 0001 2345 MTLC AST0 01S', 'MT84MALT011000012345MTLCAST001S'],
  ['DE02 1203 0000 0000 2020 51', 'DE02 1203 0000 0000 2020 51'],
  [`${'ü'.repeat(32)} 1`, `${'ü'.repeat(32)} 1`],
])('stores the account %s as %s', (given, partyAccount) => {
  const note = { text: 'a b', partyAccount: given, metadata: { k: 'v' } };
  expect(shown(packed(request([note])))).toEqual({ ...note, partyAccount });
});

it('refuses an account that is too long without its spaces too', () => {
  const partyAccount = '12345 '.repeat(7);
  expect(() => packed(request([{ partyAccount }]))).toThrow('note.party_account: 35 characters');
});
