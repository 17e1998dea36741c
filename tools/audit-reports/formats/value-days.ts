import { hasOwnId, OwnCode, TransferCode } from '../../../bank/basics/chart.ts';
import type { Day } from '../../../bank/basics/dates.ts';
import { TransferWord } from '../../../ledger/layout.ts';
import { u128At } from '../../../server/node/books/verify/words.ts';
import type { Bundle } from '../bundle/bundle.ts';
import { LEGS_AT_ONCE, legsByTime, type UnitTransfers } from '../bundle/unit-transfers.ts';

/** A transfer with one of these codes names its day, if it passes this account of the institution. */
const BACKDATED = new Map<number, number>([
  [TransferCode.backdatedDraw, OwnCode.cash],
  [TransferCode.backdatedRepayment, OwnCode.cash],
  [TransferCode.correction, OwnCode.corrections],
]);

/** This is 9999-12-31. Another program may have put any number where a correction has its day. */
const DAY_MAX = 2_932_896;

/** Tells from which business day an institution's transfers count, by the diaries in a bundle. */
export class ValueDays {
  readonly #firstDays = new Map<number, Day>();
  /** The cuts of each ledger and unit ascend. A date that shares an earlier cut has no transfers. */
  readonly #cuts = new Map<string, { readonly day: Day; readonly timestamp: bigint }[]>();

  /** `pause` gets the number of legs so far. */
  static async read(bundle: Bundle, pause: (legs: number) => Promise<void>): Promise<ValueDays> {
    const days = new ValueDays();
    let legs = 0;
    for (const leg of legsByTime(bundle)) {
      days.#note(leg);
      legs += 1;
      if (legs % LEGS_AT_ONCE === 0) await pause(legs);
    }
    return days;
  }

  /** Gives null for a transfer that names no day and lies in none that the bundle shows closed. */
  of(leg: UnitTransfers): Day | null {
    const { ledger, code, userData32 } = fieldsOf(leg);
    const booked = this.#closedDayOf(ledger, leg);
    const account = BACKDATED.get(code);
    if (account === undefined || !passes(leg, ledger, account)) return booked;
    // The day that a correction names may be a first day that was corrected since.
    return Math.min(Math.max(userData32, this.#firstDays.get(ledger) ?? 0), booked ?? DAY_MAX);
  }

  #note(leg: UnitTransfers): void {
    const { ledger, code, userData32 } = fieldsOf(leg);
    if (code !== TransferCode.opening && code !== TransferCode.cut) return;
    const { words, body } = leg;
    const debitAccountId = u128At(words, body + TransferWord.debitAccountId);
    if (!hasOwnId(debitAccountId, ledger, OwnCode.diary)) return;
    if (code === TransferCode.opening) {
      this.#firstDays.set(ledger, userData32);
      return;
    }
    const key = `${ledger}/${userData32}`;
    const cuts = this.#cuts.get(key) ?? [];
    this.#cuts.set(key, cuts);
    const timestamp = u128At(words, body + TransferWord.userData128);
    cuts.push({ day: words[body + TransferWord.userData64]!, timestamp });
  }

  #closedDayOf(ledger: number, { unit, booked }: UnitTransfers): Day | null {
    const cuts = this.#cuts.get(`${ledger}/${unit}`) ?? [];
    let [low, high] = [0, cuts.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (booked <= cuts[middle]!.timestamp) high = middle;
      else low = middle + 1;
    }
    return cuts[low]?.day ?? null;
  }
}

function fieldsOf({ words, body }: UnitTransfers) {
  return {
    ledger: words[body + TransferWord.ledger]!,
    code: words[body + TransferWord.codeAndFlags]! & 0xffff,
    userData32: words[body + TransferWord.userData32]!,
  };
}

function passes({ words, body }: UnitTransfers, ledger: number, code: number): boolean {
  return [TransferWord.debitAccountId, TransferWord.creditAccountId].some((at) =>
    hasOwnId(u128At(words, body + at), ledger, code),
  );
}
