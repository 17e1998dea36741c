import { createHash } from 'node:crypto';
import { type Day, formatDay } from '../../../bank/basics/dates.ts';
import { BankError } from '../../../bank/basics/error.ts';
import { isIban, parseName, plainName } from '../../../bank/names/name.ts';
import {
  type Booking,
  type Party,
  partiesOf,
  shownName,
  wordsOf,
} from '../../../bank/statements/line.ts';
import { formatAmount, type Ledger } from '../../../client/index.ts';
import { currencyCodeOf } from '../../../proto/currency.ts';
import { formatId } from '../../terminal/parse.ts';
import { validText } from '../../terminal/text.ts';
import { Times } from './times.ts';

// This writes camt.053.001.08, of a bundle or of a running cluster. A note's texts are no longer than
// the elements that get them, and the schema has a pattern only for IBANs.

const NAMESPACE = 'urn:iso:std:iso:20022:tech:xsd:camt.053.001.08';

// The schema gives amounts these limits in ActiveOrHistoricCurrencyAndAmount.
export const MINOR_MAX = 10n ** 18n - 1n;
export const SCALE_MAX = 5;
export const CURRENCY = /^[A-Z]{3}$/;

export const STATEMENT_END = '</Stmt>\n';
export const DOCUMENT_END = '</BkToCstmrStmt></Document>\n';

/** The sum of all credits, or of all debits, of an account. */
export interface Side {
  readonly count: number;
  readonly minor: bigint;
}

export interface Summary {
  readonly id: string;
  readonly made: string;
  readonly accountId: bigint;
  /** Both ends are included. Each is a time, or a day such as 2026-01-31. */
  readonly from: string;
  readonly to: string;
  readonly opening: bigint;
  readonly credits: Side;
  readonly debits: Side;
}

export interface Entry {
  readonly booking: Booking;
  readonly isCredit: boolean;
  /** The account's unit booked the transfer at this time. */
  readonly booked: bigint;
  /** Without a business day the entry has the time of booking. */
  readonly businessDay: Day | null;
  /** Without a value day the entry has the transfer's own time, which is earlier between units. */
  readonly valueDay: string | null;
}

/** The schema takes any three capitals, such as XAU. Gives null for a ledger without a currency. */
export function currencyOf(ledger: Ledger): string | null {
  return currencyCodeOf(ledger) ?? (CURRENCY.test(ledger.currency) ? ledger.currency : null);
}

/** Gives an identification of at most 35 characters, the limit of the format. */
export function identification(subject: string): string {
  return `EK${createHash('sha256').update(subject).digest('hex').slice(0, 32)}`;
}

export function documentHead(id: string, made: string): string {
  return `<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="${NAMESPACE}"><BkToCstmrStmt>
<GrpHdr><MsgId>${id}</MsgId><CreDtTm>${made}</CreDtTm></GrpHdr>
`;
}

/** Writes statements of one ledger. Credits add to a balance, as the account's holder sees it. */
export class StatementWriter {
  readonly #currency: string;
  readonly #scale: number;
  readonly #namesOf: (accountId: bigint) => readonly string[];
  readonly #times = new Times();

  constructor(currency: string, scale: number, namesOf: (accountId: bigint) => readonly string[]) {
    this.#currency = currency;
    this.#scale = scale;
    this.#namesOf = namesOf;
  }

