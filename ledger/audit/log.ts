/**
 * A unit's audit log: a Merkle tree as in RFC 6962, with a salted leaf for each record. README.md
 * describes the design. What is hashed is frozen, and specified in docs/reference/audit-format.md.
 */
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  HASH_BYTES,
  RECORD_KIND,
  SEALED_ACCOUNT_WORDS,
  SealBodyWord,
} from '../audit-layout.ts';
import { invariant } from '../invariant.ts';
import { TOTAL_ROW_WORDS, TotalRowWord } from '../layout.ts';
import { readSeal } from '../state/seals.ts';
import { bytesOf, readU64, writeSafeU64 } from '../words.ts';
import { AccountStates } from './account-states.ts';
import { AuditError } from './error.ts';
import { sha256 } from './hash.ts';
import type { HashStore } from './hash-store.ts';
import type { Hasher } from './hasher.ts';
import { checkHasher } from './hasher-check.ts';
import { LeafHashes } from './leaf-hashes.ts';
import { Postings } from './postings.ts';
import { saltsFrom } from './salts.ts';
import type { AuditImage, SealState, StateChunk } from './seal-state.ts';
import type { AccountGroup } from './sealed-states.ts';
import type { AuditBatch, AuditCursor } from './source.ts';
import { StateTrees, totalsRoot } from './state-trees.ts';
import { SumNodeWord } from './sum-node.ts';
import { rootAt } from './tree.ts';

export interface AuditLogOptions {
  /** The 32-byte AES key from which the leaves' salts are derived. */
  readonly saltKey: Uint8Array;
  /**
   * Storage for the Merkle tree's hashes. When the log resumes from a saved state, any hashes
   * stored after that point are written again.
   */
  readonly hashes: HashStore;
  /** The SHA-256 hasher, which all logs of a thread can share. */
  readonly hasher: Hasher;
}

/**
 * To record a snapshot of a unit's balances (seal), the audit log must rehash every account that
 * has changed since the previous snapshot. This reports the progress: `hashed` of those `accounts`
 * are done.
 */
export interface SealProgress {
  readonly timestamp: bigint;
  readonly accounts: number;
  readonly hashed: number;
}

interface OpenSeal {
  readonly record: Uint32Array;
  readonly content: Uint32Array;
  /**
   * Numbers of the accounts that have changed since the previous balance snapshot (seal),
   * ascending.
   */
  readonly changed: Uint32Array;
  /**
   * How many of the `changed` accounts have been rehashed into the Merkle trees of account
   * balances.
   */
  hashed: number;
}

const BODY = AuditRecordWord.body;
const CHUNK_STATES = 4_096;

/**
 * The tamper-evident log of one unit: a Merkle tree of its records, plus the account states that
 * replaying them yields. It depends only on the records and the salt key, so all replicas compute
 * the same tree, also after resuming from a stored balance snapshot.
 */
export class AuditLog {
  readonly #saltKey: Uint8Array;
  readonly #hashes: HashStore;
  readonly #hasher: Hasher;
  readonly #leaves: LeafHashes;
  readonly #states: AccountStates;
  readonly #postings: Postings;
  readonly #trees: StateTrees;
  /**
   * The log's size just after its latest balance snapshot (seal), or 0 if there is none yet. The
   * next snapshot's record stores it as a back pointer.
   */
  #sealBefore = 0;
  #open: OpenSeal | null = null;
  #cursor: AuditCursor = { row: 0n, event: 0 };

  /**
   * Resumes from the saved state `image`, or starts an empty log if it is null. Throws
   * `audit_differs` if the saved account states don't match the Merkle roots that were saved with
   * them.
   */
  constructor({ saltKey, hashes, hasher }: AuditLogOptions, image: AuditImage | null) {
    this.#saltKey = saltKey;
    this.#hashes = hashes;
    this.#hasher = hasher;
    this.#leaves = new LeafHashes(hasher, hashes, image === null ? 0 : image.leaf + 1);
    this.#states = new AccountStates(Buffer.from(saltKey).readInt32LE());
    this.#postings = new Postings(this.#states, hasher);
    this.#trees = new StateTrees(this.#states, hasher);
    if (image !== null) this.#load(image);
  }

