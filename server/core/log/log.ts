/**
 * The write-ahead log (WAL) that all Raft groups of a server share, with group commit. README.md in
 * this folder explains the design.
 */
import { encodeMembership } from '../../../consensus/membership.ts';
import type { Entry, HardState, LogPosition, SnapshotMeta } from '../../../consensus/types.ts';
import type { Disk, DiskDone } from '../disk.ts';
import {
  checkCompacted,
  checkEntry,
  checkHardState,
  checkInstalling,
  checkReset,
} from './checks.ts';
import type { LogContents } from './contents.ts';
import { EntryCache } from './entry-cache.ts';
import { check, type LogError } from './error.ts';
import { type LogIdentity, type LogOffset, segmentName, viewOf } from './format.ts';
import { markUnconfirmed, mergeVotes, rememberEnd, votesOf } from './merge-votes.ts';
import { type RecordFields, RecordType, recordBytes } from './record.ts';
import { recoverLog } from './recovery.ts';
import { SegmentCleaner } from './segment-cleaner.ts';
import { SegmentRemover } from './segment-remover.ts';
import type { FoundRecord, TailRewrite } from './tail-rewrite.ts';
import type { UnitLog } from './unit-log.ts';
import { VotesFile } from './votes.ts';
import { type RecordPosition, WriteBuffer } from './write-buffer.ts';
import { type FlushSteps, LogWriter, NO_TAIL } from './writer.ts';

export { LogError } from './error.ts';
export { LOG_FORMAT_VERSION, type LogIdentity } from './format.ts';
export { UnitLog } from './unit-log.ts';

export interface LogOptions {
  /** Maximum size of a segment file. The default is 64 MiB. */
  readonly segmentBytes: number;
  /** Memory limit of the cache of all units' recent entries. The default is 32 MiB. */
  readonly cacheBytes: number;
  /**
   * Whether this server has peers, to which it may have acknowledged entries. If so, startup
   * assumes that an unreadable last flush may have been acknowledged before it was corrupted.
   * Without peers, such a flush is simply dropped as torn.
   */
  readonly hasPeers?: boolean;
}

/**
 * Slack, in segments, by which the log may exceed twice its live bytes before old segments are
 * cleaned.
 */
const SLACK_SEGMENTS = 2;
const NO_PAYLOAD = new Uint8Array(0);

/**
 * A server's write-ahead log, shared by all its units so that one sync serves them all. An appended
 * record is visible at once, and durable after the next `flush`. The caller must:
 * 1. flush after `open` and wait before responding to anyone, because what was read back may not be
 *    durable yet;
 * 2. send nothing that depends on a record before the flush that covers it has completed;
 * 3. stop the process after any error, because a retried sync could succeed although the data was
 *    lost.
 */
export class Log {
  /**
   * The corruption of durable records that was found at startup, or null. The log has kept the
   * intact prefix, and units that may be missing entries are `recovering`.
   */
  readonly corruption: LogError | null;
  /**
   * The position (`durableEnd`) that the log had reached before this process opened it, including
   * records that have since become corrupt. 0 if that is unknown.
   */
  readonly endAtOpen: number;
  readonly #disk: Disk;
  readonly #contents: LogContents;
  readonly #buffer: WriteBuffer;
  readonly #writer: LogWriter;
  readonly #votes: VotesFile;
  readonly #cache: EntryCache;
  readonly #remover: SegmentRemover;
  readonly #segmentBytes: number;
  /** Whether the log had no durable segment when it was opened. */
  readonly #isNew: boolean;
  /**
   * Entries that the next flush rewrites at a new position. They are served from memory until then.
   */
  #relocated: { readonly unit: UnitLog; readonly entry: Entry }[] = [];
  #cleaner: SegmentCleaner | null = null;
  #votesOpened = false;
  #votesChanged = false;
  #announcesSnapshot = false;
  #flushes = 0;
  /**
   * The segment in which the last flush ended. Earlier segments are full, and only a repair after
   * corruption writes to them.
   */
  #flushedSegment = 0;
  /** Segments below this number have been handed to the disk for compression. */
  #compressedBefore = 0;
  /** Segments up to this number must be removed, however many live bytes they have. */
  #purgeThrough = 0;
  /**
   * The log's durable end as of the last completed flush, or as stored at startup. Unlike the
   * writer's current end, it is always in a segment whose number is also stored in the file of Raft
   * votes. Startup would therefore notice if that segment were missing.
   */
  #recordedEnd: LogOffset;

