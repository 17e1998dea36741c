import { ACCOUNT_ROW_WORDS, AccountWord } from '../../ledger/layout.ts';
import { slotOf } from '../../ledger/slot.ts';
import {
  firstAskedBy,
  isOneByOne,
  mustFail,
  newAccountRecords,
  newAccountsOf,
} from '../load/new-accounts.ts';
import { Outcome } from '../load/request-log.ts';
import { RequestKind, type Requests } from '../load/requests.ts';
import type { CheckedBooks } from './checker.ts';
import { copiesOf, unitNumbers } from './unit-copies.ts';

/**
 * Creation timestamps of a unit's accounts, by account id. Both are 32-bit words joined as text.
 */
type Times = ReadonlyMap<string, string>;

/**
 * Checks that chains of new accounts are atomic, and returns the violations. Either all accounts of
 * a chain exist (a spread account in every unit) or none. If they were acknowledged, all must
 * exist, and the reported timestamp must be that of the first.
 */
export function wrongNewAccounts({
  world,
  load: { requests, accounts: known },
}: CheckedBooks): string[] {
  const asked = askedFor(requests);
  if (asked.size === 0) return [];
  const images = unitNumbers(world).map((unit) => copiesOf(world, unit)[0]!.unit.books.load());
  const units = images.map(({ accounts }) => timesOf(accounts));
  const owners = images[0]!.slots!;
  const ownerOf = (id: Uint32Array) => units[owners[slotOf(id, 0)]! - 1]!;
  const wrong: string[] = [];
  for (const [of, { told, isLeft }] of asked) {
    const there = newAccountsOf(requests, known, of)
      .filter(({ isTaken }) => !isTaken)
      .flatMap(({ id, isSpread }) =>
        (isSpread ? units : [ownerOf(id)]).map((times) => times.has(id.join())),
      );
    const text = `accounts of request ${of} are there: ${there.join()}`;
    if (mustFail(of) && there.includes(true)) wrong.push(`${text}; one was refused`);
    else if (told.length > 0 && there.includes(false)) wrong.push(`${text}; all were acknowledged`);
    else if (!isLeft && new Set(there).size > 1) wrong.push(text);
    for (const row of told) {
      const first = newAccountRecords(requests, known, row).subarray(0, 4);
      const time = `${requests.timestampLo[row]} ${requests.timestampHi[row]}`;
      const stands = ownerOf(first).get(first.join());
      if (stands !== time)
        wrong.push(`request ${row} was told of an account of ${time}: ${stands}`);
    }
  }
  return wrong;
}

/** What became of all requests that create the same set of new accounts. */
interface Asked {
  /** Indexes of the requests that were acknowledged. */
  readonly told: number[];
  /**
   * Whether a request that creates the accounts one by one, not as a chain, neither succeeded nor
   * was refused. Only some of them may exist then, so the check for all or none is skipped.
   */
  isLeft: boolean;
}

/** Groups the requests that create the same accounts, by the index of the first such request. */
function askedFor(requests: Requests): ReadonlyMap<number, Asked> {
  const asked = new Map<number, Asked>();
  for (let row = 0; row < requests.count; row += 1) {
    if (requests.kind[row] !== RequestKind.accounts) continue;
    const of = firstAskedBy(requests, row);
    const one = asked.get(of) ?? { told: [], isLeft: false };
    asked.set(of, one);
    const counts = requests.succession?.countsWhole(row) !== false;
    const outcome = counts ? requests.outcome[row] : Outcome.failed;
    if (outcome === Outcome.ok) one.told.push(row);
    else if (outcome !== Outcome.refused && isOneByOne(requests, row)) one.isLeft = true;
  }
  return asked;
}

function timesOf(pieces: Iterable<Uint32Array>): Times {
  const times = new Map<string, string>();
  for (const piece of pieces) {
    for (let at = 0; at < piece.length; at += ACCOUNT_ROW_WORDS) {
      const timestamp = at + AccountWord.timestamp;
      const time = `${piece[timestamp]} ${piece[timestamp + 1]}`;
      times.set(piece.subarray(at, at + 4).join(), time);
    }
  }
  return times;
}
