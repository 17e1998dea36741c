import { horizonSubBatch } from '../../../ledger/entry-builder.ts';
import type { Horizon } from '../../../ledger/horizon.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import { type ClusterHorizon, horizonOfUnit } from '../registry/horizon.ts';
import type { Proposals } from './proposals.ts';

/**
 * Makes a unit adopt the cluster-wide time up to which transfers are archived and deleted
 * (horizon): the leader proposes it to the unit's log until it is applied. All state is replicated,
 * so a new leader simply continues.
 */
export class HorizonProposer {
  readonly #unit: number;
  readonly #state: { readonly machine: Machine };
  readonly #proposals: Proposals;
  readonly #wanted: () => ClusterHorizon | null;
  #cached: ClusterHorizon | null = null;
  #part: Horizon | null = null;
  #isUnderWay = false;

  constructor(
    unit: number,
    state: { readonly machine: Machine },
    proposals: Proposals,
    wanted: () => ClusterHorizon | null,
  ) {
    this.#unit = unit;
    this.#state = state;
    this.#proposals = proposals;
    this.#wanted = wanted;
  }

  get isDue(): boolean {
    const wanted = this.#wanted();
    const { epoch, horizon } = this.#state.machine;
    if (wanted === null || this.#isUnderWay || wanted.epoch <= (horizon?.epoch ?? 0)) return false;
    if (wanted !== this.#cached)
      [this.#cached, this.#part] = [wanted, horizonOfUnit(wanted, this.#unit)];
    return wanted.epoch <= epoch && this.#part!.follows(horizon);
  }

  drive(): void {
    if (!this.isDue) return;
    this.#isUnderWay = true;
    this.#proposals.add(horizonSubBatch(this.#part!), () => {
      this.#isUnderWay = false;
    });
  }
}
