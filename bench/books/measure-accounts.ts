import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import { BALANCE_ROW_WORDS, BalanceRowWord } from '../../ledger/balance-row.ts';
import { ACCOUNT_ROW_WORDS, AccountRowWord, AccountWord } from '../../ledger/layout.ts';
import { Machine } from '../../ledger/machine/machine.ts';
import { emptyFold } from '../../server/core/books/books.fixture.ts';
import { timedCommit, UNIT, withScratchBooks } from './scratch-books.ts';

// How long a start takes with many accounts: books written, then loaded into a machine.
// The books have as many entries of balances as they ever keep.
//   node bench/books/measure-accounts.ts --accounts 10000000

const { values } = parseArgs({
  options: {
    accounts: { type: 'string', default: '10000000' },
    folder: { type: 'string', default: tmpdir() },
  },
});

const ACCOUNTS_A_FOLD = 100_000;

await withScratchBooks(values.folder, async (books) => {
  const total = Number(values.accounts);
  const writeStart = performance.now();
  let index = 0;
  for (let made = 0; made < total; made += ACCOUNTS_A_FOLD, index += 1) {
    const accounts = accountRows(made, Math.min(ACCOUNTS_A_FOLD, total - made));
    await timedCommit(books, { ...emptyFold(UNIT, index, index + 1), accounts });
  }
  for (let made = 0; made < 2 * total; made += ACCOUNTS_A_FOLD, index += 1) {
    const balances = balanceRows(made, Math.min(ACCOUNTS_A_FOLD, total), total);
    await timedCommit(books, { ...emptyFold(UNIT, index, index + 1), balances });
  }
  console.log(`${total} accounts written in ${secondsSince(writeStart)} s`);
  const loadStart = performance.now();
  const machine = Machine.load(
    {
      unit: UNIT,
      residentTransfersMax: 1_000,
      hashSeed: 1,
      idFilter: { bytesMax: 64 * 2 ** 20, windowIds: 100_000 },
    },
    books.load(),
  );
  const mib = (process.memoryUsage().rss / 2 ** 20).toFixed(0);
  console.log(
    `${machine.accountCount} accounts loaded in ${secondsSince(loadStart)} s, ${mib} MiB`,
  );
});

/** Makes rows of accounts with random ids. */
function accountRows(firstHandle: number, count: number): Uint32Array {
  const rows = new Uint32Array(count * ACCOUNT_ROW_WORDS);
  for (let row = 0; row < count; row += 1) {
    const at = row * ACCOUNT_ROW_WORDS;
    crypto.getRandomValues(rows.subarray(at, at + 4));
    rows[at + AccountWord.ledger] = 1;
    rows[at + AccountWord.codeAndFlags] = 1;
    rows[at + AccountWord.timestamp] = firstHandle + row + 1;
    rows[at + AccountRowWord.handle] = firstHandle + row;
  }
  return rows;
}

/** Makes rows of scattered accounts. Steps of a large prime meet each account once in a round. */
function balanceRows(first: number, count: number, accounts: number): Uint32Array {
  const rows = new Uint32Array(count * BALANCE_ROW_WORDS);
  for (let row = 0; row < count; row += 1) {
    const at = row * BALANCE_ROW_WORDS;
    rows[at + BalanceRowWord.handle] = ((first + row) * 1_000_003) % accounts;
    const posted = at + BalanceRowWord.balances - AccountWord.debitsPending;
    rows[posted + AccountWord.debitsPosted] = row + 1;
    rows[posted + AccountWord.creditsPosted] = row + 1;
  }
  return rows;
}

function secondsSince(startMs: number): string {
  return ((performance.now() - startMs) / 1_000).toFixed(1);
}
