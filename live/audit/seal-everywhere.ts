import { setTimeout as sleep } from 'node:timers/promises';
import { type AuditCalls, withRedirects } from '../../server/audit/calls.ts';

const PAUSE_MS = 100;

/**
 * Resolves once the servers at all `addresses` have signed audit checkpoints that cover all
 * acknowledged writes. Throws after `withinMs`.
 * It first asks for a cluster-wide balance snapshot, trying the servers in turn because one may
 * have lost contact with the leaders. Then it waits for that snapshot at every server. A server
 * that doesn't keep the cluster-wide audit log redirects to one that does.
 */
export async function sealEverywhere(
  calls: Pick<AuditCalls, 'seal'>,
  addresses: readonly string[],
  withinMs: number,
): Promise<void> {
  const untilMs = performance.now() + withinMs;
  const leftMs = () => Math.max(1, untilMs - performance.now());
  /**
   * Tries the servers round-robin until one confirms the cluster-wide balance snapshot with the
   * number `epoch`, or takes a new one if that is 0. Returns the snapshot's number.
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
