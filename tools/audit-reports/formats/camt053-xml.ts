import { createHash } from 'node:crypto';
import { BankError } from '../../../bank/basics/error.ts';
import { isIban, normalName, parseName } from '../../../bank/names/name.ts';
import { type LineDates, type LineTransfer, labelOf } from '../../../bank/statements/line.ts';
import {
  type NameDirectory,
  partiesOf,
  type StatementParty,
  shownName,
} from '../../../bank/statements/parties.ts';
import { isReversal, transactionCodeOf } from '../../../bank/statements/transaction-code.ts';
import { formatAmount, type Ledger } from '../../../client/index.ts';
import { currencyCodeOf } from '../../../proto/currency.ts';
import { formatId } from '../../terminal/parse.ts';
import { validText } from '../../terminal/text.ts';

// The XML of ISO 20022 camt.053.001.08 statements, for both audit bundles and running clusters. The
// fields of a transfer note always fit their elements' length limits, and only IBANs must match a
// pattern.

const NAMESPACE = 'urn:iso:std:iso:20022:tech:xsd:camt.053.001.08';

// Limits of the schema's type ActiveOrHistoricCurrencyAndAmount.
export const MINOR_MAX = 10n ** 18n - 1n;
export const SCALE_MAX = 5;
export const CURRENCY = /^[A-Z]{3}$/;

export const STATEMENT_END = '</Stmt>\n';
export const DOCUMENT_END = '</BkToCstmrStmt></Document>\n';

/** The number and the sum (in minor units) of a statement's credits, or of its debits. */
export interface SideTotal {
  readonly count: number;
  readonly minor: bigint;
}

/** The header of one account's camt.053 statement: period, opening balance and totals. */
export interface StatementSummary {
  readonly id: string;
  readonly made: string;
  readonly accountId: bigint;
  /**
   * Start of the period, and `to` its end, both inclusive. Each is an ISO 8601 time, or a day such
   * as 2026-01-31.
   */
  readonly from: string;
  readonly to: string;
  /**
   * Date of the opening balance, and `lastDay` of the closing balance. Importers refuse a time
   * there.
   */
  readonly firstDay: string;
  readonly lastDay: string;
  readonly opening: bigint;
  /** The overdraft limit at the end of the period. It is not included in the balances or totals. */
  readonly limit: bigint;
  readonly credits: SideTotal;
  readonly debits: SideTotal;
}

export interface StatementEntry extends LineDates {
  readonly booking: LineTransfer;
  readonly isCredit: boolean;
}

/**
 * Returns a ledger's currency for camt.053: its ISO 4217 code, or else its name if that is 3
 * capitals, which the schema also accepts. Null if it has neither.
 */
export function currencyOf(ledger: Ledger): string | null {
  return currencyCodeOf(ledger) ?? (CURRENCY.test(ledger.currency) ? ledger.currency : null);
}

/** Hashes `subject` into a message or statement id within camt.053's limit of 35 characters. */
export function camtId(subject: string): string {
  return `EK${createHash('sha256').update(subject).digest('hex').slice(0, 32)}`;
}

export function documentHeader(id: string, made: string): string {
  return `<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="${NAMESPACE}"><BkToCstmrStmt>
<GrpHdr><MsgId>${id}</MsgId><CreDtTm>${made}</CreDtTm></GrpHdr>
`;
}

/**
 * Formats the camt.053 statements of one ledger. Credits increase a balance, as the account holder
 * sees it.
 */
export class StatementWriter {
  readonly #ledger: Ledger;
  readonly #currency: string;
  readonly #directory: NameDirectory;

  constructor(ledger: Ledger, currency: string, directory: NameDirectory) {
    this.#ledger = ledger;
    this.#currency = currency;
    this.#directory = directory;
  }

