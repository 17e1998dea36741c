import { trialBalance } from '../../ledger/books/trial-balance.ts';
import { slotOf } from '../../ledger/slot.ts';
import type { World } from '../world/world.ts';
import { type Checker, checkResult } from './checker.ts';
import { replicasOf, unitNumbers } from './cluster-view.ts';

const NAME = 'trial balances';

/**
 * Checks that debits equal credits in every trial balance taken under load, and in every
 * cluster-wide snapshot (epoch) that all units still keep. Clearing accounts may differ only by the
 * cross-unit transfers in flight.
 */
export const trialBalances: Checker = {
  name: NAME,
  check({ world, balances }) {
    const epochs = new Set<number>();
    const wrong = [...balances.wrong, ...wrongEpochs(world, epochs)];
    return checkResult(NAME, balances.taken + epochs.size, wrong);
  },
};

/**
 * Checks the trial balance of each cluster-wide snapshot that all units still keep, and returns the
 * violations. Skips the snapshot numbers (epochs) in `checked`, and adds the others to it.
 */
export function wrongEpochs(world: World, checked: Set<number>): string[] {
  const wrong: string[] = [];
  const unitOf = (words: Uint32Array, at: number) => machines[0]!.ownerOf(slotOf(words, at));
  const machines = unitNumbers(world).map((unit) => replicasOf(world, unit)[0]!.unit.machine);
  const newest = Math.min(...machines.map(({ epoch }) => epoch));
  for (let epoch = 1; epoch <= newest; epoch += 1) {
    if (checked.has(epoch)) continue;
    const seals = machines.map((machine) => machine.sealOf(epoch));
    const kept = seals.filter((seal) => seal instanceof Uint32Array);
    if (kept.length < machines.length) continue;
    checked.add(epoch);
    const { wrong: found } = trialBalance(epoch, kept, unitOf);
    wrong.push(...found.map((text) => `epoch ${epoch}, ${text}`));
  }
  return wrong;
}
