import { debitBalance } from '../../../bank/basics/chart.ts';
import type { Note } from '../../../client/index.ts';
import { formatAmount } from '../../../client/index.ts';
import { codeOf } from '../../../ledger/fields.ts';
import { TransferWord } from '../../../ledger/layout.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { formatId } from '../../terminal/parse.ts';
import { validText } from '../../terminal/text.ts';
import { accountsOf } from '../bundle/accounts.ts';
import { type Bundle, ledgerOf } from '../bundle/bundle.ts';
import { BundleNotes } from '../bundle/notes.ts';
import { periodStart } from '../bundle/transfer-cursor.ts';
import { type BundleSurvey, type BundleTransfer, transfersOf } from '../bundle/transfers.ts';
import { JournalChart } from './chart.ts';
import { TimeFormatter } from './time-formatter.ts';

/**
 * Yields an audit bundle as an hledger journal: opening balances, a transaction for each posted
 * transfer, and assertions of the closing balances. hledger thus checks independently that the
 * transfers add up. Debits are positive.
 * @param isRunning also asserts balances after each transaction, so that hledger locates an error
 */
export function* journal(
  bundle: Bundle,
  survey: BundleSurvey,
  isRunning: boolean,
): Generator<string, void, undefined> {
  const writer = new JournalWriter(bundle, isRunning);
  yield* writer.header();
  if (bundle.fromTime > 0n) yield* writer.opening();
  for (const transfer of transfersOf(bundle, survey)) {
    if (transfer.leg.isPosted) yield writer.transaction(transfer);
  }
  yield* writer.closing();
}

class JournalWriter {
  readonly #bundle: Bundle;
  readonly #chart: JournalChart;
  readonly #notes: BundleNotes;
  readonly #times = new TimeFormatter();
  /**
   * The running balance of each account, by journal name. Null if balances are asserted only at the
   * end.
   */
  readonly #running: Map<string, bigint> | null;

  constructor(bundle: Bundle, isRunning: boolean) {
    this.#bundle = bundle;
    this.#chart = new JournalChart(bundle);
    this.#notes = new BundleNotes(bundle);
    this.#running = isRunning ? new Map() : null;
  }

  *header(): Generator<string, void, undefined> {
    const { cluster, toEpoch, toTime, ledgers } = this.#bundle;
    yield `; Evenkeel cluster ${cluster}, books as sealed in epoch ${toEpoch}, ${this.#times.text(toTime)}
; Posted amounts, debits positive. Accounts: LEDGER:CODE:ID
decimal-mark .
`;
    // Ledgers may share a currency, and hledger takes its decimals from the last directive, so the
    // largest scale goes last.
    for (const { number } of [...ledgers.values()].sort((a, b) => a.scale - b.scale)) {
      // hledger needs the decimal mark here even for a currency without decimals.
      const thousand = this.#amount(
        number,
        10n ** BigInt(ledgerOf(this.#bundle, number).scale + 3),
      );
      yield `commodity ${thousand.replace(/^1000 /, '1000. ')}\naccount ${this.#chart.rest(number)}\n`;
    }
    for (const account of accountsOf(this.#bundle)) {
      if (account.code !== 0) yield `account ${this.#chart.of(account)}\n`;
    }
  }

  *opening(): Generator<string, void, undefined> {
    const sums = new Map<number, bigint>();
    yield `\n${this.#times.day(periodStart(this.#bundle))} opening balances\n`;
    for (const account of accountsOf(this.#bundle)) {
      const { ledger } = account;
      const posted = debitBalance(account.opening);
      if (posted === 0n) continue;
      sums.set(ledger, (sums.get(ledger) ?? 0n) + posted);
      yield this.#posting(ledger, this.#chart.of(account), posted);
    }
    // A bundle of all accounts must balance without a catch-all posting, so that hledger notices
    // anything missing.
    if (this.#bundle.isWhole) return;
    for (const [ledger, sum] of sums) {
      yield this.#posting(ledger, this.#chart.rest(ledger), -sum);
    }
  }

  transaction({ leg, movesDebit, movesCredit }: BundleTransfer): string {
    const { words, body } = leg;
    const ledger = words[body + TransferWord.ledger]!;
    const code = codeOf(words, body);
    const amount = toBigInt(words, body + TransferWord.amount);
    const account = (moves: boolean, at: number) =>
      moves ? this.#chart.ofId(ledger, words, body + at) : this.#chart.rest(ledger);
    const debit = account(movesDebit, TransferWord.debitAccountId);
    const credit = account(movesCredit, TransferWord.creditAccountId);
    const header = `${this.#times.day(leg.booked)} (${code}) ${formatId(toBigInt(words, body))}`;
    const note = this.#notes.of(leg);
    return `\n${header}\n${note === null ? '' : noteComments(note)}${this.#posting(ledger, debit, amount)}${this.#posting(ledger, credit, -amount)}`;
  }

  *closing(): Generator<string, void, undefined> {
    yield `\n${this.#times.day(this.#bundle.toTime)} closing balances\n`;
    for (const account of accountsOf(this.#bundle)) {
      const { ledger, closing } = account;
      const { debitsPending, creditsPending } = closing;
      const amount = (minor: bigint) => this.#amount(ledger, minor);
      const pending =
        debitsPending + creditsPending === 0n
          ? ''
          : `  ; pending: debits ${amount(debitsPending)}, credits ${amount(creditsPending)}`;
      const asserted = `${amount(0n)} = ${amount(debitBalance(closing))}`;
      yield `    ${this.#chart.of(account)}  ${asserted}${pending}\n`;
    }
  }

  #posting(ledger: number, account: string, minor: bigint): string {
    const posting = `    ${account}  ${this.#amount(ledger, minor)}`;
    if (this.#running === null) return `${posting}\n`;
    const balance = (this.#running.get(account) ?? 0n) + minor;
    this.#running.set(account, balance);
    return `${posting} = ${this.#amount(ledger, balance)}\n`;
  }

  #amount(ledger: number, minor: bigint): string {
    const { scale } = ledgerOf(this.#bundle, ledger);
    return `${formatAmount(minor, scale)} ${this.#chart.commodity(ledger)}`;
  }
}

/**
 * Formats a transfer note as hledger tags, one comment line each. A comma ends a tag's value, so
 * any comma with a colon after it is escaped: otherwise the text could inject tags.
 */
export function noteComments(note: Note): string {
  const tags = [
    ['reference', note.reference],
    ['text', note.text],
    ['party-name', note.partyName],
    ['party-account', note.partyAccount],
    ...Object.entries(note.metadata ?? {}).map((pair) => ['metadata', pair.join('=')]),
    ['value-day', note.valueDay],
    ['note', note.erased ? 'erased' : ''],
  ];
  const escaped = (text: string) => validText(text).replace(/,(?=.*:)/g, '\\u002c');
  return tags.map(([tag, text]) => (text ? `    ; ${tag}: ${escaped(text)}\n` : '')).join('');
}
