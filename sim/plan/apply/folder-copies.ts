import type { ServerId } from '../../../consensus/types.ts';
import type { PeerMessage } from '../../../server/core/peers/messages.ts';
import { shakeHands } from '../../world/handshakes.ts';
import type { Host } from '../../world/host.ts';
import type { Random } from '../../world/random.ts';
import type { World } from '../../world/world.ts';
import type { Fault } from '../faults.ts';
import type { Supervisor } from './supervisor.ts';

/**
 * Interval at which a clone tries to connect to the other servers. A clone is a second instance of
 * a server, which the fault `clone` boots from a snapshot of that server's volume.
 */
const DIAL_US = 500_000;

/** What the faults `restore` and `clone` need from the injector. */
export interface CopyContext {
  readonly world: World;
  readonly processes: Supervisor;
  readonly random: Random;
  /** Whether the fault still lasts. */
  isActive(): boolean;
  /** Called when the snapshot is put to use. */
  tookEffect(): void;
}

/** Takes a snapshot of a server's volume now, and restores or boots it `afterMs` later. */
export function useSnapshot(
  id: ServerId,
  { kind, afterMs }: Extract<Fault, { kind: 'restore' | 'clone' }>,
  context: CopyContext,
): void {
  const { world, processes, random } = context;
  const accepting = new Set<ServerId>();
  const snapshot = world.twinOf(id, (to: ServerId, frame: readonly PeerMessage[]) => {
    if (accepting.has(to) && !world.isCut(id, to)) world.host(to).receive(id, frame);
  });
  snapshot.copyFolder(world.host(id), random);
  world.scheduler.afterFixed(afterMs * 1_000, `${kind} of server ${id}`, () => {
    if (!context.isActive() || processes.replacements.currentIdOf(id) !== id) return;
    context.tookEffect();
    if (kind === 'clone') {
      snapshot.start();
      dial(snapshot, accepting, context);
      return;
    }
    processes.crash([id], 'lost');
    processes.damaged(id);
    world.host(id).copyFolder(snapshot, random);
  });
}

/**
 * Lets a clone dial the peers until the fault ends or one refuses it for good. It hears nobody,
 * because the peers dial the original's address.
 */
function dial(clone: Host, accepting: Set<ServerId>, context: CopyContext): void {
  const { world } = context;
  const peers = world.reachablePeersOf(clone.id);
  const verdicts = peers.map((peer) => shakeHands(clone, peer, world.host(clone.id).isRunning));
  accepting.clear();
  if (!context.isActive() || verdicts.includes('selfRolledBack')) {
    clone.kill();
    return;
  }
  if (verdicts.every((verdict) => verdict === 'accepted'))
    for (const peer of peers) accepting.add(peer.id);
  world.scheduler.after(DIAL_US, `clone of server ${clone.id}`, () =>
    dial(clone, accepting, context),
  );
}
