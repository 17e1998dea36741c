/** Decides which disks a random walk may make lose entries, so that the group can still recover. */
import { isUpToDate } from '../log.ts';
import { voterSetsOf } from '../membership.ts';
import type { ArrayLog, SimNode } from './node.ts';

/** Whether the servers disagree on the membership. */
function isChanging(nodes: readonly SimNode[]): boolean {
  const known = nodes.map(({ raft }) => raft.status().membership);
  const sets = known.filter(({ voters }) => voters.length > 0).map((set) => JSON.stringify(set));
  return new Set(sets).size > 1;
}

/**
 * Whether `node` may lose entries while every server's voter sets keep an intact majority. During a
 * membership change even that is not enough: the longest intact log may need votes from the new
 * set, of servers that have or had newer entries.
 */
export function mayLose(nodes: readonly SimNode[], node: SimNode): boolean {
  if (isChanging(nodes) && (nodes.some(isRecovering) || !leavesSuccessor(nodes, node, false)))
    return false;
  return nodes.every(({ raft }) =>
    voterSetsOf(raft.status().membership).every((voters) => {
      const ill = nodes.filter((one) => one.recovering || one === node);
      return 2 * ill.filter(({ id }) => voters.includes(id)).length < Math.max(1, voters.length);
    }),
  );
}

/**
 * Whether `node` may lose entries although no intact majority remains, because some server can
 * still be elected.
 */
export function mayLoseMost(nodes: readonly SimNode[], node: SimNode): boolean {
  const isLost = nodes.some((one) => one.recovering && one.held === null);
  return !isLost && !isChanging(nodes) && leavesSuccessor(nodes, node, true);
}

/**
 * Whether another server could be elected without the entries of `node`: it must hold all that its
 * voters have ever held. With `votes`, `node` may vote too, because it knows how far its log went.
 */
function leavesSuccessor(nodes: readonly SimNode[], node: SimNode, votes: boolean): boolean {
  return nodes.some((successor) => {
    const { log } = successor.disk;
    // The vote of a server may depend on what it is about to write.
    const writes = successor.pending.length > 0 || (successor.alive && successor.raft.hasOutput());
    if (isRecovering(successor) || successor === node || writes) return false;
    const follows = (id: number) => {
      const one = nodes[id - 1] as SimNode;
      if (one === node && !votes) return false;
      const ends = [endOf(one.disk.log), endOf(one.accepted), one.held ?? endOf(one.disk.log)];
      const { term, index } = endOf(log);
      return ends.every((end) => isUpToDate(term, index, end.term, end.index));
    };
    const members = log.membership(successor.config.membership);
    return voterSetsOf(members).every(
      (voters) =>
        2 * voters.filter(follows).length > voters.length && voters.includes(successor.id),
    );
  });
}

export const isRecovering = ({ recovering }: SimNode): boolean => recovering;

const endOf = (log: ArrayLog) => ({ term: log.term(log.lastIndex()), index: log.lastIndex() });
