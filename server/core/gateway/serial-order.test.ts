import { expect, it } from 'vitest';
import {
  AccountBit,
  accountOf,
  BLOCKS,
  Flag,
  has,
  spreadId,
  type TransferFields,
  transferOf,
  U128_MAX,
} from '../../../ledger/model/fields.ts';
import { ModelLedger } from '../../../ledger/model/ledger.ts';
import { CREATED, TransferStatus } from '../../../ledger/status.ts';
import { balancesOf } from '../../../ledger/testing/commands.ts';
import { described } from '../../../ledger/testing/described.ts';
import type { Random } from '../../../ledger/testing/random.ts';
import { accountIn, UNITS } from '../../../ledger/testing/slots.ts';
import { BareCluster } from './testing/bare-cluster.ts';

const SEED = Number(process.env.EVENKEEL_SEED ?? 1);
const WORLDS = process.env.EVENKEEL_EXHAUSTIVE === '1' ? 600 : 6;
const { debitsLimited, creditsLimited } = AccountBit;

/** A few accounts near their limits, and transfers of every kind between them. */
class World {
  readonly cluster: BareCluster;
  readonly model = new ModelLedger();
  readonly random: Random;
  readonly accounts: bigint[];
  readonly #pendings: TransferFields[] = [];
  readonly #blocks: TransferFields[] = [];
  #lastId = 0n;

  constructor(seed: number) {
    this.cluster = new BareCluster(seed);
    this.random = this.cluster.random;
    this.accounts = UNITS.flatMap((unit) => [accountIn(unit, 0), accountIn(unit, 1)]);
    const limit = () => this.random.pick([debitsLimited, debitsLimited, creditsLimited, 0]);
    const accounts = [
      ...this.accounts.map((id) => accountOf({ id, flags: limit() })),
      accountOf({ id: spreadId(0), flags: AccountBit.spread }),
      ...UNITS.map((unit) => accountOf({ id: accountIn(unit, 2), ledger: 1 + unit })),
    ];
    this.cluster.createAccounts(accounts);
    this.model.createAccounts(accounts, 1n);
  }

  /** A single transfer or a chain. */
  transaction(): TransferFields[] {
    const count = this.random.pick([1, 1, 1, 2, 3, 4]);
    return Array.from({ length: count }, (_, i) => {
      const event = this.#transfer();
      return { ...event, flags: event.flags | (i < count - 1 ? Flag.linked : 0) };
    });
  }

  expectSameAccounts(): void {
    expect(this.differentAccounts()).toEqual([]);
  }

  differentAccounts(): bigint[] {
    return this.accounts.filter((id) => {
      const [real, modelled] = [this.cluster.account(id)!, this.model.accounts.get(id)!];
      return (
        real.flags !== modelled.flags || balancesOf(real).join() !== balancesOf(modelled).join()
      );
    });
  }

  /** Applies the events to the model, and tells whether it gives the cluster's results. */
  explains(events: readonly TransferFields[], statuses: readonly number[]): boolean {
    return this.model.createTransfers(events, 1n).every(({ status, booked }, i) => {
      const amount = status === CREATED ? this.cluster.transfer(events[i]!.id)?.amount : undefined;
      return status === statuses[i] && (status !== CREATED || amount === booked!.record.amount);
    });
  }

