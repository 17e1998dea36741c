// Separates the bank's control records from foreign ones. In a ledger that is not reserved, any
// writer can book on the control accounts. All releases begin each chain of records with a derived
// id, so the bank trusts no other chain.
import { type Transfer, TransferFlag } from '../../client/index.ts';
import {
  hasOwnId,
  OwnCode,
  siblingId,
  TransferCode,
  type TransferFields,
} from '../basics/chart.ts';
import { DAY_MS } from '../basics/dates.ts';
import { derivedId, isDerivedFrom } from '../basics/derived-id.ts';

type Row = TransferFields & Pick<Transfer, 'id' | 'timestamp'>;

/**
 * Ids below this fit in 64 bits, as those of many other programs do. The ids of set-up records are
 * bare 80-bit hashes, so 1 in 65,536 is this short too. A short id is therefore checked against the
 * exact list from `shortIdsOf`.
 */
const SHORT_ID_END = 2n ** 64n;
/**
 * Number of sequence numbers that `shortIdsOf` tries in idempotency keys such as "terms after 3".
 */
const COUNT_MAX = 10_000;
const shortIds = new Map<number, readonly bigint[]>();

/**
 * Returns the rows of the control account that the bank itself booked. The rows must be whole
 * chains, in booking order.
 */
export function recordsIn<Some extends Row>(rows: readonly Some[]): Some[] {
  const records: Some[] = [];
  for (const row of rows) {
    const last = records.at(-1);
    // The transfers of a chain have consecutive timestamps.
    const isMember =
      last?.timestamp === row.timestamp - 1n && (last.flags & TransferFlag.linked) !== 0;
    if (hasFormOfRecord(row) && (isMember || startsChain(row))) records.push(row);
  }
  return records;
}

export function hasFormOfRecord(row: Row): boolean {
  const { debitAccountId, creditAccountId, amount, ledger, userData64 } = row;
  return (
    hasOwnId(debitAccountId, ledger, OwnCode.diary) &&
    creditAccountId === siblingId(debitAccountId, OwnCode.diaryContra) &&
    amount === 0n &&
    userData64 >> 32n === BigInt(ledger)
  );
}

function startsChain({ id, code, ledger, userData32 }: Row): boolean {
  if (code === TransferCode.closed || code === TransferCode.worked)
    return id >= SHORT_ID_END && isDerivedFrom(id, userData32);
  if (id < SHORT_ID_END) return shortIdsOf(ledger).includes(id);
  return (id >> 80n) % BigInt(DAY_MS) === 0n;
}

/**
 * Returns the few ids derived for a ledger's set-up records that happen to fit in 64 bits. All
 * releases derive them from the names listed here.
 */
function shortIdsOf(ledger: number): readonly bigint[] {
  let ids = shortIds.get(ledger);
  if (ids === undefined) {
    const counted = Array.from({ length: COUNT_MAX }, (_, count) =>
      ['the opening', 'terms', 'the chart', 'the year end'].map((what) => `${what} after ${count}`),
    );
    ids = ['the opening', 'the guard', 'version 1', 'version 2', 'version 3', ...counted.flat()]
      .map((name) => derivedId(0, `${name} of ledger ${ledger}`, 0))
      .filter((id) => id < SHORT_ID_END);
    shortIds.set(ledger, ids);
  }
  return ids;
}
