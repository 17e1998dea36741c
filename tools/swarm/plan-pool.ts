import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { PLAN_CHILD } from '../../package/files.ts';
import type { Plan } from '../../sim/plan/plan.ts';
import { InterruptedError } from '../terminal/exit.ts';
import type { PlanResult } from './plan-child.ts';

/** A run that takes longer will never end. */
const RUN_MS_MAX = 600_000;

/** Runs plans in `jobs` child processes. `take` gets each result as it comes. */
export async function runPlans(
  plans: Iterable<Plan>,
  jobs: number,
  take: (result: PlanResult) => void,
  signal: AbortSignal,
): Promise<void> {
  // All workers share this iterator, and each takes the next plan from it.
  const left = Iterator.from(plans);
  const failure = new AbortController();
  const stopped = AbortSignal.any([signal, failure.signal]);
  const worker = async () => {
    let child: ChildProcess | null = null;
    try {
      for (let next = left.next(); next.done !== true; next = left.next()) {
        child ??= fork(PLAN_CHILD, { execArgv: [] });
        const result = await runIn(child, next.value, stopped);
        take(result ?? lost(next.value, child));
        // The child has ended, so the next plan gets a new one.
        if (result === null) child = null;
      }
    } catch (error) {
      // The other workers must not go on by themselves, or the process would never end.
      failure.abort(error);
    } finally {
      child?.kill('SIGKILL');
    }
  };
  await Promise.all(Array.from({ length: jobs }, worker));
  failure.signal.throwIfAborted();
}

/** Gives null if the child ended, or had to be ended. */
async function runIn(
  child: ChildProcess,
  plan: Plan,
  signal: AbortSignal,
): Promise<PlanResult | null> {
  const limit = AbortSignal.timeout(RUN_MS_MAX);
  const exit = new AbortController();
  const exited = () => exit.abort();
  child.once('exit', exited);
  // Sending fails only if the child is ending, and its end tells why.
  child.send(plan, () => {});
  try {
    const [result] = (await once(child, 'message', {
      signal: AbortSignal.any([signal, limit, exit.signal]),
    })) as [PlanResult];
    return result;
  } catch {
    signal.throwIfAborted();
    // Ctrl-C may end the child before this process hears of it. The plan has not failed.
    if (child.signalCode === 'SIGINT') throw new InterruptedError('SIGINT');
    child.kill('SIGKILL');
    return null;
  } finally {
    child.off('exit', exited);
  }
}

function lost(plan: Plan, child: ChildProcess): PlanResult {
  const { exitCode, signalCode } = child;
  const how =
    exitCode === null && signalCode === null
      ? `had no result within ${RUN_MS_MAX / 1_000} s`
      : `ended its process with ${signalCode ?? `exit code ${exitCode}`}`;
  const failed = [{ check: 'the run ends', text: `it ${how}` }];
  return { plan, failed, simulatedMs: 0, requests: 0, coverage: {} };
}
