import type { Validity } from './issue.ts';
import { EXPIRY_ALARM_MS, EXPIRY_NOTICE_MS } from './limits.ts';

interface Expiry {
  readonly expiresAtMs: number;
  /**
   * The validity periods of the server's certificate, and then of its CAs. Servers up to release
   * 0.2.0 don't report them.
   */
  readonly chain?: readonly Validity[] | undefined;
}

/**
 * Returns the earliest expiry among the certificates that are overdue for renewal, or null if none
 * is.
 */
export function endingSoon({ expiresAtMs, chain = [] }: Expiry, nowMs: number): number | null {
  if (chain.length === 0) return expiresAtMs - nowMs <= EXPIRY_NOTICE_MS ? expiresAtMs : null;
  const due = chain.filter((one, i) => one.untilMs - nowMs <= noticeMs(one, i));
  return due.length === 0 ? null : Math.min(...due.map(({ untilMs }) => untilMs));
}

/** Returns the time from which some certificate of the chain is overdue for renewal. */
export function warningTime(chain: readonly Validity[]): number {
  return Math.min(...chain.map((one, i) => one.untilMs - noticeMs(one, i)));
}

/**
 * Returns the time from which some certificate of the chain is so close to expiry that renewal
 * can't wait for working hours.
 */
export function criticalTime(chain: readonly Validity[]): number {
  return Math.min(
    ...chain.map((one, i) => one.untilMs - Math.min(noticeMs(one, i) / 4, EXPIRY_ALARM_MS)),
  );
}

/**
 * Returns how long before its expiry a certificate counts as overdue: 1/4 of its lifetime (1/8 for
 * a CA), at most EXPIRY_NOTICE_MS. Automatic renewal happens with 1/2 or 1/3 left, and later for
 * CAs, so this warns only after it has failed.
 */
function noticeMs({ fromMs, untilMs }: Validity, position: number): number {
  return Math.min((untilMs - fromMs) / (position === 0 ? 4 : 8), EXPIRY_NOTICE_MS);
}
