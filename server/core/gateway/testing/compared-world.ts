import {
  AccountBit,
  type AccountFields,
  Flag,
  has,
  isSpread,
  RESERVED_IDS_FROM,
  type TransferFields,
  U128_MAX,
} from '../../../../ledger/model/fields.ts';
import { CREATED } from '../../../../ledger/status.ts';
import { balancesOf, type Result } from '../../../../ledger/testing/commands.ts';
import { Random } from '../../../../ledger/testing/random.ts';
import { ACCOUNTS, type Watch } from '../../../../ledger/testing/random-world.ts';
import { same, shown } from '../../../../ledger/testing/same.ts';
import { homeOf } from '../../../../ledger/testing/slots.ts';
import type { UnitUnderTest } from '../../../../ledger/testing/unit-under-test.ts';
import { BareCluster, type Call } from './bare-cluster.ts';
import { ClusterWorld } from './cluster-world.ts';

/** Timeouts are stretched, so that none ends while a request is under way. */
const STRETCH = 100;
const PAST_TIMEOUTS_MS = 1_000_000;

/**
 * Three units get one request at a time, which must have exactly the model's results. Requests keep
 * clear of the exceptions that docs/concepts/guarantees.md lists.
 */
export class ComparedWorld extends ClusterWorld {
  readonly #watch: Watch;
  /** The accounts that each id was last used for. */
  readonly #uses = new Map<bigint, TransferFields>();

  constructor(seed: number, watch: Watch = () => {}) {
    super(new BareCluster(seed));
    this.#watch = watch;
  }

  step(seed: number): void {
    const random = new Random(seed);
    const what = random.below(24);
    this.cluster.nowMs += 1;
    if (what < 18) this.#createTransfers(random, this.#promised(this.transfers(random)));
    else if (what < 20) this.#import(random);
    else if (what < 22) this.#createAccounts(random);
    else if (what < 23) this.#expire();
    else this.checkCuts();
    for (const id of ACCOUNTS) this.#compareAccount(id);
  }

