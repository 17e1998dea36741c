import { expect, it } from 'vitest';
import { type ArbiterReport, arbiterText } from './arbiter-text.ts';

it("does not show an arbiter as healthy while a server can't use it", () => {
  const report: ArbiterReport = {
    ...{ url: 's3://bank/retail', city: 'hz', isChanging: false },
    ...{ state: 'both', record: 1, farServerId: 3, silent: [] },
  };
  expect(arbiterText(report)).toMatch(/^arbiter s3:\/\/bank\/retail: both/);
  const silent = [{ serverId: 2, problem: 'it has lost record 1' }];
  expect(arbiterText({ ...report, silent })).toMatch(/^arbiter s3:\/\/bank\/retail: failing/);
});
