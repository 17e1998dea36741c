import { parentPort, workerData } from 'node:worker_threads';
import { EvenkeelError } from '../../../server/core/error.ts';
import { type BuiltUnit, UnitBuild, type UnitPart, type UnitTask } from './unit.ts';

/**
 * A message to the thread that builds books from a backup: a task, then its data, then null to
 * finish. Each is sent only after the response to the previous one.
 */
export type ToBuild = UnitTask | UnitPart | null;
export type FromBuild =
  | { readonly result: number | BuiltUnit }
  | { readonly message: string; readonly code: string | null };

let build: UnitBuild;

function assertGoesOn(): void {
  if (Atomics.load(workerData as Int32Array, 0) !== 0) throw new Error('the work has ended');
}

async function answerTo(message: ToBuild): Promise<number | BuiltUnit> {
  if (message === null) return build.finish(assertGoesOn);
  if (!('goal' in message)) return build.add(message);
  build = await UnitBuild.begin(message);
  return 0;
}

const answer = (message: FromBuild): void => parentPort!.postMessage(message);

parentPort!.on('message', (message: ToBuild) => {
  answerTo(message).then(
    (result) => answer({ result }),
    (error: Error) => {
      const code = error instanceof EvenkeelError ? error.code : null;
      answer({ message: error.message, code });
    },
  );
});
