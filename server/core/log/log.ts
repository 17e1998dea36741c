/**
 * All Raft groups of a server share one write-ahead log, so that one sync serves them all. Records
 * of all units are interleaved in segment files. In memory each unit has the positions of its own
 * entries (unit-log.ts), which is what consensus reads. An appended record shows at once, and is
 * durable after the next `flush`. The comment on `Log` lists the caller's duties.
 *
 * The design turns on telling two kinds of damage apart. A crash tears the last flush: nobody was
 * told of those records, and they may be dropped. Corruption, here called rot, hits records that
 * were acknowledged, and to drop those in silence could undo a commit. So records are chained by
 * their CRCs, no flush writes into a block that holds durable records, and each flush writes a mark
 * that says how far the log was durable (mark.ts). A bad record below the mark is rot, and one
 * above it is a torn tail.
 *
 * After rot the log keeps what lies before the damage. A unit that may have lost entries is marked
 * as recovering, and votes for no log that may lack them until it has them again
 * (consensus/recover.ts). Terms and votes are also kept in a file of their own, three times over
 * (votes.ts), so that rot takes back no vote.
 *
 * Each segment begins with the state of all units, and so can be read without those before it.
 * Segments are removed oldest first, once no unit needs their entries. When the log has grown to
 * more than twice its live bytes, the live entries of the oldest segment are copied to the end, so
 * that an idle unit does not hold on to old files (cleaning.ts). A purge does the same at once, to
 * get rid of entries with notes that were erased.
 *
 * The log uses nothing but `Disk`, which lets the simulator tear and corrupt its files. Read
 * format.ts for the layout, writer.ts for the order of writes, and recovery.ts for the start.
 */
import { encodeMembership } from '../../../consensus/membership.ts';
import type { Entry, HardState, LogPosition, SnapshotMark } from '../../../consensus/types.ts';
import type { Disk, DiskDone } from '../disk.ts';
import {
  checkCompacted,
  checkEntry,
  checkHardState,
  checkInstalling,
  checkReset,
} from './checks.ts';
import { Cleaning } from './cleaning.ts';
import type { Contents } from './contents.ts';
import { EntryCache } from './entry-cache.ts';
import { check, type LogError } from './error.ts';
import { type LogIdentity, type LogPlace, segmentName, viewOf } from './format.ts';
import { markInDoubt, mergeVotes, noteEnd, votesOf } from './merge-votes.ts';
import { type RecordFields, RecordType, recordBytes } from './record.ts';
import { recover } from './recovery.ts';
import { SegmentRemover } from './segment-remover.ts';
import type { FoundRecord, TailRewrite } from './tail-rewrite.ts';
import type { UnitLog } from './unit-log.ts';
import { Votes } from './votes.ts';
import { type RecordPosition, WriteBuffer } from './write-buffer.ts';
import { type FlushSteps, NO_TAIL, Writer } from './writer.ts';

export { LogError } from './error.ts';
export { LOG_FORMAT_VERSION, type LogIdentity } from './format.ts';
export { UnitLog } from './unit-log.ts';

export interface LogOptions {
  /**
   * A flush that would make a segment larger than this starts the next one. The default is 64 MiB.
   */
  readonly segmentBytes: number;
  /** Recent entries of all units may take this much memory. The default is 32 MiB. */
  readonly cacheBytes: number;
  /** Without peers that could have its entries, a torn last flush leaves no unit in doubt. */
  readonly hasPeers?: boolean;
}

/**
 * Segments are cleaned only once the log exceeds twice its live bytes by more than this many
 * segments.
 */
const SLACK_SEGMENTS = 2;
const NO_PAYLOAD = new Uint8Array(0);

/**
 * The write-ahead log of one server is shared by its units. The caller has three duties:
 *
 * 1. After `open`, flush and wait before answering anybody: what was read back may not be durable
 * until then.
 * 2. Say nothing that rests on a record before the flush that covers it is done.
 * 3. After any error stop the process. A second try could sync what the first one lost (C139).
 */
