import { randomUUID } from 'node:crypto';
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
): OpenTarget {
  const address = parseAddress(addressText);
  kafkaCredentials(address, secrets);
  const writer = { id: randomUUID(), hasTakenOver: false, lastWrite: null };
  return async (source) => {
    const { openKafka } = await import('./open.ts');
    // Reread the credentials, because certificates may have been renewed since the last open.
    return openKafka(address, kafkaCredentials(address, secrets), source, writer);
  };
}
