import { createHash } from 'node:crypto';
import { type Day, formatDay } from '../../../bank/basics/dates.ts';
import type { Balances } from '../../../client/index.ts';
import { formatAmount } from '../../../client/index.ts';
import { TransferWord } from '../../../ledger/layout.ts';
import { readU64 } from '../../../ledger/words.ts';
import { u128At } from '../../../server/node/books/verify/words.ts';
import { formatId } from '../../terminal/parse.ts';
import type { Account } from '../bundle/accounts.ts';
import { type Bundle, ledgerOf } from '../bundle/bundle.ts';
import { beginOf, UnitTransfers } from '../bundle/unit-transfers.ts';
import {
  type CamtScope,
  camtAccounts,
  contradiction,
  currencyOf,
  idBytes,
} from './camt053-scope.ts';
import type { PostingIndex, Side } from './posting-index.ts';
import { Times } from './times.ts';
import type { ValueDays } from './value-days.ts';

const NAMESPACE = 'urn:iso:std:iso:20022:tech:xsd:camt.053.001.08';

/**
 * Writes an ISO 20022 statement (camt.053.001.08) for each account. Balances are seen from the
 * account's side, so that credits add to them. `postings` has the posted entries of all accounts in
 * `scope`, and is closed at the end.
 */
export function* camt053(
  bundle: Bundle,
  scope: CamtScope,
  postings: PostingIndex,
  valueDays: ValueDays,
): Generator<string, void, undefined> {
  const units = new Map(bundle.units.map((unit) => [unit.unit, new UnitTransfers(unit, 0)]));
  const times = new Times();
  const period = { from: times.text(beginOf(bundle)), to: times.text(bundle.toTime) };
  try {
    yield `<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="${NAMESPACE}"><BkToCstmrStmt>
<GrpHdr><MsgId>${identification(bundle, 'message', scope)}</MsgId><CreDtTm>${bundle.made}</CreDtTm></GrpHdr>
`;
    for (const account of camtAccounts(bundle, scope)) {
      const { id: accountId, ledger } = account;
      const id = identification(bundle, 'statement', { account: accountId, ledger });
      const currency = scope.currency ?? currencyOf(ledgerOf(bundle, ledger))!;
      yield* new Statement(bundle, account, currency, period, times).text(
        id,
        postings,
        valueDays,
        units,
      );
    }
    yield '</BkToCstmrStmt></Document>\n';
  } finally {
    for (const unit of units.values()) unit.close();
    postings.close();
  }
}

/**
 * Gives the identification of a message or a statement in at most 35 characters, the limit of the
 * format. It is the same each time for the same bundle, and different for everything else, whatever
 * bundle that is in.
 */
function identification(
  { digest }: Bundle,
  kind: 'message' | 'statement',
  { account, ledger }: CamtScope,
): string {
  const hash = createHash('sha256').update(`${digest} ${kind} ${account} ${ledger}`);
  return `EK${hash.digest('hex').slice(0, 32)}`;
}

interface Period {
  readonly from: string;
  readonly to: string;
}

class Statement {
  readonly #made: string;
  readonly #account: Account;
  readonly #period: Period;
  readonly #times: Times;
  readonly #currency: string;
  readonly #scale: number;

  constructor(bundle: Bundle, account: Account, currency: string, period: Period, times: Times) {
    this.#times = times;
    const { scale } = ledgerOf(bundle, account.ledger);
    this.#made = bundle.made;
    this.#account = account;
    this.#period = period;
    this.#currency = currency;
    this.#scale = scale;
  }

