import { randomUUID } from 'node:crypto';
import { FeedError } from '../error.ts';
import type { OpenTarget } from '../target.ts';
import { parseAddress } from './address.ts';
import { type KafkaSecrets, kafkaCredentials } from './credentials.ts';

/**
 * Returns the opener for a target such as `kafka://HOST:PORT/TOPIC`. Throws at once if the address
 * can't be used. Each call represents one feed process: it supersedes earlier ones when it first
 * opens the target, and never takes the target back from a later one.
 */
export function kafkaTarget(
  addressText: string,
  secrets: KafkaSecrets = { env: process.env },
  nodeVersion = process.versions.node,
): OpenTarget {
  checkNode(nodeVersion);
  const address = parseAddress(addressText);
  kafkaCredentials(address, secrets);
  const writer = { id: randomUUID(), hasTakenOver: false, lastWrite: null };
  return async (source) => {
    const { openKafka } = await import('./open.ts');
    // Reread the credentials, because certificates may have been renewed since the last open.
    return openKafka(address, kafkaCredentials(address, secrets), source, writer);
  };
}

/** Throws on a Node release that Evenkeel runs on but the Kafka client library doesn't support. */
function checkNode(version: string): void {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if ((major === 22 && minor < 22) || (major === 24 && minor < 6)) {
    throw new FeedError(
      'unknown_target',
      `a feed to Kafka needs Node 22 from 22.22, or 24.6 or later, and this is Node ${version}. ` +
        'Run the feed on a newer one; the servers can stay as they are',
    );
  }
}
