import { expect, it } from 'vitest';
import type { Topology } from '../../client/index.ts';
import { archiveLines } from './archive-text.ts';

function view(serverId: number, epoch: number, deletingUnitIds: number[]): Topology {
  const units = [true, true, false].map((hasCopy) => ({ hasCopy }));
  const archive = { epoch, timeMs: epoch * 86_400_000, deletingUnitIds };
  return { serverId, units, archive } as unknown as Topology;
}

it('status shows the newest horizon, and names the servers that are still deleting', () => {
  expect(archiveLines([view(1, 0, [])])).toEqual([]);
  expect(archiveLines([view(1, 2, [])]).join()).toMatch(/^horizon: 1970-01-03T.*and deleted$/);
  expect(archiveLines([view(1, 1, []), view(2, 2, [1]), view(3, 2, [])]).join()).toMatch(
    /epoch 2.*being deleted: server 1 has done 0 of 2 units, server 2 has done 1 of 2 units$/,
  );
});
