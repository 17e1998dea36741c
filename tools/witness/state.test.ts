import { appendFileSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { WitnessStateFile } from './state.ts';

const HOUR_MS = 3_600_000;

function newFile() {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-witness-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return {
    folder,
    file: new WitnessStateFile(folder, 'https://w'),
    at: (end: string) => join(folder, `w.json${end}`),
  };
}

test('the history of a year of rounds has one an hour, also past a torn line', async () => {
  const { file, at } = newFile();
  const state = file.read();
  const round = Array.from({ length: 5 }, () => 'x'.repeat(200));
  for (let ms = HOUR_MS; ms < 365 * 24 * HOUR_MS; ms += HOUR_MS / 6) {
    file.addToHistory(state, round, ms);
    if (ms === 2 * HOUR_MS) appendFileSync(at('.history'), '\n["tor');
  }
  const { length } = await Array.fromAsync(file.history());
  expect(length).toBeGreaterThan(365 * 24);
  expect(length).toBeLessThan(380 * 24);
});

test('closed logs outlive a job of 0.5.0, and come back from a file for auditors', () => {
  const { folder, file, at } = newFile();
  const closing = {
    size: 0,
    frontier: [],
    successor: 'b0b',
    checkpoint: 'evenkeel/01d/epochs\n1\n',
  };
  const closings = { 'evenkeel/01d/epochs': closing };
  file.write({ ...file.read(), closings });
  writeFileSync(at(''), JSON.stringify({ version: 1, cosignedMs: 1, cosigned: {}, offered: {} }));
  expect(file.read().closings).toEqual(closings);
  for (const name of readdirSync(folder)) rmSync(join(folder, name));
  writeFileSync(
    at('.closed'),
    JSON.stringify({ version: 1, logs: [], closed: [closing], earlier: [] }),
  );
  expect(file.read().closings).toEqual(closings);
});
