import { hash } from 'node:crypto';
import { ACCOUNT_ROW_WORDS, TransferRowWord } from '../../../ledger/layout.ts';
import { noteEnd, referenceOf } from '../../../ledger/note.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { NOTE_KEY_WORDS } from '../../core/books/notes.ts';
import { sideOf } from '../../core/books/row.ts';
import { TIMESTAMP_MAX } from '../../core/reads/source.ts';
import { concat, u64At } from '../../core/words.ts';
import { closing } from '../file/closing.ts';
import { AuditReader } from '../read/audit-reader.ts';
import { BooksReader } from '../read/reader.ts';
import { SnapshotReader } from '../snapshot/reader.ts';

const EVER = { fromTimestamp: 0n, toTimestamp: TIMESTAMP_MAX, limit: 99_999, reversed: false };

export type Questions = Record<string, (reader: BooksReader) => unknown>;

/**
 * Gives all that a server may ask of these sound books: at a start, for clients, and for others.
 */
export function questionsAbout(file: string): Questions {
  const sound = new BooksReader(file);
  const rows = sound.scan({ ...EVER, source: { kind: 'all' } });
  const times = concat(rows.map((row) => row.slice(TransferRowWord.rowTimestamp).slice(0, 2)));
  const ids = concat([sound.idsAfter(null, EVER.limit), Uint32Array.of(9, 9, 9, 9)]);
  const accounts = concat([...sound.image().accounts]);
  const some = [0, 1, 2, 3, accounts.length / ACCOUNT_ROW_WORDS - 1];
  const idOf = (handle: number) => accounts.subarray(handle * ACCOUNT_ROW_WORDS).slice(0, 4);
  const packed = sound.notes.between(0, 2 ** 40, EVER.limit);
  const notes: Uint32Array[] = [];
  for (let at = 0; at < packed.length; at = noteEnd(packed, at)) notes.push(packed.subarray(at));
  const references = notes.map((note) => referenceOf(note, 0)).filter(({ length }) => length > 0);
  const base = { row: sound.archive.row, event: sound.archive.base?.eventCount ?? 0 };
  sound.close();
  return {
    start: (reader) => {
      const image = reader.image();
      return [
        { ...image, accounts: [...image.accounts], timeouts: [...image.timeouts] },
        reader.notes.erasedIndex(),
      ];
    },
    ids: (reader) => reader.idsAfter(null, EVER.limit),
    'look-ups': (reader) => reader.lookUp(ids),
    rows: (reader) => reader.rowsAt(times),
    'requested amounts': (reader) => reader.requestedAt(times),
    scan: (reader) => reader.scan({ ...EVER, source: { kind: 'all' }, reversed: true }),
    holds: (reader) => reader.scan({ ...EVER, source: { kind: 'pending' } }),
    'user data': (reader) =>
      reader.scan({ ...EVER, source: { kind: 'userData', bits: 32, value: 1n } }),
    statements: (reader) =>
      some.map(idOf).map((accountId) => {
        const newest = rows.findLast((row) => sideOf(row, accountId) !== null);
        const newestRowTimestamp = newest ? u64At(newest, TransferRowWord.rowTimestamp) : 0n;
        return reader.accountTransfers({ ...EVER, accountId, newestRowTimestamp });
      }),
    balances: (reader) =>
      some.map((handle) =>
        [base.row, EVER.toTimestamp].map((time) => reader.balancesAt(handle, time)),
      ),
    notes: (reader) => reader.notes.at(concat(notes.map((note) => note.slice(0, NOTE_KEY_WORDS)))),
    references: (reader) =>
      references.map((reference) => reader.notes.withReference({ ...EVER, reference })),
    erasures: (reader) => reader.notes.erasuresAfter(0, EVER.limit),
    'audit log': (reader) =>
      closing(new AuditReader(reader.file), (audit) => [
        audit.read(base, 4_096),
        some.map((handle) => audit.handleOf(toBigInt(idOf(handle), 0))),
      ]),
    snapshot: (reader) =>
      closing(new SnapshotReader(reader.file, null, null), (copy) => [
        copy.offer,
        ...copy.chunks(),
      ]),
  };
}

/** Gives a hash of each answer, or the error that came instead. */
export function ask(file: string, questions: Questions): Record<string, string | Error> {
  const answerTo = (question: Questions[string]): string | Error => {
    try {
      return hash('md5', JSON.stringify(closing(new BooksReader(file), question), asText));
    } catch (error) {
      return error as Error;
    }
  };
  return Object.fromEntries(Object.entries(questions).map(([name, one]) => [name, answerTo(one)]));
}

function asText(_key: string, value: unknown): unknown {
  if (ArrayBuffer.isView(value)) return hash('md5', value as Uint8Array);
  return typeof value === 'bigint' ? String(value) : value;
}
