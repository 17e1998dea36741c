import { type Day, formatDay } from '../../../bank/basics/dates.ts';
import { REVERSAL_CODES } from '../../../bank/statements/transaction-code.ts';
import { type Ledger, limitAccountId } from '../../../client/index.ts';
import { RowKind, TransferWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { isoScale } from '../../../proto/iso-4217.ts';
import { isLimitId } from '../../../proto/statement.ts';
import { u128At } from '../../../server/books/verify/words.ts';
import { FailedError, MisuseError } from '../../terminal/exit.ts';
import { formatId } from '../../terminal/parse.ts';
import { type Account, accountsOf } from '../bundle/accounts.ts';
import { type Bundle, ledgerOf } from '../bundle/bundle.ts';
import { LEGS_AT_ONCE, legsByTime, type UnitTransfers } from '../bundle/unit-transfers.ts';
import type { BusinessDays } from './business-days.ts';
import { CURRENCY, currencyOf, MINOR_MAX, SCALE_MAX } from './camt053-xml.ts';
import { type Part, PostingIndex } from './posting-index.ts';

const ID_BYTES = 16;

/** The statements are those of one account, of a ledger, or of all accounts. */
export interface CamtScope {
  readonly account: bigint | null;
  readonly ledger: number | null;
  /** The currency of the scope's only ledger, if its name does not tell it. */
  readonly currency?: string;
  /** The first and last day of the statements. The bundle's own ends are the default. */
  readonly from?: Day;
  readonly to?: Day;
}

/** Nobody owns a clearing account, so it gets no statement. */
export function* camtAccounts(
  bundle: Bundle,
  scope: CamtScope,
): Generator<Account, void, undefined> {
  for (const account of accountsOf(bundle)) {
    const isWanted = scope.account === null || account.id === scope.account;
    const isOfLedger = scope.ledger === null || account.ledger === scope.ledger;
    if (account.code !== 0 && isWanted && isOfLedger) yield account;
  }
}

/** Refuses accounts that the format can't express, before anything is written. Gives their ledgers. */
export function checkScope(bundle: Bundle, scope: CamtScope): ReadonlySet<number> {
  const ledgers = new Set<number>();
  for (const account of camtAccounts(bundle, scope)) {
    if (!ledgers.has(account.ledger)) {
      if (ledgers.add(account.ledger).size > 1 && scope.currency !== undefined)
        throw new MisuseError('--currency is that of one ledger: choose it by --ledger');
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

function checkLedger(ledger: Ledger, asked: string | undefined): void {
  const { number, currency: name, scale } = ledger;
  if (asked !== undefined && !CURRENCY.test(asked))
    throw new MisuseError(`--currency takes three letters such as CNY, got '${asked}'`);
  if (asked !== undefined && CURRENCY.test(name) && isoScale(name) !== undefined && name !== asked)
    throw new MisuseError(`--currency: ledger ${number} is in ${name}, not in ${asked}`);
  if ((asked ?? currencyOf(ledger)) !== null && scale <= SCALE_MAX) return;
  throw refusal(
    `ledger ${number} (${name}, ${scale} decimals): it takes currencies of three letters and up to ${SCALE_MAX} decimals. Choose another by --ledger${scale > SCALE_MAX ? '' : ', or name its currency by --currency'}`,
  );
}

function refusal(what: string): MisuseError {
  return new MisuseError(
    `camt.053 cannot represent ${what}; \`audit csv\` and \`audit hledger\` have no such limit`,
  );
}

/** No sum in a statement is larger than this, and so no entry is. */
function largestOf({ opening, closing }: Account): bigint {
  const turnover =
    closing.creditsPosted - opening.creditsPosted + closing.debitsPosted - opening.debitsPosted;
  const balances = [opening, closing].map((at) => at.creditsPosted - at.debitsPosted);
  return [turnover, ...balances, ...balances.map((minor) => -minor)].reduce((a, b) =>
    b > a ? b : a,
  );
}

/** A unit booked a period's transfers of a ledger after `after`, and up to `through`. */
interface Span {
  readonly after: bigint;
  readonly through: bigint;
}

/** Gives the spans by `ledger/unit`. Refuses a bundle that lacks a part of the days. */
function spansOf(bundle: Bundle, scope: CamtScope, days: BusinessDays): Map<string, Span> {
  const { from, to } = scope;
  const spans = new Map<string, Span>();
  if (from === undefined && to === undefined) return spans;
  for (const ledger of checkScope(bundle, scope)) {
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
        const asked = [from, to].map((day) => (day === undefined ? '...' : formatDay(day)));
        throw new MisuseError(
          `--from, --to: the bundle lacks a part of the days ${asked.join(' to ')} in ledger ${ledger}; when they have ended, export them with --ledger and the same dates, and add --look-up here`,
        );
      }
      spans.set(`${ledger}/${unit}`, { after, through });
    }
  }
  return spans;
}

/** Finds the posted entries of all accounts in the scope. Transfers of 0 are none. */
export async function indexPostings(
  bundle: Bundle,
  scope: CamtScope,
  days: BusinessDays,
  pause: (legs: number) => Promise<void>,
): Promise<PostingIndex> {
  const { account, ledger } = scope;
  const spans = spansOf(bundle, scope, days);
  const partOf = (
    { words, body, unit, booked }: UnitTransfers,
    at: number,
    isCredit: 0 | 1,
  ): Part => {
    const span = spans.get(`${words[body + TransferWord.ledger]}/${unit}`);
    if (span !== undefined && booked > span.through) return 'after';
    const other = u128At(
      words,
      body + (isCredit ? TransferWord.debitAccountId : TransferWord.creditAccountId),
    );
    if (isLimitId(other) && other === limitAccountId(u128At(words, body + at))) return 'limit';
    return span !== undefined && booked <= span.after ? 'before' : 'entry';
  };
  const only = account === null ? null : idBytes(account);
  const postings = new PostingIndex();
  const add = (leg: UnitTransfers, at: number, isCredit: 0 | 1) => {
    const { words, body, unit, entry } = leg;
    const id = Buffer.from(words.buffer, (body + at) * WORD_BYTES, ID_BYTES);
    if (only !== null && !only.equals(id)) return;
    const minor = u128At(words, body + TransferWord.amount);
    if (minor > MINOR_MAX) throw contradiction(u128At(words, body + at));
    const code = words[body + TransferWord.codeAndFlags]! & 0xffff;
    if (minor === 0n && REVERSAL_CODES.includes(code)) postings.reversals.add(u128At(words, body));
    if (minor > 0n) postings.add(id, { unit, entry, isCredit }, minor, partOf(leg, at, isCredit));
  };
  let legs = 0;
  for (const leg of legsByTime(bundle)) {
    legs += 1;
    if (legs % LEGS_AT_ONCE === 0) await pause(legs);
    const isOfLedger = ledger === null || leg.words[leg.body + TransferWord.ledger] === ledger;
    if (!leg.isPosted || !isOfLedger) continue;
    if (leg.leg !== RowKind.creditSide) add(leg, TransferWord.debitAccountId, 0);
    if (leg.leg !== RowKind.debitSide) add(leg, TransferWord.creditAccountId, 1);
  }
  postings.finish();
  return postings;
}

/** The entries and the states of this bundle do not belong together. */
export function contradiction(account: bigint): FailedError {
  return new FailedError(
    `the entries of account ${formatId(account)} do not lead from its opening to its closing balance; \`evenkeel audit verify\` tells what is wrong with the bundle`,
  );
}

/** Gives an id as the entries of a bundle store it. */
export function idBytes(id: bigint): Buffer {
  const bytes = Buffer.allocUnsafe(ID_BYTES);
  bytes.writeBigUInt64LE(id & 0xffff_ffff_ffff_ffffn, 0);
  bytes.writeBigUInt64LE(id >> 64n, 8);
  return bytes;
}
