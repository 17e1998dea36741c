import type { TransferFields } from '../model/fields.ts';
import type { ModelLedger } from '../model/ledger.ts';
import type { ModelPending } from '../model/state.ts';
import type { Random } from './random.ts';

/**
 * The inputs from which one random command's events are generated: the state before it, and a
 * source of new ids.
 */
export class Pool {
  readonly random: Random;
  readonly ledger: ModelLedger;
  /** The account ids that generated transfers name. Most exist, and the last 2 never do. */
  readonly accounts: readonly bigint[];
  /** Timestamp of the request's first event. */
  readonly now: bigint;
  readonly newId: () => bigint;
  #pendings: readonly ModelPending[] | null = null;
  #open: readonly ModelPending[] | null = null;
  #stored: readonly TransferFields[] | null = null;
  #lastAccountTime: bigint | null = null;
  #known: readonly bigint[] | null = null;

  constructor(from: Pick<Pool, 'random' | 'ledger' | 'accounts' | 'now' | 'newId'>) {
    this.random = from.random;
    this.ledger = from.ledger;
    this.accounts = from.accounts;
    this.now = from.now;
    this.newId = from.newId;
  }

  /** Those of `accounts` that exist. */
  get known(): readonly bigint[] {
    this.#known ??= this.accounts.filter((id) => this.ledger.accounts.has(id));
    return this.#known;
  }

  get lastEventTime(): bigint {
    return this.ledger.bookings.at(-1)?.timestamp ?? 0n;
  }

  get lastAccountTime(): bigint {
    this.#lastAccountTime ??= [...this.ledger.accounts.values()].at(-1)?.timestamp ?? 0n;
    return this.#lastAccountTime;
  }

  get stored(): readonly TransferFields[] {
    this.#stored ??= [...this.ledger.transfers.values()];
    return this.#stored;
  }

  anyPending(): ModelPending | undefined {
    this.#pendings ??= [...this.ledger.pendings.values()];
    return this.#pendings.length === 0 ? undefined : this.random.pick(this.#pendings);
  }

  openPending(): ModelPending | undefined {
    this.#open ??= [...this.ledger.pendings.values()].filter(({ state }) => state === 'pending');
    return this.#open.length === 0 ? undefined : this.random.pick(this.#open);
  }

  anyStored(): TransferFields | undefined {
    return this.stored.length === 0 ? undefined : this.random.pick(this.stored);
  }
}
