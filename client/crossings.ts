import { fromBinary } from '@bufbuild/protobuf';
import { ListOpenCrossingsResponseSchema } from '../proto/evenkeel/v1/cluster_pb.ts';
import { toApi } from './messages.ts';

/** An unfinished transfer between accounts in different units (a crossing). */
export interface OpenCrossing {
  readonly id: bigint;
  readonly debitAccountId: bigint;
  readonly creditAccountId: bigint;
  readonly amount: bigint;
  readonly ledger: number;
  /** The unit in which the transfer started. */
  readonly homeUnitId: number;
  /** The other unit, which decides whether the transfer is booked. */
  readonly farUnitId: number;
  /**
   * The phase of the cross-unit commit. `reserved`: waiting for the deciding (far) unit. `decided`:
   * the originating (home) unit must still post or release the amount.
   */
  readonly step: 'unspecified' | 'reserved' | 'decided';
  readonly ageNs: bigint;
  /** Set if the caller may not read this transfer. The amount and both account ids are then 0. */
  readonly hidden?: true;
}

export interface OpenCrossingsQuery {
  /** The unit in which the transfers started, numbered from 1. `topology` lists the units. */
  readonly unit: number;
  /** Returns only transfers that have been unfinished for at least this long. @default 0 */
  readonly minAgeMs?: number;
  /** The maximum number of results, from 1 to 1000. @default 1000 */
  readonly limit?: number;
}

export interface OpenCrossings {
  /** The unfinished cross-unit transfers, oldest first. */
  readonly crossings: readonly OpenCrossing[];
  /** Whether the list was truncated at the query's `limit`. */
  readonly more: boolean;
}

const STEPS = ['unspecified', 'reserved', 'decided'] as const;

export function decodeOpenCrossings(bytes: Uint8Array): OpenCrossings {
  const { crossings, more } = fromBinary(ListOpenCrossingsResponseSchema, bytes);
  const shown = crossings.map(({ hidden, ...crossing }) => ({
    ...toApi(crossing),
    step: STEPS[crossing.step] ?? 'unspecified',
    ageNs: crossing.ageNs,
    ...(hidden && { hidden }),
  }));
  return { crossings: shown, more };
}
