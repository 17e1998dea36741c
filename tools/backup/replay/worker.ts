import { parentPort, workerData } from 'node:worker_threads';
import { EvenkeelError } from '../../../server/core/error.ts';
import { type BuiltUnit, UnitBuilder, type UnitPart, type UnitTask } from './unit.ts';

/**
 * A message to the thread that builds a unit's database from a backup: a task, then its data, then
 * null to finish. Each is sent only after the response to the previous one.
 */
export type BuildRequest = UnitTask | UnitPart | null;
export type BuildResponse =
  | { readonly result: number | BuiltUnit }
  | { readonly message: string; readonly code: string | null };

let build: UnitBuilder;

function throwIfStopped(): void {
  if (Atomics.load(workerData as Int32Array, 0) !== 0) throw new Error('the work has ended');
}

async function handle(message: BuildRequest): Promise<number | BuiltUnit> {
  if (message === null) return build.finish(throwIfStopped);
  if (!('goal' in message)) return build.add(message);
  build = await UnitBuilder.begin(message);
  return 0;
}

const respond = (message: BuildResponse): void => parentPort!.postMessage(message);

parentPort!.on('message', (message: BuildRequest) => {
  handle(message).then(
    (result) => respond({ result }),
    (error: Error) => {
      const code = error instanceof EvenkeelError ? error.code : null;
      respond({ message: error.message, code });
    },
  );
});
