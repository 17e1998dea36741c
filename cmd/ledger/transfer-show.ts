import {
  ArchivedError,
  type EvenkeelClient,
  type Note,
  type Transfer,
  TransferFlag,
} from '../../client/index.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { amountText, table, toJson } from '../../tools/terminal/show.ts';
import { cellText } from '../../tools/terminal/text.ts';
import { timeText } from '../../tools/terminal/time.ts';
import { noTransfer, PROOF_HINT } from './refusal.ts';
import { kindText } from './transfer-text.ts';
import { userDataLines } from './user-data.ts';

export async function showTransfer(
  client: EvenkeelClient,
  id: bigint,
  isJson: boolean,
): Promise<void> {
  const transfer = await lookUp(client, id);
  if (isJson) {
    console.log(toJson(transfer));
    return;
  }
  const { ledger, amount, pendingId, note } = transfer;
  const fields = [
    ['kind', kindText(transfer) + (pendingId === 0n ? '' : ` of ${formatId(pendingId)}`)],
    ['booked', timeText(transfer.timestamp)],
    ['debit account', formatId(transfer.debitAccountId)],
    ['credit account', formatId(transfer.creditAccountId)],
    ['amount', amountText({ ledgers: await client.ledgers() }, ledger, amount)],
    ['code', `${transfer.code}`],
    ...noteFields(note ?? {}),
  ];
  const lines = table(fields.map((field) => ['', ...field]));
  console.log([`transfer ${formatId(id)}`, lines, ...userDataLines(transfer)].join('\n'));
}

async function lookUp(client: EvenkeelClient, id: bigint): Promise<Transfer> {
  const [found] = await client.lookupTransfers([id]).catch((cause: unknown) => {
    if (!(cause instanceof ArchivedError)) throw cause;
    const text = `transfer ${formatId(id)} is from before the horizon: transfers up to ${timeText(cause.horizon)} are archived`;
    throw new FailedError(text, { code: 'archived', hint: PROOF_HINT, transferId: id });
  });
  if (found === undefined) throw noTransfer(id);
  if ((found.flags & TransferFlag.noted) === 0 && found.pendingId === 0n) return found;
  return (await client.lookupTransfers([id], { notes: true }))[0] ?? found;
}

function noteFields(note: Note): string[][] {
  const fields = [
    ['note', note.erased ? 'erased' : note.archived ? 'archived' : ''],
    ['reference', note.reference],
    ['text', note.text],
    ['party', note.partyName],
    ['party account', note.partyAccount],
    ['value day', note.valueDay],
    ...Object.entries(note.metadata ?? {}).map((pair) => ['metadata', pair.join('=')]),
  ];
  return fields.flatMap(([name, value]) => (value ? [[name!, cellText(value)]] : []));
}
