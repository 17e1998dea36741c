import { setTimeout as sleep } from 'node:timers/promises';
import { type AuditCalls, withRedirects } from '../../server/audit/calls.ts';

const PAUSE_MS = 100;

/**
 * Resolves once the servers at all `addresses` have signed audit checkpoints that cover all
 * acknowledged writes. Throws after `withinMs`.
 * Each server is tried for starting the epoch seal (balance snapshot), because one that has just
 * lost contact with the leaders can't. A server without the log of epochs redirects to one that has
 * it.
 */
export async function sealEverywhere(
  calls: Pick<AuditCalls, 'seal'>,
  addresses: readonly string[],
  withinMs: number,
): Promise<void> {
  const untilMs = performance.now() + withinMs;
  const leftMs = () => Math.max(1, untilMs - performance.now());
  /**
   * Tries the servers round-robin until one seals `epoch`, or a new epoch if that is 0. Returns the
   * epoch.
   */
  const seal = async (among: readonly string[], epoch: number): Promise<number> => {
    for (let tried = 0; ; tried += 1) {
      try {
        return await withRedirects(among[tried % among.length]!, (at) =>
          calls.seal(at, epoch, leftMs()),
        );
      } catch (error) {
        if (leftMs() <= PAUSE_MS) throw error;
        await sleep(PAUSE_MS);
      }
    }
  };
  const epoch = await seal(addresses, 0);
  await Promise.all(addresses.map((address) => seal([address], epoch)));
}
