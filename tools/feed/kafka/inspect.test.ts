import type { KafkaRecord } from '@platformatic/kafka';
import { expect, it } from 'vitest';
import type { FeedSource } from '../target.ts';
import { CURSORS_KEY, encodeCursors } from './cursors.ts';
import { inspectTopics, type TopicsState } from './inspect.ts';
import type { Topic } from './topics.ts';

const FEED = { clusterId: 'c', feedName: 'f', format: 'json', after: 0n } as const;
const SAFE = { replicas: 3, inSyncReplicasMin: 2, hasUncleanElections: false };
const CURSORS = { ...FEED, writerId: 'w', topicId: 't', partitions: 1, positions: new Map() };

/** Inspects the topics `t` and `t.cursors`, of which one has these settings. */
function inspected(
  odd: string,
  settings: Partial<Topic>,
  hasBegun: boolean,
  source: Partial<FeedSource> = {},
): Promise<TopicsState> {
  const last = { key: Buffer.from(CURSORS_KEY), value: encodeCursors(CURSORS) } as KafkaRecord;
  const topicOf = (name: string): Topic => ({
    ...{ name, id: name, partitions: 1, batchBytesMax: 1e6, ...SAFE },
    cleanupPolicy: name === 't' ? 'delete' : 'compact',
    ...(name === odd && settings),
  });
  return inspectTopics(
    {
      describe: (name) => Promise.resolve(topicOf(name)),
      hasMessages: () => Promise.resolve(hasBegun),
      lastCommitted: () => Promise.resolve(hasBegun ? last : null),
    },
    {
      ...{ ...FEED, topic: 't', partitions: null, ...source },
      writer: { id: 'w', hasTakenOver: false, lastWrite: null },
    },
  );
}

it.each([
  ['t', { inSyncReplicasMin: 1 }, 'min.insync.replicas=2'],
  ['t.cursors', { inSyncReplicasMin: 1 }, 'min.insync.replicas=2'],
  ['t', { hasUncleanElections: true, replicas: 2 }, 'unclean.leader.election.enable=false'],
  ['t.cursors', { hasUncleanElections: true }, 'unclean.leader.election.enable=false'],
])('refuses to begin in %s with %o, and warns a feed that has begun', async (name, odd, cure) => {
  const message = `the topic ${name} can lose committed messages when a broker fails. Set ${cure}`;
  await expect(inspected(name, odd, false)).rejects.toMatchObject({ code: 'other_form', message });
  expect(await inspected(name, odd, true)).toMatchObject({ cursors: CURSORS, warnings: [message] });
});

it.each([
  {},
  { replicas: 2, inSyncReplicasMin: 1 },
  { replicas: 1, inSyncReplicasMin: 1, hasUncleanElections: true },
])('accepts a topic with %o', async (settings) => {
  expect((await inspected('t', settings, false)).warnings).toEqual([]);
});

it("accepts another cluster's topic only for that cluster's successor", async () => {
  const asCluster = (formerIds: string[]) =>
    inspected('t', {}, true, { clusterId: 'd', formerIds });
  expect((await asCluster(['c'])).cursors).toEqual(CURSORS);
  await expect(asCluster(['b'])).rejects.toMatchObject({ code: 'other_cluster' });
});
