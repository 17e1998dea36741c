import { AccountBit, Flag, has } from '../model/fields.ts';
import type { Command } from './commands.ts';
import { makeAccount, spoilAccount } from './make-accounts.ts';
import { makeBlocking, makePlain, makeResolution, makeTransfer } from './make-transfers.ts';
import type { Pool } from './pool.ts';
import type { Random } from './random.ts';
import type { AccountFields, TransferFields } from './records.ts';
import { again, older, spoil } from './spoil-transfers.ts';

const SWEEPS = [
  Flag.balancingDebit,
  Flag.balancingCredit,
  Flag.pending | Flag.closingDebit,
  Flag.pending | Flag.closingCredit,
];

/**
 * Generates a request to create transfers. `sent` has recently requested transfers, and the new
 * ones are added to it.
 */
export function transfersCommand(
  pool: Pool,
  sent: TransferFields[],
  size: number,
): Command & { kind: 'transfers' } {
  const { random } = pool;
  const isSimple = random.oneIn(size > 100 ? 2 : 6);
  const events = isSimple ? simpleEvents(pool, size) : mixedEvents(pool, sent, size);
  sent.push(...events.slice(-60));
  return {
    kind: 'transfers',
    events: isSimple ? events : chained(random, events),
    balances: random.oneIn(2),
    imported: importedOf(random, has(events[0]!, Flag.imported)),
  };
}

/** Makes a request with short chains, whose members may post or void earlier ones. */
export function chainsCommand(
  pool: Pool,
  sent: TransferFields[],
  size: number,
): Command & { kind: 'transfers' } {
  const { random } = pool;
  const events: TransferFields[] = [];
  for (let i = 0; i < size; i += 1) {
    let event = random.oneIn(3) ? makeTransfer(pool) : makePlain(pool);
    if (random.oneIn(4)) event = { ...event, flags: Flag.pending, timeout: random.below(3) };
    else if (random.oneIn(5)) event = { ...makePlain(pool), flags: random.pick(SWEEPS) };
    if (random.oneIn(12)) event = makeBlocking(pool);
    if (random.oneIn(4)) event = makeResolution(pool, events);
    if (random.oneIn(10)) event = sentBefore(pool, sent) ?? event;
    if (random.oneIn(10)) event = spoil(pool, event);
    const isLinked = i < size - 1 ? !random.oneIn(4) : random.oneIn(20);
    events.push(isLinked ? { ...event, flags: event.flags | Flag.linked } : event);
  }
  sent.push(...events);
  return { kind: 'transfers', events, balances: random.oneIn(2) };
}

function mixedEvents(pool: Pool, sent: readonly TransferFields[], size: number): TransferFields[] {
  const { random } = pool;
  const { lastEventTime, lastAccountTime } = pool;
  const imported = random.oneIn(6);
  let time = random.oneIn(4) || lastEventTime > lastAccountTime ? lastEventTime : lastAccountTime;
  return Array.from({ length: size }, (_, i) => {
    let event = sentBefore(pool, sent) ?? makeTransfer(pool);
    if (imported && !random.oneIn(25)) {
      time += BigInt(1 + random.below(3));
      event = { ...event, flags: event.flags | Flag.imported, timestamp: time, timeout: 0 };
    }
    if (imported && i === 0 && random.oneIn(2)) return { ...event, ...older(pool) };
    while (random.oneIn(3)) event = spoil(pool, event);
    return event;
  });
}

/** Makes one chain in which little can fail but its last member. */
function simpleEvents(pool: Pool, size: number): TransferFields[] {
  const { random } = pool;
  const isChain = !random.oneIn(4);
  return Array.from({ length: size }, (_, i) => {
    const event = makePlain(pool);
    const isLast = i === size - 1;
    const link = isChain && !isLast ? Flag.linked : 0;
    const pending = random.oneIn(2) ? Flag.pending : 0;
    const timeout = pending === 0 ? 0 : random.below(9);
    const changed = { ...event, flags: pending | link, timeout };
    return isLast && random.oneIn(2) ? spoil(pool, changed) : changed;
  });
}

/**
 * Sometimes returns a recently requested or booked transfer to send again, possibly changed.
 * Otherwise returns null.
 */
function sentBefore(pool: Pool, sent: readonly TransferFields[]): TransferFields | null {
  const { random } = pool;
  if (sent.length === 0 || !random.oneIn(6)) return null;
  const stored = pool.anyStored();
  if (stored !== undefined && random.oneIn(2)) return again(pool, stored);
  return sent[sent.length - 1 - random.below(Math.min(60, sent.length))]!;
}

/** Makes a request to create accounts. */
export function accountsCommand(pool: Pool, size: number): Command & { kind: 'accounts' } {
  const { random } = pool;
  const imported = random.oneIn(3);
  let time = pool.lastAccountTime;
  const events: AccountFields[] = Array.from({ length: size }, () => {
    let event = makeAccount(pool);
    if (imported) {
      time = random.oneIn(2) ? pool.lastEventTime + 5n : time + BigInt(1 + random.below(5));
      event = { ...event, flags: event.flags | AccountBit.imported, timestamp: time };
    }
    while (random.oneIn(3)) event = spoilAccount(pool, event);
    return event;
  });
  return {
    kind: 'accounts',
    events: chained(random, events),
    balances: random.oneIn(2),
    imported: importedOf(random, has(events[0]!, AccountBit.imported)),
  };
}

/**
 * Returns whether a sub-batch claims to be an import. Usually that is `first`, but rarely not,
 * because the request's first event may be in another unit.
 */
function importedOf(random: Random, first: boolean): boolean {
  return random.oneIn(40) ? !first : first;
}

/** Sometimes links runs of the events into chains, and may leave the last chain open. */
function chained<E extends { readonly flags: number }>(random: Random, events: readonly E[]): E[] {
  if (!random.oneIn(3)) return [...events];
  const often = random.oneIn(2);
  return events.map((event, i) => {
    const isLinked = often ? !random.oneIn(4) : random.oneIn(3);
    const mayBe = i < events.length - 1 || random.oneIn(8);
    return isLinked && mayBe ? { ...event, flags: event.flags | Flag.linked } : event;
  });
}
