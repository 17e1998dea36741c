import Sqlite from 'better-sqlite3';
import { expect, test } from 'vitest';
import { hasSchema } from '../file/schema.ts';
import { newFile } from '../testing/made-books.ts';
import { SnapshotThread } from './thread.ts';

test('a thread that is closed ends after its step, and sends no reply', async () => {
  const file = newFile();
  const thread = new SnapshotThread({ kind: 'build', file, unit: 1, clusterId: 'c', own: null });
  thread.send({ kind: 'open' }, () => expect.fail('an answer came'));
  await thread.close();
  const database = new Sqlite(file);
  expect(hasSchema(database)).toBe(true);
  database.close();
});
