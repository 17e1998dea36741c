import { setTimeout as sleep } from 'node:timers/promises';
import { type AuditCalls, atKeeper } from '../../server/audit/calls.ts';

const PAUSE_MS = 100;

/**
 * Comes back once the servers at all these addresses have signed checkpoints of all that was
 * answered. Another server answers for one that lacks the log of epochs. Any of them may begin, for one that has just
 * lost its leaders can't. Throws if it takes longer.
 */
export async function sealEverywhere(
  calls: Pick<AuditCalls, 'seal'>,
  addresses: readonly string[],
  withinMs: number,
): Promise<void> {
  const untilMs = performance.now() + withinMs;
  const leftMs = () => Math.max(1, untilMs - performance.now());
  /** Asks these servers in turn until one can seal. */
  const seal = async (among: readonly string[], epoch: number): Promise<number> => {
    for (let tried = 0; ; tried += 1) {
      try {
        return await atKeeper(among[tried % among.length]!, (at) =>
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
