/**
 * When old audit records are archived and deleted, a summary (the base) replaces them. Archiving
 * always ends at a balance snapshot (seal), called the horizon. The base has the states of all
 * accounts at that snapshot, and enough hashes to prove any snapshot and any tile of 256 leaves.
 * The unit's database stores it in chunks, so that a new replica can start its audit log there.
 *
 * `makeBase` replays the records since the previous base, and must arrive at the horizon's Merkle
 * root, which was taken from the backup. So nothing is deleted that differs from the backup.
 */
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  HASH_BYTES,
  RECORD_KIND,
  SealBodyWord,
} from '../audit-layout.ts';
import type { Horizon } from '../horizon.ts';
import { bytesOf, concat, readSafeU64, readU64, writeSafeU64, writeU64 } from '../words.ts';
import { AuditError } from './error.ts';
import { type HashStore, TILE_HASHES } from './hash-store.ts';
import type { Hasher } from './hasher.ts';
import { AuditLog, kindAt } from './log.ts';
import type { AuditImage, SealState } from './seal-state.ts';
import type { AuditCursor, AuditSource } from './source.ts';

/**
 * When old audit records are archived, a summary (base) is stored in their place, in chunks of
 * these kinds. The values are stored on disk. A chunk's key also has the number (epoch) of the
 * balance snapshot up to which records are archived, or 0 if later summaries reuse the chunk.
 */
export const BasePartKind = {
  /**
   * In the summary of archived audit records: the states, such as balances, of PART_STATES accounts
   * after the last archived record. Chunk n starts at account `n * PART_STATES`. Keyed by the
   * number of the snapshot up to which records are archived.
   */
  states: 1,
  /**
   * In the summary of archived audit records: a chunk of the balance totals and in-flight
   * cross-unit transfers after the last archived record. Keyed by the number of the snapshot up to
   * which records are archived.
   */
  content: 2,
  /**
   * The audit record of one archived balance snapshot (seal), with its position in the audit log.
   * The chunk's number is the snapshot number.
   */
  seal: 3,
  /**
   * The archived audit record that says which unit (shard) owns each hash slot of account ids. The
   * chunk has the record's index in the log (u64), the record and that map. Its chunk number is 0.
   */
  slots: 4,
  /**
   * A tile (up to 256 hashes) of the audit log's Merkle tree. A tile of level n has the kind `tile
   * + n`. Of level 0, only tiles that contain a balance snapshot or the map from hash slots to
   * units are kept. Of higher levels, all are.
   */
  tile: 16,
} as const;

/**
 * Account states per stored chunk. Small, because a whole chunk is read to get the balances of one
 * account.
 */
export const PART_STATES = 64;

/**
 * One stored chunk of the summary that replaces an audit log's archived records (base). Keyed by
 * kind, snapshot number (epoch, or 0 if later summaries share the chunk) and chunk number.
 */
export interface BasePart {
  readonly kind: number;
  readonly epoch: number;
  readonly number: number;
  readonly words: Uint32Array;
}

/**
 * Reads one stored chunk of the summary that replaces an audit log's archived records (base).
 * Returns null if it is missing.
 */
export type ReadBasePart = (kind: number, epoch: number, number: number) => Uint32Array | null;

export interface BaseSeal extends Pick<SealState, 'epoch' | 'leaf' | 'accountCount' | 'record'> {
  readonly cursor: AuditCursor;
  /**
   * How often the audit log's signing key had been rotated when this balance snapshot (seal) was
   * recorded.
   */
  readonly generation: number;
}

/** Access to the stored summary that replaces an audit log's archived records (base). */
export interface StoredBase {
  readonly epoch: number;
  /**
   * Records are archived up to the cluster-wide snapshot number `epoch`. This is the number under
   * which this unit recorded its balances for that snapshot. It may be greater than `epoch`,
   * because a unit that has missed several snapshots records its balances once for all of them.
   */
  readonly sealEpoch: number;
  readonly read: ReadBasePart;
}

const SealPartWord = { leaf: 0, row: 2, event: 4, generation: 6, record: 7 };
const BODY = AuditRecordWord.body;
const RECORDS_AT_ONCE = 4_096;
const CONTENT_CHUNK_WORDS = 8_192;

export function readBaseSeal(words: Uint32Array): BaseSeal {
  const record = words.slice(SealPartWord.record);
  return {
    epoch: record[BODY + SealBodyWord.epoch]!,
    leaf: readSafeU64(words, SealPartWord.leaf),
    accountCount: record[BODY + SealBodyWord.accountCount]!,
    record,
    cursor: {
      row: readU64(words, SealPartWord.row),
      event: readSafeU64(words, SealPartWord.event),
    },
    generation: words[SealPartWord.generation]!,
  };
}

