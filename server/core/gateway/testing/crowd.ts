import { AccountBit, Flag, has } from '../../../../ledger/model/fields.ts';
import { CREATED } from '../../../../ledger/status.ts';
import type { Random } from '../../../../ledger/testing/random.ts';
import { ACCOUNTS } from '../../../../ledger/testing/random-world.ts';
import { same } from '../../../../ledger/testing/same.ts';
import { UNITS } from '../../../../ledger/testing/slots.ts';
import type { Call } from './bare-cluster.ts';
import { type ClusterWorld, OLD_IDS_MAX } from './cluster-world.ts';

interface Sent {
  readonly call: Call;
  readonly events: readonly { readonly id: bigint; readonly flags: number }[];
  readonly isStored: (id: bigint) => boolean;
}

/**
 * Requests that overlap, while leaders change and messages come twice. No model tells their results.
 * Every request must end, cuts must add up, limits must hold, and chains must be whole.
 */
export class Crowd {
  readonly #world: ClusterWorld;
  readonly #random: Random;
  readonly #sent: Sent[] = [];
  /** These accounts may be past their limit. */
  readonly #overdrawn = new Set<bigint>();

  constructor(world: ClusterWorld, random: Random) {
    this.#world = world;
    this.#random = random;
    world.cluster.doubledEvery = 8;
  }

  run(steps: number): void {
    const { cluster } = this.#world;
    const random = this.#random;
    for (let step = 0; step < steps; step += 1) {
      const what = random.below(30);
      if (what < 16) this.#send(what < 2);
      else if (what < 26) this.#world.disturb(random);
      else if (what < 28) cluster.failOver(random.pick(UNITS));
      else if (what < 29) this.#world.checkCuts();
      else cluster.nowMs += 700;
      for (let left = random.below(30); left > 0; left -= 1) cluster.step();
      this.#checkLimits();
    }
  }

  /** Waits for all requests, and returns how many chains were booked and how many were not. */
  end(): { booked: number; refused: number } {
    const counts = { booked: 0, refused: 0 };
    const results = this.#sent.map(({ call }) => this.#world.cluster.finish(call));
    this.#world.end();
    const uses = Map.groupBy(
      this.#sent.flatMap(({ events }) => events),
      ({ id }) => id,
    );
    this.#sent.forEach(({ events, isStored }, request) => {
      let stored: boolean[] = [];
      for (const [i, { id, flags }] of events.entries()) {
        if (results[request]![i]!.status === CREATED) same(isStored(id), true, `${id} is stored`);
        // Another request may have stored an id that was used before, or twice.
        const isOwn = id > OLD_IDS_MAX && id < 2n ** 64n;
        if (isOwn && uses.get(id)!.length === 1) stored.push(isStored(id));
        if (has({ flags }, Flag.linked) && i < events.length - 1) continue;
        if (stored.length > 1) {
          same(new Set(stored).size, 1, `the chain that ends with ${id} is whole`);
          counts[stored[0] ? 'booked' : 'refused'] += 1;
        }
        stored = [];
      }
    });
    return counts;
  }

  #send(isAccounts: boolean): void {
    const world = this.#world;
    const { cluster, model } = world;
    if (isAccounts) {
      const events = world.accounts(this.#random);
      model.createAccounts(events, cluster.nowNs);
      const isStored = (id: bigint) => world.account(id) !== null;
      this.#sent.push({ call: cluster.sendAccounts(events), events, isStored });
    } else {
      const events = world.transfers(this.#random);
      model.createTransfers(events, cluster.nowNs);
      for (const event of events)
        if (has(event, Flag.overdrawing | Flag.blockingAmount)) this.#overdrawn.add(event.debit);
      const isStored = (id: bigint) => cluster.transfer(id) !== null;
      this.#sent.push({ call: cluster.send(events, this.#random.oneIn(2)), events, isStored });
    }
  }

  #checkLimits(): void {
    for (const id of ACCOUNTS) {
      const account = this.#world.cluster.account(id);
      if (account === null || this.#overdrawn.has(id)) continue;
      const { debitsPending, debitsPosted, creditsPending, creditsPosted } = account;
      const isOver = has(account, AccountBit.debitsLimited)
        ? debitsPending + debitsPosted > creditsPosted
        : has(account, AccountBit.creditsLimited) && creditsPending + creditsPosted > debitsPosted;
      same(isOver, false, `account ${id} is past its limit`);
    }
  }
}
