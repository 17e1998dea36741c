import { expect } from 'vitest';
import { TransferFlag } from '../../ledger/layout.ts';
import { slotOf } from '../../ledger/slot.ts';
import {
  accountOf,
  packAccounts,
  packTransfers,
  transferOf,
} from '../../ledger/testing/records.ts';
import type { Server } from '../../server/core/server/server.ts';
import type { LedgerUnit } from '../../server/core/unit/unit.ts';
import { World } from '../world/world.ts';
import { runUntil } from './run-until.ts';
import { LEDGER, statusesOf } from './three-units.ts';

/**
 * Time within which leadership moves to the preferred servers. Units 1 and 2 are then led by
 * different servers.
 */
const HOMING_MS = 7_000;

/**
 * A simulated cluster with one account in each unit, for tests of transfers and chains between
 * units.
 */
export class LinkedUnits {
  readonly world: World;
  /** The id of each unit's account, indexed by unit - 1. */
  readonly accounts: readonly number[];

  constructor(seed: number, units: number) {
    this.world = new World({ seed, units });
    this.world.start();
    const owners = () => this.world.host(1).server!.registry.slotOwners;
    this.until(() => owners() !== null);
    this.until(() => this.all.every(({ machine }) => machine.initialised));
    this.accounts = Array.from({ length: units }, (_, i) => {
      let id = 1;
      while (owners()![slotOf(Uint32Array.of(id, 0, 0, 0), 0)] !== i + 1) id += 1;
      return id;
    });
    const accounts = this.accounts.map((id) => accountOf({ id: BigInt(id), ledger: LEDGER }));
    let created = false;
    this.world.host(1).server!.gateway.createAccounts(packAccounts(accounts), units, () => {
      created = true;
    });
    this.until(() => created);
    this.runMs(HOMING_MS);
  }

  get all(): readonly LedgerUnit[] {
    return this.world.hosts.flatMap(({ server }) => server!.units);
  }

  leader(unit: number): LedgerUnit {
    return this.leaderServer(unit).units[unit - 1]!;
  }

  leaderServer(unit: number): Server {
    const servers = this.world.hosts.map(({ server }) => server!);
    return servers.find(({ units }) => units[unit - 1]!.group.serving)!;
  }

  /**
   * Pauses or resumes a unit. While paused it appends nothing to its log, as if it had no quorum.
   */
  hold(unit: number, isHeld: boolean): void {
    for (const replica of this.all) if (replica.unit === unit) replica.isPaused = isHeld;
  }

  /**
   * Sends a transfer of 5 from the account of each listed unit to that of the next, as one chain,
   * through the leader of the first unit. The returned `statuses` are null until the response
   * arrives.
   */
  send(id: number, ...units: readonly number[]): { statuses: readonly number[] | null } {
    const accounts = units.map((unit) => BigInt(this.accounts[unit - 1]!));
    const chain = accounts.slice(1).map((credit, i, { length }) => {
      const flags = i < length - 1 ? TransferFlag.linked : 0;
      const sides = { debit: accounts[i]!, credit };
      return transferOf({ id: BigInt(id + i), ...sides, amount: 5n, ledger: LEDGER, flags });
    });
    const sent: { statuses: number[] | null } = { statuses: null };
    const { gateway } = this.leaderServer(units[0]!);
    gateway.createTransfers(packTransfers(chain), chain.length, false, (error, results) => {
      expect(error).toBeNull();
      sent.statuses = statusesOf(results);
    });
    return sent;
  }

  runMs(ms: number): void {
    this.world.scheduler.runMs(ms);
  }

  until(holds: () => boolean): void {
    runUntil(this.world, holds);
  }
}
