import type { Validity } from './issue.ts';
import { EXPIRY_ALARM_MS, EXPIRY_NOTICE_MS } from './limits.ts';

interface Expiry {
  readonly expiresAtMs: number;
  /** The server's certificate, and then its CAs. Servers of 0.2.0 and before don't tell. */
  readonly chain?: readonly Validity[] | undefined;
}

/** Gives the first end among the certificates that should have been renewed by now, or null. */
export function endingSoon({ expiresAtMs, chain = [] }: Expiry, nowMs: number): number | null {
  if (chain.length === 0) return expiresAtMs - nowMs <= EXPIRY_NOTICE_MS ? expiresAtMs : null;
  const due = chain.filter((one, i) => one.untilMs - nowMs <= noticeMs(one, i));
  return due.length === 0 ? null : Math.min(...due.map(({ untilMs }) => untilMs));
}

/** From this time on a certificate of the chain should have been renewed. */
export function warningTime(chain: readonly Validity[]): number {
  return Math.min(...chain.map((one, i) => one.untilMs - noticeMs(one, i)));
}

/** From this time on that can't wait for working hours. */
export function criticalTime(chain: readonly Validity[]): number {
  return Math.min(
    ...chain.map((one, i) => one.untilMs - Math.min(noticeMs(one, i) / 4, EXPIRY_ALARM_MS)),
  );
}

/**
 * Programs that renew short-lived certificates do so with a half or a third of the life left, and
 * replace a CA later than that. The notice begins only when they have missed their time.
 */
function noticeMs({ fromMs, untilMs }: Validity, position: number): number {
  return Math.min((untilMs - fromMs) / (position === 0 ? 4 : 8), EXPIRY_NOTICE_MS);
}
