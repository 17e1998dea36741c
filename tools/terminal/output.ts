import { once } from 'node:events';
import { table } from './show.ts';

/** Number of table rows that are buffered and aligned together. */
const ROWS_AT_ONCE = 500;

/** Signals that the reader of stdout has closed the pipe, as `head` does. It is not a failure. */
export class ClosedPipe extends Error {
  override readonly name = 'ClosedPipe';
}

/**
 * Runs `work`, which prints with `printLine`. If the reader closes stdout, the work's signal is
 * aborted and it ends without an error.
 */
export async function printing(work: (signal: AbortSignal) => Promise<void>): Promise<void> {
  const closed = new AbortController();
  const onError = (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
    closed.abort(new ClosedPipe());
  };
  process.stdout.on('error', onError);
  try {
    await work(closed.signal);
  } catch (error) {
    if (!(error instanceof ClosedPipe)) throw error;
  } finally {
    process.stdout.off('error', onError);
  }
}

export function printLine(text: string, signal: AbortSignal): Promise<void> {
  return printText(`${text}\n`, signal);
}

/** Writes `text` to stdout, and waits while the pipe is full (backpressure). */
export async function printText(text: string, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  if (process.stdout.write(text)) return;
  await once(process.stdout, 'drain', { signal }).catch(() => signal.throwIfAborted());
}

/**
 * Prints a table of any length as its rows arrive. `right` lists the indexes of right-aligned
 * columns.
 */
export async function printTable(
  header: readonly string[],
  rows: AsyncIterable<readonly string[]>,
  signal: AbortSignal,
  right: readonly number[] = [],
): Promise<void> {
  let chunk: (readonly string[])[] = [header];
  for await (const row of rows) {
    chunk.push(row);
    if (chunk.length < ROWS_AT_ONCE) continue;
    await printLine(table(chunk, right), signal);
    chunk = [];
  }
  if (chunk.length > 0) await printLine(table(chunk, right), signal);
}
