import { fromBinary } from '@bufbuild/protobuf';
import { ListOpenCrossingsResponseSchema } from '../proto/evenkeel/v1/cluster_pb.ts';
import { plain } from './messages.ts';

/** A transfer on its way from one unit to another. */
export interface OpenCrossing {
  readonly id: bigint;
  readonly debitAccountId: bigint;
  readonly creditAccountId: bigint;
  readonly amount: bigint;
  readonly ledger: number;
  readonly homeUnitId: number;
  readonly farUnitId: number;
  /**
   * `reserved` waits for the decision of the far unit. `decided` must still be posted or released
   * in the home unit.
   */
  readonly step: 'unspecified' | 'reserved' | 'decided';
  readonly ageNs: bigint;
  /** The caller may not read this transfer, so the amount and both account ids are given as 0. */
  readonly hidden?: true;
}

export interface OpenCrossingsQuery {
  /** The number of the home unit, from 1 on. `topology` lists the units. */
  readonly unit: number;
  /** Gives only crossings that have been open for at least this long. @default 0 */
  readonly minAgeMs?: number;
  /** The number of crossings to give at most, from 1 to 1000. @default 1000 */
  readonly limit?: number;
}

export interface OpenCrossings {
  /** The oldest crossing comes first. */
  readonly crossings: readonly OpenCrossing[];
  /** The unit has more open crossings than the list. */
  readonly more: boolean;
}

const STEPS = ['unspecified', 'reserved', 'decided'] as const;

export function decodeOpenCrossings(bytes: Uint8Array): OpenCrossings {
  const { crossings, more } = fromBinary(ListOpenCrossingsResponseSchema, bytes);
  const shown = crossings.map(({ hidden, ...crossing }) => ({
    ...plain(crossing),
    step: STEPS[crossing.step] ?? 'unspecified',
    ageNs: crossing.ageNs,
    ...(hidden && { hidden }),
  }));
  return { crossings: shown, more };
}
