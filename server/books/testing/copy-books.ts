import type {
  BooksBuild,
  BooksChunk,
  BooksState,
  SnapshotCursor,
  SnapshotOffer,
} from '../../core/books/snapshot.ts';
import type { SqliteBooks } from '../storage/sqlite-books.ts';

/**
 * Transfers a snapshot as two servers do, but without a network, or resumes an earlier one. Returns
 * the number of bytes transferred.
 */
export async function copyBooks(
  source: SqliteBooks,
  target: SqliteBooks,
  partRows: number,
  done: (step: 'open' | 'kept' | 'moved') => void,
): Promise<number> {
  const build = target.build('own');
  let has = await asked<BooksState | null>((opened) => build.open(opened));
  done('open');
  for (let bytes = 0; ; ) {
    const reading = source.readSnapshot(has, partRows);
    const { state, isPart } = (await asked<SnapshotOffer | null>((opened) =>
      reading.open(opened),
    ))!;
    bytes += await move(reading, build);
    reading.close();
    if (isPart) {
      has = await asked<BooksState | null>((kept) => build.keep(state, kept));
      done('kept');
      continue;
    }
    done('moved');
    await settled((finished) => build.finish(state, finished));
    await settled((installed) => build.install(installed));
    return bytes;
  }
}

/** Reads the next chunk while the last one is written. */
async function move(reading: SnapshotCursor, build: BooksBuild): Promise<number> {
  let bytes = 0;
  let writing = Promise.resolve();
  for (;;) {
    const chunk = await asked<BooksChunk | null>((done) => reading.next(done));
    await writing;
    if (chunk === null) return bytes;
    bytes += chunk.rows.byteLength;
    writing = settled((done) => build.add(chunk, done));
  }
}

function asked<T>(call: (done: (error: Error | null, value: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) =>
    call((error, value) => (error === null ? resolve(value) : reject(error))),
  );
}

function settled(call: (done: (error: Error | null) => void) => void): Promise<void> {
  return asked<void>((done) => call((error) => done(error, undefined)));
}
