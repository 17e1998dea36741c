/**
 * The audit log lets somebody who does not trust the operator check that a unit's history was only
 * ever appended to, and that balances follow from it. It is a Merkle tree as in RFC 6962 (tree.ts)
 * with a leaf for each record: a transfer row, a new account, a seal, and so on. Leaves are salted,
 * so that the hashes in a proof give away nothing of other records.
 *
 * The log is derived from the books (source.ts, merge.ts) and is no part of apply. It depends on
 * nothing but the records and the key of the salts, so all replicas work out the same tree, and one
 * that restarts goes on from its last stored seal.
 *
 * The log also books each record once more, on account states of its own with a hash chain over
 * each account's postings (postings.ts). A seal's leaf binds the roots of two trees over these
 * states: one proves an account's balances and that its statement is complete, the other the totals
 * by ledger and code (state-trees.ts). The totals must equal those that the machine has sealed, or
 * the log throws `audit_differs` and is of no further use.
 *
 * One more log has an entry for each epoch with the heads of all units' logs (epochs.ts). Roots are
 * published as signed checkpoints in the forms of C2SP (checkpoint.ts, note.ts, cosignature.ts).
 *
 * A transfer takes several short hashes, so hasher.ts makes four or eight at once in WebAssembly,
 * which the *-code.ts files generate.
 *
 * The caller feeds records in order, stores hashes and seals, and keeps the keys
 * (server/audit/). What is hashed is frozen: docs/reference/audit-format.md specifies it.
 */
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  HASH_BYTES,
  RECORD_KIND,
  SealBodyWord,
  STATE_WORDS,
} from '../audit-layout.ts';
import { invariant } from '../invariant.ts';
import { TOTAL_ROW_WORDS, TotalRowWord } from '../layout.ts';
import { readSeal } from '../state/seals.ts';
import { readU64, writeSafeU64 } from '../words.ts';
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
import type { Group } from './sealed-states.ts';
import type { AuditBatch, AuditCursor } from './source.ts';
import { StateTrees, totalsRoot } from './state-trees.ts';
import { bytesOf, SumNodeWord } from './sum-node.ts';
import { rootAt } from './tree.ts';

export interface AuditLogOptions {
  /** The key has 32 bytes, and makes the salts (docs/reference/audit-format.md). */
  readonly saltKey: Uint8Array;
  /** Hashes of what comes after the image are written again. */
  readonly hashes: HashStore;
  /** All logs of a thread can share one hasher. */
  readonly hasher: Hasher;
}

/** An open seal has its changed accounts hashed step by step. */
export interface SealProgress {
  readonly timestamp: bigint;
  readonly accounts: number;
  readonly hashed: number;
}

interface OpenSeal {
  readonly record: Uint32Array;
  readonly content: Uint32Array;
  /** These accounts have changed since the seal before, ascending. */
  readonly changed: Uint32Array;
  /** The trees know of so many of them. */
  hashed: number;
}

const BODY = AuditRecordWord.body;
const CHUNK_STATES = 4_096;

/**
 * The audit log of one unit follows from the unit's records alone. So all replicas work out the
 * same one, and whoever begins again at a seal goes on as if it had never stopped.
 */
export class AuditLog {
  readonly #saltKey: Uint8Array;
  readonly #hashes: HashStore;
  readonly #hasher: Hasher;
  readonly #leaves: LeafHashes;
  readonly #states: AccountStates;
  readonly #postings: Postings;
  readonly #trees: StateTrees;
  /** This is the index of the last seal, plus 1. */
  #sealBefore = 0;
  #open: OpenSeal | null = null;
  #cursor: AuditCursor = { row: 0n, event: 0 };

  /** Throws AuditError `audit_differs` if the image's states are not those that its seal is of. */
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

  /** The log has so many leaves. */
  get size(): number {
    return this.#leaves.size;
  }

  get accountCount(): number {
    return this.#states.count;
  }

  /** The next batch begins here. */
  get cursor(): AuditCursor {
    return this.#cursor;
  }

  /** All accounts take so much memory. */
  get accountBytes(): number {
    return this.#states.bytes + this.#trees.bytes;
  }

