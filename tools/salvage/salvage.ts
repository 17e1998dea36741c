import { AccountFlag, type EvenkeelClient, type Ledger, TransferFlag } from '../../client/index.ts';
import { BLOCKED } from '../../ledger/block.ts';
import { type Asked, Batch, differing, find, SHARED_FIELDS, type Steps } from './batch.ts';
import type { AskedAccount, AskedTransfer, Chain, Member } from './chain.ts';
import { salvageErasures } from './erasures.ts';
import { oldAccounts } from './old-accounts.ts';
import type { OldCluster, OldLedger, Pause } from './old-cluster.ts';
import { OldNotes } from './old-notes.ts';
import { oldTransfers } from './old-transfers.ts';
import { Transfers } from './transfers.ts';

/**
 * Number of events up to which chains are batched into one request. An event with a note counts
 * twice, to stay below 1 MiB.
 */
const EVENTS_AT_ONCE = 1_000;

/** The client methods with which salvage reads and books in the successor cluster. */
export type Successor = Pick<
  EvenkeelClient,
  | 'ledgers'
  | 'createLedger'
  | 'lookupAccounts'
  | 'createAccounts'
  | 'lookupTransfers'
  | 'queryTransfers'
  | 'createTransfers'
  | 'eraseNotes'
>;

/** Why salvage does not send something that the successor cluster is missing. */
export type Obstacle =
  | 'only_logged'
  | 'chain_incomplete'
  | 'chain_partly_present'
  | 'expired'
  | 'needs_ledger'
  | 'needs_account'
  | 'needs_pending_transfer'
  | 'needs_compliance'
  | 'needs_overdrawer'
  | 'note_missing'
  | 'account_blocked'
  | 'loan_changed'
  | 'day_not_closed';

/**
 * What salvage found in the successor cluster for one item of the lost cluster, and what it did.
 */
export interface Verdict {
  /**
   * Whether the successor cluster had the item before this run. `replaced` means that it belongs to
   * a loan order or end-of-day work that the bank books anew there, with other ids or amounts.
   */
  readonly state: 'present' | 'missing' | 'different' | 'replaced';
  readonly committed: boolean;
  /** Names of the fields in which the successor cluster's version differs. */
  readonly differences?: readonly string[];
  /** The amount that the successor cluster booked, if it differs from the lost cluster's. */
  readonly successorAmount?: bigint;
  readonly notSent?: Obstacle;
  readonly outcome?: 'booked' | 'booked_other_amount' | 'refused';
  /** The successor cluster's reason for a refusal. */
  readonly status?: string;
}

/**
 * One line of salvage's report: a ledger, account, transfer or note erasure of the lost cluster,
 * and its fate in the successor.
 */
export type Line = Verdict &
  (
    | { readonly kind: 'ledger'; readonly asked: Ledger }
    | { readonly kind: 'erasure'; readonly asked: { readonly id: bigint } }
    | ({ readonly kind: 'account' } & Member<AskedAccount>)
    | ({ readonly kind: 'transfer' } & Member<AskedTransfer>)
  );

/**
 * Whether a line needs an operator's decision: the item is missing or different in the successor
 * cluster, and resending does not fix that.
 */
export function needsPerson({ state, notSent, outcome }: Line): boolean {
  if (notSent !== undefined) return notSent !== 'expired';
  return state === 'different' || (outcome !== undefined && outcome !== 'booked');
}

/**
 * Compares the lost cluster's ledgers, accounts, transfers and note erasures with the successor
 * cluster, and yields report lines. With `book` it resends what is missing and was committed, one
 * request at a time.
 * Account blocks, their lifts and erasures are sent only with `mayBlock` (the role `compliance`),
 * and overdrawing transfers only with `mayOverdraw`.
 */