/**
 * Returns the state from which an audit log resumes just after its archived records, read from the
 * summary that replaces them (base). Throws `audit_damaged` if a chunk is missing.
 */
export function baseImageOf({ epoch, sealEpoch, read }: StoredBase): AuditImage & BaseSeal {
  const seal = readBaseSeal(need(read, BasePartKind.seal, 0, sealEpoch));
  const states = function* (): Generator<Uint32Array> {
    for (let number = 0; number * PART_STATES < seal.accountCount; number += 1) {
      yield need(read, BasePartKind.states, epoch, number);
    }
  };
  return { ...seal, states: states() };
}

export function baseContentOf({ epoch, read }: StoredBase, { record }: BaseSeal): Uint32Array {
  const length = Math.ceil(record[BODY + SealBodyWord.contentBytes]! / 4 / CONTENT_CHUNK_WORDS);
  return concat(Array.from({ length }, (_, i) => need(read, BasePartKind.content, epoch, i)));
}

/**
 * Yields all chunks of the summary that replaces an audit log's archived records (base). Its tiles
 * of Merkle hashes may include hashes of later records. Throws `audit_damaged` if a chunk is
 * missing.
 */
export function* basePartsOf(base: StoredBase): Generator<BasePart> {
  const part = (kind: number, epoch: number, number: number): BasePart => {
    return { kind, epoch, number, words: need(base.read, kind, epoch, number) };
  };
  const seal = baseImageOf(base);
  const slots = part(BasePartKind.slots, 0, 0);
  yield slots;
  const slotsTile = Math.floor(readSafeU64(slots.words, 0) / TILE_HASHES);
  yield part(BasePartKind.tile, 0, slotsTile);
  for (let epoch = seal.epoch, last = slotsTile; epoch > 0;) {
    const older = part(BasePartKind.seal, 0, epoch);
    const { leaf, record } = readBaseSeal(older.words);
    const tile = Math.floor(leaf / TILE_HASHES);
    yield older;
    if (tile !== last && tile !== slotsTile) yield part(BasePartKind.tile, 0, tile);
    [epoch, last] = [record[BODY + SealBodyWord.after]!, tile];
  }
  for (let level = 1; TILE_HASHES ** level <= seal.leaf + 1; level += 1) {
    const hashes = Math.floor((seal.leaf + 1) / TILE_HASHES ** level);
    for (let i = 0; i * TILE_HASHES < hashes; i += 1) yield part(BasePartKind.tile + level, 0, i);
  }
  yield* contentParts(base.epoch, baseContentOf(base, seal));
  let number = 0;
  for (const words of seal.states) {
    yield { kind: BasePartKind.states, epoch: base.epoch, number: number++, words };
  }
}

/**
 * Builds the summary (base) that is stored in place of an audit log's archived records. It replays
 * the records from the `previous` summary up to the balance snapshot that `horizon` names, and
 * returns that snapshot.
 * After every few thousand records it yields the chunks to store, possibly none. They may overwrite
 * stored chunks before the new summary is in force. Throws `audit_differs` if the records don't
 * lead to the Merkle root `horizon.root`.
 */
export function* makeBase(
  { saltKey, hasher, source }: { saltKey: Uint8Array; hasher: Hasher; source: AuditSource },
  previous: StoredBase | null,
  horizon: Horizon,
): Generator<BasePart[], BaseSeal & { readonly content: Uint32Array }> {
  const image = previous && baseImageOf(previous);
  const tiles = new BaseTiles(previous?.read ?? (() => null));
  const log = new AuditLog({ saltKey, hashes: tiles, hasher }, image);
  let seal = image && { ...image, content: baseContentOf(previous, image) };
  let generation = image?.generation ?? 0;
  if (seal !== null) tiles.keepLeaf(seal.leaf);
  while ((seal?.epoch ?? 0) < horizon.epoch) {
    const batch = source.read(log.cursor, RECORDS_AT_ONCE);
    const { records, contents } = batch;
    if (records.length === 0) throw differs(horizon, 'end before its seal');
    const parts: BasePart[] = [];
    for (let at = 0, leaf = log.size; at < records.length; at += AUDIT_RECORD_WORDS, leaf += 1) {
      const kind = kindAt(records, at);
      if (kind === RECORD_KIND.keys) generation = records[at + BODY]!;
      if (kind === RECORD_KIND.seal || kind === RECORD_KIND.slots) tiles.keepLeaf(leaf);
      if (kind !== RECORD_KIND.slots) continue;
      const record = records.subarray(at, at + AUDIT_RECORD_WORDS);
      const words = concat([new Uint32Array(2), record, contents[0]!]);
      writeSafeU64(words, 0, leaf);
      parts.push({ kind: BasePartKind.slots, epoch: 0, number: 0, words });
    }
    const sealed = log.append(batch);
    if (sealed !== null) {
      seal = { ...sealed, generation, states: [] };
      parts.push(sealPart(seal));
    }
    yield [...parts, ...tiles.takeFull()];
  }
  if (Buffer.compare(log.root(), horizon.root) !== 0 || seal!.cursor.row !== horizon.row) {
    throw differs(horizon, 'are not those of the backup');
  }
  const { epoch } = horizon;
  yield [...tiles.takeFull(), ...tiles.open()];
  for (const part of contentParts(epoch, seal!.content)) yield [part];
  for (let number = 0; number * PART_STATES < log.accountCount; number += 1) {
    const words = log.statesFrom(number * PART_STATES, PART_STATES);
    yield [{ kind: BasePartKind.states, epoch, number, words }];
  }
  return seal!;
}

