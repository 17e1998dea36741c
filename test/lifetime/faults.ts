import { setTimeout as sleep } from 'node:timers/promises';
import type { Life } from './life.ts';

const FULL_MS = 4_000;

export interface Fault {
  readonly kind: (typeof KINDS)[number];
  /** It comes this long after the step has begun, unless the step is over by then. */
  readonly afterMs: number;
  readonly machine: number;
}

const KINDS = ['kill -9 of a server', 'kill -9 of the command', 'a full disk'] as const;

export function drawFault({ random }: Life, stepMs: number): Fault | null {
  const fault = {
    kind: random.pick(KINDS),
    afterMs: random.integer(300, stepMs),
    machine: random.integer(0, 59),
  };
  return random.chance(0.75) ? fault : null;
}

/** Gives what it has done, or null if the step was over. */
export async function strike(
  { office }: Life,
  { kind, afterMs, machine: index }: Fault,
  isOver: AbortSignal,
): Promise<string | null> {
  await sleep(afterMs, null, { signal: isOver }).catch(() => {});
  if (isOver.aborted) return null;
  const machine = office.machines[index % office.machines.length]!;
  office.faults += 1;
  if (kind === 'kill -9 of the command') {
    while (!isOver.aborted && !office.killCommand()) await sleep(700);
  } else {
    const free = kind === 'a full disk' ? machine.fillDisk() : machine.signal('SIGKILL');
    await sleep(FULL_MS);
    free?.();
    // The cluster may need a while longer, in which commands fail too.
    await sleep(15_000, null, { signal: isOver }).catch(() => {});
  }
  office.faults += 1;
  const where = kind === 'kill -9 of the command' ? '' : ` on machine ${machine.options.number}`;
  return `${kind}${where} after ${afterMs} ms`;
}
