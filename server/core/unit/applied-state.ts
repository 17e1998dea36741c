import { invariant } from '../../../consensus/invariant.ts';
import { decodeMembership, encodeMembership } from '../../../consensus/membership.ts';
import {
  type Entry,
  EntryKind,
  type Membership,
  type SnapshotMark,
} from '../../../consensus/types.ts';
import type { LookUpResult } from '../../../ledger/ids/look-up.ts';
import { Machine, type MachineOptions, type Results } from '../../../ledger/machine/machine.ts';
import type { EntryUnpacker } from '../../../ledger/packed-entry.ts';
import { type BooksImage, emptyImage, type WriteBatch } from '../../../ledger/write-batch.ts';
import type { Books } from '../books/books.ts';
import { corruptBooks, isCorruptBooks } from '../books/corruption.ts';
import type { BooksBuild } from '../books/snapshot.ts';
import { isBooksBehind, startLog, startLogAlone } from '../catch-up/start-log.ts';
import { EvenkeelError } from '../error.ts';
import { DIRTY_BYTES_MAX, ID_FILTER_SLICE_IDS, ID_FILTER_SLICE_MS } from '../limits.ts';
import type { Log } from '../log/log.ts';
import type { CrossingJournal } from '../reads/crossing-journal.ts';
import type { StateMachine } from '../replication/group.ts';
import type { ReplicaComparison } from './comparison.ts';
import type { UnitEnvironment } from './environment.ts';
import { assertKnownRules } from './known-rules.ts';
import { WriteBackTimer } from './write-back-timer.ts';

/** Decides when a fold that was taken may go into the books (promotion/hold.ts). */
export interface WriteBackGate {
  /** Calls `commit` now or later. */
  admit(unit: number, commit: () => void): void;
  /** The unit's books change without waiting. A fold of it that waits is committed now. */
  bypass(unit: number): void;
}

export interface AppliedStateOptions {
  readonly machine: MachineOptions;
  /** A random u32 sets this replica's folds apart from those of others. */
  readonly batchSeed: number;
  /** Each slot has the number of the unit that owns it. */
  readonly slots: Uint16Array;
  /** The newest rules that this server can apply. */
  readonly ruleVersion: number;
  readonly unpacker: EntryUnpacker;
  readonly journal: CrossingJournal;
  readonly gate: WriteBackGate;
  /** The machine has applied a command. */
  applied(entry: Entry, results: Results): void;
  /** The books have caught up with a part of what is applied, so the machine may take more. */
  writtenBack(): void;
  readonly comparison: Pick<ReplicaComparison, 'loaded' | 'applied'>;
  /** The running machine has halted. */
  halted(cause: EvenkeelError): void;
}

const NONE_FOUND: readonly LookUpResult[] = [];
const NO_ROWS: readonly (Uint32Array | null)[] = [];

/** Applies a command, with what the machine must know of its books. `words` are its payload. */
export function applyToMachine(
  machine: Machine,
  books: Books,
  { index, term }: Entry,
  words: Uint32Array,
): Results {
  const { ids, timestamps } = machine.missing(words);
  const found = ids.length === 0 ? NONE_FOUND : books.lookUp(ids);
  const rows = timestamps.length === 0 ? NO_ROWS : books.rowsAt(timestamps);
  return machine.apply(index, term, words, found, rows);
}

/**
 * All that a replica has applied: its machine in memory, and its books on disk, which follow in
 * larger steps.
 */
export class AppliedState implements StateMachine {
  readonly books: Books;
  /** The membership that the books had at start. */
  readonly membership: Membership | null;
  /** The machine takes no entries for now. */
  isPaused = false;
  readonly #options: AppliedStateOptions;
  readonly #env: UnitEnvironment;
  readonly #log: Log;
  #machine: Machine;
  /** The machine can't go on after this index until its books are replaced. */
  #halt: { readonly index: number; readonly cause: EvenkeelError } | null = null;
  #isWritingBack = false;
  #idsDueMs = 0;
  readonly #writeBackTimer: WriteBackTimer;
  /**
   * Books that were copied from another replica, from the moment that consensus got their snapshot
   * until they are in force.
   */
  #copied: { readonly index: number; readonly build: BooksBuild } | null = null;
  #afterWriteBack: (() => void) | null = null;

