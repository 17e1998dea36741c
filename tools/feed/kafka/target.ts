import { randomUUID } from 'node:crypto';
import { FeedError } from '../error.ts';
import type { OpenTarget } from '../target.ts';
import { parseAddress } from './address.ts';
import { credentialsOf, type Secrets } from './credentials.ts';

/**
 * Gives the target at an address such as `kafka://HOST:PORT/TOPIC`, and refuses at once an address
 * that can't be used. One call stands for one start of the feed: it supersedes earlier ones when it
 * first opens the target, and never takes the target back from a later one.
 */
export function kafkaTarget(
  addressText: string,
  secrets: Secrets = { env: process.env },
  nodeVersion = process.versions.node,
): OpenTarget {
  checkNode(nodeVersion);
  const address = parseAddress(addressText);
  credentialsOf(address, secrets);
  const writer = { id: randomUUID(), hasTakenOver: false, lastWrite: null };
  return async (source) => {
    const { openKafka } = await import('./open.ts');
    // Certificates may have been renewed since the last time.
    return openKafka(address, credentialsOf(address, secrets), source, writer);
  };
}

/** The makers of the Kafka client vouch for fewer releases of Node than Evenkeel runs on. */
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
