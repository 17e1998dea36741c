import { promisify } from 'node:util';
import type { BooksBuild, SnapshotCursor } from '../../core/books/snapshot.ts';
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
  let has = await promisify(build.open.bind(build))();
  done('open');
  for (let bytes = 0; ;) {
    const reading = source.readSnapshot(has, partRows);
    const { state, isPart } = (await promisify(reading.open.bind(reading))())!;
    bytes += await move(reading, build);
    reading.close();
    if (isPart) {
      has = await promisify(build.keep.bind(build))(state);
      done('kept');
      continue;
    }
    done('moved');
    await promisify(build.finish.bind(build))(state);
    await promisify(build.install.bind(build))();
    return bytes;
  }
}

/** Reads the next chunk while the last one is written. */
async function move(reading: SnapshotCursor, build: BooksBuild): Promise<number> {
  let bytes = 0;
  let writing = Promise.resolve();
  for (;;) {
    const chunk = await promisify(reading.next.bind(reading))();
    await writing;
    if (chunk === null) return bytes;
    bytes += chunk.rows.byteLength;
    writing = promisify(build.add.bind(build))(chunk);
  }
}
