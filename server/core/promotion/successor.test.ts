import { expect, it } from 'vitest';
import { BACKUP_FEED } from '../registry/feeds.ts';
import { successionEntry } from './successor.ts';

it("a successor keeps the feeds' progress, but not the former cluster's last backup", () => {
  const [backup, lake] = [BACKUP_FEED, 'lake'].map((name) => ({ name, beforeMs: 2, atMs: 1 }));
  const survivor = {
    self: 3,
    topology: { zones: [{ name: 'sh1', city: 'shanghai' }], servers: [{ id: 3, zone: 'sh1' }] },
    registry: { formers: [], feeds: [backup, lake] },
    units: [],
  };
  expect(successionEntry(survivor as never, {} as never)).toMatchObject({ feeds: [lake] });
});
