import { expect } from 'vitest';
import { RESULT_WORDS, ResultWord } from '../../ledger/layout.ts';
import { slotOf } from '../../ledger/slot.ts';
import {
  type AccountFields,
  idWords,
  packAccounts,
  packTransfers,
  type TransferFields,
  transferOf,
  unpackAccount,
} from '../../ledger/testing/records.ts';
import type { Gateway, RequestHandle } from '../../server/core/gateway/api.ts';
import { leadersArePreferred } from '../check/settle.ts';
import { World, type WorldOptions } from '../world/world.ts';
import { runUntil } from './run-until.ts';

export const SEED = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;
export const LEDGER = 978;
export const UNITS = [1, 2, 3];

type Done = (error: Error | null, words: Uint32Array) => void;

/**
 * A simulated cluster of 3 units with blocking helpers for requests, which rotate through its
 * servers.
 */
export class ThreeUnits {
  readonly world: World;
  /** One account id of each unit, indexed by unit - 1. */
  readonly customers: readonly bigint[];
  #nextServer = 0;

  constructor(options: Partial<WorldOptions> = {}) {
    this.world = new World({ seed: SEED, units: UNITS.length, ...options });
    this.world.start();
    this.until(() => {
      if (options.copies !== undefined) this.world.followRegistry();
      return this.#owners() !== null && leadersArePreferred(this.world);
    });
    this.customers = UNITS.map((unit) => this.accountIn(unit));
  }

  /** Returns the first account id, from `from` on, that maps to `unit`. */
  accountIn(unit: number, from = 1n): bigint {
    let id = from;
    while (this.unitOf(id) !== unit) id += 1n;
    return id;
  }

  unitOf(id: bigint): number {
    return this.#owners()![slotOf(idWords(id), 0)]!;
  }

  until(holds: () => boolean): void {
    runUntil(this.world, holds);
  }

  gateway(server: number): Gateway {
    return this.world.host(server).server!.gateway;
  }

  /**
   * Sends a request through the next server, runs the simulation until it succeeds, and returns the
   * packed response.
   */
  request(send: (gateway: Gateway, done: Done) => RequestHandle): Uint32Array {
    this.#nextServer = (this.#nextServer + 1) % 3;
    let answer: Uint32Array | null = null;
    send(this.gateway(this.#nextServer + 1), (error, words) => {
      expect(error).toBeNull();
      answer = words;
    });
    this.until(() => answer !== null);
    return answer!;
  }

  /** Creates accounts, and returns the status of each. */
  create(accounts: readonly AccountFields[]): number[] {
    return statusesOf(this.createAccounts(accounts));
  }

  createAccounts(accounts: readonly AccountFields[]): Uint32Array {
    const records = packAccounts(accounts);
    return this.request((to, done) => to.createAccounts(records, accounts.length, done));
  }

  /** Books transfers, and returns their packed results, which include balances. */
  book(...transfers: Partial<TransferFields>[]): Uint32Array {
    const events = transfers.map((transfer) => transferOf({ ledger: LEDGER, ...transfer }));
    return this.request((to, done) =>
      to.createTransfers(packTransfers(events), events.length, true, done),
    );
  }

  lookUp(...ids: bigint[]): AccountFields[] {
    const words = Uint32Array.from(ids.flatMap((id) => [...idWords(id)]));
    const found = this.request((to, done) => to.lookupAccounts(words, ids.length, done));
    return Array.from({ length: found.length / 32 }, (_, i) => unpackAccount(found, i * 32));
  }

  #owners(): Uint16Array | null {
    return this.world.host(1).server!.registry.slotOwners;
  }
}

/** Returns the status of each packed result. The results must not include balances. */
export function statusesOf(results: Uint32Array): number[] {
  const count = results.length / RESULT_WORDS;
  return Array.from({ length: count }, (_, i) => results[i * RESULT_WORDS + ResultWord.status]!);
}
