import { valueDayOf } from '../../../bank/statements/line.ts';
import type { Balances } from '../../../client/index.ts';
import { type Bundle, ledgerOf } from '../bundle/bundle.ts';
import { beginOf, UnitTransfers } from '../bundle/unit-transfers.ts';
import { type BankRecords, bookingOf } from './bank-records.ts';
import { type CamtScope, camtAccounts, contradiction, idBytes } from './camt053-scope.ts';
import {
  currencyOf,
  DOCUMENT_END,
  documentHead,
  identification,
  STATEMENT_END,
  StatementWriter,
} from './camt053-xml.ts';
import type { PostingIndex } from './posting-index.ts';
import { Times } from './times.ts';

/**
 * Writes an ISO 20022 statement (camt.053.001.08) for each account. `postings` has the posted entries
 * of all accounts in `scope`, and is closed at the end.
 */
export function* camt053(
  bundle: Bundle,
  scope: CamtScope,
  postings: PostingIndex,
  { days, names, notes }: BankRecords,
): Generator<string, void, undefined> {
  const { digest, made } = bundle;
  const units = new Map(bundle.units.map((unit) => [unit.unit, new UnitTransfers(unit, 0)]));
  const times = new Times();
  const period = { from: times.text(beginOf(bundle)), to: times.text(bundle.toTime) };
  try {
    // An identification is the same each time for the same bundle, and differs for everything else.
    yield documentHead(identification(`${digest} message ${scope.account} ${scope.ledger}`), made);
    for (const account of camtAccounts(bundle, scope)) {
      const { id: accountId, ledger: number } = account;
      const ledger = ledgerOf(bundle, number);
      const currency = scope.currency ?? currencyOf(ledger)!;
      const writer = new StatementWriter(currency, ledger.scale, (id) => names.of(number, id));
      const key = idBytes(accountId);
      const [credits, debits] = [postings.sideOf(key, 1), postings.sideOf(key, 0)];
      const opening = balanceOf(account.opening);
      // Neither a schema nor a program that imports the statement checks this sum.
      if (opening + credits.minor - debits.minor !== balanceOf(account.closing))
        throw contradiction(accountId);
      const id = identification(`${digest} statement ${accountId} ${number}`);
      yield writer.head({ id, made, accountId, ...period, opening, credits, debits });
      for (const { unit, entry, isCredit } of postings.of(key)) {
        const leg = units.get(unit)!;
        leg.goTo(entry);
        const { booked } = leg;
        const booking = bookingOf(leg, notes);
        const businessDay = days.of(number, unit, booked);
        const valueDay = valueDayOf(booking, businessDay, days.firstOf(number));
        yield writer.entry({ booking, isCredit: isCredit === 1, booked, businessDay, valueDay });
      }
      yield STATEMENT_END;
    }
    yield DOCUMENT_END;
  } finally {
    for (const unit of units.values()) unit.close();
    postings.close();
  }
}

function balanceOf({ creditsPosted, debitsPosted }: Balances): bigint {
  return creditsPosted - debitsPosted;
}