export async function* salvage(
  old: OldCluster,
  successor: Successor,
  books: boolean,
  pause: Pause,
  complies = true,
  overdraws = true,
): AsyncGenerator<Line> {
  const usable = new Set<number>();
  for await (const line of salvageLedgers(old.ledgers, successor, books, usable)) yield line;
  const accounts = accountSteps(successor, usable);
  for await (const chains of requestsOf(oldAccounts(old, (ids) => find(accounts, ids), pause))) {
    const batch = await Batch.compare(chains, accounts);
    const wanted = chains.filter((chain) => batch.admit(chain));
    if (books) await batch.send(wanted);
    const verdicts = batch.verdicts();
    yield* verdicts.map((verdict) => ({ kind: 'account' as const, ...verdict }));
    // The promotion may have kept only some parts of a spread account. Resending it adds the
    // others.
    const spread = verdicts.filter(
      ({ state, asked }) => state === 'present' && asked.flags === AccountFlag.spread,
    );
    if (books && spread.length > 0) await accounts.send(spread.map(({ asked }) => asked));
  }
  const notes = new OldNotes(old.units);
  const transfers = new Transfers(successor, accounts.taken, notes.erased, {
    books,
    complies,
    overdraws,
  });
  for await (const chains of requestsOf(oldTransfers(old, notes, pause))) {
    const verdicts = await transfers.settle(chains);
    yield* verdicts.map((verdict) => ({ kind: 'transfer' as const, ...verdict }));
  }
  yield* salvageErasures([...notes.erased], successor, { books, complies: complies || !books });
}

/**
 * Yields a line for each ledger that is missing or different in the successor cluster, and with
 * `book` creates the missing ones. Adds to `usable` the ledgers in which accounts may be created.
 */
async function* salvageLedgers(
  ledgers: readonly OldLedger[],
  successor: Successor,
  books: boolean,
  usable: Set<number>,
): AsyncGenerator<Line> {
  const present = await successor.ledgers();
  for (const { number } of present) usable.add(number);
  for (const { isCommitted, ...asked } of ledgers) {
    const line = { kind: 'ledger', asked, committed: isCommitted } as const;
    const found =
      present.find(({ number }) => number === asked.number) ??
      present.find(({ currency }) => currency === asked.currency);
    if (found === undefined && !isCommitted) {
      yield { ...line, state: 'missing', notSent: 'only_logged' };
      continue;
    }
    if (found === undefined) {
      if (books) await successor.createLedger(asked);
      usable.add(asked.number);
      yield { ...line, state: 'missing', ...(books && { outcome: 'booked' }) };
      continue;
    }
    const differences = differing(asked, found, ['number', 'currency', 'scale']);
    if (differences.length === 0) {
      if (
        !isCommitted ||
        asked.currencyCode === undefined ||
        found.currencyCode === asked.currencyCode
      )
        continue;
      // A ledger's currency code is set only once, possibly later than its name.
      if (found.currencyCode !== undefined)
        yield { ...line, state: 'different', differences: ['currencyCode'] };
      else {
        if (books) await successor.createLedger(asked);
        yield { ...line, state: 'missing', ...(books && { outcome: 'booked' }) };
      }
      continue;
    }
    usable.delete(asked.number);
    yield { ...line, state: 'different', differences };
  }
}

function accountSteps(successor: Successor, ledgers: ReadonlySet<number>): Steps<AskedAccount> {
  // Ignore the flags that transfers change later: closed and blocked.
  const opened = (one: AskedAccount): AskedAccount => ({
    ...one,
    flags: one.flags & ~AccountFlag.closed & ~BLOCKED,
  });
  return {
    lookUp: (ids) => successor.lookupAccounts(ids),
    compare({ asked }, found) {
      const differences = differing(opened(asked), opened(found), SHARED_FIELDS);
      if (!ledgers.has(asked.ledger) && !differences.includes('ledger')) differences.push('ledger');
      return { differences };
    },
    needs: ({ members }) =>
      members.every(({ asked }) => ledgers.has(asked.ledger)) ? undefined : 'needs_ledger',
    send: (events) => successor.createAccounts(events),
    taken: new Set(),
  };
}

/**
 * Batches chains into requests. Each imported chain gets its own, because its unit must receive
 * imports in order.
 */
async function* requestsOf<T extends Asked>(
  chains: AsyncIterable<Chain<T>>,
): AsyncGenerator<Chain<T>[]> {
  let request: Chain<T>[] = [];
  let room = EVENTS_AT_ONCE;
  for await (const chain of chains) {
    const noted = chain.members.filter(({ asked }) => 'note' in asked).length;
    const size = isImport(chain.members[0]!.asked) ? Infinity : chain.members.length + noted;
    if (size > room && request.length > 0) {
      yield request;
      [request, room] = [[], EVENTS_AT_ONCE];
    }
    request.push(chain);
    room -= size;
  }
  if (request.length > 0) yield request;
}

function isImport(asked: Asked): boolean {
  return (asked.flags & ('amount' in asked ? TransferFlag : AccountFlag).imported) !== 0;
}
