import { RECORD_KIND } from '../../audit-layout.ts';
import { RowKind, RowKindFlag, TransferFlag } from '../../layout.ts';
import type { Random } from '../../testing/random.ts';
import { accountOf, packAccounts, packTransfers, transferOf } from '../../testing/records.ts';
import { bytesOf } from '../../words.ts';
import { sha256 } from '../hash.ts';
import type { AuditBatch } from '../source.ts';
import type { MadeAccount } from './made-account.ts';
import { packTotals } from './pack-totals.ts';

interface Open {
  readonly debit: MadeAccount;
  readonly credit: MadeAccount;
  readonly leg: number;
  readonly otherUnit: number;
  readonly flags: number;
  readonly amount: bigint;
}

const F = TransferFlag;
const OTHER_UNITS = [2, 300];
const LEDGERS = [7, 978];

/**
 * Generates a unit's audit records for tests, with the expected balances. These are derived from
 * each record's intent, not from its bytes.
 */
export class MadeBooks {
  readonly accounts: MadeAccount[] = [];
  readonly #random: Random;
  readonly #records: Uint32Array[] = [];
  readonly #contents: Uint32Array[] = [];
  /**
   * Pending transfers that are still open. `#held` has the reservations of cross-unit transfers.
   */
  readonly #pending: Open[] = [];
  readonly #held: Open[] = [];
  #epoch = 0;

  constructor(random: Random) {
    this.#random = random;
    for (const ledger of LEDGERS) {
      this.#addAccount(ledger);
      this.#addAccount(ledger);
      for (const unit of OTHER_UNITS) {
        const id = 2n ** 128n - 2n ** 64n + ((BigInt(ledger) << 32n) | BigInt((unit << 16) | 1));
        this.#add(id, ledger, 1, unit);
      }
    }
  }

