import type { LedgerBalance, TrialBalance } from '../../../ledger/books/trial-balance.ts';
import { invalid } from '../../core/codec/reader.ts';
import { CHECK_BYTES, isChecksumRight, putChecksum } from '../../core/reads/checksum.ts';

/**
 * A pair has some 100 bytes, and a code with its settled sums twice as many: a full page stays far
 * below what clients take.
 */
export const TRIAL_BALANCE_ROWS_MAX = 8_190;
/** The first page has at most so many lines of what is wrong. */
const WRONG_LINES_MAX = 1_000;
/** A token holds the epoch, how many rows came before, the ledger unless that is 0, and a check. */
const TOKEN_BYTES = 8 + CHECK_BYTES;
const LEDGER_TOKEN_BYTES = TOKEN_BYTES + 4;

export interface TrialBalanceQuery {
  /** 0 asks for a new epoch. */
  readonly epoch: number;
  /** 0 asks for all ledgers. */
  readonly ledger: number;
  /** 0 asks for all rows at once. */
  readonly limit: number;
  /** This many rows came before this page. */
  readonly from: number;
}

/** Reads the page token, which is bound to its epoch and ledger. Throws `invalid_request`. */
export function trialBalanceQuery(
  epoch: number,
  limit: number,
  token: Uint8Array,
  ledger = 0,
): TrialBalanceQuery {
  if (limit > TRIAL_BALANCE_ROWS_MAX) {
    throw invalid(`limit: ${limit}, at most ${TRIAL_BALANCE_ROWS_MAX}`);
  }
  if (token.length === 0) return { epoch, ledger, limit, from: 0 };
  const bytes = Buffer.from(token);
  if (![TOKEN_BYTES, LEDGER_TOKEN_BYTES].includes(bytes.length) || !isChecksumRight(bytes)) {
    throw invalid('page_token: damaged; begin again with the first page');
  }
  const of = bytes.readUInt32BE(0);
  const ofLedger = bytes.length === TOKEN_BYTES ? 0 : bytes.readUInt32BE(8);
  if (limit === 0 || ledger !== ofLedger || (epoch !== 0 && epoch !== of)) {
    throw invalid('page_token: of another request');
  }
  return { epoch: of, ledger, limit, from: bytes.readUInt32BE(4) };
}

/** Gives the rows from `from` on. A ledger may go on with the next page, under its number again. */
export function trialBalancePage(
  whole: TrialBalance,
  { ledger: only, limit, from }: TrialBalanceQuery,
): { readonly balance: TrialBalance; readonly nextPageToken: Uint8Array } {
  if (limit === 0) return { balance: whole, nextPageToken: new Uint8Array(0) };
  const { epoch, cuts, ledgers, wrong } = whole;
  const to = from + limit;
  const shown: LedgerBalance[] = [];
  let before = 0;
  for (const { ledger, codes, settled = [], pairs } of ledgers) {
    const pairsFrom = before + codes.length;
    const part = {
      ledger,
      codes: cut(codes, before, from, to),
      // Settled sums go with their codes, of which they lack only the first: that of clearing accounts.
      settled: cut(settled, pairsFrom - settled.length, from, to),
      pairs: cut(pairs, pairsFrom, from, to),
    };
    if (part.codes.length + part.pairs.length > 0) shown.push(part);
    before = pairsFrom + pairs.length;
  }
  const tokenBytes = only === 0 ? TOKEN_BYTES : LEDGER_TOKEN_BYTES;
  const nextPageToken = Buffer.alloc(to < before ? tokenBytes : 0);
  if (to < before) {
    nextPageToken.writeUInt32BE(epoch, 0);
    nextPageToken.writeUInt32BE(to, 4);
    if (only !== 0) nextPageToken.writeUInt32BE(only, 8);
    putChecksum(nextPageToken);
  }
  return {
    balance: { epoch, cuts, ledgers: shown, wrong: from === 0 ? firstOf(wrong) : [] },
    nextPageToken,
  };
}

/**
 * Gives those of the rows that have numbers from `from` to before `to`. The first row has number
 * `at`.
 */
function cut<T>(rows: readonly T[], at: number, from: number, to: number): readonly T[] {
  return rows.slice(Math.max(0, from - at), Math.max(0, to - at));
}

function firstOf(wrong: readonly string[]): readonly string[] {
  if (wrong.length <= WRONG_LINES_MAX) return wrong;
  return [...wrong.slice(0, WRONG_LINES_MAX), `and ${wrong.length - WRONG_LINES_MAX} more`];
}