function* contentParts(epoch: number, content: Uint32Array): Generator<BasePart> {
  for (let at = 0, number = 0; at < content.length; at += CONTENT_CHUNK_WORDS, number += 1) {
    const words = content.subarray(at, at + CONTENT_CHUNK_WORDS);
    yield { kind: BasePartKind.content, epoch, number, words };
  }
}

function sealPart({ epoch, leaf, cursor, generation, record }: BaseSeal): BasePart {
  const words = concat([new Uint32Array(SealPartWord.record), record]);
  writeSafeU64(words, SealPartWord.leaf, leaf);
  writeU64(words, SealPartWord.row, cursor.row);
  writeSafeU64(words, SealPartWord.event, cursor.event);
  words[SealPartWord.generation] = generation;
  return { kind: BasePartKind.seal, epoch: 0, number: epoch, words };
}

function need(read: ReadBasePart, kind: number, epoch: number, number: number): Uint32Array {
  const words = read(kind, epoch, number);
  if (words !== null) return words;
  throw new AuditError('audit_damaged', `part ${kind}/${epoch}/${number} of the base is missing`);
}

function differs({ epoch }: Horizon, what: string): AuditError {
  return new AuditError('audit_differs', `the records up to the horizon at epoch ${epoch} ${what}`);
}

interface Tile {
  readonly number: number;
  readonly words: Uint32Array;
  hashes: number;
}

/**
 * A store of Merkle hashes, used while building the summary that replaces archived audit records
 * (base). Keeps only the last tile (256 hashes) of each level, and collects the finished tiles that
 * the summary needs.
 */
class BaseTiles implements HashStore {
  readonly #read: ReadBasePart;
  readonly #levels: Tile[] = [];
  readonly #keptLeaves = new Set<number>();
  readonly #full: BasePart[] = [];

  constructor(read: ReadBasePart) {
    this.#read = read;
  }

  keepLeaf(leaf: number): void {
    this.#keptLeaves.add(Math.floor(leaf / TILE_HASHES));
  }

  write(level: number, index: number, hashes: Uint8Array): void {
    const tile = this.#tile(level, index);
    bytesOf(tile.words).set(hashes, (index % TILE_HASHES) * HASH_BYTES);
    tile.hashes = (index % TILE_HASHES) + hashes.length / HASH_BYTES;
  }

  read(level: number, index: number, count: number): Uint8Array {
    const from = (index % TILE_HASHES) * HASH_BYTES;
    return bytesOf(this.#tile(level, index).words).subarray(from, from + count * HASH_BYTES);
  }

  takeFull(): BasePart[] {
    return this.#full.splice(0);
  }

  open(): BasePart[] {
    return this.#levels.flatMap((tile, level) => this.#partsOf(level, tile));
  }

  #tile(level: number, index: number): Tile {
    const number = Math.floor(index / TILE_HASHES);
    const last = this.#levels[level];
    if (last?.number === number) return last;
    if (last !== undefined) this.#full.push(...this.#partsOf(level, last));
    const words = new Uint32Array((TILE_HASHES * HASH_BYTES) / 4);
    // The log only grows, so only the first tile accessed on a level can already be stored by the
    // previous archiving run.
    const stored = last === undefined ? this.#read(BasePartKind.tile + level, 0, number) : null;
    words.set(stored ?? []);
    this.#levels[level] = { number, words, hashes: (stored?.byteLength ?? 0) / HASH_BYTES };
    return this.#levels[level];
  }

  #partsOf(level: number, { number, words, hashes }: Tile): BasePart[] {
    if (level === 0 && !this.#keptLeaves.has(number)) return [];
    const used = words.subarray(0, (hashes * HASH_BYTES) / 4);
    return [{ kind: BasePartKind.tile + level, epoch: 0, number, words: used }];
  }
}