  /** Returns `count` records from index `from`, as an `AuditSource` would. */
  batch(from: number, count: number): AuditBatch {
    const records = this.#records.slice(from, from + count);
    const seals = records.filter((record) => record[0]! >>> 8 === RECORD_KIND.seal);
    return {
      records: Uint32Array.from(records.flatMap((record) => [...record])),
      contents: seals.map((seal) => this.#contents[seal[4]! - 1]!),
      cursor: { row: BigInt(from + records.length), event: from + records.length },
    };
  }

  /** Adds one random record, followed by its `remainder` record if it has one. */
  step(): void {
    const random = this.#random;
    random.weighted<() => void>([
      [2, () => this.#addAccount(random.pick(LEDGERS))],
      [8, () => this.#transfer()],
      [5, () => this.#end()],
      [4, () => this.#hold()],
      [4, () => this.#complete()],
      [1, () => this.#push(RECORD_KIND.burnt, 0, new Uint32Array(32).fill(random.next32()))],
    ])();
  }

  seal(): void {
    const after = this.#epoch;
    this.#epoch += 1 + this.#random.below(3);
    // Contents are kept by epoch; those of epochs without a seal are never asked for.
    const content = packTotals(this.#epoch, after, this.accounts);
    this.#contents[this.#epoch - 1] = content;
    const body = new Uint32Array(32);
    body.set([this.#epoch, after, 5, 6, this.accounts.length, content.byteLength]);
    body.set(new Uint32Array(new Uint8Array(sha256(bytesOf(content))).buffer), 8);
    this.#push(RECORD_KIND.seal, 0, body);
  }

  #push(kind: number, kindWord: number, body: Uint32Array): void {
    const record = new Uint32Array(40);
    record[0] = 1 | (kind << 8);
    record[1] = kindWord;
    record[2] = this.#records.length;
    record.set(body, 4);
    this.#records.push(record);
  }

  #addAccount(ledger: number): void {
    const id = (BigInt(this.#random.below(5)) << 64n) | BigInt(this.accounts.length + 1);
    this.#add(id, ledger, this.#random.below(4) + 1, 0);
  }

  #add(id: bigint, ledger: number, code: number, unit: number): void {
    const sums = { debitsPending: 0n, debitsPosted: 0n, creditsPending: 0n, creditsPosted: 0n };
    this.accounts.push({ id, ledger, code, unit, ...sums, records: [this.#records.length] });
    this.#push(RECORD_KIND.account, 0, packAccounts([accountOf({ id, ledger, code })]));
  }

  #transfer(): void {
    const flags = this.#random.pick([0, 0, F.pending, F.balancingDebit]);
    const open = this.#open(RowKind.both, flags);
    const isPending = (flags & F.pending) !== 0;
    this.#move(RECORD_KIND.transfer, open, isPending ? { pending: 1n } : { posted: 1n });
    if (isPending) this.#pending.push(open);
  }

  /** Posts or voids something that is pending, or lets it expire. */
  #end(): void {
    const pending = take(this.#random, this.#pending);
    if (pending === undefined) return;
    const ends = this.#random.pick(['post', 'void', 'expiry']);
    if (ends === 'expiry') {
      const leg = new Map<number, number>([
        [RowKind.both, RowKind.expiry],
        [RowKind.debitSide, RowKind.debitSideExpiry],
        [RowKind.creditSide, RowKind.creditSideExpiry],
      ]).get(pending.leg)!;
      this.#move(RECORD_KIND.transfer, { ...pending, leg }, { pending: -1n });
      return;
    }
    if (ends === 'void') {
      const flags = F.voidPendingTransfer;
      this.#move(RECORD_KIND.transfer, { ...pending, flags }, { pending: -1n });
      return;
    }
    const amount = this.#random.oneIn(2) ? pending.amount : pending.amount / 2n;
    const posted = { ...pending, flags: F.postPendingTransfer, amount };
    this.#move(RECORD_KIND.transfer, posted, { pending: -1n, posted: 1n });
    this.#giveBack(posted, pending.amount - amount);
  }

  /**
   * Begins a cross-unit transfer, or books it at once, as a linked transfer or as the deciding
   * (far) side.
   */
  #hold(): void {
    const balancing = this.#random.pick([0, F.balancingCredit]);
    const pending = this.#random.pick([0, F.pending]);
    const starts = balancing === 0 ? RowKind.debitSide : RowKind.creditSide;
    const goesOn = starts === RowKind.debitSide ? RowKind.creditSide : RowKind.debitSide;
    const isHeld = this.#random.oneIn(2);
    const isChained = balancing === 0 && this.#random.oneIn(2);
    const leg = isHeld || isChained ? starts : goesOn;
    const open = this.#open(leg, balancing | pending);
    if (isHeld) {
      this.#move(RECORD_KIND.transfer, { ...open, leg: RowKind.reservation }, { pending: 1n });
      this.#held.push(open);
      return;
    }
    const kindWord = leg | (isChained ? RowKindFlag.chained : 0);
    const moves = pending === 0 ? { posted: 1n } : { pending: 1n };
    this.#move(RECORD_KIND.transfer, { ...open, leg: kindWord }, moves);
    if (pending !== 0) this.#pending.push(open);
  }

  #complete(): void {
    const held = take(this.#random, this.#held);
    if (held === undefined) return;
    if (this.#random.oneIn(3)) {
      this.#move(RECORD_KIND.transfer, { ...held, leg: RowKind.release }, { pending: -1n });
      return;
    }
    const isPending = (held.flags & F.pending) !== 0;
    const amount = this.#random.oneIn(2) ? held.amount : held.amount / 3n;
    const booked = { ...held, amount };
    const moves = isPending ? { pending: 0n } : { pending: -1n, posted: 1n };
    this.#move(RECORD_KIND.transfer, booked, moves);
    this.#giveBack(booked, held.amount - amount);
    if (isPending) this.#pending.push(booked);
  }

  #giveBack(booked: Open, amount: bigint): void {
    if (amount > 0n) this.#move(RECORD_KIND.remainder, { ...booked, amount }, { pending: -1n });
  }

  #open(leg: number, flags: number): Open {
    const random = this.#random;
    const ledger = random.pick(LEDGERS);
    const own = this.accounts.filter((account) => account.ledger === ledger && account.unit === 0);
    const otherUnit = leg === RowKind.both ? 0 : random.pick(OTHER_UNITS);
    const clearing = this.accounts.find(
      (account) => account.ledger === ledger && account.unit === otherUnit,
    )!;
    const one = random.pick(own);
    const two = random.pick(own.filter((account) => account !== one));
    const bits = random.pick([8n, 31n, 32n, 33n, 64n, 100n]);
    return {
      debit: leg === RowKind.creditSide ? clearing : one,
      credit: leg === RowKind.debitSide ? clearing : two,
      leg,
      otherUnit,
      flags,
      amount: BigInt(random.next32()) ** 4n % 2n ** bits,
    };
  }

  #move(kind: number, open: Open, moves: { pending?: bigint; posted?: bigint }): void {
    const { debit, credit, leg, otherUnit, flags, amount } = open;
    debit.debitsPending += (moves.pending ?? 0n) * amount;
    credit.creditsPending += (moves.pending ?? 0n) * amount;
    debit.debitsPosted += (moves.posted ?? 0n) * amount;
    credit.creditsPosted += (moves.posted ?? 0n) * amount;
    debit.records.push(this.#records.length);
    credit.records.push(this.#records.length);
    // The record names the account of the other unit itself, which this one doesn't have.
    const far = 2n ** 127n + 1n;
    const transfer = transferOf({
      id: BigInt(this.#records.length),
      debit: debit.unit === 0 ? debit.id : far,
      credit: credit.unit === 0 ? credit.id : far,
      amount,
      ledger: debit.ledger,
      flags,
    });
    this.#push(kind, leg | (otherUnit << 16), packTransfers([transfer]));
  }
}

function take(random: Random, open: Open[]): Open | undefined {
  return open.splice(random.below(open.length), 1)[0];
}
