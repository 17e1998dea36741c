import { setTimeout as sleep } from 'node:timers/promises';
import { advanceWallClock, wallMs } from '../../system/wall-clock.ts';
import type { ProcessParts } from './parts.ts';

/**
 * The latest time to which the test clock may be moved. The ledger's timestamps overflow in 2262.
 */
const LAST_MS = Date.UTC(2200, 0);
const EXPIRY_MS_MAX = 60_000;
const POLL_MS = 2;
/**
 * After a clock jump, the server waits for the cross-unit transfers that expired holds have
 * started, but not for later ones. This is the tolerance in deciding which started in time, because
 * their age and the clock are read at different moments.
 */
const SLACK_MS = 1_000;

/**
 * Moves a test server's clock forward, by `seconds` or `to` a time. Resolves to the new time once
 * all pending transfers that are due have expired.
 */
export async function advanceClock(
  { config, core }: Pick<ProcessParts, 'config' | 'core'>,
  { seconds, to }: { readonly seconds?: number | undefined; readonly to?: string | undefined },
): Promise<string> {
  if (!config.movableClock)
    throw new Error(
      "clock_fixed: only a server of 'evenkeel up --single --temporary' moves its clock",
    );
  if ((seconds === undefined) === (to === undefined))
    throw new Error('invalid_request: give either seconds or to');
  const nowMs = wallMs();
  const toMs = to === undefined ? nowMs + Math.round(seconds! * 1_000) : Date.parse(to);
  if (toMs < nowMs || toMs > LAST_MS)
    throw new Error(
      `invalid_request: the clock shows ${new Date(nowMs).toISOString()}, and goes only forward, until 2200`,
    );
  advanceWallClock(toMs - nowMs);
  const isDue = (deadline: bigint | null) => deadline !== null && deadline / 1_000_000n < toMs + 1;
  await waitWhile(() => core.units.some(({ machine }) => isDue(machine.nextDeadline)));
  // An expiry reaches the payee's unit as a cross-unit transfer, so wait for those, but not for any
  // that start later.
  const expiredMs = wallMs();
  await waitWhile(() =>
    core.units.some(
      ({ openCrossings: { count, ageNs } }) =>
        count > 0 && wallMs() - Number(ageNs) / 1e6 <= expiredMs + SLACK_MS,
    ),
  );
  return new Date(wallMs()).toISOString();
}

async function waitWhile(isExpiring: () => boolean): Promise<void> {
  const untilMs = performance.now() + EXPIRY_MS_MAX;
  while (isExpiring()) {
    if (performance.now() > untilMs)
      throw new Error('unavailable: the clock has moved, but holds are still expiring');
    await sleep(POLL_MS);
  }
}
