import { expect } from 'vitest';
import { AccountWord, RECORD_WORDS, TransferFlag, TransferWord } from '../../ledger/layout.ts';
import { slotOf } from '../../ledger/slot.ts';
import { RELEASE } from '../../server/core/release.ts';
import type { Server } from '../../server/core/server/server.ts';
import type { LedgerUnit } from '../../server/core/unit/unit.ts';
import { World } from '../world/world.ts';
import { statusesOf } from './three-units.ts';

const SECOND_US = 1_000_000;
/** Leaders go home within this time, and the first two units then have theirs on two servers. */
const HOMING_MS = 7_000;
const LEDGER = 978;

/** Each unit has one account. */
export class LinkedUnits {
  readonly world: World;
  /** The account of unit 1 comes first. */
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
    return this.led(unit).units[unit - 1]!;
  }

  led(unit: number): Server {
    const servers = this.world.hosts.map(({ server }) => server!);
    return servers.find(({ units }) => units[unit - 1]!.group.serving)!;
  }

  /** A held unit puts nothing into its log, as if it had no quorum. */
  hold(unit: number, isHeld: boolean): void {
    for (const replica of this.all) if (replica.unit === unit) replica.isPaused = isHeld;
  }

  /**
   * A transfer of 5 goes from an account of each unit to one of the next, linked if there are
   * several, through the server that leads the first. The statuses are there once they are
   * answered.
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
    this.led(units[0]!).gateway.createTransfers(records, count, false, (error, results) => {
      expect(error).toBeNull();
      sent.statuses = statusesOf(results);
    });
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
