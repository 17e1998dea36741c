import { isDeepStrictEqual } from 'node:util';
import { expect, it } from 'vitest';
import {
  type BalanceSums,
  type CutAdjustment,
  openRows,
  settleCut,
} from '../../ledger/books/settle-cut.ts';
import type { TrialSums } from '../../ledger/books/trial-balance.ts';
import { crossingKindOf } from '../../ledger/crossing-kind.ts';
import { CrossingKind, OpenRowWord } from '../../ledger/layout.ts';
import {
  AccountBit,
  type AccountFields,
  accountOf,
  Flag,
  has,
  isSpread,
  spreadId,
  type TransferFields,
  transferOf,
  U128_MAX,
} from '../../ledger/model/fields.ts';
import { ModelLedger } from '../../ledger/model/ledger.ts';
import { balancesBoth } from '../../ledger/row-kind.ts';
import { readSeal } from '../../ledger/state/seals.ts';
import { CREATED } from '../../ledger/status.ts';
import { Random } from '../../ledger/testing/random.ts';
import { getWords, packTransfers, unpackTransfer } from '../../ledger/testing/records.ts';
import { LEDGER, SEED, statusesOf, ThreeUnits, UNITS } from '../testing/three-units.ts';

const CUSTOMERS = 30;
/** Cuts are taken until they have shown each case. */
const CUTS = { min: 12, max: 5_000 };
/** A pending transfer with a timeout of 1 s has expired in both units after this time. */
const EXPIRED_US = 2_000_000;
const NOBODY = 999_999n;

/** A customer sends a transfer or a chain, or waits until this pending transfer has expired. */
type Step = readonly TransferFields[] | { readonly expires: bigint };

/**
 * A customer has accounts in any units, each with a code of its own, and takes one step at a time.
 * So the settled sums of these codes must be the sequential ledger's balances after some step.
 */
class Customer {
  readonly accounts: readonly AccountFields[];
  /** These are the accounts before the first step, and after each one that has begun. */
  readonly states: (readonly AccountFields[])[];
  acknowledged = 0;
  readonly #model = new ModelLedger();
  readonly #units: ThreeUnits;
  readonly #random: Random;
  #lastId: bigint;

