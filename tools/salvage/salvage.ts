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

/** A request takes further chains up to this many events. One with a note counts twice, to stay below 1 MiB. */
const EVENTS_AT_ONCE = 1_000;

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

/** Says why something that is missing is not sent. */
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

export interface Verdict {
  /**
   * This is how the successor had it before this run. What is `replaced` belongs to an order or to a
   * day's work that the bank books itself in the successor, with other ids or amounts.
   */
  readonly state: 'present' | 'missing' | 'different' | 'replaced';
  readonly committed: boolean;
  /** The successor has other values in these fields. */
  readonly differences?: readonly string[];
  /** The successor has booked this amount, which is not that of the former cluster. */
  readonly successorAmount?: bigint;
  readonly notSent?: Obstacle;
  readonly outcome?: 'booked' | 'booked_other_amount' | 'refused';
  /** The successor's reason for a refusal. */
  readonly status?: string;
}

/** One thing that the former cluster had, and what has become of it. */
export type Line = Verdict &
  (
    | { readonly kind: 'ledger'; readonly asked: Ledger }
    | { readonly kind: 'erasure'; readonly asked: { readonly id: bigint } }
    | ({ readonly kind: 'account' } & Member<AskedAccount>)
    | ({ readonly kind: 'transfer' } & Member<AskedTransfer>)
  );

/** True if the successor lacks this, or has it otherwise, and sending it does not mend that. */
export function needsPerson({ state, notSent, outcome }: Line): boolean {
  if (notSent !== undefined) return notSent !== 'expired';
  return state === 'different' || (outcome !== undefined && outcome !== 'booked');
}

/**
 * Compares ledgers, accounts, transfers and erasures with the successor, and yields a line for each.
 * With `books` it sends what is missing and committed, one request after the other. Blocks, their
 * lifts and erasures are sent only if the caller `complies`, that is, has the role `compliance`.
 * Likewise overdrawing transfers need a caller that `overdraws`.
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
    // The promotion may have cut a spread account in two. Sending it again adds the other parts.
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

/** Only ledgers that are not present get a line. `usable` gets those in which accounts may be created. */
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
      // A ledger gets its code only once, and may get it later than its name.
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
  // Transfers close, open and block an account later.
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

/** Groups chains into requests. Imports go one by one, since their units must get them in order. */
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
