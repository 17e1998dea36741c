import { expect } from 'vitest';
import { AccountWord, RECORD_WORDS, TransferFlag, TransferWord } from '../../ledger/layout.ts';
import { slotOf } from '../../ledger/slot.ts';
import { RELEASE } from '../../server/core/release.ts';
import type { Server } from '../../server/core/server/server.ts';
import type { LedgerUnit } from '../../server/core/unit/unit.ts';
import { World } from '../world/world.ts';
import { statusesOf } from './three-units.ts';

const SECOND_US = 1_000_000;
/**
 * Time within which leadership moves to the preferred servers. Units 1 and 2 are then led by
 * different servers.
 */
const HOMING_MS = 7_000;
const LEDGER = 978;

/**
 * A simulated cluster with one account in each unit, for tests of transfers and chains between
 * units.
 */
export class LinkedUnits {
  readonly world: World;
  /** The id of each unit's account, indexed by unit - 1. */
  readonly accounts: readonly number[];

  constructor(seed: number, units: number, release = RELEASE) {
    this.world = new World({ seed, units });
    for (const host of this.world.hosts) host.release = release;
    this.world.start();
    const owners = () => this.world.host(1).server!.registry.slotOwners;
    this.until(() => owners() !== null);
    this.until(() => this.all.every(({ machine }) => machine.initialised));
    this.accounts = Array.from({ length: units }, (_, i) => {
      let id = 1;
      while (owners()![slotOf(Uint32Array.of(id, 0, 0, 0), 0)] !== i + 1) id += 1;
      return id;
    });
    const records = new Uint32Array(units * RECORD_WORDS);
    this.accounts.forEach((id, i) => {
      records[i * RECORD_WORDS + AccountWord.id] = id;
      records[i * RECORD_WORDS + AccountWord.ledger] = LEDGER;
      records[i * RECORD_WORDS + AccountWord.codeAndFlags] = 1;
    });
    let created = false;
    this.world.host(1).server!.gateway.createAccounts(records, units, () => {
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
    const count = units.length - 1;
    const records = new Uint32Array(count * RECORD_WORDS);
    for (let i = 0, at = 0; i < count; i += 1, at += RECORD_WORDS) {
      const flags = i < count - 1 ? TransferFlag.linked : 0;
      records[at + TransferWord.id] = id + i;
      records[at + TransferWord.debitAccountId] = this.accounts[units[i]! - 1]!;
      records[at + TransferWord.creditAccountId] = this.accounts[units[i + 1]! - 1]!;
      records[at + TransferWord.amount] = 5;
      records[at + TransferWord.ledger] = LEDGER;
      records[at + TransferWord.codeAndFlags] = (flags << 16) | 1;
    }
    const sent: { statuses: number[] | null } = { statuses: null };
    this.leaderServer(units[0]!).gateway.createTransfers(
      records,
      count,
      false,
      (error, results) => {
        expect(error).toBeNull();
        sent.statuses = statusesOf(results);
      },
    );
    return sent;
  }

  runMs(ms: number): void {
    const { scheduler } = this.world;
    scheduler.run(scheduler.nowUs + ms * 1_000);
  }

  until(holds: () => boolean): void {
    const { scheduler } = this.world;
    scheduler.run(scheduler.nowUs + 30 * SECOND_US, holds);
    expect(holds()).toBe(true);
  }
}
