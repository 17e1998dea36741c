import type { ServerId } from '../../consensus/types.ts';
import type { Layout, Topology } from '../../server/core/topology.ts';
import { addProblem } from './problems.ts';

/**
 * Checks each assignment of replicas to servers that the cluster decides: only one replica at a
 * time may move to a server, or away from it.
 */
export class MoveWatch {
  readonly wrong: string[] = [];
  /**
   * Cases in which several replicas leave one server at once. That is allowed only if the server is
   * unresponsive, so these count as violations only in a run without failures.
   */
  readonly leavingTogether: string[] = [];
  made = 0;
  #last: Layout | undefined;

  decided({ layout, servers: members }: Topology): void {
    if (layout === undefined || layout === this.#last) return;
    this.#last = layout;
    this.made += 1;
    const coming: ServerId[] = [];
    const going: ServerId[] = [];
    for (const { servers, before = servers } of layout.placements) {
      const into = servers.filter((id) => !before.includes(id));
      coming.push(...into);
      if (into.length > 0) going.push(...before.filter((id) => !servers.includes(id)));
    }
    const isMember = (server: ServerId) => members.some(({ id }) => id === server);
    for (const id of repeated(coming))
      addProblem(this.wrong, `two replicas move to server ${id} at once`);
    for (const id of repeated(going).filter(isMember))
      addProblem(this.leavingTogether, `two replicas move from server ${id} at once`);
  }
}

function repeated(ids: readonly ServerId[]): ServerId[] {
  return ids.filter((id, i) => ids.indexOf(id) < i);
}
