import { AUDIT_RECORD_WORDS, AuditRecordWord, RECORD_KIND } from '../audit-layout.ts';
import { RowKind, RowKindFlag, TransferFlag } from '../layout.ts';
import type { Balances } from './commands.ts';
import { type TransferFields, unpackAccount, unpackTransfer } from './records.ts';

/** The multiples of a record's amount that it adds to the pending and to the posted balance. */
type Effect = readonly [pending: number, posted: number];

/**
 * Computes a unit's balances from its audit records alone, by the table in
 * docs/reference/audit-format.md.
 */
export class RecordsReplay {
  /** Balances by account id, in order of creation. */
  readonly accounts = new Map<bigint, Balances>();

  apply(records: Uint32Array): void {
    for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
      const body = at + AuditRecordWord.body;
      const kind = records[at + AuditRecordWord.head]! >>> 8;
      if (kind === RECORD_KIND.account) this.#create(records, body);
      const moves = kind === RECORD_KIND.transfer || kind === RECORD_KIND.remainder;
      if (moves)
        this.#move(kind, records[at + AuditRecordWord.rowKind]!, unpackTransfer(records, body));
    }
  }

  #create(records: Uint32Array, at: number): void {
    const { id, ...account } = unpackAccount(records, at);
    if (this.accounts.has(id)) throw new Error(`account ${id} is created twice`);
    const { debitsPending, debitsPosted, creditsPending, creditsPosted } = account;
    this.accounts.set(id, [debitsPending, debitsPosted, creditsPending, creditsPosted]);
  }

  #move(kind: number, kindWord: number, record: TransferFields): void {
    const rowKind = kindWord & 0xff;
    const startsAtCredit = (record.flags & TransferFlag.balancingCredit) !== 0;
    const heldAt = startsAtCredit ? RowKind.creditSide : RowKind.debitSide;
    const hadHold =
      rowKind === heldAt && (kindWord & RowKindFlag.chained) === 0 && !isEarmarked(record.flags);
    const [pending, posted] =
      kind === RECORD_KIND.remainder ? [-1, 0] : effectOf(rowKind, record.flags, hadHold);
    const clearing =
      2n ** 128n -
      2n ** 64n +
      ((BigInt(record.ledger) << 32n) | (BigInt(kindWord >>> 16) << 16n)) +
      BigInt(1 + ((kindWord >>> 9) & 127));
    const isHold = rowKind === RowKind.reservation || rowKind === RowKind.release;
    const clearsDebit = isHold
      ? startsAtCredit
      : rowKind === RowKind.creditSide || rowKind === RowKind.creditSideExpiry;
    const clearsCredit = isHold
      ? !startsAtCredit
      : rowKind === RowKind.debitSide || rowKind === RowKind.debitSideExpiry;
    const [dp, dc, cp, cc] = [
      BigInt(pending) * record.amount,
      BigInt(posted) * record.amount,
      0n,
      0n,
    ];
    this.#add(clearsDebit ? clearing : record.debit, [dp, dc, cp, cc]);
    this.#add(clearsCredit ? clearing : record.credit, [cp, cc, dp, dc]);
  }

  #add(account: bigint, added: Balances): void {
    const before = this.accounts.get(account);
    if (before === undefined) throw new Error(`account ${account} is moved before it is created`);
    const after = before.map((sum, column) => sum + added[column]!);
    if (after.some((sum) => sum < 0n)) throw new Error(`account ${account} falls below nothing`);
    this.accounts.set(account, after as unknown as Balances);
  }
}

/** Whether a cross-unit transfer with these flags was sent without a reservation (hold) row. */
function isEarmarked(flags: number): boolean {
  const both = TransferFlag.balancingDebit | TransferFlag.balancingCredit;
  return (flags & TransferFlag.imported) !== 0 || (flags & both) === both;
}

function effectOf(rowKind: number, flags: number, hadHold: boolean): Effect {
  if (rowKind === RowKind.reservation) return [1, 0];
  if (rowKind > RowKind.reservation) return [-1, 0];
  if ((flags & TransferFlag.postPendingTransfer) !== 0) return [-1, 1];
  if ((flags & TransferFlag.voidPendingTransfer) !== 0) return [-1, 0];
  const given = hadHold ? -1 : 0;
  return (flags & TransferFlag.pending) !== 0 ? [given + 1, 0] : [given, 1];
}
