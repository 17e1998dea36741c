import { expect, test } from 'vitest';
import type { EvenkeelClient, Transfer } from '../../../client/index.ts';
import { parseBook } from '../book/csv.ts';
import { generateBook } from '../generate/generate.ts';
import { u128 } from './accounts.ts';
import { findByLine } from './found-by-line.ts';
import { planTransfer } from './plan.ts';

const { rows } = parseBook(
  'generated.csv',
  Buffer.from([...generateBook({ seed: 2, rows: 1_500, accounts: 20 })].join('')),
);

/** Gives a booking of the release of 2026-12-22, whose ids contain the line of the file. */
const bookedFrom = (line: number, row: (typeof rows)[number]) =>
  ({ ...planTransfer(row), id: u128(BigInt(line), BigInt(row.transactionId)) }) as Transfer;

const [first, second, third] = rows;
const own = { ...planTransfer(third!), id: 5n } as Transfer;
const ledger = [
  bookedFrom(2, first!),
  bookedFrom(3, second!),
  bookedFrom(90, second!),
  own,
  planTransfer(third!) as Transfer,
];

/** Makes a client of a ledger with this many pages, the first of which has these transfers. */
function clientOf(pages: number): { client: EvenkeelClient; reads: () => number } {
  let reads = 0;
  const client = {
    transferPage: ({ pageToken = Buffer.of(0) }: { pageToken?: Uint8Array }) => {
      const page = pageToken[0]!;
      return Promise.resolve({
        rows: page === 0 ? ledger : [],
        nextPageToken: page + 1 < pages ? Buffer.of(page + 1) : null,
      });
    },
    async *queryTransfers({ userData64 }: { userData64: bigint }) {
      reads += 1;
      yield* ledger.filter((transfer) => transfer.userData64 === userData64);
    },
  };
  return { client: client as unknown as EvenkeelClient, reads: () => reads };
}

test.each([
  ['a small ledger is read whole', 3, 0],
  ['in a large one each row is looked for', 4, rows.length],
])('%s, and the same bookings are found', async (_, pages, reads) => {
  const { client, reads: made } = clientOf(pages);
  const found = await findByLine([client], rows, new AbortController().signal, () => {});
  expect(made()).toBe(reads);
  expect([...found].filter(([, transfers]) => transfers.length > 0)).toEqual([
    [first!.transactionId, [ledger[0]]],
    [second!.transactionId, [ledger[1], ledger[2]]],
  ]);
});