  header(summary: StatementSummary): string {
    const { id, made, accountId, from, to, firstDay, lastDay, opening, limit, credits, debits } =
      summary;
    const net = credits.minor - debits.minor;
    const side = ({ count, minor }: SideTotal) =>
      `<NbOfNtries>${count}</NbOfNtries><Sum>${this.#decimal(minor)}</Sum>`;
    const all = { count: credits.count + debits.count, minor: credits.minor + debits.minor };
    const account = accountText({
      accountId,
      number: shownName(this.#directory.namesOf(accountId)),
    });
    const begin = isDay(from) ? `${from}T00:00:00` : from;
    const end = isDay(to) ? `${to}T23:59:59` : to;
    const servicer = `${element(this.#ledger.currency, 'Nm')}<Othr><Id>${this.#ledger.number}</Id></Othr>`;
    // The limit gets an INFO balance of its own: inside the closing balance, importers would
    // mistake it for that balance's amount.
    const line = `<CdtLine><Incl>false</Incl>${this.#amount(limit)}</CdtLine>`;
    return `<Stmt><Id>${id}</Id><CreDtTm>${made}</CreDtTm>
<FrToDt><FrDtTm>${begin}</FrDtTm><ToDtTm>${end}</ToDtTm></FrToDt>
<Acct>${account}<Ccy>${this.#currency}</Ccy><Svcr><FinInstnId>${servicer}</FinInstnId></Svcr></Acct>
${this.#balance('OPBD', opening, firstDay)}
${this.#balance('CLBD', opening + net, lastDay)}${limit > 0n ? this.#balance('INFO', opening + net, lastDay, line) : ''}
<TxsSummry><TtlNtries>${side(all)}<TtlNetNtry><Amt>${this.#decimal(net)}</Amt>${indicator(net >= 0n)}</TtlNetNtry></TtlNtries>
<TtlCdtNtries>${side(credits)}</TtlCdtNtries><TtlDbtNtries>${side(debits)}</TtlDbtNtries></TxsSummry>
`;
  }

  entry(
    { booking, isCredit, bookingDay, valueDay }: StatementEntry,
    reversals?: ReadonlySet<bigint>,
  ): string {
    const { id, amount, code, note = {} } = booking;
    const { holder, other, isInternal } = partiesOf(booking, isCredit, this.#directory);
    const reverses = isReversal(booking, reversals);
    const [debtor, creditor] = isCredit ? [other, holder] : [holder, other];
    const words = labelOf(booking);
    const [domain, family, subfamily] = transactionCodeOf(booking, isCredit, isInternal);
    return `<Ntry>${this.#amount(amount)}${indicator(isCredit)}${reverses ? '<RvslInd>true</RvslInd>' : ''}<Sts><Cd>BOOK</Cd></Sts>\
<BookgDt><Dt>${bookingDay}</Dt></BookgDt><ValDt><Dt>${valueDay}</Dt></ValDt><AcctSvcrRef>${formatId(id)}</AcctSvcrRef>\
<BkTxCd><Domn><Cd>${domain}</Cd><Fmly><Cd>${family}</Cd><SubFmlyCd>${subfamily}</SubFmlyCd></Fmly></Domn><Prtry><Cd>${code}</Cd></Prtry></BkTxCd>\
<NtryDtls><TxDtls>${element(note.reference, 'Refs', 'EndToEndId')}\
<RltdPties>${partyText('Dbtr', debtor)}${partyText('Cdtr', creditor)}</RltdPties>\
${element(note.text || words, 'RmtInf', 'Ustrd')}${element(note.erased ? 'note erased' : note.archived ? 'note archived' : null, 'AddtlTxInf')}\
</TxDtls></NtryDtls>${element(words, 'AddtlNtryInf')}</Ntry>
`;
  }

  #balance(code: 'OPBD' | 'CLBD' | 'INFO', minor: bigint, day: string, creditLine = ''): string {
    const type = `<Tp><CdOrPrtry><Cd>${code}</Cd></CdOrPrtry></Tp>`;
    return `<Bal>${type}${creditLine}${this.#amount(minor)}${indicator(minor >= 0n)}<Dt><Dt>${day}</Dt></Dt></Bal>`;
  }

  #amount(minor: bigint): string {
    return `<Amt Ccy="${this.#currency}">${this.#decimal(minor)}</Amt>`;
  }

  /** Formats the absolute value as a decimal, because camt.053 amounts are unsigned. */
  #decimal(minor: bigint): string {
    return formatAmount(minor < 0n ? -minor : minor, this.#ledger.scale);
  }
}

function isDay(text: string): boolean {
  return !text.includes('T');
}

function indicator(isCredit: boolean): string {
  return `<CdtDbtInd>${isCredit ? 'CRDT' : 'DBIT'}</CdtDbtInd>`;
}

function partyText(role: 'Dbtr' | 'Cdtr', party: StatementParty): string {
  const account = accountText(party);
  return `${element(party.name, role, 'Pty', 'Nm')}${account && `<${role}Acct>${account}</${role}Acct>`}`;
}

/**
 * Returns an account's `<Id>` element: its IBAN, else its other number, else its id, which always
 * fits the 34 characters allowed.
 */
function accountText({ accountId, number }: Omit<StatementParty, 'name'>): string {
  if (number === null)
    return element(accountId === null ? null : formatId(accountId), 'Id', 'Othr', 'Id');
  return element(ibanIn(number), 'Id', 'IBAN') || element(number, 'Id', 'Othr', 'Id');
}

/**
 * Returns the normalized IBAN, or null if the text is not a valid one. An importer would refuse the
 * whole file for wrong check digits.
 */
function ibanIn(text: string): string | null {
  try {
    return isIban(normalName(text) ?? '') ? parseName('', text) : null;
  } catch (error) {
    if (error instanceof BankError) return null;
    throw error;
  }
}

/**
 * Escapes a text and wraps it in nested elements, outermost first. Returns '' for no text, because
 * the schema allows no empty elements.
 */
function element(text: string | null | undefined, ...names: readonly string[]): string {
  if (!text) return '';
  const escaped = validText(text)
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;');
  return names.reduceRight((inner, name) => `<${name}>${inner}</${name}>`, escaped);
}
