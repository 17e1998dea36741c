import { join } from 'node:path';
import { PutObjectCommand } from '@aws-sdk/client-s3';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { TOLERANT } from '../../server/system/config/testing/stalls.ts';
import type { JsonReport } from '../../sim/report/json.ts';
import { run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';
import { serversIn } from './support/processes.ts';
import { HAS_S3_SERVER, s3ClientOf, startS3 } from './support/s3.ts';

const defer = forFile();
const BUDGET_MS = 360_000;
/** How fast they are depends on the machine; all else must hold on any. */
const TIMED = ['recovery time', 'longest gap'];

/** Runs a drill, all of whose checks must pass but these. */
async function drill(line: string, env = {}, timed = TIMED): Promise<JsonReport> {
  const folder = join(tempFolder(onTestFinished), 'servers');
  const args = ['drill', 'live', ...line.split(' '), '--rate', '200', '--json', '--keep', folder];
  const stall = { EVENKEEL_CONSENSUS_STALL_MS: String(TOLERANT.stallMs) };
  const { stdout, stderr } = await run(onTestFinished, args, { ...stall, ...env });
  expect(stdout, stderr).toMatch(/^\{.*\}\n$/);
  const report = JSON.parse(stdout) as JsonReport;
  expect(
    report.checks.filter(({ check, pass }) => !pass && !timed.includes(check)),
    stdout,
  ).toEqual([]);
  expect(report.checks.map(({ check }) => check)).toContain('acknowledged transfers kept');
  expect(report.rto_ms).not.toBeNull();
  expect(serversIn(folder)).toEqual([]);
  console.log(
    line,
    JSON.stringify({ rpo: report.rpo_ms, rto: report.rto_ms, ...report.promotion }),
  );
  return report;
}

test(
  'the far server is promoted, and the old ones stop when they return',
  async () => {
    const { promotion } = await drill('promotion --duration 6s', {}, [...TIMED, 'recovery point']);
    expect(promotion).toMatchObject({ promoted_ms: expect.any(Number), two_banks_ms: 0 });
  },
  BUDGET_MS,
);

test(
  'a city that is only cut off books on, and its transfers are sent again',
  async () => {
    // Two banks book only if the load outlasts the promotion, for which this leaves 19 s.
    const { promotion } = await drill('city-cut-off --duration 24s');
    expect(promotion!.two_banks_ms).toBeGreaterThan(0);
    expect(promotion!.lost).toBeGreaterThan(0);
    expect(promotion!.sent_again).toBeGreaterThan(0);
  },
  BUDGET_MS,
);

describe.skipIf(!HAS_S3_SERVER)('with an arbiter (this needs weed)', () => {
  let s3: Record<string, string>;
  beforeAll(async () => {
    s3 = await startS3(defer, 'drills');
    // After its start SeaweedFS holds conditional writes up for a while.
    const store = s3ClientOf(s3.AWS_ENDPOINT_URL!);
    const first = new PutObjectCommand({ Bucket: 'drills', Key: 'x', Body: 'x', IfNoneMatch: '*' });
    await store.send(first).finally(() => store.destroy());
  });

  test.each([
    ['arbiter-far-city-lost', { promoted_ms: null, refusal: null }],
    ['arbiter-first-city-lost', { promoted_ms: expect.any(Number), refusal: null }],
    ['arbiter-city-cut-off', { promoted_ms: null, refusal: 'city_went_on_alone' }],
  ])(
    '%s loses nothing',
    async (name, outcome) => {
      const report = await drill(`${name} --duration 18s --arbiter s3://drills/arbiter`, s3);
      expect(report.promotion).toMatchObject({ ...outcome, lost: 0, two_banks_ms: 0 });
      // No city may go on alone at once, so a shorter time means that commits did not need both.
      expect(report.rto_ms).toBeGreaterThan(1_000);
    },
    BUDGET_MS,
  );
});
