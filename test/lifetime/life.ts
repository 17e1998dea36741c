import type { Day } from '../../bank/index.ts';
import type { Random } from '../../tools/migrate/generate/random.ts';
import type { Litewitness } from '../live/support/litewitness.ts';
import type { Customers } from './customers.ts';
import type { Model } from './model.ts';
import type { Office } from './office.ts';

export const UNITS = 4;

/** A seed draws these at the start. */
export interface Setting {
  /** A restore puts rights in force. */
  rights: 'off' | 'on' | 'four eyes';
  readonly servers: 3 | 5;
  readonly hasBucket: boolean;
  readonly isEncrypted: boolean;
  readonly hasArbiter: boolean;
  /** So many of the units are spare. The previous release has none, so such a life begins on this one. */
  readonly spareUnits: number;
}

/** The steps and the checks share this. */
export interface Life {
  readonly setting: Setting;
  readonly random: Random;
  readonly office: Office;
  readonly customers: Customers;
  readonly model: Model;
  readonly firstDay: Day;
  readonly onFailure: (error: unknown) => void;
  /** So many machines were ever bought, and so many clusters founded. */
  machines: number;
  clusters: number;
  certifiedOn: Day;
  /** The present location of the backup has cuts of these days. */
  cuts: Day[];
  /** Transfers up to some time of this day are archived. */
  horizon: { readonly day: Day; readonly epoch: number } | null;
  /** One of the archived transfers, and the location of the backup that has it. */
  archived: { readonly id: bigint; readonly place: string } | null;
  /** The standing blocks, by customer. A frozen amount counts as pending. */
  readonly blocks: Map<bigint, { readonly id: bigint; readonly frozen: bigint }>;
  readonly erased: Set<string>;
  /** The feed's folder has the orders from the one with this index on. */
  feed: { readonly folder: string; readonly from: number; readonly flags: string };
  /** The auditor's checkpoint is of a cluster before this one. */
  hasSucceeded: boolean;
  /** The previous release has no witnesses. */
  witness: Litewitness | null;
}
