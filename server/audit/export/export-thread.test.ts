import { expect, test } from 'vitest';
import { until } from '../../../live/until.ts';
import { type ExportHost, ExportThread } from './export-thread.ts';

const place = { clusterId: 'c', units: 1, dataDir: '', secretFile: '' };

test('a thread that is closed while it waits for a replica asks for no more, and ends', async () => {
  const asked: string[] = [];
  const host: Partial<ExportHost> = {
    holders() {
      asked.push('holders');
      return [];
    },
    pause() {
      asked.push('pause');
      thread.close();
      return Promise.resolve();
    },
  };
  const thread = new ExportThread(host as ExportHost);
  thread.begin({ place, self: 1, headsAt: 1 });
  expect(await thread.next()).toBeNull();
  await until('the thread to end', 30_000, () => thread.hasEnded);
  expect(asked).toEqual(['holders', 'pause']);
});
