import { setTimeout as sleep } from 'node:timers/promises';
import { fillDisk } from './disk.ts';
import type { Life } from './life.ts';
import { STORE } from './office.ts';

const FULL_MS = 4_000;
/** After a fault the cluster may need this long, in which commands fail too. */
const RECOVERY_MS = 15_000;
/** A kill that finds no process is tried again after this time. */
const AGAIN_MS = 700;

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

/** Gives what it has done, or null if the step was over before there was anything to strike. */
export async function strike(
  { office }: Life,
  { kind, afterMs, machine: index }: Fault,
  isOver: AbortSignal,
): Promise<string | null> {
  const wait = (ms: number) => sleep(ms, null, { signal: isOver }).catch(() => {});
  for (await wait(afterMs); !isOver.aborted; await wait(AGAIN_MS)) {
    if (kind === 'kill -9 of the command') {
      if (!office.killCommand()) continue;
      // It has begun and ended.
      office.faults += 2;
      return `${kind} after ${afterMs} ms`;
    }
    const machine = office.machines[index % office.machines.length]!;
    if (kind === 'kill -9 of a server' && !machine.signal('SIGKILL')) continue;
    office.faults += 1;
    const frees = kind === 'a full disk' ? [machine.fillDisk(), fillDisk(office.path(STORE))] : [];
    await sleep(FULL_MS);
    for (const free of frees) free();
    await wait(RECOVERY_MS);
    office.faults += 1;
    return `${kind} on machine ${machine.options.number} after ${afterMs} ms`;
  }
  return null;
}
