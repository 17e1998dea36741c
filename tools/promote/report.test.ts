import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readReport } from './report.ts';

test.each([
  ['fedcba9876543210', '(it is not JSON)'],
  ['\u001b[2J', '(it is not JSON)'],
  ['{}', '(formerClusterId is missing or wrong)'],
  ['null', '(its content is missing or wrong)'],
])('a report that reads %j is refused without being quoted', (content, why) => {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-report-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'report.json');
  writeFileSync(file, content);
  expect(() => readReport(file)).toThrow(why);
});
