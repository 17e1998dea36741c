import { Flag, has } from '../../ledger/model/fields.ts';
import { unpackTransfer } from '../../ledger/model/unpack.ts';
import type { AcknowledgedProof } from './checker.ts';
import { type CheckedBooks, type Checker, checkResult } from './checker.ts';
import { allRowsOf, replicasOf, type UnitReplica, unitNumbers } from './cluster-view.ts';
import { wrongNewAccounts } from './new-accounts.ts';
import { saysBooked } from './serial/history.ts';
import {
  isBookedAs,
  namesAny,
  type SentTransaction,
  sharedIdsOf,
  transactionsOf,
} from './transactions.ts';

const NAME = 'acknowledged transfers kept';
const LOST_MAX = 100;
const ROWS_A_LOOK_UP = 4_096;

/**
 * Checks that each acknowledged transfer is in the books of every replica of its units, as it was
 * sent, and that no refused or unsent one is. A transfer whose outcome the client never learned may
 * be there or not.
 */
export const acknowledgedKept: Checker<CheckedBooks> = {
  name: NAME,
  check({ world, load }) {
    const tally = lookUpAll({ world, load });
    const { checked, lost, refusedButBooked, mistimed } = tally;
    const wrong = [
      ...lost.map((text) => `acknowledged, but not in the books: ${text}`),
      ...refusedButBooked.map((text) => `refused, but in the books: ${text}`),
      ...mistimed.map((text) => `acknowledged with another time than that in the books: ${text}`),
      ...wrongNewAccounts({ world, load }),
    ];
    return { ...checkResult(NAME, checked, wrong), acknowledged: proofOf(tally) };
  },
};

/**
 * Looks up all acknowledged transfers in the books, and counts those found. The run's report needs
 * this also if the run broke off before the checks.
 */
export function acknowledgedProof(
  world: CheckedBooks['world'],
  load: CheckedBooks['load'],
): AcknowledgedProof {
  return proofOf(lookUpAll({ world, load }));
}

function proofOf({ acknowledged, lost, lostTransfers }: Tally): AcknowledgedProof {
  return {
    acknowledged,
    found: acknowledged - lostTransfers.size,
    lost: lost.slice(0, LOST_MAX),
  };
}

interface Tally {
  acknowledged: number;
  /** Number of lookups, summed over all replicas. */
  checked: number;
  lost: string[];
  lostTransfers: Set<bigint>;
  refusedButBooked: string[];
  mistimed: string[];
}

function lookUpAll({ world, load }: CheckedBooks): Tally {
  const tally: Tally = {
    acknowledged: 0,
    checked: 0,
    lost: [],
    lostTransfers: new Set(),
    refusedButBooked: [],
    mistimed: [],
  };
  const shared = sharedIdsOf(load);
  const byUnit = new Map(unitNumbers(world).map((unit) => [unit, [] as DecidedTransfer[]]));
  for (const sent of transactionsOf(load)) {
    const isBooked = sent.responses.some(saysBooked);
    // Skip ids that unrelated transfers share: it is unknown which of them is stored, or which
    // pending transfer was resolved.
    if ((sent.isUnknown && !isBooked) || namesAny(sent, shared)) continue;
    for (const [member, event] of sent.events.entries()) {
      const home = load.accounts.unitOf[load.wire.debitOf(sent.row, sent.first + member)]!;
      const far = load.accounts.unitOf[load.wire.creditOf(sent.row, sent.first + member)]!;
      const transfer = { sent, member, isBooked };
      byUnit.get(home)!.push(transfer);
      // The credit side of a post or void cannot be looked up by its id.
      if (far !== home && !has(event, Flag.post | Flag.void)) byUnit.get(far)!.push(transfer);
      if (isBooked) tally.acknowledged += 1;
    }
  }
  for (const [unit, transfers] of byUnit)
    for (const replica of replicasOf(world, unit))
      lookUpIn(replica, { world, load }, transfers, tally);
  return tally;
}

/**
 * A transfer whose client knows whether it was booked. `member` is its index in the chain `sent`.
 */
interface DecidedTransfer {
  readonly sent: SentTransaction;
  readonly member: number;
  readonly isBooked: boolean;
}

function lookUpIn(
  replica: UnitReplica,
  { world, load: { wire } }: CheckedBooks,
  transfers: readonly DecidedTransfer[],
  tally: Tally,
): void {
  const where = `in unit ${replica.unit.unit} of server ${replica.server}`;
  for (let from = 0; from < transfers.length; from += ROWS_A_LOOK_UP) {
    const some = transfers.slice(from, from + ROWS_A_LOOK_UP);
    const ids = new Uint32Array(some.length * 4);
    for (const [i, { sent, member }] of some.entries())
      wire.putId(sent.row, ids, i * 4, sent.first + member);
    for (const [i, row] of allRowsOf(world, replica).lookUp(ids).entries()) {
      const { sent, member, isBooked } = some[i]!;
      const event = sent.events[member]!;
      const stored = row instanceof Uint32Array ? unpackTransfer(row, 0) : null;
      const isThere = stored !== null && isBookedAs(event, stored);
      const text = () => `0x${event.id.toString(16).padStart(32, '0')} ${where}`;
      tally.checked += 1;
      if (isBooked && !isThere) {
        tally.lost.push(text());
        tally.lostTransfers.add(event.id);
      } else if (!isBooked && isThere) tally.refusedButBooked.push(text());
      else if (member === 0 && isThere && !isTimeAsStored(sent, stored.timestamp))
        tally.mistimed.push(text());
    }
  }
}

/**
 * Whether every response that acknowledged the transaction reported the `stored` timestamp. A
 * repeated request must get the timestamp of the original.
 */
function isTimeAsStored({ responses }: SentTransaction, stored: bigint): boolean {
  return responses.filter(saysBooked).every(({ timestamp }) => (timestamp ?? stored) === stored);
}
