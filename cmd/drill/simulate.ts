import { setImmediate as turn } from 'node:timers/promises';
import type { RunPlan } from '../../sim/plan/plan.ts';
import type { RunRecord } from '../../sim/run/record.ts';
import { stepPlan } from '../../sim/run/run-plan.ts';
import type { ProgressLine } from '../../tools/terminal/progress.ts';

/**
 * Simulates a plan in this process, and shows progress. `signal` is checked about once per
 * simulated second.
 */
export async function simulate(
  plan: RunPlan,
  progress: ProgressLine,
  signal: AbortSignal,
): Promise<RunRecord> {
  const startMs = performance.now();
  progress.step(`${plan.drill}, seed ${plan.seed}: placing the leaders`);
  const run = stepPlan(plan);
  let phase = '';
  for (let step = run.next(); ; step = run.next()) {
    if (step.done === true) {
      progress.done();
      return step.value;
    }
    const at = step.value;
    const text = `${plan.drill}, seed ${plan.seed}: ${progressText(at, plan, startMs)}`;
    if (at.phase === phase) progress.update(text);
    else if (phase !== '') progress.step(text);
    phase = at.phase;
    // Signals are delivered only between iterations of the event loop.
    await turn();
    signal.throwIfAborted();
  }
}

function progressText(
  { phase, atMs, requests }: { phase: string; atMs: number; requests: number },
  { durationMs }: RunPlan,
  startMs: number,
): string {
  const seconds = (ms: number) => (ms / 1_000).toFixed(ms < 10_000 ? 1 : 0);
  const speed = atMs / Math.max(1, performance.now() - startMs);
  const of = phase === 'under load' ? ` of ${seconds(durationMs)}` : '';
  return `${phase}, ${seconds(atMs)}${of} s simulated, ${requests} requests, ${speed.toFixed(1)} times as fast as the clock`;
}
