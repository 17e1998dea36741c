import { type Day, formatDay } from '../../../bank/basics/dates.ts';
import { balanceOf } from '../../../bank/statements/rows.ts';
import { REVERSAL_CODES } from '../../../bank/statements/transaction-code.ts';
import { type Ledger, limitAccountId } from '../../../client/index.ts';
import { codeOf } from '../../../ledger/fields.ts';
import { RowKind, TransferWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { isoScale } from '../../../proto/iso-4217.ts';
import { isLimitId } from '../../../proto/statement.ts';
import { FailedError, MisuseError } from '../../terminal/exit.ts';
import { formatId } from '../../terminal/parse.ts';
import { accountsOf, type BundleAccount } from '../bundle/accounts.ts';
import { type Bundle, ledgerOf } from '../bundle/bundle.ts';
import { LEGS_PER_PAUSE, legsByTime, type TransferCursor } from '../bundle/transfer-cursor.ts';
import type { BusinessDays } from './business-days.ts';
import { CURRENCY, currencyOf, MINOR_MAX, SCALE_MAX } from './camt053-xml.ts';
import { PostingIndex, type PostingKind } from './posting-index.ts';

const ID_BYTES = 16;

/**
 * Selects the accounts and days that get camt.053 statements. A null `account` or `ledger` means
 * all.
 */
export interface CamtScope {
  readonly account: bigint | null;
  readonly ledger: number | null;
  /**
   * ISO 4217 code to use if the ledger's name does not imply one. Allowed only with a single
   * ledger.
   */
  readonly currency?: string;
  /**
   * The first day of the statements, and `to` the last. They default to the ends of the bundle's
   * period.
   */
  readonly from?: Day;
  readonly to?: Day;
}

/**
 * Yields the accounts in `scope` that get a statement. Clearing accounts are left out, because
 * nobody owns them.
 */
export function* camtAccounts(
  bundle: Bundle,
  scope: CamtScope,
): Generator<BundleAccount, void, undefined> {
  for (const account of accountsOf(bundle)) {
    const isWanted = scope.account === null || account.id === scope.account;
    const isOfLedger = scope.ledger === null || account.ledger === scope.ledger;
    if (account.code !== 0 && isWanted && isOfLedger) yield account;
  }
}

/**
 * Returns the ledgers of the accounts in `scope`. Throws `MisuseError` if there are none, or if
 * camt.053 can't represent an account's currency or amounts. Call it before writing anything.
 */
export function checkCamtScope(bundle: Bundle, scope: CamtScope): ReadonlySet<number> {
  const ledgers = new Set<number>();
  for (const account of camtAccounts(bundle, scope)) {
    if (!ledgers.has(account.ledger)) {
      if (ledgers.add(account.ledger).size > 1 && scope.currency !== undefined)
        throw new MisuseError('--currency applies to a single ledger: choose one with --ledger');
      checkLedger(ledgerOf(bundle, account.ledger), scope.currency);
    }
    if (largestOf(account) > MINOR_MAX) {
      throw refusal(
        `the amounts of account ${formatId(account.id)}, which need more than 18 digits`,
      );
    }
  }
  if (ledgers.size > 0) return ledgers;
  const { account, ledger } = scope;
  const what = account === null ? 'account' : `account ${formatId(account)}`;
  throw new MisuseError(
    `the bundle has no ${what}${ledger === null ? '' : ` in ledger ${ledger}`}`,
  );
}

function checkLedger(ledger: Ledger, wanted: string | undefined): void {
  const { number, currency: name, scale } = ledger;
  if (wanted !== undefined && !CURRENCY.test(wanted))
    throw new MisuseError(`--currency takes three letters such as CNY, got '${wanted}'`);
  if (
    wanted !== undefined &&
    CURRENCY.test(name) &&
    isoScale(name) !== undefined &&
    name !== wanted
  )
    throw new MisuseError(`--currency: ledger ${number} is in ${name}, not in ${wanted}`);
  if ((wanted ?? currencyOf(ledger)) !== null && scale <= SCALE_MAX) return;
  throw refusal(
    `ledger ${number} (${name}, ${scale} decimals): it takes currencies of three letters and up to ${SCALE_MAX} decimals. Choose another by --ledger${scale > SCALE_MAX ? '' : ', or name its currency by --currency'}`,
  );
}

function refusal(what: string): MisuseError {
  return new MisuseError(
    `camt.053 cannot represent ${what}; \`audit csv\` and \`audit hledger\` have no such limit`,
  );
}

/**
 * Returns an upper bound, in minor units, on every balance, sum and entry in the account's
 * statement.
 */
function largestOf({ opening, closing }: BundleAccount): bigint {
  const turnover =
    closing.creditsPosted - opening.creditsPosted + closing.debitsPosted - opening.debitsPosted;
  const balances = [opening, closing].map(balanceOf);
  return [turnover, ...balances, ...balances.map((minor) => -minor)].reduce((a, b) =>
    b > a ? b : a,
  );
}

/**
 * The booking times (ns) that the requested days cover in one ledger and unit: `after` is
 * exclusive, `through` inclusive.
 */
interface BookingSpan {
  readonly after: bigint;
  readonly through: bigint;
}

/**
 * Returns the booking times of the requested days, keyed by `ledger/unit`. Empty if no days were
 * requested. Throws if the bundle does not cover the days completely.
 */
function spansOf(bundle: Bundle, scope: CamtScope, days: BusinessDays): Map<string, BookingSpan> {
  const { from, to } = scope;
  const spans = new Map<string, BookingSpan>();
  if (from === undefined && to === undefined) return spans;
  for (const ledger of checkCamtScope(bundle, scope)) {
    for (const { unit, fromTime, toTime } of bundle.units) {
      const after = from === undefined ? fromTime - 1n : days.endOf(ledger, unit, from - 1);
      const through = to === undefined ? toTime : days.endOf(ledger, unit, to);
      if (
        after === null ||
        through === null ||
        after < fromTime - 1n ||
        through > toTime ||
        after > toTime ||
        through < fromTime
      ) {
        const wanted = [from, to].map((day) => (day === undefined ? '...' : formatDay(day)));
        throw new MisuseError(
          `--from, --to: the bundle is missing part of the days ${wanted.join(' to ')} in ledger ${ledger}; when they have ended, export them with --ledger and the same dates, and add --look-up here`,
        );
      }
      spans.set(`${ledger}/${unit}`, { after, through });
    }
  }
  return spans;
}

/**
 * Scans an audit bundle, and indexes the posted debits and credits of all accounts in `scope`.
 * Transfers of 0 are left out.
 */
export async function indexPostings(
  bundle: Bundle,
  scope: CamtScope,
  days: BusinessDays,
  pause: (legs: number) => Promise<void>,
): Promise<PostingIndex> {
  const { account, ledger } = scope;
  const spans = spansOf(bundle, scope, days);
  const kindOf = (
    { words, body, unit, booked }: TransferCursor,
    at: number,
    isCredit: 0 | 1,
  ): PostingKind => {
    const span = spans.get(`${words[body + TransferWord.ledger]}/${unit}`);
    if (span !== undefined && booked > span.through) return 'after';
    const other = toBigInt(
      words,
      body + (isCredit ? TransferWord.debitAccountId : TransferWord.creditAccountId),
    );
    if (isLimitId(other) && other === limitAccountId(toBigInt(words, body + at))) return 'limit';
    return span !== undefined && booked <= span.after ? 'before' : 'entry';
  };
  const only = account === null ? null : idBytes(account);
  const postings = new PostingIndex();
  const add = (leg: TransferCursor, at: number, isCredit: 0 | 1) => {
    const { words, body, unit, entry } = leg;
    const id = Buffer.from(words.buffer, (body + at) * WORD_BYTES, ID_BYTES);
    if (only !== null && !only.equals(id)) return;
    const minor = toBigInt(words, body + TransferWord.amount);
    if (minor > MINOR_MAX) throw balanceMismatch(toBigInt(words, body + at));
    const code = codeOf(words, body);
    if (minor === 0n && REVERSAL_CODES.includes(code))
      postings.reversals.add(toBigInt(words, body));
    if (minor > 0n) postings.add(id, { unit, entry, isCredit }, minor, kindOf(leg, at, isCredit));
  };
  let legs = 0;
  for (const leg of legsByTime(bundle)) {
    legs += 1;
    if (legs % LEGS_PER_PAUSE === 0) await pause(legs);
    const isOfLedger = ledger === null || leg.words[leg.body + TransferWord.ledger] === ledger;
    if (!leg.isPosted || !isOfLedger) continue;
    if (leg.rowKind !== RowKind.creditSide) add(leg, TransferWord.debitAccountId, 0);
    if (leg.rowKind !== RowKind.debitSide) add(leg, TransferWord.creditAccountId, 1);
  }
  postings.finish();
  return postings;
}

/**
 * Returns the error for an audit bundle whose transfers don't add up to an account's closing
 * balance.
 */
export function balanceMismatch(account: bigint): FailedError {
  return new FailedError(
    `the entries of account ${formatId(account)} do not lead from its opening to its closing balance; \`evenkeel audit verify\` reports what is wrong with the bundle`,
  );
}

/** Encodes an id as 16 little-endian bytes, as an audit bundle stores it. */
export function idBytes(id: bigint): Buffer {
  const bytes = Buffer.allocUnsafe(ID_BYTES);
  bytes.writeBigUInt64LE(id & 0xffff_ffff_ffff_ffffn, 0);
  bytes.writeBigUInt64LE(id >> 64n, 8);
  return bytes;
}
