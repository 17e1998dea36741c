import type { Day } from '../../bank/index.ts';
import type { BankRandom } from '../../tools/migrate/generate/random.ts';
import type { Litewitness } from '../live/support/litewitness.ts';
import type { Customers } from './customers.ts';
import type { Model } from './model.ts';
import type { Office } from './office.ts';

export const UNITS = 4;

/** The configuration of one lifetime run, which the seed draws at the start. */
export interface LifeSetting {
  /** A restore puts rights in force. */
  rights: 'off' | 'on' | 'four eyes';
  readonly servers: 3 | 5;
  readonly hasBucket: boolean;
  readonly isEncrypted: boolean;
  readonly hasArbiter: boolean;
  readonly spareUnits: number;
}

/** The state of one lifetime run, which its steps and checks share. */
export interface Life {
  readonly setting: LifeSetting;
  readonly random: BankRandom;
  readonly office: Office;
  readonly customers: Customers;
  readonly model: Model;
  readonly firstDay: Day;
  readonly onFailure: (error: unknown) => void;
  /** Number of machines added so far, including those that are gone. */
  machines: number;
  /** Number of clusters founded so far, including the current one. */
  clusters: number;
  certifiedOn: Day;
  /** The days of the cuts in the current backup location. */
  cuts: Day[];
  /** Transfers up to some time of this day are archived. */
  horizon: { readonly day: Day; readonly epoch: number } | null;
  /** One of the archived transfers, and the location of the backup that has it. */
  archived: { readonly id: bigint; readonly place: string } | null;
  /** The blocks in force, by customer. A frozen amount counts as pending. */
  readonly blocks: Map<bigint, { readonly id: bigint; readonly frozen: bigint }>;
  readonly erased: Set<string>;
  /** The feed's folder has the orders from the one with this index on. */
  feed: { readonly folder: string; readonly from: number; readonly flags: string };
  /** The auditor's checkpoint is of a cluster before this one. */
  hasSucceeded: boolean;
  readonly witness: Litewitness;
}
