import type { NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { withDay } from '../basics/derived-id.ts';
import { type ChargeState, userDataOf } from '../loans/charged.ts';
import type { Facility } from '../loans/facility.ts';

/**
 * Builds an interest charge of `amount` against the account `from`, for the time up to
 * `state.through`, from which the next regular charge continues.
 */
export function openingCharge(
  debt: Facility,
  from: bigint,
  amount: bigint,
  state: Pick<ChargeState, 'through'> & Partial<ChargeState>,
): NewTransfer {
  const { through } = state;
  return {
    ...debt.transfer(TransferCode.charge, debt.account('interestDue'), from, amount),
    ...userDataOf(through, { carried: 0n, dropped: 0n, ...state }),
    id: withDay(debt.institution.clock.newId(), through),
  };
}
