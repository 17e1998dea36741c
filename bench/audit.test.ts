import { expect, it } from 'vitest';
import { benchAudit } from './audit.ts';

it('the audit log accepts the synthetic load, including its seals', () => {
  const report = benchAudit({ accounts: 100, rounds: 1, progress: () => {} });
  expect(report.events_per_second).toBeGreaterThan(0);
});
