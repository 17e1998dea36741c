import type { ServerId } from '../../consensus/types.ts';

/** A follower's acknowledgement, in `term`, that its disk has the leader's log up to `index`. */
export interface AppendAck {
  readonly term: number;
  index: number;
}

/** Records the highest Raft append acknowledgement that each replica has sent in each term. */
export class AppendAcks {
  readonly #byUnit = new Map<number, Map<ServerId, AppendAck[]>>();

  add(server: ServerId, unit: number, term: number, index: number): void {
    let ofUnit = this.#byUnit.get(unit);
    if (ofUnit === undefined) {
      ofUnit = new Map();
      this.#byUnit.set(unit, ofUnit);
    }
    const acks = ofUnit.get(server) ?? [];
    const same = acks.findLast((ack) => ack.term === term);
    if (same === undefined) ofUnit.set(server, [...acks, { term, index }]);
    else same.index = Math.max(same.index, index);
  }

  of(server: ServerId, unit: number): readonly Readonly<AppendAck>[] {
    return this.#byUnit.get(unit)?.get(server) ?? [];
  }
}