  *text(
    id: string,
    postings: PostingIndex,
    valueDays: ValueDays,
    units: ReadonlyMap<number, UnitTransfers>,
  ): Generator<string, void, undefined> {
    const key = idBytes(this.#account.id);
    yield this.#head(id, postings.sideOf(key, 1), postings.sideOf(key, 0));
    for (const { unit, entry, isCredit } of postings.of(key)) {
      const transfers = units.get(unit)!;
      transfers.goTo(entry);
      yield this.#entry(transfers, isCredit === 1, valueDays.of(transfers));
    }
    yield '</Stmt>\n';
  }

  #head(id: string, credits: Side, debits: Side): string {
    const { from, to } = this.#period;
    const opening = balanceOf(this.#account.opening);
    const closing = balanceOf(this.#account.closing);
    const net = credits.minor - debits.minor;
    // Neither a schema nor a program that imports the statement checks this sum.
    if (opening + net !== closing) throw contradiction(this.#account.id);
    const side = ({ count, minor }: Side) =>
      `<NbOfNtries>${count}</NbOfNtries><Sum>${this.#decimal(minor)}</Sum>`;
    const all = { count: credits.count + debits.count, minor: credits.minor + debits.minor };
    return `<Stmt><Id>${id}</Id><CreDtTm>${this.#made}</CreDtTm>
<FrToDt><FrDtTm>${from}</FrDtTm><ToDtTm>${to}</ToDtTm></FrToDt>
<Acct>${accountText(this.#account.id)}<Ccy>${this.#currency}</Ccy></Acct>
${this.#balance('OPBD', opening, from)}
${this.#balance('CLBD', closing, to)}
<TxsSummry><TtlNtries>${side(all)}<TtlNetNtry><Amt>${this.#decimal(absolute(net))}</Amt>${indicator(net >= 0n)}</TtlNetNtry></TtlNtries>
<TtlCdtNtries>${side(credits)}</TtlCdtNtries><TtlDbtNtries>${side(debits)}</TtlDbtNtries></TxsSummry>
`;
  }

  #balance(code: 'OPBD' | 'CLBD', minor: bigint, time: string): string {
    const type = `<Tp><CdOrPrtry><Cd>${code}</Cd></CdOrPrtry></Tp>`;
    return `<Bal>${type}${this.#amount(absolute(minor))}${indicator(minor >= 0n)}<Dt><DtTm>${time}</DtTm></Dt></Bal>`;
  }

  /**
   * The booking date is when this account's unit booked the transfer. The value date is `valueDay`,
   * or else when the transfer was made, which is earlier between units.
   */
  #entry({ words, body, booked }: UnitTransfers, isCredit: boolean, valueDay: Day | null): string {
    const id = (at: number) => u128At(words, body + at);
    const code = words[body + TransferWord.codeAndFlags]! & 0xffff;
    const made = this.#times.text(readU64(words, body + TransferWord.timestamp));
    const value = valueDay === null ? `<DtTm>${made}</DtTm>` : `<Dt>${formatDay(valueDay)}</Dt>`;
    const debtor = accountText(id(TransferWord.debitAccountId));
    const creditor = accountText(id(TransferWord.creditAccountId));
    return `<Ntry>${this.#amount(id(TransferWord.amount))}${indicator(isCredit)}<Sts><Cd>BOOK</Cd></Sts>\
<BookgDt><DtTm>${this.#times.text(booked)}</DtTm></BookgDt><ValDt>${value}</ValDt>\
<AcctSvcrRef>${formatId(id(TransferWord.id))}</AcctSvcrRef><BkTxCd><Prtry><Cd>${code}</Cd></Prtry></BkTxCd>\
<NtryDtls><TxDtls><RltdPties><DbtrAcct>${debtor}</DbtrAcct><CdtrAcct>${creditor}</CdtrAcct></RltdPties></TxDtls></NtryDtls></Ntry>
`;
  }

  #amount(minor: bigint): string {
    return `<Amt Ccy="${this.#currency}">${this.#decimal(minor)}</Amt>`;
  }

  #decimal(minor: bigint): string {
    return formatAmount(minor, this.#scale);
  }
}

function balanceOf({ creditsPosted, debitsPosted }: Balances): bigint {
  return creditsPosted - debitsPosted;
}

function absolute(minor: bigint): bigint {
  return minor < 0n ? -minor : minor;
}

function indicator(isCredit: boolean): string {
  return `<CdtDbtInd>${isCredit ? 'CRDT' : 'DBIT'}</CdtDbtInd>`;
}

/** The format takes 34 characters, enough for any id. */
function accountText(id: bigint): string {
  return `<Id><Othr><Id>${formatId(id)}</Id></Othr></Id>`;
}