  /**
   * Throws EvenkeelError, before anything is written, if the log can't be trusted or a newer release
   * is needed. With corrupt books the machine is empty, and halted at the start of the log.
   */
  constructor(options: AppliedStateOptions, log: Log, env: UnitEnvironment) {
    const { unit } = options.machine;
    this.#options = options;
    this.#env = env;
    this.#log = log;
    this.#writeBackTimer = new WriteBackTimer(options.batchSeed);
    this.books = env.openBooks(unit);
    const { image, machine } = this.#load(log.unit(unit).firstIndex() - 1, (loaded) =>
      startLog(log, loaded),
    );
    this.#machine = machine;
    this.membership = image.membership && decodeMembership(image.membership);
    if (this.#halt !== null) startLogAlone(log, unit, this.#halt.cause);
    assertKnownRules(options.ruleVersion, image, log.unit(unit));
  }

  /**
   * The machine starts at the index of the books. Another one replaces it when copied books are
   * installed.
   */
  get machine(): Machine {
    return this.#machine;
  }

  get index(): number {
    return this.#halt?.index ?? this.#machine.index;
  }

  get isHalted(): boolean {
    return this.#halt !== null;
  }

  get haltCause(): EvenkeelError | null {
    return this.#halt?.cause ?? null;
  }

  /** Halts the machine if the error tells of corrupt books, and throws any other. */
  halt(cause: unknown): void {
    if (!isCorruptBooks(cause)) throw cause;
    this.books.noteCorruption(cause.message);
    this.#halt ??= { index: this.index, cause };
    this.#options.halted(cause);
  }

  /** This turns false before rows that the books don't hold yet fill the memory. */
  get ready(): boolean {
    const isHeld = this.isPaused || this.isInstalling || this.isHalted;
    return !isHeld && this.#machine.dirtyBytes < DIRTY_BYTES_MAX;
  }

  /** True from `prepare` until the copied books are in force. */
  get isInstalling(): boolean {
    return this.#copied !== null;
  }

  /** True while nothing is written to the books, and no copied ones wait. */
  get isAtRest(): boolean {
    return !this.#isWritingBack && this.#copied === null;
  }