  #finish(random: Random, call: Call): Result[] {
    this.cluster.runUntil(() => {
      if (random.oneIn(40)) this.disturb(random);
      return call.results !== null || call.error !== null;
    });
    return this.cluster.finish(call);
  }

  #createTransfers(random: Random, events: readonly TransferFields[]): void {
    // Events may take effect in any order that gives the same statuses, and so show other balances.
    const balances = events.length === 1;
    const command = { kind: 'transfers', events, balances } as const;
    const expected = this.model.createTransfers(events, this.cluster.nowNs);
    const results = this.#finish(random, this.cluster.send(events, balances));
    this.#watch(command, results);
    same(statusesOf(results), statusesOf(expected), 'statuses');
    for (const [i, { booked }] of expected.entries()) {
      if (booked === null || !this.model.transfers.has(booked.record.id)) continue;
      const what = () => `result ${i}, ${shown(events[i])}`;
      same(untimed(this.cluster.transfer(booked.record.id)), untimed(booked.record), what);
      // A unit shows the accounts that it has, and the gateway asks for those that the event names.
      if (!balances || (events[i]!.credit === 0n && results[i]!.status !== CREATED)) continue;
      for (const side of ['debit', 'credit'] as const) {
        if (!isSpread(booked[side].id)) same(results[i]![side], balancesOf(booked[side]), what);
      }
    }
  }

  /** One import, which is newer than all rows of all units. */
  #import(random: Random): void {
    const [event] = this.#promised(this.transfers(random).slice(0, 1)) as [TransferFields];
    const timestamp = this.cluster.nowNs;
    this.cluster.nowMs += 1;
    const flags = (event.flags | Flag.imported) & ~Flag.linked;
    const events = [{ ...event, flags, timestamp, timeout: 0 }];
    // Between units an import is refused for the first reason that any unit finds.
    const mark = this.model.mark();
    const [tried] = this.model.createTransfers(events, this.cluster.nowNs);
    this.model.undo(mark);
    if (tried!.booked !== null) this.#createTransfers(random, events);
  }

  #createAccounts(random: Random): void {
    const events = this.accounts(random).map((event) =>
      has(event, AccountBit.imported)
        ? { ...event, flags: event.flags & ~AccountBit.imported, timestamp: 0n }
        : event,
    );
    const expected = this.model.createAccounts(events, this.cluster.nowNs);
    const results = this.#finish(random, this.cluster.sendAccounts(events));
    this.#watch({ kind: 'accounts', events, balances: false }, results);
    // A chain of accounts need not name its first failing member.
    const told = (all: readonly { status: number }[]) =>
      all.map(({ status }, i) => (isInChain(events, i) ? status === CREATED : status));
    same(told(results), told(expected), 'statuses');
    for (const { id } of events) if (id < RESERVED_IDS_FROM) this.#compareAccount(id);
  }

  #expire(): void {
    const { cluster, model } = this;
    cluster.nowMs += PAST_TIMEOUTS_MS;
    const now = cluster.nowNs;
    const isDone = ({ plain }: UnitUnderTest) =>
      plain.openCrossingCount === 0 && (plain.nextDeadline ?? now) >= now;
    cluster.runUntil(() => cluster.units.every(isDone));
    for (const [id, { deadline }] of model.pendings) {
      if (deadline !== null && deadline < now) model.expire(id, now);
    }
  }

  #compareAccount(id: bigint): void {
    same(untimed(this.account(id)), untimed(this.model.accounts.get(id)), `account ${id}`);
  }

  /** Changes events that would be outside of the promise. */
  #promised(events: readonly TransferFields[]): TransferFields[] {
    return events.map((made, i) => {
      const event = { ...made };
      const isEnd = has(event, Flag.post | Flag.void);
      const isMember = isInChain(events, i);
      if (event.timeout < 10) event.timeout *= STRETCH;
      // Imports go by each unit's own rows, and not in chains.
      if (has(event, Flag.imported) && (isMember || has(events[0]!, Flag.imported))) {
        event.timestamp = 0n;
        event.flags &= ~Flag.imported;
      }
      // A spread account overflows part by part.
      if (!isEnd && [event.debit, event.credit].some(isSpread)) event.amount &= 0xffff_ffffn;
      const pending = isEnd ? this.#uses.get(event.pendingId) : undefined;
      if (pending !== undefined && namesWrongUnit(event, pending, isMember)) {
        event.debit = 0n;
        event.credit = 0n;
      }
      // An id is unique in the unit of the debit account.
      const known = this.#uses.get(event.id);
      const own = pending && this.model.transfers.has(pending.id) ? pending : event;
      if (known && (unitOf(own) === null || unitOf(own) !== unitOf(known))) event.id = this.newId();
      // A chain that has one post twice may name another difference between the two.
      const isTwice = events.slice(0, i).some(({ id }) => id === event.id);
      if (isEnd && isTwice && isMember) event.id = this.newId();
      if (event.id > 0n && event.id < U128_MAX) this.#uses.set(event.id, { ...own, id: event.id });
      return event;
    });
  }
}

/** The post or void would be sent to a unit that is not the home of its pending transfer. */
function namesWrongUnit(
  event: TransferFields,
  pending: TransferFields,
  isMember: boolean,
): boolean {
  const [debit, credit] = [event.debit || pending.debit, event.credit || pending.credit];
  if (isMember && event.debit === 0n && credit !== pending.credit) return true;
  return homeOf({ ...event, debit, credit }) !== homeOf(pending);
}

/** Returns the unit of the debit side, or null if the event names no account that could tell it. */
function unitOf(event: TransferFields): number | null {
  const id = isSpread(event.debit) ? event.credit : event.debit;
  return id === 0n || id >= RESERVED_IDS_FROM ? null : homeOf(event);
}

function isInChain(events: readonly { flags: number }[], i: number): boolean {
  return events.slice(Math.max(0, i - 1), i + 1).some((event) => has(event, Flag.linked));
}

function statusesOf(results: readonly { status: number }[]): number[] {
  return results.map(({ status }) => status);
}

/** Each unit has a clock of its own. */
function untimed(record: AccountFields | TransferFields | null | undefined): object | null {
  return record ? { ...record, timestamp: 0n } : null;
}
