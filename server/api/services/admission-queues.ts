import { performance } from 'node:perf_hooks';
import { LOCAL } from '../../core/access/grant.ts';
import { ALL_RIGHTS } from '../../core/access/rights.ts';
import type { AdmissionOptions, Asker } from '../../core/gateway/admission.ts';
import { AdmissionQueues, type GatewayRoom } from '../../core/gateway/admission-queues.ts';
import { LATE_LOOK_MS } from '../../core/limits.ts';
import type { Caller } from '../access/caller.ts';

export type { AdmissionQueue, AdmissionQueues } from '../../core/gateway/admission-queues.ts';

/**
 * Creates the admission queues for reads and writes, driven by a timer that runs only while they
 * are in use.
 */
export function openQueues(
  gateway: GatewayRoom,
  onWritten?: AdmissionOptions['onAnswered'],
): AdmissionQueues {
  let timer: NodeJS.Timeout | undefined;
  const step = (): void => {
    queues.step();
    if (!queues.isIdle) return;
    clearInterval(timer);
    timer = undefined;
  };
  const onCaller = (): void => {
    timer ??= setInterval(step, LATE_LOOK_MS).unref();
  };
  const queues = new AdmissionQueues(gateway, () => performance.now(), onWritten, onCaller);
  return queues;
}

/**
 * Returns the identity under which a call shares the admission queues: the caller's name, so that
 * more connections gain it nothing, or its address if it has no distinguishing name. Call this
 * right after authorization, because it may throw once the caller is refused.
 */
export function askerOf(caller: Caller): Asker {
  const { name, line } = caller;
  const isUnnamed = name === '' || (name === LOCAL && caller.rights() === ALL_RIGHTS);
  return { caller: isUnnamed ? line.address : name, connection: line.address };
}