export class Log {
  /**
   * If this is not null, durable records were found damaged at start. The log kept what lay before
   * them, and units that may lack entries are recovering.
   */
  readonly rot: LogError | null;
  readonly #disk: Disk;
  readonly #contents: Contents;
  readonly #buffer: WriteBuffer;
  readonly #writer: Writer;
  readonly #votes: Votes;
  readonly #cache: EntryCache;
  readonly #remover: SegmentRemover;
  readonly #segmentBytes: number;
  /** While this is true, no segment is known to be durable. */
  readonly #isNew: boolean;
  /**
   * The next flush writes these entries to another place; until then they are served from memory.
   */
  #relocated: { readonly unit: UnitLog; readonly entry: Entry }[] = [];
  #cleaning: Cleaning | null = null;
  #votesOpened = false;
  #votesChanged = false;
  #announcesBooks = false;
  #flushes = 0;
  /** The last flush ended in this segment, so only a repair after rot writes to an earlier one. */
  #flushedSegment = 0;
  /** The disk has been told to compress the segments before this one. */
  #compressedBefore = 0;
  /** The segments up to this one must go, however few dead bytes they have. */
  #purgeThrough = 0;
  /** The log is durable up to here, in a segment that the votes file names. */
  #named: LogPlace;

  private constructor(disk: Disk, identity: LogIdentity, options: LogOptions) {
    this.#votes = new Votes(disk, (error) => this.#writer.fail(error));
    const recovered = recover(disk, identity, this.#votes.reached);
    const { contents, tail, end, tailRewrite, torn, uncertain, highestFile, unused } = recovered;
    this.#named = this.#votes.reached;
    this.#disk = disk;
    this.#contents = contents;
    this.#segmentBytes = options.segmentBytes;
    const { found } = this.#votes;
    const { lost: corrupt, newerInFile } = mergeVotes(contents, found, recovered);
    if (options.hasPeers === true) markInDoubt(contents, torn?.ends ?? []);
    else for (const unit of contents.units()) if (!unit.recovering) unit.held = null;
    this.rot = corrupt;
    const lost = this.rot !== null;
    this.#isNew = !lost && (tailRewrite?.after ?? end).segment === 0;
    const after = lost ? end : (tailRewrite?.after ?? end);
    this.#buffer = new WriteBuffer(identity, options.segmentBytes, after, highestFile);
    this.#writer = new Writer(disk, options.segmentBytes, {
      tail: lost ? NO_TAIL : tail,
      end,
      tornEnd: options.hasPeers === true ? (torn?.end ?? null) : null,
      beginsSegment: lost || tailRewrite !== null,
      uncertain: lost ? uncertain : null,
    });
    this.#cache = new EntryCache(options.cacheBytes);
    this.#remover = new SegmentRemover(disk, contents.segments, unused, (error) =>
      this.#writer.fail(error),
    );
    if (lost) this.#beginSegment(true);
    else if (tailRewrite !== null) this.#rewriteTail(tailRewrite);
    if (!lost) for (const { unit, hardState } of newerInFile) this.#addHardState(unit, hardState);
  }

  /**
   * Opening reads the whole log back. A torn tail is left out, and the first flush overwrites it.
   * If durable bytes are damaged, `rot` says so. It throws `log_rotten` if nothing tells what this
   * server has promised, and `log_foreign` if the log is another server's; neither changes anything
   * on disk.
   */
  static open(disk: Disk, identity: LogIdentity, options: LogOptions): Log {
    return new Log(disk, identity, options);
  }

  /**
   * True means that there was nothing to read back: the server is new, or its log was deleted with
   * all that it had promised.
   */
  get wasEmpty(): boolean {
    return this.#isNew && this.#votes.found === null;
  }

  /** The unit's log is created on first use. */
  unit(id: number): UnitLog {
    return this.#contents.unit(id);
  }

  /** The result holds the units that have records, in ascending order. */
  units(): number[] {
    return this.#contents.units().map(({ id }) => id);
  }

  /**
   * Entries are buffered until the next flush. An index that the unit has already drops all entries
   * from there on.
   */
  append(unitId: number, entries: readonly Entry[]): void {
    this.#checkUsable();
    const unit = this.unit(unitId);
    for (const entry of entries) {
      const { term, index, kind, payload } = entry;
      checkEntry(unit, term, index, (what) => new Error(`log: ${what}`));
      const fields = { type: RecordType.entry, unit: unitId, kind, term, index };
      const position = this.#add(fields, payload);
      unit.push(index, term, kind, position, payload.length, entry);
      this.#cache.add(unit, entry);
    }
  }

  /**
   * The hard state is buffered until the next flush; on disk it follows the entries appended before
   * it.
   */
  setHardState(unitId: number, hardState: HardState): void {
    this.#checkUsable();
    const unit = this.unit(unitId);
    checkHardState(unit, hardState, (what) => new Error(`log: ${what}`));
    const before = unit.hardState();
    if (hardState.term !== before.term || hardState.vote !== before.vote) this.#votesChanged = true;
    this.#addHardState(unit, hardState);
  }

  /**
   * Drops the unit's entries up to `mark.index`: the caller says that its books hold them,
   * checkpointed and synced. Readers miss the entries at once; on disk they are gone once a flush
   * is done, and a crash before that may bring them back.
   */
  compact(unitId: number, mark: SnapshotMark): void {
    this.#checkUsable();
    const unit = this.unit(unitId);
    checkCompacted(unit, mark, (what) => new Error(`log: ${what}`));
    this.#addMark(RecordType.compacted, unitId, mark);
    unit.startAfter(mark);
  }

  /**
   * Announces that books copied from another replica are about to replace the unit's. Only after
   * the next flush may they come into force, while the log is not yet `reset` to them. Index 0 says
   * that the announced books do not come.
   */
  setInstalling(unitId: number, books: LogPosition): void {
    this.#checkUsable();
    const unit = this.unit(unitId);
    const { index, term } = books;
    checkInstalling(unit, books, (what) => new Error(`log: ${what}`));
    const fields = { type: RecordType.installing, unit: unitId, kind: 0, term, index };
    this.#add(fields, NO_PAYLOAD);
    unit.setInstalling({ index, term });
    this.#announcesBooks = true;
  }

  /**
   * Drops all entries because a durable state at `mark` has replaced the unit's books; the log then
   * starts after `mark`. Readers see the change at once, the disk has it with the next flush.
   */
  reset(unitId: number, mark: SnapshotMark): void {
    this.#checkUsable();
    const unit = this.unit(unitId);
    checkReset(unit, mark, (what) => new Error(`log: ${what}`));
    this.#addMark(RecordType.reset, unitId, mark);
    unit.reset(mark);
  }

  /** The caller has proof that the flush which left the unit in doubt was durable. */
  confirmLoss(unitId: number): void {
    this.unit(unitId).recovering = true;
    this.#votesChanged = true;
  }

  /**
   * The caller says here that the unit has again all entries that it may ever have acknowledged.
   */
  finishRecovery(unitId: number): void {
    this.#checkUsable();
    const unit = this.unit(unitId);
    unit.recovering = false;
    unit.held = null;
    unit.copy = 'here';
    this.#votesChanged = true;
  }

  /**
   * Notes that this server's copy of the unit is to be deleted, and how far its log went. Nothing of
   * the copy may go before the next flush is done.
   */
  noteDeletion(unitId: number): void {
    this.#checkUsable();
    const unit = this.unit(unitId);
    noteEnd(unit);
    unit.copy = 'deleted';
    // The votes file lists only units that have records.
    if (!unit.hasRecords) this.#addHardState(unit, unit.hardState());
    this.#votesChanged = true;
  }

  /** Drops all entries of a unit that is recovering: the votes file must know how far they went. */
  empty(unitId: number): void {
    this.#checkUsable();
    const unit = this.unit(unitId);
    check(unit.recovering, `unit ${unitId} would forget how far its log went`);
    noteEnd(unit);
    this.#votesChanged = true;
    this.#add({ type: RecordType.emptied, unit: unitId, kind: 0, term: 0, index: 0 }, NO_PAYLOAD);
    unit.empty();
  }

  /** The unit gets a new copy. The old one must be gone durably, its entries and its books. */
  noteReturn(unitId: number): void {
    this.#checkUsable();
    this.unit(unitId).copy = 'returning';
    this.#votesChanged = true;
  }

  /**
   * While the log is more than twice as large as its live bytes, this copies up to about `maxBytes`
   * of live entries out of the oldest segment, so that an idle unit does not keep old segments alive.
   * The result says whether there is something to flush.
   */
  cleanSegments(maxBytes: number): boolean {
    this.#checkUsable();
    const { segments } = this.#contents;
    if (!this.isPurging && !segments.needsCleaning(SLACK_SEGMENTS * this.#segmentBytes))
      return false;
    if (segments.oldestIsDead) return true;
    if (this.#cleaning?.goesOnIn(segments.oldest) !== true)
      this.#cleaning = new Cleaning(segments.oldest, this.#contents.units());
    this.#cleaning.step(maxBytes, (unit, index) => this.#copy(unit, index));
    return true;
  }

  /** Has `cleanSegments` remove all segments up to this one, even if it is the newest. */
  purge(segment: number): void {
    if (segment <= this.#purgeThrough) return;
    this.#checkUsable();
    this.#purgeThrough = segment;
    if (segment < this.#contents.segments.newest) return;
    this.#beginSegment(false);
    // A segment with nothing but the states of the units looks as if a crash had cut it short.
    const unit = this.#contents.units()[0]!;
    this.#addHardState(unit, unit.hardState());
  }

  get isPurging(): boolean {
    return this.#purgeThrough > 0 && this.#contents.segments.oldest <= this.#purgeThrough;
  }

  /** True if the files of all segments up to this one are durably gone. */
  isPurged(segment: number): boolean {
    return this.#remover.hasRemoved(segment);
  }

  /** No later segment has entries of a replica that was deleted. */
  get emptiedIn(): number {
    return this.#contents.emptiedIn;
  }

  /** True if the log has grown well beyond the size at which its cleaning began. */
  get isCleaningLate(): boolean {
    return this.#contents.segments.needsCleaning(2 * SLACK_SEGMENTS * this.#segmentBytes);
  }

  /** Lets the disk compress the segments that have become full. */
  compressSegments(): void {
    const from = this.#compressedBefore;
    if (from === this.#flushedSegment) return;
    this.#compressedBefore = this.#flushedSegment;
    for (const segment of this.#contents.segments.between(from, this.#flushedSegment))
      this.#disk.compress?.(segmentName(segment));
  }

  /** An existing log needs a flush right after it was opened. */
  get needsFlush(): boolean {
    return !this.#buffer.empty || !this.#writer.opened || this.#votesChanged;
  }

  get flushing(): boolean {
    return this.#writer.busy;
  }

  /** Units that damage may have cost entries which they have acknowledged, in ascending order. */
  get recovering(): readonly UnitLog[] {
    return this.#contents.units().filter(({ recovering, copy }) => recovering && copy === 'here');
  }

  /** The size includes what is still buffered. */
  get bytes(): number {
    return this.#contents.segments.bytes;
  }

  /**
   * How far the log is durable, as a number that never falls, not even by a restart: peers
   * recognise an older copy of the log by it. The number is 0 while a unit recovers, and after
   * damage until the log has begun a new segment; nothing is promised meanwhile.
   */
  get durableEnd(): number {
    const { segment, offset } = this.#writer.end;
    if (this.recovering.length > 0 || (this.rot !== null && segment === 0)) return 0;
    return numberOf({ segment, offset });
  }

  /**
   * Peers may hold this much of `durableEnd` against the next start. A new segment can be cut off
   * without a trace until the votes file names it, and nothing in it is acknowledged before that.
   */
  get promisedEnd(): number {
    const isNamed = this.#writer.end.segment === this.#named.segment;
    return Math.min(this.durableEnd, isNamed ? Number.POSITIVE_INFINITY : numberOf(this.#named));
  }

  /** Only flushes since the start are counted. */
  get flushes(): number {
    return this.#flushes;
  }

  /** The caller promises to flush again soon after the flush under way, or to withdraw this. */
  announceFlush(): void {
    if (this.flushing) this.#writer.announceFlush();
  }

  /** The announced flush will not come, so the one before gets its closing mark after all. */
  withdrawFlush(): void {
    this.#writer.withdrawFlush();
  }

  /**
   * Makes everything appended so far durable; only one flush may run at a time. After `done` got an
   * error the log refuses all further calls. If there is nothing to flush, `done` is called at
   * once.
   */
  flush(done: DiskDone): void {
    this.#checkUsable();
    check(!this.flushing, 'a flush is under way');
    if (!this.needsFlush) {
      done(null);
      return;
    }
    const added = this.#cache.added;
    const batches = this.#buffer.take();
    const ends = this.#contents.ends();
    const dead = this.#contents.segments.dead();
    const moved = this.#relocated;
    this.#relocated = [];
    this.#writer.write(batches, ends, this.#voteSteps(), (error) => {
      if (error === null) {
        this.#flushes += 1;
        this.#named = this.#writer.end;
        this.#flushedSegment = this.#writer.end.segment;
        this.#cache.markDurable(added);
        for (const { unit, entry } of moved) unit.finishMove(entry);
        for (const batch of batches) this.#buffer.recycle(batch);
        this.#remover.remove(dead);
      }
      done(error);
    });
  }

  /** Writes the entry again at the end of the log, and gives the bytes of its record. */
  #copy(unit: UnitLog, index: number): number {
    const entry = unit.entries(index, index + 1, 0)[0]!;
    const { term, kind, payload } = entry;
    const fields = { type: RecordType.copied, unit: unit.id, kind, term, index };
    unit.move(index, kind, this.#add(fields, payload), payload.length, entry);
    this.#relocated.push({ unit, entry });
    return recordBytes(payload.length);
  }

  #addHardState(unit: UnitLog, { term, vote, commit }: HardState): void {
    const payload = new Uint8Array(8);
    viewOf(payload).setUint32(0, vote, true);
    const fields = { type: RecordType.hardState, unit: unit.id, kind: 0, term, index: commit };
    this.#add(fields, payload);
    unit.setHardState({ term, vote, commit });
  }

  #addMark(type: number, unit: number, mark: SnapshotMark): void {
    const { index, term, membership } = mark;
    this.#add({ type, unit, kind: 0, term, index }, encodeMembership(membership));
  }

  #add(fields: RecordFields, payload: Uint8Array): RecordPosition {
    if (!this.#buffer.fits(payload.length)) this.#beginSegment(false);
    const position = this.#buffer.add(fields, payload);
    this.#contents.segments.grow(this.#buffer.end.offset);
    return position;
  }

  /** Each segment begins with the state of all units. */
  #beginSegment(afterCorruption: boolean): void {
    this.#buffer.beginSegment(afterCorruption);
    const { segments } = this.#contents;
    segments.begin(this.#buffer.end.segment);
    for (const state of this.#contents.unitStates()) this.#buffer.addAtStart(state);
    segments.grow(this.#buffer.end.offset);
  }

  /** What the disk may lack of the old tail is written again at the start of a new segment. */
  #rewriteTail({ unitStates, records }: TailRewrite): void {
    this.#buffer.beginSegment(false);
    const { segments } = this.#contents;
    const tail = segments.newest;
    segments.begin(this.#buffer.end.segment);
    for (const { drops } of this.#contents.units()) drops.rewritten(tail);
    for (const state of unitStates) this.#buffer.addAtStart(state);
    for (const record of records) this.#relocate(record, this.#buffer.addAtStart(record));
    segments.grow(this.#buffer.end.offset);
  }

  /**
   * A rewritten record moves its entry, unless a later record has truncated or replaced that entry.
   */
  #relocate({ fields, payload, position }: FoundRecord, to: RecordPosition): void {
    const { type, unit: id, kind, term, index } = fields;
    const unit = this.unit(id);
    if (type !== RecordType.entry && type !== RecordType.copied) return;
    if (!unit.liesAt(index, position)) return;
    const entry = { term, index, kind, payload };
    unit.move(index, kind, to, payload.length, entry);
    this.#relocated.push({ unit, entry });
  }

  /**
   * A changed term or vote goes to the votes file together with the records of the next flush. The
   * file itself must be durable before the first segment is.
   */
  #voteSteps(): FlushSteps {
    const after = this.#reachedStep();
    const changed = this.#votesChanged;
    // Most flushes change no vote, so the votes are not gathered for them.
    if (this.#votesOpened && !changed) return { before: null, beside: null, after };
    const votes = votesOf(this.#contents);
    this.#votesChanged = false;
    const write = (next: () => void) => this.#votes.write(votes, next);
    if (this.#votesOpened) return { before: null, beside: write, after };
    this.#votesOpened = true;
    // A crash may lose the first segment of a new log but keep the votes file. Promises in it would
    // then look like those of a lost log, so they are written only after the segment.
    const first = this.#isNew ? [] : votes;
    const open = (next: () => void) => this.#votes.open(first, next);
    return { before: open, beside: this.#isNew && votes.length > 0 ? write : null, after };
  }

  /**
   * The votes file vouches for the first flush of a segment, and for one that announces books: no
   * mark would explain why those are ahead of the log.
   */
  #reachedStep(): FlushSteps['after'] {
    const { end } = this.#buffer;
    if (end.segment === this.#votes.reached.segment && !this.#announcesBooks) return null;
    this.#announcesBooks = false;
    return (next) => this.#votes.noteReached(end, next);
  }

  #checkUsable(): void {
    if (this.#writer.failure !== null) throw this.#writer.failure;
  }
}

function numberOf({ segment, offset }: LogPlace): number {
  return 1 + segment * 2 ** 32 + offset;
}