  /** Copies the states of at most `count` accounts, from this number on. */
  statesFrom(first: number, count: number): Uint32Array {
    const length = Math.min(count, this.#states.count - first);
    const numbers = Uint32Array.from({ length }, (_, i) => first + i);
    return this.#states.copyOf(numbers, new Uint32Array(length * STATE_WORDS));
  }

  root(): Uint8Array {
    return rootAt(this.#hashes, this.size);
  }

  /**
   * Adds the records that follow. If the last one is a seal, it is worked out and returned. Throws
   * AuditError `audit_differs` if the seal says anything else of the accounts than the records
   * before it: the log is of no use from then on.
   */
  append(batch: AuditBatch): SealState | null {
    this.addUpToSeal(batch);
    return this.#open === null ? null : this.finishSeal();
  }

  /**
   * Adds the records that follow, but leaves a seal at their end open. `finishSeal` must then come
   * before any other record.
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

  /** This is null if no seal is open. */
  get openSeal(): SealProgress | null {
    if (this.#open === null) return null;
    const { record, changed, hashed } = this.#open;
    const timestamp = readU64(record, BODY + SealBodyWord.timestamp);
    return { timestamp, accounts: changed.length, hashed };
  }

  /** Hashes at most so many more of the open seal's accounts, which leaves less to `finishSeal`. */
  hashAccounts(count: number): void {
    const open = this.#open;
    invariant(open !== null, 'accounts are hashed without a seal');
    const some = open.changed.subarray(open.hashed, open.hashed + count);
    this.#trees.update(some);
    open.hashed += some.length;
  }

  /** Works out the open seal. Throws as `append` does. */
  finishSeal(): SealState {
    this.hashAccounts(this.#states.count);
    const seal = this.#seal(this.#open!);
    this.#open = null;
    checkHasher(this.#hasher);
    return seal;
  }

  #load(image: AuditImage): void {
    for (const states of image.states) {
      for (let at = 0; at < states.length; at += STATE_WORDS) this.#states.load(states, at);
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
   * Records are added a tile at a time, so that what is in hand fits into the processor's cache.
   */
  #add(records: Uint32Array, count: number): void {
    const salts = saltsFrom(this.#saltKey, this.size, count);
    for (let first = 0; first < count; ) {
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

  /** The ledger machine has kept sums of its own, which come with the seal. */
  #check(record: Uint32Array, content: Uint32Array, groups: readonly Group[]): void {
    const own = new Uint32Array(groups.length * TOTAL_ROW_WORDS);
    for (const [i, { ledger, codeAndUnit, node }] of groups.entries()) {
      own.set([ledger, codeAndUnit], i * TOTAL_ROW_WORDS);
      own.set(node.subarray(SumNodeWord.accounts), i * TOTAL_ROW_WORDS + TotalRowWord.accounts);
    }
    const agrees =
      Buffer.compare(bytesOf(own), bytesOf(readSeal(content).totals)) === 0 &&
      record[BODY + SealBodyWord.accountCount] === this.#states.count &&
      record[BODY + SealBodyWord.contentBytes] === content.byteLength;
    const hash = bytesOf(record).subarray((BODY + SealBodyWord.contentHash) * 4);
    invariant(
      Buffer.compare(sha256(bytesOf(content)), hash.subarray(0, HASH_BYTES)) === 0,
      'a seal comes with the content of another one',
    );
    if (agrees) return;
    const epoch = record[BODY + SealBodyWord.epoch];
    const text = `the totals in the seal of epoch ${epoch} are not those of the records before it`;
    throw new AuditError('audit_differs', text);
  }

  #writeRoots(record: Uint32Array, groups: readonly Group[]): void {
    const bytes = bytesOf(record);
    bytes.set(this.#trees.accountsRoot(), (BODY + SealBodyWord.accountsRoot) * 4);
    bytes.set(totalsRoot(groups), (BODY + SealBodyWord.totalsRoot) * 4);
  }

  *#chunks(changed: Uint32Array): Iterable<StateChunk> {
    const size = this.size;
    const room = new Uint32Array(Math.min(changed.length, CHUNK_STATES) * STATE_WORDS);
    for (let from = 0; from < changed.length; from += CHUNK_STATES) {
      invariant(this.size === size, 'states of a seal are read after later records');
      const accounts = changed.subarray(from, from + CHUNK_STATES);
      yield { accounts, states: this.#states.copyOf(accounts, room) };
    }
  }
}

export function kindAt(records: Uint32Array, at: number): number {
  return (records[at + AuditRecordWord.head]! >>> 8) & 0xff;
}
