import { crossingKindOf, isNewTransfer } from '../../../../ledger/crossing-kind.ts';
import {
  completeSubBatch,
  createAccountsSubBatch,
  createTransfersSubBatch,
  decideSubBatch,
  EntryBuilder,
  expireSubBatch,
  unitInitSubBatch,
} from '../../../../ledger/entry-builder.ts';
import {
  AccountFlag,
  AccountWord,
  BALANCES_WORDS,
  CrossingKind,
  OPEN_ROW_WORDS,
  OpenRowWord,
  RECORD_WORDS,
  RuleVersion,
  SLOT_COUNT,
  TransferFlag,
  TransferWord,
} from '../../../../ledger/layout.ts';
import { Machine } from '../../../../ledger/machine/machine.ts';
import { slotOf } from '../../../../ledger/slot.ts';
import { TransferStatus } from '../../../../ledger/status.ts';
import { NS_PER_SECOND } from '../../../../proto/time.ts';
import type { Books } from '../../books/books.ts';
import { putU64 } from '../../words.ts';
import type { Step } from './model.ts';
import { fourOf } from './query.ts';

const UNIT = 1;
const OTHER_UNIT = 2;
const LEDGER = 978;
/** So few transfers stay in memory that most rows must be found in the books. */
const RESIDENT_MAX = 8;

/** The balances of all accounts right after a row was booked. */
export interface Snapshot {
  readonly timestamp: bigint;
  readonly balances: readonly (readonly bigint[])[];
}

/**
 * A real machine over real books, with one event in each entry. It notes every balance after each
 * row, and reads must find the same balances from the rows alone.
 */
export class DrivenUnit {
  readonly machine: Machine;
  readonly books: Books;
  readonly snapshots: Snapshot[] = [];
  /** The ids of this unit's accounts, by handle. The first account keeps a dense history. */
  readonly accounts: readonly Uint32Array[];
  readonly #away: Uint32Array;
  readonly #pendingIds: number[] = [];
  /** Records of pending transfers from the other unit. */
  readonly #farPendings: Uint32Array[] = [];
  #now = 1_000n * NS_PER_SECOND;
  #ruleVersion: number = RuleVersion.serializable - 1;
  #nextId = 1;
  #farSequence = 0;

  constructor(books: Books) {
    this.books = books;
    const image = books.load();
    const idFilter = { bytesMax: () => 1 << 16, windowIds: RESIDENT_MAX };
    const options = { unit: UNIT, residentTransfersMax: RESIDENT_MAX, hashSeed: 7, idFilter };
    this.machine = Machine.load(options, image);
    const slots = Uint16Array.from({ length: SLOT_COUNT }, (_, slot) => 1 + (slot % 2));
    this.#apply(unitInitSubBatch(UNIT, slots));
    this.accounts = idsIn(UNIT, slots, 4);
    this.#away = idsIn(OTHER_UNIT, slots, 1)[0]!;
    this.accounts.forEach((id, i) => {
      const record = new Uint32Array(RECORD_WORDS);
      record.set(id);
      record[AccountWord.ledger] = LEDGER;
      record[AccountWord.codeAndFlags] = 1 + ((i === 0 ? AccountFlag.history : 0) << 16);
      this.#apply(createAccountsSubBatch(record, 1));
    });
  }

  take(step: Step): void {
    const debit = this.accounts[step.debit % 4]!;
    const credit = this.accounts[(step.debit + 1 + (step.credit % 3)) % 4]!;
    switch (step.kind) {
      case 'plain':
        // Every third one asks for more than there is to move.
        this.#transfer(debit, credit, step, step.pick % 3 === 0 ? TransferFlag.balancingDebit : 0);
        return;
      case 'pending':
        this.#pendingIds.push(this.#nextId);
        this.#transfer(debit, credit, step, TransferFlag.pending);
        return;
      case 'post':
      case 'void':
        this.#resolve(step);
        return;
      case 'expire':
        this.#expire();
        return;
      case 'earmarked':
        // Units never go back to older rules, so later steps of the kind `hold` have no hold either.
        if (step.pick % 4 === 0) this.#ruleVersion = RuleVersion.last;
        this.#hold(debit, step);
        return;
      case 'hold':
        this.#hold(debit, step);
        return;
      case 'home':
      case 'release':
        this.#complete(step);
        return;
      case 'far':
        this.#decide(step, credit);
    }
  }

