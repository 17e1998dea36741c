import { isChainMember } from '../crossing-kind.ts';
import { RuleVersion } from '../layout.ts';
import { type AccountFields, Flag, has, type TransferFields } from '../model/fields.ts';
import { InternalStatus } from '../status.ts';
import type { Command, Result } from './commands.ts';
import { checkCut } from './seal-check.ts';
import { UNITS } from './slots.ts';
import { type OpenCrossing, UnitUnderTest } from './unit-under-test.ts';

/** A Decide request that a unit's leader has sent, and that awaits its response. */
interface DecideRequest {
  readonly from: number;
  readonly to: number;
  readonly command: Command & { readonly kind: 'decide' };
}

/**
 * 3 test units whose cross-unit transfers a test steps through by hand, without retries or ordering
 * hints. server/core/gateway/testing/bare-cluster.ts runs the whole protocol.
 */
export class Units {
  readonly all: readonly UnitUnderTest[];

  constructor(residentMax = 1_000_000, ruleVersion: number = RuleVersion.last) {
    this.all = UNITS.map((unit) => new UnitUnderTest(unit, residentMax));
    for (const unit of this.all) {
      unit.ruleVersion = ruleVersion;
      unit.initialise();
    }
  }

  of(unit: number): UnitUnderTest {
    return this.all[unit - 1]!;
  }

  /** Begins a chain in the unit of its first debit account. */
  begin(unit: number, events: readonly TransferFields[]): Result[] {
    return this.of(unit).apply({ kind: 'transfers', events, balances: false, overUnits: true });
  }

  /** Begins a chain of new accounts in the unit of the first. */
  beginAccounts(unit: number, events: readonly AccountFields[]): Result[] {
    return this.of(unit).apply({ kind: 'accounts', events, balances: false, overUnits: true });
  }

  /**
   * Returns the Decide requests that the unit's leader would now send, one per chain or cross-unit
   * transfer.
   */
  asks(unit: number): DecideRequest[] {
    const home = this.of(unit);
    const chains: OpenCrossing[][] = [];
    for (const open of home.openCrossings()) {
      const before = chains.at(-1)?.at(-1);
      if (before && isChainMember(before.kind) && has(before.record, Flag.linked))
        chains.at(-1)!.push(open);
      else chains.push([open]);
    }
    return chains.map((items) => {
      const { farUnit } = items[0]!;
      const finished = home.finishedThrough(farUnit);
      const command = { kind: 'decide', homeUnit: unit, finished, items, balances: false } as const;
      return { from: unit, to: farUnit, command };
    });
  }

  /**
   * Applies a Decide request in its target unit, and completes it in the requesting unit. Returns
   * null if there is no decision yet.
   */
  ask({ from, to, command }: DecideRequest): Result[] | null {
    const results = this.of(to).apply(command);
    const waits: number[] = [InternalStatus.crossing_opened, InternalStatus.in_flight];
    const items = results.flatMap(({ status, booked }, i) =>
      status === InternalStatus.decision_forgotten || waits.includes(status)
        ? []
        : [
            {
              sequence: command.items[i]!.sequence,
              status,
              ...(booked === undefined ? {} : { booked }),
            },
          ],
    );
    if (items.length === 0) return null;
    return this.of(from).apply({ kind: 'complete', farUnit: to, items, balances: false });
  }

  /** Seals all units, and throws unless the seals add up. */
  checkCut(): void {
    const seals = this.all.map((unit) => unit.seal());
    checkCut(this.of(1).plain.epoch, seals);
  }

  /** Drives all units until nothing is open. */
  settle(): void {
    for (let round = 0; round < 20; round += 1) {
      const asked = UNITS.flatMap((unit) => this.asks(unit));
      if (asked.length === 0) return;
      for (const one of asked) this.ask(one);
    }
    throw new Error('crossings stay open');
  }
}
