import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { PLAN_CHILD } from '../../package/files.ts';
import type { RunPlan } from '../../sim/plan/plan.ts';
import { InterruptedError } from '../terminal/exit.ts';
import type { PlanResult } from './plan-child.ts';

/** Wall-clock limit for simulating one plan. A run that takes longer counts as hung. */
const RUN_MS_MAX = 600_000;

/**
 * Simulates plans in `jobs` child processes, and calls `onResult` as each finishes. A child that
 * crashes or hangs yields a failed result.
 */
export async function runPlans(
  plans: Iterable<RunPlan>,
  jobs: number,
  onResult: (result: PlanResult) => void,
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
        onResult(result ?? crashResult(next.value, child));
        // The child has ended, so the next plan gets a new one.
        if (result === null) child = null;
      }
    } catch (error) {
      // Stop the other workers too, or the process would never exit.
      failure.abort(error);
    } finally {
      child?.kill('SIGKILL');
    }
  };
  await Promise.all(Array.from({ length: jobs }, worker));
  failure.signal.throwIfAborted();
}

/**
 * Simulates one plan in a child process. Returns null if the child died, or was killed for taking
 * too long.
 */
async function runIn(
  child: ChildProcess,
  plan: RunPlan,
  signal: AbortSignal,
): Promise<PlanResult | null> {
  const limit = AbortSignal.timeout(RUN_MS_MAX);
  const exit = new AbortController();
  const exited = () => exit.abort();
  child.once('exit', exited);
  // Ignore send errors: they occur only if the child is exiting, and its exit reports why.
  child.send(plan, () => {});
  try {
    const [result] = (await once(child, 'message', {
      signal: AbortSignal.any([signal, limit, exit.signal]),
    })) as [PlanResult];
    return result;
  } catch {
    signal.throwIfAborted();
    // Ctrl-C may end the child before this process gets the signal. The plan has not failed.
    if (child.signalCode === 'SIGINT') throw new InterruptedError('SIGINT');
    child.kill('SIGKILL');
    return null;
  } finally {
    child.off('exit', exited);
  }
}

function crashResult(plan: RunPlan, child: ChildProcess): PlanResult {
  const { exitCode, signalCode } = child;
  const how =
    exitCode === null && signalCode === null
      ? `had no result within ${RUN_MS_MAX / 1_000} s`
      : `ended its process with ${signalCode ?? `exit code ${exitCode}`}`;
  const failed = [{ check: 'the run ends', text: `it ${how}` }];
  return { plan, failed, simulatedMs: 0, requests: 0, coverage: {} };
}
