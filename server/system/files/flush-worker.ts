import { fdatasyncSync, writeSync } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';
import { FlushMemory, FlushPhase } from './flush-memory.ts';
import { isOutOfSpace } from './no-space.ts';

// The flush thread: sleeps until it gets log writes, then writes and syncs them. It keeps normal
// priority, because clients wait for it.

const memory = new FlushMemory(workerData as SharedArrayBuffer);

enter(FlushPhase.idle);
parentPort!.postMessage('ready');
try {
  for (;;) {
    // Loop, because the main thread's notification may arrive after its flush is already done.
    while (Atomics.load(memory.phase, 0) !== FlushPhase.requested)
      Atomics.wait(memory.phase, 0, FlushPhase.idle);
    const begunMs = performance.now();
    flush();
    memory.tookMs = performance.now() - begunMs;
    enter(FlushPhase.idle);
  }
} catch (error) {
  memory.failure = (error as Error).message;
  enter(FlushPhase.failed);
}

/** Writes and syncs. A full disk fails only this flush, and any other error ends the thread. */
function flush(): void {
  try {
    memory.forEachWrite(writeAll);
    fdatasyncSync(memory.fd);
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    memory.failure = (error as Error).message;
  }
}

function writeAll(offset: number, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length;) {
    at += writeSync(memory.fd, bytes, at, bytes.length - at, offset + at);
  }
}

function enter(phase: number): void {
  Atomics.store(memory.phase, 0, phase);
  Atomics.notify(memory.phase, 0);
}