  /** Sets a block, or lifts one that stands or was asked for last. */
  #blocking(id: bigint): TransferFields {
    const { random } = this;
    const open = this.#blocks.filter(
      (one, i) =>
        i === this.#blocks.length - 1 || this.model.pendings.get(one.id)?.state === 'pending',
    );
    if (random.below(4) < open.length) {
      const of = random.pick(open);
      const { debit, credit } = random.oneIn(3) ? { debit: 0n, credit: 0n } : of;
      const flags = Flag.void | (of.flags & BLOCKS);
      return transferOf({ id, pendingId: of.id, debit, credit, flags, amount: 0n });
    }
    const flags = Flag.pending | random.pick([Flag.blockingDebit, Flag.blockingCredit, BLOCKS]);
    const debit = random.pick(this.accounts);
    this.#blocks.push(transferOf({ id, debit, credit: spreadId(0), flags, amount: 0n }));
    return this.#blocks.at(-1)!;
  }

  #transfer(): TransferFields {
    const { random } = this;
    const id = ++this.#lastId;
    if (random.oneIn(7)) return this.#blocking(id);
    const closed = [...this.model.pendings.values()].filter(
      ({ record, state }) =>
        state === 'pending' && has(record, Flag.closingDebit | Flag.closingCredit),
    );
    const reopens = closed.length > 0 && random.oneIn(3);
    if (reopens || (this.#pendings.length > 0 && random.oneIn(5))) {
      const of = reopens ? random.pick(closed).record : random.pick(this.#pendings.slice(-6));
      const flags = reopens ? Flag.void : random.pick([Flag.post, Flag.void]);
      const amount = flags === Flag.post ? random.pick([U128_MAX, 1n, 30n]) : 0n;
      const { debit, credit } = random.oneIn(3) ? { debit: 0n, credit: 0n } : of;
      return transferOf({ id, pendingId: of.id, debit, credit, flags, amount });
    }
    // The third account of each unit is in another ledger, and there is no fourth.
    const any = () =>
      random.oneIn(30)
        ? accountIn(random.pick(UNITS), 2 + random.below(2))
        : random.pick(this.accounts);
    const debit = any();
    let credit = any();
    while (credit === debit) credit = any();
    const maybe = (flag: number, n: number) => (random.oneIn(n) ? flag : 0);
    const balancing = maybe(Flag.balancingDebit, 5) | maybe(Flag.balancingCredit, 6);
    const closing = maybe(Flag.closingDebit, 40) | maybe(Flag.closingCredit, 40);
    const flags = balancing | closing | (closing === 0 ? maybe(Flag.pending, 5) : Flag.pending);
    const amount = balancing !== 0 && random.oneIn(2) ? U128_MAX : BigInt(random.below(6) * 10);
    const event = transferOf({ id, debit, credit, amount, flags, code: random.oneIn(60) ? 0 : 1 });
    if (has(event, Flag.pending)) this.#pendings.push(event);
    return event;
  }
}

function shown(events: readonly TransferFields[], statuses: readonly number[]): string {
  const names = statuses.map(
    (status) => Object.entries(TransferStatus).find(([, n]) => n === status)?.[0],
  );
  return `${described({ kind: 'transfers', events, balances: false })}\n${names.join()}`;
}

it('a request that runs alone gets the results of one ledger, event by event', () => {
  for (let seed = SEED; seed < SEED + WORLDS; seed += 1) {
    const world = new World(seed);
    for (let round = 0; round < 20; round += 1) {
      const events = Array.from({ length: 1 + world.random.below(8) }, () =>
        world.transaction(),
      ).flat();
      const statuses = world.cluster.createTransfers(events).map(({ status }) => status);
      const mark = world.model.mark();
      if (!world.explains(events, statuses)) {
        world.model.undo(mark);
        const expected = world.model.createTransfers(events, 1n).map(({ status }) => status);
        expect.fail(`seed ${seed}: ${shown(events, statuses)}\nexpected ${shown([], expected)}`);
      }
      world.expectSameAccounts();
    }
  }
}, 0);

it('concurrent transfers and chains get the results of one ledger in an order that keeps real time', () => {
  for (let seed = SEED; seed < SEED + WORLDS; seed += 1) {
    const world = new World(seed);
    const { cluster, model, random } = world;
    for (let round = 0; round < 20; round += 1) {
      const calls: {
        events: TransferFields[];
        call: ReturnType<BareCluster['send']>;
        after: unknown[];
      }[] = [];
      for (let i = 0; i < 6; i += 1) {
        const events = world.transaction();
        const after = calls.filter(({ call }) => call.results !== null);
        calls.push({ events, call: cluster.send(events), after });
        for (let steps = random.below(6); steps > 0; steps -= 1) cluster.step();
      }
      const statuses = new Map(
        calls.map((one) => [one, cluster.finish(one.call).map(({ status }) => status)]),
      );
      const hasOrder = (left: typeof calls): boolean => {
        if (left.length === 0) return world.differentAccounts().length === 0;
        return left.some((next) => {
          if (left.some((other) => next.after.includes(other))) return false;
          const mark = model.mark();
          const rest = left.filter((other) => other !== next);
          if (world.explains(next.events, statuses.get(next)!) && hasOrder(rest)) return true;
          model.undo(mark);
          return false;
        });
      };
      if (hasOrder(calls)) continue;
      expect.fail(
        `seed ${seed}: ${calls.map((one) => shown(one.events, statuses.get(one)!)).join('\n')}`,
      );
    }
  }
}, 0);
