import { formatDay } from '../../../bank/basics/dates.ts';
import { datesOfLine, utcDayOf, withEffectiveValueDay } from '../../../bank/statements/line.ts';
import { balanceOf } from '../../../bank/statements/rows.ts';
import { limitAccountId } from '../../../client/index.ts';
import { timeText } from '../../terminal/time.ts';
import { type Bundle, ledgerOf } from '../bundle/bundle.ts';
import { periodStart, TransferCursor } from '../bundle/transfer-cursor.ts';
import { type BankRecords, bookingOf } from './bank-records.ts';
import { balanceMismatch, type CamtScope, camtAccounts, idBytes } from './camt053-scope.ts';
import {
  camtId,
  currencyOf,
  DOCUMENT_END,
  documentHeader,
  STATEMENT_END,
  StatementWriter,
} from './camt053-xml.ts';
import type { PostingIndex, PostingKind } from './posting-index.ts';

/**
 * Yields the XML of an ISO 20022 document (camt.053.001.08) with a statement for each account in
 * `scope`. `postings` must index those accounts, and is closed at the end.
 */
export function* camt053(
  bundle: Bundle,
  scope: CamtScope,
  postings: PostingIndex,
  { days, names, notes, limits }: BankRecords,
): Generator<string, void, undefined> {
  const { digest, made } = bundle;
  const units = new Map(bundle.units.map((unit) => [unit.unit, new TransferCursor(unit, 0)]));
  const begin = periodStart(bundle);
  const { from, to } = scope;
  const source = from === undefined && to === undefined ? digest : `${digest} ${from} ${to}`;
  const writerOf = (number: number) => {
    const ledger = ledgerOf(bundle, number);
    const directory = {
      namesOf: (id: bigint) => names.of(number, id),
      isInstitution: days.has(number),
    };
    // Units snapshot their balances at slightly different times. The period runs from the earliest
    // opening snapshot to the latest closing one.
    const dayAt = (end: 'fromTime' | 'toTime', time: bigint) => {
      const { unit } = bundle.units.find((one) => one[end] === bundle[end])!;
      return days.of(number, unit, time) ?? utcDayOf(time);
    };
    const firstDay = formatDay(Math.max(from ?? dayAt('fromTime', begin), days.firstOf(number)));
    const lastDay = formatDay(to ?? dayAt('toTime', bundle.toTime - 1n));
    return {
      writer: new StatementWriter(ledger, scope.currency ?? currencyOf(ledger)!, directory),
      from: from === undefined ? timeText(begin) : firstDay,
      to: to === undefined ? timeText(bundle.toTime) : lastDay,
      firstDay,
      lastDay,
    };
  };
  const firstLimitTime = (account: Buffer): bigint | undefined => {
    const [first] = postings.of(account, 'limit');
    if (first === undefined) return undefined;
    const leg = units.get(first.unit)!;
    leg.goTo(first.entry);
    return leg.booked;
  };
  const writers = new Map<number, ReturnType<typeof writerOf>>();
  try {
    // Ids are deterministic: equal for the same bundle and scope, and different otherwise.
    yield documentHeader(camtId(`${source} message ${scope.account} ${scope.ledger}`), made);
    for (const account of camtAccounts(bundle, scope)) {
      const { id: accountId, ledger: number } = account;
      if (!writers.has(number)) writers.set(number, writerOf(number));
      const { writer, ...period } = writers.get(number)!;
      const key = idBytes(accountId);
      const side = postings.totalsOf(key);
      const net = (part: PostingKind) => side(part, 1).minor - side(part, 0).minor;
      const change = net('before') + net('entry') + net('after') + net('limit');
      // Neither the schema nor an importer checks that the entries add up, so check it here.
      if (balanceOf(account.opening) + change !== balanceOf(account.closing))
        throw balanceMismatch(accountId);
      const openingLimit = limits.get(`${number}/${limitAccountId(accountId)}`);
      const lent = openingLimit ?? 0n;
      const limitSince = openingLimit === undefined ? firstLimitTime(key) : 0n;
      yield writer.header({
        id: camtId(`${source} statement ${accountId} ${number}`),
        made,
        accountId,
        ...period,
        opening: balanceOf(account.opening) - lent + net('before'),
        limit: lent + net('limit'),
        credits: side('entry', 1),
        debits: side('entry', 0),
      });
      for (const { unit, entry, isCredit } of postings.of(key)) {
        const leg = units.get(unit)!;
        leg.goTo(entry);
        const { booked } = leg;
        const booking = bookingOf(leg, notes);
        const businessDay = days.of(number, unit, booked);
        const dated = withEffectiveValueDay(booking, booked, accountId, limitSince);
        const dates = datesOfLine(dated, booked, businessDay, days.firstOf(number));
        yield writer.entry({ booking, isCredit: isCredit === 1, ...dates }, postings.reversals);
      }
      yield STATEMENT_END;
    }
    yield DOCUMENT_END;
  } finally {
    for (const unit of units.values()) unit.close();
    postings.close();
  }
}
