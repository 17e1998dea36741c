import { fdatasyncSync, writeSync } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';
import { FlushMemory, Phase } from './flush-memory.ts';

// The flush thread: sleeps until it gets log writes, then writes and syncs them. It keeps normal
// priority, because clients wait for it.

const memory = new FlushMemory(workerData as SharedArrayBuffer);

enter(Phase.idle);
parentPort!.postMessage('ready');
try {
  for (;;) {
    // Loop, because the main thread's notification may arrive after its flush is already done.
    while (Atomics.load(memory.phase, 0) !== Phase.asked) Atomics.wait(memory.phase, 0, Phase.idle);
    const begunMs = performance.now();
    memory.forEachWrite(writeAll);
    fdatasyncSync(memory.fd);
    memory.tookMs = performance.now() - begunMs;
    enter(Phase.idle);
  }
} catch (error) {
  memory.failure = (error as Error).message;
  enter(Phase.failed);
}

function writeAll(offset: number, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length; ) {
    at += writeSync(memory.fd, bytes, at, bytes.length - at, offset + at);
  }
}

function enter(phase: number): void {
  Atomics.store(memory.phase, 0, phase);
  Atomics.notify(memory.phase, 0);
}