  get #unit(): number {
    return this.#options.machine.unit;
  }

  apply(entry: Entry): void {
    invariant(!this.isHalted, 'a halted replica applies an entry');
    invariant(!this.isInstalling, 'an entry is applied while a snapshot is installed');
    try {
      this.#apply(entry);
      this.#options.comparison.applied(entry.index, this.#machine.fingerprint);
    } catch (error) {
      // All reads of the books come before the machine changes.
      this.halt(error);
    }
  }

  #apply(entry: Entry): void {
    if (entry.kind !== EntryKind.command) {
      this.#machine.skip(entry.index, entry.term);
      this.#env.applied?.(this.#unit, entry, null);
      return;
    }
    const words = this.#options.unpacker.wordsOf(entry.payload);
    const isNew = !this.#machine.initialised;
    this.#options.journal.applying(this.#machine, entry.index, words);
    const results = applyToMachine(this.#machine, this.books, entry, words);
    this.#options.journal.applied(this.#machine);
    if (isNew) this.#checkSlots(this.#machine);
    this.#env.applied?.(this.#unit, entry, results);
    this.#options.applied(entry, results);
  }

  /** The copied books for the state at `index` are complete, and the group will ask for them. */
  prepare(index: number, build: BooksBuild): void {
    this.#copied = { index, build };
  }

  /**
   * Waits until nothing is written to the books, then switches to the copied ones and loads a new
   * machine from them.
   */
  install(mark: SnapshotMark, done: () => void): void {
    const copied = this.#copied;
    if (copied?.index !== mark.index) {
      throw new Error(`unit ${this.#unit}: no books are prepared for the state at ${mark.index}`);
    }
    this.#options.gate.bypass(this.#unit);
    if (this.#isWritingBack) {
      this.#afterWriteBack = () => this.install(mark, done);
      return;
    }
    copied.build.install((error) => {
      if (error !== null) {
        this.#env.fatal(error);
        return;
      }
      invariant(!this.#isWritingBack, 'a write batch is in flight while a snapshot is installed');
      this.#copied = null;
      this.#machine = this.#load(mark.index, ({ index, term }) => {
        if (index !== mark.index || term !== mark.term)
          throw corruptBooks(
            `unit ${this.#unit}: books of ${index} were installed as ${mark.index}`,
          );
      }).machine;
      this.#options.gate.bypass(this.#unit);
      this.markBooks(mark);
      this.#env.log('info', `unit ${this.#unit}: books installed`, { index: mark.index });
      done();
    });
  }

  /** A peer whose next entry is compacted is offered the newest state that the books hold. */
  markBooks(mark: SnapshotMark): void {
    this.#log.unit(this.#unit).setBooksMark(mark);
  }

  /** True if `keepUp` has something to do. */
  isDue(nowMs: number): boolean {
    return this.#idsAreDue(nowMs) || this.#isWriteBackDue(nowMs);
  }

  /**
   * Gives the books what was applied since the last fold, and reads ids from them if the machine
   * wants some. Call this once a turn.
   */
  keepUp(membership: Membership): void {
    const machine = this.#machine;
    const nowMs = this.#env.clock.monotonicMs();
    if (this.#idsAreDue(nowMs)) {
      try {
        machine.takeIds(this.books.idsAfter(machine.idsFilledTo, ID_FILTER_SLICE_IDS));
      } catch (error) {
        this.halt(error);
      }
      this.#idsDueMs = nowMs + ID_FILTER_SLICE_MS;
    }
    if (this.#isWriteBackDue(nowMs)) this.writeBatch(membership);
  }

  #idsAreDue(nowMs: number): boolean {
    return this.#machine.wantsIds && !this.isHalted && nowMs >= this.#idsDueMs;
  }

  #isWriteBackDue(nowMs: number): boolean {
    if (this.#isWritingBack || this.#copied !== null || this.isHalted) return false;
    return this.#writeBackTimer.isDue(this.#machine.dirtyBytes, nowMs);
  }

  /**
   * `membership` is the one at the machine's index. The result is true if a fold is under way, so
   * that the books don't hold everything yet.
   */
  writeBatch(membership: Membership): boolean {
    if (this.#isWritingBack) return true;
    if (this.#copied !== null || this.isHalted) return false;
    const machine = this.#machine;
    const writeBatch = machine.takeWriteBatch((words) => this.books.roomForRows(words));
    if (writeBatch === null) return false;
    invariant(writeBatch.throughIndex <= machine.index, 'a write batch has unapplied entries');
    invariant(writeBatch.afterIndex <= writeBatch.throughIndex, 'a write batch goes backwards');
    this.#isWritingBack = true;
    this.#options.gate.admit(this.#unit, () => this.#commit(writeBatch, membership));
    return true;
  }

  #commit(writeBatch: WriteBatch, membership: Membership): void {
    invariant(this.#isWritingBack, 'a write batch is committed that was not taken');
    const machine = this.#machine;
    this.books.commit({ ...writeBatch, membership: encodeMembership(membership) }, (error) => {
      invariant(machine === this.#machine, 'the machine was replaced during a write-back');
      this.#isWritingBack = false;
      if (isCorruptBooks(error)) this.halt(error);
      else if (error !== null) {
        this.#env.fatal(error);
        return;
      } else {
        machine.writtenBack(writeBatch.throughIndex);
        this.markBooks({
          index: writeBatch.throughIndex,
          term: writeBatch.throughTerm,
          membership,
        });
      }
      this.#afterWriteBack?.();
      this.#afterWriteBack = null;
      this.#writeBackTimer.writtenBack(this.#env.clock.monotonicMs());
      this.#options.writtenBack();
    });
  }

  /** If the books are corrupt, or `accept` finds them so, the machine is empty and halted at `index`. */
  #load(
    index: number,
    accept: (image: BooksImage) => void,
  ): { image: BooksImage; machine: Machine } {
    try {
      const image = this.books.load();
      const machine = Machine.load(this.#options.machine, image);
      this.#checkSlots(machine);
      accept(image);
      this.#halt = null;
      this.#options.comparison.loaded(machine.index, machine.fingerprint);
      return { image, machine };
    } catch (cause) {
      if (!isCorruptBooks(cause) && !isBooksBehind(cause)) throw cause;
      this.books.noteCorruption(cause.message);
      this.#halt = { index, cause };
      const image = emptyImage(this.#unit);
      return { image, machine: Machine.load(this.#options.machine, image) };
    }
  }

  /**
   * Throws `slots_differ` if the unit shares out accounts in another way than its cluster. It could
   * then hold a second part of another unit's account, which no statement shows, and this server
   * would vouch for it.
   */
  #checkSlots({ slots }: Machine): void {
    if (slots === null || slots.every((owner, slot) => owner === this.#options.slots[slot])) return;
    const text = `slots_differ: unit ${this.#unit} assigns accounts to units differently from its cluster`;
    throw new EvenkeelError('slots_differ', text);
  }
}
