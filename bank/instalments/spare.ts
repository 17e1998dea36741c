// A borrower's loans share one current account. A loan gives its own late charges back to an instalment
// that lacks them (schedule/amortization.ts), but can't give them to another's. So it must not take that money.
import { availableOf } from '../../client/index.ts';
import { debitBalance } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { loansOf } from '../loans/of-borrower.ts';
import type { Amortization } from '../schedule/amortization.ts';
import { max, min } from '../schedule/size.ts';
import { type History, readHistory, replay } from './history.ts';
import type { Reading } from './settle.ts';

/** Gives how much a collection for this day may take, or undefined if no other loan needs the money. */
export async function mostBesideOthers(reading: Reading, day: Day): Promise<bigint | undefined> {
  const { history, accounts, today, amendedOn } = reading;
  const { loan } = history;
  const account = (name: 'current' | 'overdue') =>
    accounts.find(({ id }) => id === loan.account(name));
  const [available, overdue] = [availableOf(account('current')!), account('overdue')];
  if (!Number.isFinite(amendedOn) || !overdue || debitBalance(overdue) === 0n) return undefined;
  const courseOf = (one: History, on = today) => replay(one, reading, one.steps, on).course;
  const [own, then] = [courseOf(history), courseOf(history, day)];
  const urgent = min(urgentOf(own), urgentOf(then));
  if (own.fees.lateOwed === 0n || available <= urgent) return undefined;
  // Money that is just what the loan asks for is meant for it.
  if (available === then.payable) return undefined;
  const others: Amortization[] = [];
  for (const one of await loansOf(loan.institution, loan.party))
    if (one.number !== loan.number && one.contract.instalments !== undefined)
      others.push(courseOf(await readHistory(one)));
  if (others.every(({ payOff, fees }) => payOff === fees.lateOwed)) return undefined;
  return urgent + spareOf(available, [own, ...others], today);
}

/** This much comes before the late charges. */
function urgentOf({ due, owed, fees }: Amortization): bigint {
  return due + owed.fees - fees.lateOwed;
}

/** Gives what is left after all that is due, each loan's next instalment, and the later ones that are covered. */
function spareOf(available: bigint, courses: readonly Amortization[], today: Day): bigint {
  let left = available;
  const later: { due: Day; lack: bigint }[] = [];
  for (const course of courses) {
    left -= urgentOf(course);
    if (course.payOff === course.owed.fees) continue;
    const [next, ...rest] = course
      .finish()
      .map(({ due, principal, interest, paid }) => ({ due, lack: principal + interest - paid }))
      .filter(({ due, lack }) => due > today && lack > 0n);
    left -= next?.lack ?? 0n;
    later.push(...rest);
  }
  for (const { lack } of later.sort((a, b) => a.due - b.due)) {
    if (lack > left) break;
    left -= lack;
  }
  return max(0n, left);
}