  head({ id, made, accountId, from, to, opening, credits, debits }: Summary): string {
    const net = credits.minor - debits.minor;
    const side = ({ count, minor }: Side) =>
      `<NbOfNtries>${count}</NbOfNtries><Sum>${this.#decimal(minor)}</Sum>`;
    const all = { count: credits.count + debits.count, minor: credits.minor + debits.minor };
    const account = accountText({ accountId, number: shownName(this.#namesOf(accountId)) });
    const begin = isDay(from) ? `${from}T00:00:00` : from;
    const end = isDay(to) ? `${to}T23:59:59` : to;
    return `<Stmt><Id>${id}</Id><CreDtTm>${made}</CreDtTm>
<FrToDt><FrDtTm>${begin}</FrDtTm><ToDtTm>${end}</ToDtTm></FrToDt>
<Acct>${account}<Ccy>${this.#currency}</Ccy></Acct>
${this.#balance('OPBD', opening, from)}
${this.#balance('CLBD', opening + net, to)}
<TxsSummry><TtlNtries>${side(all)}<TtlNetNtry><Amt>${this.#decimal(net)}</Amt>${indicator(net >= 0n)}</TtlNetNtry></TtlNtries>
<TtlCdtNtries>${side(credits)}</TtlCdtNtries><TtlDbtNtries>${side(debits)}</TtlDbtNtries></TxsSummry>
`;
  }

  entry({ booking, isCredit, booked, businessDay, valueDay }: Entry): string {
    const { id, amount, code, timestamp, note = {} } = booking;
    const { holder, other } = partiesOf(booking, isCredit, this.#namesOf);
    const [debtor, creditor] = isCredit ? [other, holder] : [holder, other];
    const words = wordsOf(booking);
    const bookedAt = businessDay === null ? this.#times.text(booked) : formatDay(businessDay);
    return `<Ntry>${this.#amount(amount)}${indicator(isCredit)}<Sts><Cd>BOOK</Cd></Sts>\
<BookgDt>${dateText(bookedAt)}</BookgDt><ValDt>${dateText(valueDay ?? this.#times.text(timestamp))}</ValDt>\
<AcctSvcrRef>${formatId(id)}</AcctSvcrRef><BkTxCd><Prtry><Cd>${code}</Cd></Prtry></BkTxCd>\
<NtryDtls><TxDtls>${element(note.reference, 'Refs', 'EndToEndId')}\
<RltdPties>${partyText('Dbtr', debtor)}${partyText('Cdtr', creditor)}</RltdPties>\
${element(note.text || words, 'RmtInf', 'Ustrd')}${element(note.erased ? 'note erased' : note.archived ? 'note archived' : null, 'AddtlTxInf')}\
</TxDtls></NtryDtls>${element(words, 'AddtlNtryInf')}</Ntry>
`;
  }

  #balance(code: 'OPBD' | 'CLBD', minor: bigint, at: string): string {
    const type = `<Tp><CdOrPrtry><Cd>${code}</Cd></CdOrPrtry></Tp>`;
    return `<Bal>${type}${this.#amount(minor)}${indicator(minor >= 0n)}<Dt>${dateText(at)}</Dt></Bal>`;
  }

  #amount(minor: bigint): string {
    return `<Amt Ccy="${this.#currency}">${this.#decimal(minor)}</Amt>`;
  }

  /** The format's amounts have no sign. */
  #decimal(minor: bigint): string {
    return formatAmount(minor < 0n ? -minor : minor, this.#scale);
  }
}

function isDay(text: string): boolean {
  return !text.includes('T');
}

function dateText(at: string): string {
  return isDay(at) ? `<Dt>${at}</Dt>` : `<DtTm>${at}</DtTm>`;
}

function indicator(isCredit: boolean): string {
  return `<CdtDbtInd>${isCredit ? 'CRDT' : 'DBIT'}</CdtDbtInd>`;
}

function partyText(role: 'Dbtr' | 'Cdtr', party: Party): string {
  return `${element(party.name, role, 'Pty', 'Nm')}<${role}Acct>${accountText(party)}</${role}Acct>`;
}

/** The format takes 34 characters, enough for any id. */
function accountText({ accountId, number }: Omit<Party, 'name'>): string {
  if (number === null) return `<Id><Othr><Id>${formatId(accountId)}</Id></Othr></Id>`;
  return element(ibanIn(number), 'Id', 'IBAN') || element(number, 'Id', 'Othr', 'Id');
}

/** An importer would refuse the whole file for an IBAN with wrong check digits. */
function ibanIn(text: string): string | null {
  try {
    return isIban(plainName(text) ?? '') ? parseName('', text) : null;
  } catch (error) {
    if (error instanceof BankError) return null;
    throw error;
  }
}

/** Puts a text into nested elements. The schema allows no empty ones. */
function element(text: string | null | undefined, ...names: readonly string[]): string {
  if (!text) return '';
  const escaped = validText(text)
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;');
  return names.reduceRight((inner, name) => `<${name}>${inner}</${name}>`, escaped);
}
