import { performance } from 'node:perf_hooks';
import { LOCAL } from '../../core/access/grant.ts';
import { ALL_RIGHTS } from '../../core/access/rights.ts';
import type { AdmissionOptions, Requester } from '../../core/gateway/admission.ts';
import { AdmissionQueues, type GatewayCapacity } from '../../core/gateway/admission-queues.ts';
import { ADMISSION_POLL_MS } from '../../core/limits.ts';
import type { Caller } from '../access/caller.ts';

export type { AdmissionQueue, AdmissionQueues } from '../../core/gateway/admission-queues.ts';

/**
 * Creates the admission queues for reads and writes, driven by a timer that runs only while they
 * are in use.
 */
export function openQueues(
  gateway: GatewayCapacity,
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
    timer ??= setInterval(step, ADMISSION_POLL_MS).unref();
  };
  const queues = new AdmissionQueues(gateway, () => performance.now(), onWritten, onCaller);
  return queues;
}

/**
 * Returns the identity under which a call shares the admission queues: the caller's name, so that
 * more connections gain it nothing, or its address if it has no distinguishing name. Call this
 * right after authorization, because it may throw once the caller is refused.
 */
export function requesterOf(caller: Caller): Requester {
  const { name, conn } = caller;
  const isUnnamed = name === '' || (name === LOCAL && caller.rights() === ALL_RIGHTS);
  return { caller: isUnnamed ? conn.address : name, connection: conn.address };
}
