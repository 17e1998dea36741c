import { expect, it } from 'vitest';
import { DAY_MS } from '../../../proto/time.ts';
import { criticalTime, endingSoon, warningTime } from './expiry.ts';

const HOUR_MS = DAY_MS / 24;
const lasting = (hours: number) => ({ fromMs: 0, untilMs: hours * HOUR_MS });
const ROOT = lasting(87_600);

it.each([
  { life: 1, warning: 0.25, critical: 1 / 16 },
  { life: 12, warning: 3, critical: 0.75 },
  { life: 90 * 24, warning: 22.5 * 24, critical: 24 },
  { life: 365 * 24, warning: 30 * 24, critical: 24 },
])('of $life hours, warns in the last $warning and pages in the last $critical', (hours) => {
  const chain = [lasting(hours.life), ROOT];
  const expiresAtMs = chain[0]!.untilMs;
  const warningMs = expiresAtMs - hours.warning * HOUR_MS;
  expect(warningTime(chain)).toBe(warningMs);
  expect(criticalTime(chain)).toBe(expiresAtMs - hours.critical * HOUR_MS);
  expect(endingSoon({ expiresAtMs, chain }, warningMs - 1)).toBeNull();
  expect(endingSoon({ expiresAtMs, chain }, warningMs)).toBe(expiresAtMs);
});

it("warns of a CA's expiry behind a fresh certificate, and pages no earlier for it", () => {
  const fromMs = ROOT.untilMs - 20 * DAY_MS;
  const own = { fromMs, untilMs: fromMs + 16 * HOUR_MS };
  const chain = [own, ROOT];
  expect(endingSoon({ expiresAtMs: own.untilMs, chain }, fromMs)).toBe(ROOT.untilMs);
  expect(criticalTime(chain)).toBe(own.untilMs - HOUR_MS);
});

it('lets a CA of one day sign for 20 hours', () => {
  const own = { fromMs: 20 * HOUR_MS, untilMs: 21 * HOUR_MS };
  const chain = [own, lasting(24), ROOT];
  expect(endingSoon({ expiresAtMs: own.untilMs, chain }, 20.5 * HOUR_MS)).toBeNull();
});
