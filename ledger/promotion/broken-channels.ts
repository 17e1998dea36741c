import type { Machine } from '../machine/machine.ts';
import { type Channel, DecidedWord, finishedThrough } from '../state/channels.ts';
import { InternalStatus } from '../status.ts';

/**
 * A violation of two-phase commit between 2 units (shards), such as a decision on a transfer that
 * was never prepared. `homeUnit` starts the transfers, and `farUnit` decides whether they commit.
 */
export interface BrokenChannel {
  readonly homeUnit: number;
  readonly farUnit: number;
  /** The lowest sequence number of an inconsistent cross-unit transfer between the 2 units. */
  readonly sequence: number;
  readonly fault: 'decided, not opened' | 'completed, not decided' | 'forgotten, not completed';
}

/**
 * Lists the pairs of units with a half-finished cross-unit transfer that neither would ever finish.
 * The list is empty for any state that a running cluster can have. `machines` ascend from unit 1.
 */
export function brokenChannels(machines: readonly Machine[]): BrokenChannel[] {
  const broken: BrokenChannel[] = [];
  for (const home of machines) {
    for (const far of machines) {
      const found = firstFault(home.channels.find(far.unit), far.channels.find(home.unit));
      if (found !== null) broken.push({ homeUnit: home.unit, farUnit: far.unit, ...found });
    }
  }
  return broken;
}

function firstFault(
  home: Channel | undefined,
  far: Channel | undefined,
): Pick<BrokenChannel, 'sequence' | 'fault'> | null {
  const opened = home?.lastSequence ?? 0;
  const finished = home === undefined ? 0 : finishedThrough(home);
  const forgotten = far?.forgottenThrough ?? 0;
  if (forgotten > finished) return { sequence: finished + 1, fault: 'forgotten, not completed' };
  for (let sequence = forgotten + 1; sequence <= opened; sequence += 1) {
    const isComplete = home!.open.find(sequence) < 0;
    if (isComplete && !hasDecided(far, sequence))
      return { sequence, fault: 'completed, not decided' };
  }
  for (let sequence = opened + 1; sequence < (far?.decided.end ?? 0); sequence += 1) {
    if (far!.decided.find(sequence) >= 0) return { sequence, fault: 'decided, not opened' };
  }
  return null;
}

function hasDecided(far: Channel | undefined, sequence: number): boolean {
  const at = far?.decided.find(sequence) ?? -1;
  return at >= 0 && far!.decided.words[at + DecidedWord.status] !== InternalStatus.crossing_opened;
}
