import { expect, it, onTestFinished, vi } from 'vitest';
import { type BookedTransfer, ClientError, TransferFlag } from '../../client/index.ts';
import { notedRows } from './noted-rows.ts';

const DOWN = new ClientError('unavailable', 'unit 2 has no leader');

async function* rowsWith(flags: readonly number[], error?: Error): AsyncGenerator<BookedTransfer> {
  if (error !== undefined) throw error;
  for (const [i, one] of flags.entries()) {
    const time = BigInt(i + 1);
    yield { id: 1n, timestamp: time, bookedTimestamp: time, flags: one } as BookedTransfer;
  }
}

async function listed(flags: readonly number[], error: Error) {
  const warn = vi.spyOn(console, 'error').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const rows = await Array.fromAsync(notedRows(rowsWith(flags), () => rowsWith([], error)));
  return { rows: rows.length, warnings: warn.mock.calls.length };
}

it.each([
  ['plain transfers while a unit is down', 0, DOWN, 0],
  ['posts while a unit is down', TransferFlag.postPendingTransfer, DOWN, 1],
])('lists %s', async (_, flags, error, warnings) => {
  expect(await listed(Array<number>(600).fill(flags), error)).toEqual({ rows: 600, warnings });
});

it('fails instead of leaving out the note of a transfer that has one', async () => {
  await expect(listed([0, TransferFlag.noted], DOWN)).rejects.toBe(DOWN);
});

it('tells apart the notes of transfers that share an id', async () => {
  const flags = [TransferFlag.noted, 0, TransferFlag.noted];
  async function* read(): AsyncGenerator<BookedTransfer> {
    for await (const row of rowsWith(flags))
      yield row.flags === 0 ? row : { ...row, note: { text: `${row.timestamp}` } };
  }
  const rows = await Array.fromAsync(notedRows(rowsWith(flags), read));
  expect(rows.map(({ note }) => note?.text)).toEqual(['1', undefined, '3']);
});