  /** The number of leaves. */
  get size(): number {
    return this.#leaves.size;
  }

  get accountCount(): number {
    return this.#states.count;
  }

  /** The position in the unit's database from which the next batch of records must be read. */
  get cursor(): AuditCursor {
    return this.#cursor;
  }

  /** Memory used by the account states and their Merkle trees, in bytes. */
  get accountBytes(): number {
    return this.#states.bytes + this.#trees.bytes;
  }

  /**
   * Returns a copy of the packed states (balances and hash chain head) of at most `count` accounts,
   * from the unit's `first` in order of creation.
   */
  statesFrom(first: number, count: number): Uint32Array {
    const length = Math.min(count, this.#states.count - first);
    const numbers = Uint32Array.from({ length }, (_, i) => first + i);
    return this.#states.copyOf(numbers, new Uint32Array(length * SEALED_ACCOUNT_WORDS));
  }

  root(): Uint8Array {
    return rootAt(this.#hashes, this.size);
  }

  /**
   * Appends the next records. If the last one is a balance snapshot (seal), computes its Merkle
   * roots and returns it; otherwise returns null. Throws `audit_differs` if the snapshot's totals
   * contradict the records before it, after which the log is unusable.
   */
  append(batch: AuditBatch): SealState | null {
    this.addUpToSeal(batch);
    return this.#open === null ? null : this.finishSeal();
  }

  /**
   * Appends the next records. If the last one is a balance snapshot (seal), which is slow to hash,
   * it is left unfinished, and `finishSeal` must be called before any further record is added.
   */
  addUpToSeal({ records, contents, cursor }: AuditBatch): void {
    invariant(this.#open === null, 'records follow a seal that is not finished');
    const count = records.length / AUDIT_RECORD_WORDS;
    const last = records.length - AUDIT_RECORD_WORDS;
    const isSealed = count > 0 && kindAt(records, last) === RECORD_KIND.seal;
    this.#add(records, isSealed ? count - 1 : count);
    this.#cursor = cursor;
    checkHasher(this.#hasher);
    if (!isSealed) return;
    const [record, content] = [records.slice(last), contents.at(-1)!.slice()];
    this.#open = { record, content, changed: this.#states.takeChanged(), hashed: 0 };
  }

  /**
   * How far the changed accounts of the unfinished balance snapshot (seal) are hashed, or null if
   * no snapshot is unfinished.
   */
  get openSeal(): SealProgress | null {
    if (this.#open === null) return null;
    const { record, changed, hashed } = this.#open;
    const timestamp = readU64(record, BODY + SealBodyWord.timestamp);
    return { timestamp, accounts: changed.length, hashed };
  }

  /**
   * Hashes up to `count` more changed accounts of the unfinished balance snapshot (seal), to spread
   * that work over several calls.
   */
  hashAccounts(count: number): void {
    const open = this.#open;
    invariant(open !== null, 'accounts are hashed without a seal');
    const some = open.changed.subarray(open.hashed, open.hashed + count);
    this.#trees.update(some);
    open.hashed += some.length;
  }

  /**
   * Hashes the remaining accounts of the unfinished balance snapshot (seal), and appends its record
   * to the log. Throws `audit_differs` if its totals contradict the records before it.
   */
  finishSeal(): SealState {
    this.hashAccounts(this.#states.count);
    const seal = this.#seal(this.#open!);
    this.#open = null;
    checkHasher(this.#hasher);
    return seal;
  }

  #load(image: AuditImage): void {
    for (const states of image.states) {
      for (let at = 0; at < states.length; at += SEALED_ACCOUNT_WORDS)
        this.#states.load(states, at);
    }
    const record = image.record.slice();
    this.#trees.update(this.#states.takeChanged());
    this.#writeRoots(record, this.#trees.groups());
    checkHasher(this.#hasher);
    if (Buffer.compare(bytesOf(record), bytesOf(image.record)) !== 0) {
      throw new AuditError('audit_differs', 'the stored states are not those of their seal');
    }
    this.#sealBefore = this.size;
    this.#cursor = image.cursor;
  }

  /**
   * Appends records one tile (256 leaves) at a time, so that the working set fits into the CPU
   * cache.
   */
  #add(records: Uint32Array, count: number): void {
    const salts = saltsFrom(this.#saltKey, this.size, count);
    for (let first = 0; first < count;) {
      const added = Math.min(this.#leaves.free, count - first);
      const hashes = this.#leaves.add(records, first, added, salts);
      this.#postings.add(records, first, added, hashes);
      first += added;
    }
    this.#postings.finish();
  }

  #seal({ record, content, changed }: OpenSeal): SealState {
    const groups = this.#trees.groups();
    this.#check(record, content, groups);
    writeSafeU64(record, BODY + SealBodyWord.sealBefore, this.#sealBefore);
    this.#writeRoots(record, groups);
    this.#add(record, 1);
    this.#sealBefore = this.size;
    return {
      epoch: record[BODY + SealBodyWord.epoch]!,
      after: record[BODY + SealBodyWord.after]!,
      leaf: this.size - 1,
      timestamp: readU64(record, BODY + SealBodyWord.timestamp),
      accountCount: this.#states.count,
      record,
      content,
      stateRoots: this.#trees.stateRoots(),
      cursor: this.#cursor,
      changed: this.#chunks(changed),
    };
  }

  /**
   * Throws `audit_differs` unless the totals that the ledger's state machine recorded in a balance
   * snapshot (seal) equal those replayed from the audit records.
   */
  #check(record: Uint32Array, content: Uint32Array, groups: readonly AccountGroup[]): void {
    const replayed = new Uint32Array(groups.length * TOTAL_ROW_WORDS);
    for (const [i, { ledger, codeAndUnit, node }] of groups.entries()) {
      replayed.set([ledger, codeAndUnit], i * TOTAL_ROW_WORDS);
      replayed.set(
        node.subarray(SumNodeWord.accounts),
        i * TOTAL_ROW_WORDS + TotalRowWord.accounts,
      );
    }
    const agrees =
      Buffer.compare(bytesOf(replayed), bytesOf(readSeal(content).totals)) === 0 &&
      record[BODY + SealBodyWord.accountCount] === this.#states.count &&
      record[BODY + SealBodyWord.contentBytes] === content.byteLength;
    const hash = bytesOf(record).subarray((BODY + SealBodyWord.contentHash) * 4);
    invariant(
      Buffer.compare(sha256(bytesOf(content)), hash.subarray(0, HASH_BYTES)) === 0,
      'the content of a seal does not match its hash',
    );
    if (agrees) return;
    const epoch = record[BODY + SealBodyWord.epoch];
    const text = `the totals in the seal of epoch ${epoch} are not those of the records before it`;
    throw new AuditError('audit_differs', text);
  }

  #writeRoots(record: Uint32Array, groups: readonly AccountGroup[]): void {
    const bytes = bytesOf(record);
    bytes.set(this.#trees.accountsRoot(), (BODY + SealBodyWord.accountsRoot) * 4);
    bytes.set(totalsRoot(groups), (BODY + SealBodyWord.totalsRoot) * 4);
  }

  *#chunks(changed: Uint32Array): Iterable<StateChunk> {
    const size = this.size;
    const buffer = new Uint32Array(Math.min(changed.length, CHUNK_STATES) * SEALED_ACCOUNT_WORDS);
    for (let from = 0; from < changed.length; from += CHUNK_STATES) {
      invariant(this.size === size, 'states of a seal are read after later records');
      const accounts = changed.subarray(from, from + CHUNK_STATES);
      yield { accounts, states: this.#states.copyOf(accounts, buffer) };
    }
  }
}

export function kindAt(records: Uint32Array, at: number): number {
  return (records[at + AuditRecordWord.head]! >>> 8) & 0xff;
}
