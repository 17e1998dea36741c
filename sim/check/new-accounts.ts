import { ACCOUNT_ROW_WORDS, AccountWord } from '../../ledger/layout.ts';
import { slotOf } from '../../ledger/slot.ts';
import {
  firstRequestOf,
  isOneByOne,
  mustFail,
  newAccountRecords,
  newAccountsOf,
} from '../load/new-accounts.ts';
import { Outcome } from '../load/request-log.ts';
import { RequestKind, type RequestTable } from '../load/requests.ts';
import type { CheckedBooks } from './checker.ts';
import { replicasOf, unitNumbers } from './cluster-view.ts';

/**
 * Creation timestamps of a unit's accounts, by account id. Both are 32-bit words joined as text.
 */
type CreationTimes = ReadonlyMap<string, string>;

/**
 * Checks that linked account creations are atomic, and returns the violations. Either all accounts
 * of a chain exist (a sharded account in every unit) or none. If they were acknowledged, all must
 * exist, and the reported timestamp must be that of the first.
 */
export function wrongNewAccounts({
  world,
  load: { requests, accounts: existing },
}: CheckedBooks): string[] {
  const creations = creationsOf(requests);
  if (creations.size === 0) return [];
  const images = unitNumbers(world).map((unit) => replicasOf(world, unit)[0]!.unit.books.load());
  const units = images.map(({ accounts }) => timesOf(accounts));
  const owners = images[0]!.slots!;
  const ownerOf = (id: Uint32Array) => units[owners[slotOf(id, 0)]! - 1]!;
  const wrong: string[] = [];
  for (const [origin, { acked, mayBePartial }] of creations) {
    const there = newAccountsOf(requests, existing, origin)
      .filter(({ isTaken }) => !isTaken)
      .flatMap(({ id, isSpread }) =>
        (isSpread ? units : [ownerOf(id)]).map((times) => times.has(id.join())),
      );
    const text = `accounts of request ${origin} are there: ${there.join()}`;
    if (mustFail(origin) && there.includes(true)) wrong.push(`${text}; one was refused`);
    else if (acked.length > 0 && there.includes(false))
      wrong.push(`${text}; all were acknowledged`);
    else if (!mayBePartial && new Set(there).size > 1) wrong.push(text);
    for (const row of acked) {
      const first = newAccountRecords(requests, existing, row).subarray(0, 4);
      const time = `${requests.timestampLo[row]} ${requests.timestampHi[row]}`;
      const stored = ownerOf(first).get(first.join());
      if (stored !== time)
        wrong.push(`request ${row} was told of an account of ${time}: ${stored}`);
    }
  }
  return wrong;
}

/** What became of all requests that create the same set of new accounts. */
interface Creation {
  /** Indexes of the requests that were acknowledged. */
  readonly acked: number[];
  /**
   * Whether a request that creates the accounts one by one, not as a chain, neither succeeded nor
   * was refused. Only some of them may exist then, so the check for all or none is skipped.
   */
  mayBePartial: boolean;
}

/** Groups the requests that create the same accounts, by the index of the first such request. */
function creationsOf(requests: RequestTable): ReadonlyMap<number, Creation> {
  const creations = new Map<number, Creation>();
  for (let row = 0; row < requests.count; row += 1) {
    if (requests.kind[row] !== RequestKind.accounts) continue;
    const origin = firstRequestOf(requests, row);
    const one = creations.get(origin) ?? { acked: [], mayBePartial: false };
    creations.set(origin, one);
    const counts = requests.cutover?.countsWhole(row) !== false;
    const outcome = counts ? requests.outcome[row] : Outcome.failed;
    if (outcome === Outcome.ok) one.acked.push(row);
    else if (outcome !== Outcome.refused && isOneByOne(requests, row)) one.mayBePartial = true;
  }
  return creations;
}

function timesOf(chunks: Iterable<Uint32Array>): CreationTimes {
  const times = new Map<string, string>();
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += ACCOUNT_ROW_WORDS) {
      const timestamp = at + AccountWord.timestamp;
      const time = `${chunk[timestamp]} ${chunk[timestamp + 1]}`;
      times.set(chunk.subarray(at, at + 4).join(), time);
    }
  }
  return times;
}
