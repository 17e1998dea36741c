import { readEntry } from '../../../../ledger/entry.ts';
import { sealSubBatch } from '../../../../ledger/entry-builder.ts';
import { SUB_BATCH_HEADER_WORDS, SubBatchKind, SubBatchWord } from '../../../../ledger/layout.ts';
import {
  type AccountFields,
  isSpread,
  type TransferFields,
} from '../../../../ledger/model/fields.ts';
import { ModelLedger } from '../../../../ledger/model/ledger.ts';
import { Pool } from '../../../../ledger/testing/pool.ts';
import type { Random } from '../../../../ledger/testing/random.ts';
import {
  accountsCommand,
  chainsCommand,
  transfersCommand,
} from '../../../../ledger/testing/random-batch.ts';
import { ACCOUNTS, FIRST_ACCOUNTS } from '../../../../ledger/testing/random-world.ts';
import { same } from '../../../../ledger/testing/same.ts';
import { checkCut } from '../../../../ledger/testing/seal-check.ts';
import { UNITS } from '../../../../ledger/testing/slots.ts';
import type { BareCluster } from './bare-cluster.ts';

/** New ids are greater than those of the first accounts, and of the recorded logs. */
export const OLD_IDS_MAX = 1_000_000n;

const COLUMNS = ['debitsPending', 'debitsPosted', 'creditsPending', 'creditsPosted'] as const;

/** Random requests for three units, and what may happen to units without changing any result. */
export class ClusterWorld {
  readonly cluster: BareCluster;
  /** Requests are made from what this ledger has. */
  readonly model = new ModelLedger();
  readonly #sent: TransferFields[] = [];
  #checkedEpoch = 0;
  #lastId = OLD_IDS_MAX;

  constructor(cluster: BareCluster) {
    this.cluster = cluster;
    cluster.createAccounts(FIRST_ACCOUNTS);
    this.model.createAccounts(FIRST_ACCOUNTS, cluster.nowNs);
  }

  newId(): bigint {
    this.#lastId += 1n;
    return this.#lastId;
  }

  transfers(random: Random): readonly TransferFields[] {
    const make = random.oneIn(3) ? chainsCommand : transfersCommand;
    return make(this.#pool(random), this.#sent, 1 + random.below(random.pick([1, 4, 12]))).events;
  }

  accounts(random: Random): readonly AccountFields[] {
    return accountsCommand(this.#pool(random), 1 + random.below(6)).events;
  }

  /**
   * Makes a unit write back, restart from its books, seal an epoch, or receive an old message
   * again.
   */
  disturb(random: Random): void {
    const unit = this.cluster.of(random.pick(UNITS));
    const what = random.below(8);
    if (what < 3) unit.batch(random.pick(['once', 'later']));
    if (what === 0) unit.restart();
    if (what === 3) this.#propose(unit.unit, sealSubBatch(unit.plain.epoch + 1));
    if (what <= 3) return;
    const payload = random.pick(unit.log.slice(-12))!;
    for (const { kind, bodyAt } of readEntry(payload).subBatches) {
      if (kind !== SubBatchKind.decide) continue;
      const at = bodyAt - SUB_BATCH_HEADER_WORDS;
      this.#propose(unit.unit, payload.slice(at, bodyAt + payload[at + SubBatchWord.bodyWords]!));
    }
  }

  /** Brings all units to one new epoch, and checks every cut that they still have. */
  checkCuts(): void {
    const { cluster } = this;
    const newest = 1 + Math.max(...cluster.units.map(({ plain }) => plain.epoch));
    for (const unit of UNITS) this.#propose(unit, sealSubBatch(newest));
    cluster.runUntil(() => cluster.units.every(({ plain }) => plain.epoch >= newest));
    for (let epoch = this.#checkedEpoch + 1; epoch <= newest; epoch += 1) {
      const seals = cluster.units.map(({ plain }) => plain.sealOf(epoch));
      if (seals.every((seal) => seal instanceof Uint32Array)) checkCut(epoch, seals);
    }
    this.#checkedEpoch = newest;
  }

  /** Returns the account as a client sees it: a spread one is the sum of its parts. */
  account(id: bigint): AccountFields | null {
    const parts = this.cluster.units.flatMap((unit) => unit.account(id) ?? []);
    if (parts.length === 0) return null;
    same(parts.length, isSpread(id) ? UNITS.length : 1, `units that have account ${id}`);
    const sum = { ...parts[0]! };
    for (const part of parts.slice(1)) for (const column of COLUMNS) sum[column] += part[column];
    return sum;
  }

  end(): void {
    this.cluster.settle();
    this.checkCuts();
    for (const unit of this.cluster.units) {
      unit.batch();
      unit.restart();
      unit.replay();
    }
  }

  #propose(unit: number, subBatch: Uint32Array): void {
    this.cluster.context.router.propose(unit, subBatch, () => {});
  }

  #pool(random: Random): Pool {
    const { model: ledger, cluster } = this;
    return new Pool({
      random,
      ledger,
      accounts: ACCOUNTS,
      now: cluster.nowNs,
      newId: () => this.newId(),
    });
  }
}
