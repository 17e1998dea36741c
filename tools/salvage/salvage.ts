import { AccountFlag, TransferFlag } from '../../client/index.ts';
import { BLOCKED } from '../../ledger/block.ts';
import {
  differingFields,
  type EventOps,
  type LostEvent,
  lookUpAll,
  SalvageBatch,
  SHARED_FIELDS,
} from './batch.ts';
import type { LostAccount, LostChain } from './chain.ts';
import { salvageErasures } from './erasures.ts';
import { oldAccounts } from './old-accounts.ts';
import type { OldCluster, OldLedger, ProgressYield } from './old-cluster.ts';
import { OldNotes } from './old-notes.ts';
import { oldTransfers } from './old-transfers.ts';
import type { SuccessorClient } from './successor.ts';
import { TransferSalvager } from './transfers.ts';
import type { SalvageLine } from './verdict.ts';

/**
 * Number of accounts or transfers up to which chains are batched into one request. One with
 * remittance information (a note) counts twice, to stay below 1 MiB.
 */
const EVENTS_AT_ONCE = 1_000;

/**
 * Recovers writes that a forced failover lost. Compares the ledgers, accounts, transfers and
 * erasures of remittance texts on the old cluster's disks with the new (successor) cluster, and
 * yields report lines. With `book` it resends what is missing and was committed, one request at a
 * time.
 * Account freezes, their lifts and erasures are sent only with `mayBlock` (the role `compliance`),
 * and overdrawing transfers only with `mayOverdraw`. With `sendsLogged`, accounts and transfers
 * need not be known to be committed.
 */
export async function* salvage(
  old: OldCluster,
  successor: SuccessorClient,
  book: boolean,
  pause: ProgressYield,
  mayBlock = true,
  mayOverdraw = true,
  sendsLogged = false,
): AsyncGenerator<SalvageLine> {
  const usable = new Set<number>();
  yield* salvageLedgers(old.ledgers, successor, book, usable);
  const accounts = accountOps(successor, usable, sendsLogged);
  for await (const chains of requestsOf(
    oldAccounts(old, (ids) => lookUpAll(accounts, ids), pause),
  )) {
    const batch = await SalvageBatch.compare(chains, accounts);
    const wanted = chains.filter((chain) => batch.admit(chain));
    if (book) await batch.send(wanted);
    const verdicts = batch.verdicts();
    yield* verdicts.map((verdict) => ({ kind: 'account' as const, ...verdict }));
    // The failover may have kept only some shards of a sharded (spread) account. Resending it adds
    // the others.
    const spread = verdicts.filter(
      ({ state, event }) => state === 'present' && event.flags === AccountFlag.spread,
    );
    if (book && spread.length > 0) await accounts.send(spread.map(({ event }) => event));
  }
  const notes = new OldNotes(old.units);
  const transfers = new TransferSalvager(successor, accounts.taken, notes.erased, {
    book,
    mayBlock,
    mayOverdraw,
    sendsLogged,
  });
  for await (const chains of requestsOf(oldTransfers(old, notes, pause))) {
    const verdicts = await transfers.settle(chains);
    yield* verdicts.map((verdict) => ({ kind: 'transfer' as const, ...verdict }));
  }
  yield* salvageErasures([...notes.erased], successor, { book, mayErase: mayBlock || !book });
}

/**
 * Yields a report line for each of the lost cluster's ledgers that is missing or different in the
 * new (successor) cluster. If `book` is true, it creates the missing ones that were committed.
 * `usable` is an output: it collects the ledgers in which lost accounts may be created again.
 */
async function* salvageLedgers(
  ledgers: readonly OldLedger[],
  successor: SuccessorClient,
  book: boolean,
  usable: Set<number>,
): AsyncGenerator<SalvageLine> {
  const present = await successor.ledgers();
  for (const { number } of present) usable.add(number);
  for (const { isCommitted, ...event } of ledgers) {
    const line = { kind: 'ledger', event, committed: isCommitted } as const;
    const found =
      present.find(({ number }) => number === event.number) ??
      present.find(({ currency }) => currency === event.currency);
    if (found === undefined && !isCommitted) {
      yield { ...line, state: 'missing', notSent: 'only_logged' };
      continue;
    }
    if (found === undefined) {
      if (book) await successor.createLedger(event);
      usable.add(event.number);
      yield { ...line, state: 'missing', ...(book && { outcome: 'booked' }) };
      continue;
    }
    const differences = differingFields(event, found, ['number', 'currency', 'scale']);
    if (differences.length > 0) {
      usable.delete(event.number);
      yield { ...line, state: 'different', differences };
      continue;
    }
    const { currencyCode } = event;
    if (!isCommitted || currencyCode === undefined || found.currencyCode === currencyCode) continue;
    // A ledger's currency code is set only once, possibly later than its name.
    if (found.currencyCode !== undefined)
      yield { ...line, state: 'different', differences: ['currencyCode'] };
    else {
      if (book) await successor.createLedger(event);
      yield { ...line, state: 'missing', ...(book && { outcome: 'booked' }) };
    }
  }
}

function accountOps(
  successor: SuccessorClient,
  ledgers: ReadonlySet<number>,
  sendsLogged: boolean,
): EventOps<LostAccount> {
  // Ignore the flags that transfers change later: closed and blocked.
  const opened = (one: LostAccount): LostAccount => ({
    ...one,
    flags: one.flags & ~AccountFlag.closed & ~BLOCKED,
  });
  return {
    lookUp: (ids) => successor.lookupAccounts(ids),
    compare({ event }, found) {
      const differences = differingFields(opened(event), opened(found), SHARED_FIELDS);
      if (!ledgers.has(event.ledger) && !differences.includes('ledger')) differences.push('ledger');
      return { differences };
    },
    needs: ({ members }) =>
      members.every(({ event }) => ledgers.has(event.ledger)) ? undefined : 'needs_ledger',
    send: (events) => successor.createAccounts(events),
    taken: new Set(),
    sendsLogged,
  };
}

/**
 * Batches chains into requests. Each imported chain gets its own, because its unit must receive
 * imports in order.
 */
async function* requestsOf<T extends LostEvent>(
  chains: AsyncIterable<LostChain<T>>,
): AsyncGenerator<LostChain<T>[]> {
  let request: LostChain<T>[] = [];
  let capacity = EVENTS_AT_ONCE;
  for await (const chain of chains) {
    const noted = chain.members.filter(({ event }) => 'note' in event).length;
    const size = isImport(chain.members[0]!.event) ? Infinity : chain.members.length + noted;
    if (size > capacity && request.length > 0) {
      yield request;
      [request, capacity] = [[], EVENTS_AT_ONCE];
    }
    request.push(chain);
    capacity -= size;
  }
  if (request.length > 0) yield request;
}

function isImport(event: LostEvent): boolean {
  return (event.flags & ('amount' in event ? TransferFlag : AccountFlag).imported) !== 0;
}
