import type { RouterDone } from './router.ts';

/**
 * Sends one request to each unit, and calls `done` once all have answered, with the answers in the
 * order of `units`.
 */
export function scatterGather<Handle>(
  units: readonly number[],
  send: (unit: number, answered: RouterDone) => Handle,
  done: (answers: readonly Uint32Array[]) => void,
): Handle[] {
  const answers: Uint32Array[] = [];
  let waiting = units.length;
  return units.map((unit, i) =>
    send(unit, (_outcome, words) => {
      answers[i] = words;
      waiting -= 1;
      if (waiting === 0) done(answers);
    }),
  );
}