  /** Commits to the books what the machine has applied, as the storage thread does. */
  writeBatch(done: () => void): void {
    const writeBatch = this.machine.takeWriteBatch();
    if (writeBatch === null) {
      done();
      return;
    }
    this.books.commit(writeBatch, (error) => {
      if (error !== null) throw error;
      this.machine.writtenBack(writeBatch.throughIndex);
      done();
    });
  }

  #record(debit: Uint32Array, credit: Uint32Array, step: Step, flags: number): Uint32Array {
    const record = new Uint32Array(RECORD_WORDS);
    record[TransferWord.id] = this.#nextId++;
    record.set(debit, TransferWord.debitAccountId);
    record.set(credit, TransferWord.creditAccountId);
    record[TransferWord.amount] = step.amount;
    record[TransferWord.userData64] = step.pick % 5;
    record[TransferWord.ledger] = LEDGER;
    record[TransferWord.codeAndFlags] = (flags << 16) | (1 + (step.pick % 3));
    if (flags === TransferFlag.pending) record[TransferWord.timeout] = step.pick % 4;
    return record;
  }

  #transfer(debit: Uint32Array, credit: Uint32Array, step: Step, flags: number): void {
    this.#apply(createTransfersSubBatch(this.#record(debit, credit, step, flags), 1));
  }

  #resolve(step: Step): void {
    if (this.#pendingIds.length === 0) return;
    const isPost = step.kind === 'post';
    const flag = isPost ? TransferFlag.postPendingTransfer : TransferFlag.voidPendingTransfer;
    const record = this.#record(new Uint32Array(4), new Uint32Array(4), step, flag);
    record[TransferWord.pendingId] = this.#pendingIds[step.pick % this.#pendingIds.length]!;
    record[TransferWord.ledger] = 0;
    record[TransferWord.codeAndFlags] = flag << 16;
    if (!isPost) record[TransferWord.amount] = 0;
    else if (step.pick % 2 === 0)
      record.fill(0xffff_ffff, TransferWord.amount, TransferWord.amount + 4);
    else record[TransferWord.amount] = step.amount % 50;
    this.#apply(createTransfersSubBatch(record, 1));
  }

  #expire(): void {
    const deadline = this.machine.nextDeadline;
    if (deadline === null) return;
    if (deadline > this.#now) this.#now = deadline;
    this.#apply(expireSubBatch(this.machine.dueTimeouts(this.#now, 1)));
  }

  /** Half of the crossings stay pending, and a third of them start at their credit side. */
  #hold(own: Uint32Array, step: Step): void {
    const isPending = step.pick % 2 === 0;
    const flags = isPending ? TransferFlag.pending : 0;
    if (step.pick % 3 === 0) {
      this.#transfer(this.#away, own, step, flags | TransferFlag.balancingCredit);
      return;
    }
    if (isPending) this.#pendingIds.push(this.#nextId);
    this.#transfer(own, this.#away, step, flags);
  }

  #complete(step: Step): void {
    const open = this.machine.openCrossings();
    if (open.length === 0) return;
    const row = (step.pick % (open.length / OPEN_ROW_WORDS)) * OPEN_ROW_WORDS;
    const at = row + OpenRowWord.sequence;
    const [sequenceLo, sequenceHi] = [open[at]!, open[at + 1]!];
    const { created, credit_account_not_found } = TransferStatus;
    // The far unit never refuses what the home unit has decided.
    const isEnd = !isNewTransfer(crossingKindOf(open, row));
    const status = step.kind === 'home' || isEnd ? created : credit_account_not_found;
    this.#apply(completeSubBatch(OTHER_UNIT, [{ sequenceLo, sequenceHi, status }]));
  }

  #decide(step: Step, credit: Uint32Array): void {
    const pending = this.#farPendings.pop();
    if (pending !== undefined) {
      this.#end(step, pending);
      return;
    }
    const flags = step.pick % 2 === 0 ? TransferFlag.pending : 0;
    // A transfer that balances its credit side starts in that unit and comes here for its debit, so
    // this unit must end it.
    const isBack = step.pick % 3 === 0;
    const record = isBack
      ? this.#record(credit, this.#away, step, flags | TransferFlag.balancingCredit)
      : this.#record(this.#away, credit, step, flags);
    putU64(record, TransferWord.timestamp, this.#now - 5n);
    const rows = this.snapshots.length;
    this.#tell(CrossingKind.transfer, record);
    // The transfer has given way to an open sweep of its account.
    if (this.snapshots.length === rows) return;
    if (flags !== 0 && isBack) this.#pendingIds.push(record[TransferWord.id]!);
    else if (flags !== 0) this.#farPendings.push(record);
  }

  /** The other unit has posted or voided what it holds for an account here, or let it expire. */
  #end(step: Step, pending: Uint32Array): void {
    const { postPendingTransfer, voidPendingTransfer } = TransferFlag;
    const flag = [0, postPendingTransfer, voidPendingTransfer][step.pick % 3]!;
    if (flag === 0) {
      this.#tell(CrossingKind.expiry, pending);
      return;
    }
    const record = pending.slice();
    record[TransferWord.id] = this.#nextId++;
    record[TransferWord.pendingId] = pending[TransferWord.id]!;
    record[TransferWord.timeout] = 0;
    record[TransferWord.codeAndFlags] = (flag << 16) | 1;
    if (flag === postPendingTransfer) record[TransferWord.amount]! >>>= 1;
    this.#tell(CrossingKind.resolution, record);
  }

  #tell(kind: number, record: Uint32Array): void {
    this.#farSequence += 1;
    const item = { sequenceLo: this.#farSequence, sequenceHi: 0, kind, record };
    this.#apply(decideSubBatch(OTHER_UNIT, 0, 0, [item]));
  }

  #apply(subBatch: Uint32Array): void {
    this.#now += NS_PER_SECOND / 4n;
    const builder = new EntryBuilder();
    builder.add(subBatch);
    const payload = new Uint32Array(builder.finish(this.#now, this.#ruleVersion).buffer);
    const { ids, timestamps } = this.machine.missing(payload);
    const before = this.machine.lastRowTimestamp;
    const index = this.machine.index + 1;
    this.machine.apply(index, 1, payload, this.books.lookUp(ids), this.books.rowsAt(timestamps));
    if (this.machine.lastRowTimestamp === before) return;
    this.snapshots.push({
      timestamp: this.machine.lastRowTimestamp,
      balances: this.accounts.map((_, handle) => this.#balancesOf(handle)),
    });
  }

  #balancesOf(handle: number): bigint[] {
    const record = new Uint32Array(RECORD_WORDS);
    this.machine.readAccount(handle, record, 0);
    const from = AccountWord.debitsPending;
    return fourOf(record.subarray(from, from + BALANCES_WORDS));
  }
}

/** The first `count` ids whose slot belongs to the unit. */
function idsIn(unit: number, slots: Uint16Array, count: number): Uint32Array[] {
  const ids: Uint32Array[] = [];
  for (let n = 1; ids.length < count; n += 1) {
    const id = Uint32Array.of(n, 0, 0, 0);
    if (slots[slotOf(id, 0)] === unit) ids.push(id);
  }
  return ids;
}