  constructor(number: number, units: ThreeUnits, random: Random) {
    this.#units = units;
    this.#random = random;
    this.#lastId = BigInt(number) << 32n;
    this.accounts = [0, 1, 2, 3, 4].map((i) => {
      const code = 10 * number + i;
      const id = i === 0 ? spreadId(code) : units.accountIn(random.pick(UNITS), BigInt(100 * code));
      return accountOf({ id, code, ledger: LEDGER, flags: i === 0 ? AccountBit.spread : 0 });
    });
    this.#model.createAccounts(this.accounts, 1n);
    this.states = [[...this.#model.accounts.values()]];
  }

  /** Takes steps for as long as the simulation runs. */
  run(steps: Iterator<Step, never> = this.#steps()): void {
    const step = steps.next().value;
    const done = () => {
      this.acknowledged += 1;
      this.run(steps);
    };
    const time = 100n * BigInt(this.states.length);
    if ('expires' in step) {
      this.#model.expire(step.expires, time);
      this.#units.world.scheduler.after(EXPIRED_US, 'expiry', done);
    } else {
      const isBooked = this.#model.createTransfers(step, time)[0]!.status === CREATED;
      this.#units.world.host(1 + this.#random.below(3)).serve((gateway) => {
        gateway.createTransfers(packTransfers(step), step.length, false, (_error, results) => {
          expect(statusesOf(results)[0] === CREATED).toBe(isBooked);
          done();
        });
      });
    }
    this.states.push([...this.#model.accounts.values()]);
  }

  *#steps(): Generator<Step, never> {
    const random = this.#random;
    for (;;) {
      const before = this.#others();
      const last = this.#transfer(random.oneIn(2));
      yield chainOf([...before, last]);
      if (!this.#model.pendings.has(last.id)) continue;
      if (last.timeout !== 0) {
        yield { expires: last.id };
        continue;
      }
      const voids = has(last, Flag.closingDebit | Flag.closingCredit) || random.oneIn(3);
      const booked = this.#model.transfers.get(last.id)!.amount;
      const amount = voids ? 0n : random.pick([U128_MAX, booked / 2n]);
      const flags = voids ? Flag.void : Flag.post;
      const end = { ...last, id: ++this.#lastId, pendingId: last.id, amount, flags };
      yield chainOf([end, ...this.#others()]);
    }
  }

  #others(): TransferFields[] {
    return Array.from({ length: this.#random.pick([0, 0, 1, 2]) }, () => this.#transfer(false));
  }

  #transfer(isPending: boolean): TransferFields {
    const random = this.#random;
    const ids = this.accounts.map(({ id }) => id);
    const debit = random.pick(ids);
    const credit = random.oneIn(12) ? NOBODY : random.pick(ids.filter((id) => id !== debit));
    const isPlain = isSpread(debit) || isSpread(credit);
    const { balancingDebit, balancingCredit, closingDebit, closingCredit } = Flag;
    const balancing = [0, 0, 0, balancingDebit, balancingCredit, balancingDebit | balancingCredit];
    const closing = isPending
      ? [0, closingDebit, closingCredit, closingDebit | closingCredit]
      : [0];
    const flags = isPlain ? 0 : random.pick(balancing) | random.pick(closing);
    return transferOf({
      ...{ id: ++this.#lastId, debit, credit, ledger: LEDGER },
      amount: BigInt(1 + random.below(1_000)),
      flags: flags | (isPending ? Flag.pending : 0),
      timeout: isPending && random.oneIn(4) ? 1 : 0,
    });
  }
}

function chainOf(members: readonly TransferFields[]): TransferFields[] {
  return members.map((member, i) =>
    i < members.length - 1 ? { ...member, flags: member.flags | Flag.linked } : member,
  );
}

function sumsOf(one: BalanceSums & { readonly code: number }): unknown[] {
  return [one.code, one.debitsPending, one.debitsPosted, one.creditsPending, one.creditsPosted];
}

/** Each case is a settlement, with the open row from which it comes. */
const CASES: Record<string, (settlement: CutAdjustment, row: Uint32Array) => boolean> = {
  expiry: (_, row) => crossingKindOf(row) === CrossingKind.expiry,
  post: (_, row) => has(unpackTransfer(row, OpenRowWord.record), Flag.post),
  void: (_, row) => has(unpackTransfer(row, OpenRowWord.record), Flag.void),
  'balancing both': (_, row) =>
    crossingKindOf(row) !== CrossingKind.expiry && balancesBoth(row, OpenRowWord.record),
  'within a unit': ({ unit, otherUnit }) => unit === otherUnit,
  spread: ({ accountId }) => isSpread(accountId),
};

/** A customer has one transaction open at a time, so its accounts tell where a settlement is from. */
function isFrom({ accountId }: CutAdjustment, row: Uint32Array): boolean {
  const { debit, credit } = unpackTransfer(row, OpenRowWord.record);
  return accountId === debit || accountId === credit;
}

it(`settled sums are those after whole transactions, all acknowledged ones among them: seed ${SEED}`, () => {
  const units = new ThreeUnits();
  const { world } = units;
  const machinesOf = (server: number) => world.host(server).server!.units.map((u) => u.machine);
  const random = new Random(SEED);
  const customers = Array.from({ length: CUSTOMERS }, (_, i) => new Customer(i + 1, units, random));
  units.create(customers.flatMap(({ accounts }) => accounts));
  for (const customer of customers) customer.run();

  const unseen = new Set(Object.keys(CASES));
  for (let cuts = 0; cuts < (unseen.size > 0 ? CUTS.max : CUTS.min); cuts += 1) {
    const firsts = customers.map(({ acknowledged }) => acknowledged);
    const taken: TrialSums[] = [];
    const server = 1 + random.below(3);
    world.host(server).serve((to) => to.trialBalance(0, (_, balance) => taken.push(balance!)));
    units.until(() => taken.length > 0);
    const { epoch, ledgers, wrong } = taken[0]!;
    const lasts = customers.map(({ states }) => states.length);
    expect(wrong).toEqual([]);
    units.until(() => machinesOf(server).every((machine) => machine.epoch >= epoch));
    const seals = machinesOf(server).map((one) => readSeal(one.sealOf(epoch) as Uint32Array));
    const settlements = settleCut(seals, (words, at) => units.unitOf(getWords(words, at, 4)));
    for (const { row } of openRows(seals)) {
      const own = settlements.filter((one) => isFrom(one, row));
      for (const name of unseen) if (own.some((one) => CASES[name]!(one, row))) unseen.delete(name);
    }
    const settled = ledgers[0]!.settled!;
    for (const [i, { states }] of customers.entries()) {
      const own = settled.filter(({ code }) => Math.floor(code / 10) === i + 1).map(sumsOf);
      const allowed = states.slice(firsts[i], lasts[i]).map((state) => state.map(sumsOf));
      if (!allowed.some((sums) => isDeepStrictEqual(sums, own)))
        expect(allowed, `epoch ${epoch}`).toContainEqual(own);
    }
  }
  expect([...unseen]).toEqual([]);
});