  private constructor(disk: Disk, identity: LogIdentity, options: LogOptions) {
    this.#votes = new VotesFile(disk, (error) => this.#writer.fail(error));
    const recovered = recoverLog(disk, identity, this.#votes.reached);
    const { contents, tail, end, tailRewrite, torn, uncertain, highestFile, unused } = recovered;
    this.#recordedEnd = this.#votes.reached;
    this.#disk = disk;
    this.#contents = contents;
    this.#segmentBytes = options.segmentBytes;
    const { found } = this.#votes;
    const { lost: corrupt, newerInFile } = mergeVotes(contents, found, recovered);
    if (options.hasPeers === true) markUnconfirmed(contents, torn?.ends ?? []);
    else for (const unit of contents.units()) if (!unit.recovering) unit.held = null;
    this.corruption = corrupt;
    const lost = this.corruption !== null;
    this.#isNew = !lost && (tailRewrite?.after ?? end).segment === 0;
    const after = lost ? end : (tailRewrite?.after ?? end);
    this.#buffer = new WriteBuffer(identity, options.segmentBytes, after, highestFile);
    this.#writer = new LogWriter(disk, options.segmentBytes, {
      tail: lost ? NO_TAIL : tail,
      end,
      tornEnd: options.hasPeers === true ? (torn?.end ?? null) : null,
      beginsSegment: lost || tailRewrite !== null,
      uncertain: lost ? uncertain : null,
    });
    const { lastFlushEnd } = recovered;
    const lastEnd = lastFlushEnd ?? { ...end, ...torn?.end };
    const isEndKnown = lastFlushEnd !== null || !lost;
    this.endAtOpen = isEndKnown ? Math.max(numberOf(lastEnd), numberOf(end)) : 0;
    this.#cache = new EntryCache(options.cacheBytes);
    this.#remover = new SegmentRemover(disk, contents.segments, unused, (error) =>
      this.#writer.fail(error),
    );
    if (lost) this.#beginSegment(true);
    else if (tailRewrite !== null) this.#rewriteTail(tailRewrite);
    if (!lost) for (const { unit, hardState } of newerInFile) this.#addHardState(unit, hardState);
  }

  /**
   * Opens the log and replays all of it. A torn tail is dropped, and overwritten by the first
   * flush. Corrupt durable data is reported in `corruption`. Throws `log_rotten` if the server's
   * votes are unknown, and `log_foreign` if the log belongs to another server; neither changes the
   * disk.
   */
  static open(disk: Disk, identity: LogIdentity, options: LogOptions): Log {
    return new Log(disk, identity, options);
  }

  /**
   * Whether there was nothing to read back: the server is new, or its log was deleted together with
   * its votes.
   */
  get wasEmpty(): boolean {
    return this.#isNew && this.#votes.found === null;
  }

  /** Returns the unit's log, creating it on first use. */
  unit(id: number): UnitLog {
    return this.#contents.unit(id);
  }

  /** Returns the units that have records, in ascending order. */
  units(): number[] {
    return this.#contents.units().map(({ id }) => id);
  }

  /**
   * Appends entries, buffered until the next flush. An entry at an existing index truncates the
   * unit's log from there.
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
   * Stores a Raft hard state, buffered until the next flush. On disk it follows the entries
   * appended before it.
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
   * Drops the unit's entries up to the given snapshot's index, which its SQLite database must hold
   * durably. Readers see the change at once, but a crash before the next flush may bring the
   * entries back.
   */
  compact(unitId: number, meta: SnapshotMeta): void {
    this.#checkUsable();
    const unit = this.unit(unitId);
    checkCompacted(unit, meta, (what) => new Error(`log: ${what}`));
    this.#addMeta(RecordType.compacted, unitId, meta);
    unit.startAfter(meta);
  }

  /**
   * Records the intent to replace the unit's database with the Raft snapshot at the given log
   * position. The snapshot may be activated only after the next flush, and `reset` follows. Index 0
   * withdraws the intent.
   */
  setInstalling(unitId: number, snapshot: LogPosition): void {
    this.#checkUsable();
    const unit = this.unit(unitId);
    const { index, term } = snapshot;
    checkInstalling(unit, snapshot, (what) => new Error(`log: ${what}`));
    const fields = { type: RecordType.installing, unit: unitId, kind: 0, term, index };
    this.#add(fields, NO_PAYLOAD);
    unit.setInstalling({ index, term });
    this.#announcesSnapshot = true;
  }

  /**
   * Drops all the unit's entries and restarts its log after a Raft snapshot, which has durably
   * replaced its database. Readers see the change at once; it is durable with the next flush.
   */
  reset(unitId: number, meta: SnapshotMeta): void {
    this.#checkUsable();
    const unit = this.unit(unitId);
    checkReset(unit, meta, (what) => new Error(`log: ${what}`));
    this.#addMeta(RecordType.reset, unitId, meta);
    unit.reset(meta);
  }

  /**
   * Marks a replica as having lost acknowledged entries. At startup an unreadable last flush may
   * just have been torn by a crash. Call this on proof that it had been durable, such as a database
   * that has applied its entries.
   */
  confirmLoss(unitId: number): void {
    this.unit(unitId).recovering = true;
    this.#votesChanged = true;
  }

  /**
   * Marks every replica as possibly missing any number of acknowledged entries, as after a
   * rollback. Each then catches up before it votes, unless no leader appears for some seconds. Call
   * it before the Raft groups are created.
   */
  markAllUnconfirmed(): void {
    const ends = this.#contents.units().map((unit) => ({
      unit: unit.id,
      term: unit.hardState().term,
      index: Number.MAX_SAFE_INTEGER,
    }));
    markUnconfirmed(this.#contents, ends);
    this.#votesChanged = true;
  }

  /**
   * Ends the unit's recovery from lost log entries: it again has all that it may ever have
   * acknowledged.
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
   * Records that this server's replica of the unit is to be deleted, and how far its log went.
   * Nothing of the replica may be deleted before the next flush completes.
   */
  recordDeletion(unitId: number): void {
    this.#checkUsable();
    const unit = this.unit(unitId);
    rememberEnd(unit);
    unit.copy = 'deleted';
    // The votes file lists only units that have records.
    if (!unit.hasRecords) this.#addHardState(unit, unit.hardState());
    this.#votesChanged = true;
  }

  /**
   * Drops all log entries of a replica, as when it is deleted. The replica must already be marked
   * `recovering`, so that its last log position stays on record, and it never votes for a candidate
   * with a shorter log.
   */
  empty(unitId: number): void {
    this.#checkUsable();
    const unit = this.unit(unitId);
    check(unit.recovering, `unit ${unitId} would forget how far its log went`);
    rememberEnd(unit);
    this.#votesChanged = true;
    this.#add({ type: RecordType.emptied, unit: unitId, kind: 0, term: 0, index: 0 }, NO_PAYLOAD);
    unit.empty();
  }

  /**
   * Records that this server again gets a replica of a Raft group (unit) whose earlier replica it
   * deleted. The old entries and database must be durably gone.
   */
  recordReturn(unitId: number): void {
    this.#checkUsable();
    this.unit(unitId).copy = 'returning';
    this.#votesChanged = true;
  }

  /**
   * Runs one step of segment cleaning, if the log is being purged or is over twice as large as its
   * live bytes. It copies up to about `maxBytes` of live entries from the oldest segment to the
   * end, so that an idle unit doesn't pin old segments. Returns whether a flush is needed.
   */
  cleanSegments(maxBytes: number): boolean {
    this.#checkUsable();
    const { segments } = this.#contents;
    if (!this.isPurging && !segments.needsCleaning(SLACK_SEGMENTS * this.#segmentBytes))
      return false;
    if (segments.oldestIsDead) return true;
    if (this.#cleaner?.isCleaning(segments.oldest) !== true)
      this.#cleaner = new SegmentCleaner(segments.oldest, this.#contents.units());
    this.#cleaner.step(maxBytes, (unit, index) => this.#copy(unit, index));
    return true;
  }

  /**
   * Makes `cleanSegments` remove all segments up to `segment`, even the newest, to get erased data
   * off the disk.
   */
  purge(segment: number): void {
    if (segment <= this.#purgeThrough) return;
    this.#checkUsable();
    this.#purgeThrough = segment;
    if (segment < this.#contents.segments.newest) return;
    this.#beginSegment(false);
    // Add a record, because a segment with only unit states looks as if a crash had cut it short.
    const unit = this.#contents.units()[0]!;
    this.#addHardState(unit, unit.hardState());
  }

  get isPurging(): boolean {
    return this.#purgeThrough > 0 && this.#contents.segments.oldest <= this.#purgeThrough;
  }

  /** Whether the files of all segments up to `segment` are durably deleted. */
  isPurged(segment: number): boolean {
    return this.#remover.hasRemoved(segment);
  }

  /** The last segment that may contain entries of a deleted replica, or 0. */
  get emptiedIn(): number {
    return this.#contents.emptiedIn;
  }

  /**
   * Whether segment cleaning is falling behind: the log has grown well beyond the size at which it
   * starts.
   */
  get isCleaningLate(): boolean {
    return this.#contents.segments.needsCleaning(2 * SLACK_SEGMENTS * this.#segmentBytes);
  }

  /**
   * Asks the disk layer, if it supports compression, to compress the segment files that have become
   * full since the last call.
   */
  compressSegments(): void {
    const from = this.#compressedBefore;
    if (from === this.#flushedSegment) return;
    this.#compressedBefore = this.#flushedSegment;
    for (const segment of this.#contents.segments.between(from, this.#flushedSegment))
      this.#disk.compress?.(segmentName(segment));
  }

  /**
   * Whether anything is not yet durable. That is always so right after an existing log was opened.
   */
  get needsFlush(): boolean {
    return !this.#buffer.empty || !this.#writer.opened || this.#votesChanged;
  }

  get flushing(): boolean {
    return this.#writer.busy;
  }

  /** The units that may have lost acknowledged entries through corruption, in ascending order. */
  get recovering(): readonly UnitLog[] {
    return this.#contents.units().filter(({ recovering, copy }) => recovering && copy === 'here');
  }

  /** Size of the log, including records that are still buffered. */
  get bytes(): number {
    return this.#contents.segments.bytes;
  }

  /**
   * The position up to which the log is durable, as a number that never decreases, even across
   * restarts. Peers use it to detect a log that was restored from an older copy. It is 0, which
   * promises nothing, while a unit is recovering, and after corruption until a new segment has
   * begun.
   */
  get durableEnd(): number {
    const { segment, offset } = this.#writer.end;
    if (this.recovering.length > 0 || (this.corruption !== null && segment === 0)) return 0;
    return numberOf({ segment, offset });
  }

  /**
   * The durable log position that this server reports in heartbeats. Peers expect it to have at
   * least that much after a restart. A new segment counts only once its number is also stored in
   * the file of Raft votes, because until then its loss would go unnoticed. Nothing in it has been
   * acknowledged before that.
   */
  get promisedEnd(): number {
    const isRecorded = this.#writer.end.segment === this.#recordedEnd.segment;
    return Math.min(
      this.durableEnd,
      isRecorded ? Number.POSITIVE_INFINITY : numberOf(this.#recordedEnd),
    );
  }

  /** Number of flushes since startup. */
  get flushes(): number {
    return this.#flushes;
  }

  /**
   * After a flush, an extra write normally records that it completed. This skips that write for the
   * running flush, because the caller expects another flush soon, which records the completion too.
   * Call `withdrawFlush` if none follows.
   */
  announceFlush(): void {
    if (this.flushing) this.#writer.announceFlush();
  }

  /**
   * Undoes `announceFlush`, when the expected next flush doesn't come. The write that records the
   * last flush's completion, which was skipped, is then made after all.
   */
  withdrawFlush(): void {
    this.#writer.withdrawFlush();
  }

  /**
   * Makes everything appended so far durable. Only one flush may run at a time. If there is nothing
   * to flush, `done` is called synchronously. After an error the log refuses all further writes.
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
        this.#recordedEnd = this.#writer.end;
        this.#flushedSegment = this.#writer.end.segment;
        this.#cache.markDurable(added);
        for (const { unit, entry } of moved) unit.finishMove(entry);
        for (const batch of batches) this.#buffer.recycle(batch);
        this.#remover.remove(dead);
      }
      done(error);
    });
  }

  /** Rewrites an entry at the end of the log, and returns the size of its record. */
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

  #addMeta(type: number, unit: number, meta: SnapshotMeta): void {
    const { index, term, membership } = meta;
    this.#add({ type, unit, kind: 0, term, index }, encodeMembership(membership));
  }

  #add(fields: RecordFields, payload: Uint8Array): RecordPosition {
    if (!this.#buffer.fits(payload.length)) this.#beginSegment(false);
    const position = this.#buffer.add(fields, payload);
    this.#contents.segments.grow(this.#buffer.end.offset);
    return position;
  }

  /** Starts a new segment, with a checkpoint of every unit's Raft log metadata. */
  #beginSegment(afterCorruption: boolean): void {
    this.#buffer.beginSegment(afterCorruption);
    const { segments } = this.#contents;
    segments.begin(this.#buffer.end.segment);
    for (const state of this.#contents.unitStates()) this.#buffer.addAtStart(state);
    segments.grow(this.#buffer.end.offset);
  }

  /**
   * Rewrites the records that startup read back but that may be only in the page cache, at the
   * start of a new segment.
   */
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
   * Points an entry to its rewritten record, unless a later record has truncated or replaced the
   * entry.
   */
  #relocate({ fields, payload, position }: FoundRecord, to: RecordPosition): void {
    const { type, unit: id, kind, term, index } = fields;
    const unit = this.unit(id);
    if (type !== RecordType.entry && type !== RecordType.copied) return;
    if (!unit.isStoredAt(index, position)) return;
    const entry = { term, index, kind, payload };
    unit.move(index, kind, to, payload.length, entry);
    this.#relocated.push({ unit, entry });
  }

  /**
   * Returns the next flush's writes to the file that duplicates the Raft terms and votes. A changed
   * term or vote is written alongside the records, and the file itself must be durable before the
   * first segment is.
   */
  #voteSteps(): FlushSteps {
    const after = this.#reachedStep();
    const changed = this.#votesChanged;
    // Most flushes change no vote, so skip collecting the votes.
    if (this.#votesOpened && !changed) return { before: null, beside: null, after };
    const votes = votesOf(this.#contents);
    this.#votesChanged = false;
    const write = (next: () => void) => this.#votes.write(votes, next);
    if (this.#votesOpened) return { before: null, beside: write, after };
    this.#votesOpened = true;
    // A crash may lose a new log's first segment but keep the votes file. Votes in it would then
    // suggest a lost log, so they are written only after the segment.
    const first = this.#isNew ? [] : votes;
    const open = (next: () => void) => this.#votes.open(first, next);
    return { before: open, beside: this.#isNew && votes.length > 0 ? write : null, after };
  }

  /**
   * Returns a callback that stores the log's end position in the file of Raft votes, so that
   * startup notices if the log is shorter. Returns null if the next flush doesn't need that.
   * A segment's first flush needs it. So does a flush with the intent to install a Raft snapshot:
   * if that record were lost, nothing would explain why the database is ahead of the log.
   */
  #reachedStep(): FlushSteps['after'] {
    const { end } = this.#buffer;
    if (end.segment === this.#votes.reached.segment && !this.#announcesSnapshot) return null;
    this.#announcesSnapshot = false;
    return (next) => this.#votes.recordReached(end, next);
  }

  #checkUsable(): void {
    if (this.#writer.failure !== null) throw this.#writer.failure;
  }
}

function numberOf({ segment, offset }: LogOffset): number {
  return 1 + segment * 2 ** 32 + offset;
}
