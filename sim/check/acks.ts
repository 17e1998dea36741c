import type { ServerId } from '../../consensus/types.ts';

/** A replica said in this term that its disk holds the leader's log up to this index. */
export interface Ack {
  readonly term: number;
  index: number;
}

/** Keeps the highest ack of each term that has left a replica. */
export class Acks {
  readonly #byUnit = new Map<number, Map<ServerId, Ack[]>>();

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

  of(server: ServerId, unit: number): readonly Readonly<Ack>[] {
    return this.#byUnit.get(unit)?.get(server) ?? [];
  }
}
