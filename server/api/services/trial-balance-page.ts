import type { LedgerSums, TrialSums } from '../../../ledger/books/trial-balance.ts';
import { invalid } from '../../core/codec/reader.ts';
import { CHECK_BYTES, isChecksumRight, putChecksum } from '../../core/reads/checksum.ts';

/**
 * Maximum rows in a page of a trial balance. A row takes 100 to 200 bytes, so a full page stays far
 * below clients' message limit.
 */
export const TRIAL_BALANCE_ROWS_MAX = 8_190;
/** Maximum number of imbalances that a trial balance lists. They are all on its first page. */
const WRONG_LINES_MAX = 1_000;
/**
 * Size of a page token: the epoch, the number of earlier rows and a checksum. A token for a single
 * ledger has 4 more bytes.
 */
const TOKEN_BYTES = 8 + CHECK_BYTES;
const LEDGER_TOKEN_BYTES = TOKEN_BYTES + 4;

export interface TrialBalanceQuery {
  /** The epoch (numbered snapshot of all units) to report on. 0 takes a new one. */
  readonly epoch: number;
  /** The ledger to report on, or 0 for all. */
  readonly ledger: number;
  /** Maximum rows in the page, or 0 for all at once. */
  readonly limit: number;
  /** Number of rows on earlier pages. */
  readonly from: number;
}

/**
 * Validates a trial balance request and decodes its page token, which is bound to one epoch and
 * ledger. Throws `invalid_request`.
 */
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

/**
 * Returns one page of a trial balance, and the token for the next. A ledger that spans pages
 * appears on each of them.
 */
export function trialBalancePage(
  whole: TrialSums,
  { ledger: only, limit, from }: TrialBalanceQuery,
): { readonly balance: TrialSums; readonly nextPageToken: Uint8Array } {
  if (limit === 0) return { balance: whole, nextPageToken: new Uint8Array(0) };
  const { epoch, cuts, ledgers, wrong } = whole;
  const to = from + limit;
  const shown: LedgerSums[] = [];
  let before = 0;
  for (const { ledger, codes, settled = [], pairs } of ledgers) {
    const pairsFrom = before + codes.length;
    const part = {
      ledger,
      codes: rowsIn(codes, before, from, to),
      // Settled sums are paged with their codes. They lack only the first code, that of the
      // clearing accounts.
      settled: rowsIn(settled, pairsFrom - settled.length, from, to),
      pairs: rowsIn(pairs, pairsFrom, from, to),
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
 * Returns the rows whose overall index is in [`from`, `to`), given that `rows[0]` has index `at`.
 */
function rowsIn<T>(rows: readonly T[], at: number, from: number, to: number): readonly T[] {
  return rows.slice(Math.max(0, from - at), Math.max(0, to - at));
}

function firstOf(wrong: readonly string[]): readonly string[] {
  if (wrong.length <= WRONG_LINES_MAX) return wrong;
  return [...wrong.slice(0, WRONG_LINES_MAX), `and ${wrong.length - WRONG_LINES_MAX} more`];
}
