import { currencyOf, type Note } from '../../../client/index.ts';
import { codeOf, flagsOf } from '../../../ledger/fields.ts';
import { TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { readU64 } from '../../../ledger/words.ts';
import { csvText } from '../../terminal/csv.ts';
import { type Bundle, ledgerOf } from '../bundle/bundle.ts';
import { BundleNotes } from '../bundle/notes.ts';
import { type BundleSurvey, type BundleTransfer, transfersOf } from '../bundle/transfers.ts';
import { TimeFormatter } from './time-formatter.ts';

/** The CSV's columns. Programs rely on this order, so new columns must come last. */
const COLUMNS = [
  'id',
  'kind',
  'timestamp',
  'booked',
  'debit_account',
  'credit_account',
  'moves',
  'ledger',
  'currency',
  'scale',
  'amount',
  'posted',
  'code',
  'pending_id',
  'user_data_128',
  'user_data_64',
  'user_data_32',
  'flags',
];
/** Extra columns for transfer notes, present only if the bundle was exported with notes. */
const NOTE_COLUMNS = [
  'reference',
  'text',
  'party_name',
  'party_account',
  'metadata',
  'value_day',
  'note_erased',
];
const LINE_END = '\r\n';

/**
 * Yields an audit bundle's transfers as lines of CSV (RFC 4180), after a header. Amounts are whole
 * numbers of minor units.
 */
export function* csv(bundle: Bundle, survey: BundleSurvey): Generator<string, void, undefined> {
  const times = new TimeFormatter();
  const notes = bundle.noteFolders === null ? null : new BundleNotes(bundle);
  yield [...COLUMNS, ...(notes === null ? [] : NOTE_COLUMNS)].join(',') + LINE_END;
  for (const transfer of transfersOf(bundle, survey)) {
    const note = notes === null ? '' : `,${noteCells(notes.of(transfer.leg) ?? {})}`;
    yield row(bundle, transfer, times) + note + LINE_END;
  }
}

export function noteCells(note: Note): string {
  const { reference, text, partyName, partyAccount, metadata = {}, valueDay, erased } = note;
  const pairs = Object.keys(metadata).length === 0 ? '' : JSON.stringify(metadata);
  const texts = [reference, text, partyName, partyAccount, pairs, valueDay];
  return [...texts.map((one) => csvText(one ?? '')), erased ? 'true' : ''].join(',');
}

function row(
  bundle: Bundle,
  { leg, movesDebit, movesCredit }: BundleTransfer,
  times: TimeFormatter,
): string {
  const { words, body } = leg;
  const id = (at: number) => idText(toBigInt(words, body + at));
  const ledger = ledgerOf(bundle, words[body + TransferWord.ledger]!);
  const flags = flagsOf(words, body);
  const amount = toBigInt(words, body + TransferWord.amount);
  const cells = [
    id(TransferWord.id),
    kindOf(flags),
    times.text(readU64(words, body + TransferWord.timestamp)),
    times.text(leg.booked),
    id(TransferWord.debitAccountId),
    id(TransferWord.creditAccountId),
    movesDebit && movesCredit ? 'both' : movesDebit ? 'debit' : 'credit',
    ledger.number,
    csvText(currencyOf(ledger)),
    ledger.scale,
    amount,
    leg.isPosted ? amount : 0,
    codeOf(words, body),
    id(TransferWord.pendingId),
    id(TransferWord.userData128),
    readU64(words, body + TransferWord.userData64),
    words[body + TransferWord.userData32]!,
    flags,
  ];
  return cells.join(',');
}

/**
 * Formats an id in decimal, or in hex with 0x from 16 digits on, which spreadsheets would otherwise
 * round.
 */
function idText(id: bigint): string {
  return id < 10n ** 15n ? `${id}` : `0x${id.toString(16)}`;
}

function kindOf(flags: number): string {
  if ((flags & TransferFlag.pending) !== 0) return 'pending';
  if ((flags & TransferFlag.postPendingTransfer) !== 0) return 'post';
  return (flags & TransferFlag.voidPendingTransfer) === 0 ? 'transfer' : 'void';
}
