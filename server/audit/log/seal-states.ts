import { hash } from 'node:crypto';
import { AuditError } from '../../../ledger/audit/error.ts';
import { leafHash } from '../../../ledger/audit/hash.ts';
import type { HashStore } from '../../../ledger/audit/hash-store.ts';
import { Hasher } from '../../../ledger/audit/hasher.ts';
import { AuditLog } from '../../../ledger/audit/log.ts';
import { MemoryHashes } from '../../../ledger/audit/memory-hashes.ts';
import { SUBTREE_STATES } from '../../../ledger/audit/seal-state.ts';
import { addLeaves, rootAt } from '../../../ledger/audit/tree.ts';
import {
  AuditRecordWord,
  HASH_BYTES,
  SEALED_ACCOUNT_WORDS,
  SealBodyWord,
} from '../../../ledger/audit-layout.ts';
import { bytesOf } from '../../../ledger/words.ts';
import { assertIntact, isSame } from './corruption.ts';
import { type LogWithBooks, RECORDS_AT_ONCE } from './entries.ts';
import type { StoredSeal } from './records.ts';
import { REGION_ACCOUNTS } from './state-store.ts';

/**
 * Reads the account states at one balance snapshot (seal), and throws `audit_damaged` unless they
 * match its Merkle root. If the states were deleted to save space, even during the read, they are
 * recomputed by replaying the records since the last snapshot that has them, which takes as much
 * memory as the unit's audit log.
 */
export class SealStates {
  readonly seal: StoredSeal;
  readonly #log: LogWithBooks;
  #replayed: { readonly log: AuditLog; readonly roots: Uint8Array } | null = null;
  #roots: Uint8Array | null = null;

  constructor(log: LogWithBooks, seal: StoredSeal) {
    this.#log = log;
    this.seal = seal;
  }

  /**
   * Prepares for reading in small steps, yielding `progress` after each: recomputes the account
   * states if they were deleted to save space, and verifies their Merkle roots. The first read
   * would otherwise do this in one go.
   */
  *prepare<T>(progress: T): Generator<T> {
    try {
      yield* this.#replay(progress);
    } catch (error) {
      if ((error as { code?: unknown }).code !== 'archived') throw error;
      // More records may have been archived meanwhile. The replay then starts after them.
      yield* this.#replay(progress);
    }
    yield* this.#proveRoots(progress);
  }

  /**
   * Verifies the stored account states against the balance snapshot's Merkle root, one range of
   * accounts per step.
   */
  *check(): Generator<undefined> {
    const { store } = this.#log;
    const { epoch, accounts } = this.seal;
    for (let number = 0; number * REGION_ACCOUNTS < accounts; number += 1) {
      if (store.keptUpTo(epoch) !== epoch) break;
      yield* this.#proveRoots(undefined);
      this.region(number);
      yield;
    }
    const kept = store.keptUpTo(epoch);
    const isKept = store.sealOf(kept)?.epoch === kept && store.keptUpTo(kept) === kept;
    assertIntact(isKept, `no seal before that of epoch ${epoch} has its states`);
  }

  *#proveRoots<T>(progress: T): Generator<T> {
    if (this.#roots !== null) return;
    const { epoch, accounts, record } = this.seal;
    const cached = this.#replayed?.roots ?? this.#log.store.stateRoots(epoch);
    const computed: Uint8Array[] = [];
    for (let number = 0; cached === null && number * REGION_ACCOUNTS < accounts; number += 1) {
      computed.push(rootsOf(this.#unproved(number)));
      yield progress;
    }
    const roots = cached ?? Buffer.concat(computed);
    const body = record.subarray(AuditRecordWord.body);
    const root = bytesOf(body.subarray(SealBodyWord.accountsRoot, SealBodyWord.totalsRoot));
    assertIntact(isSame(rootOver(roots), root), `the states at epoch ${epoch} have another root`);
    this.#roots = roots;
  }

  *#replay<T>(progress: T): Generator<T> {
    const { store, source, saltKey } = this.#log;
    const { epoch, leaf, record } = this.seal;
    const kept = store.keptUpTo(epoch);
    if (this.#replayed !== null || kept === epoch) return;
    // The store already has every hash that the replay computes.
    const hashes: HashStore = { read: (...where) => store.tiles.read(...where), write: () => {} };
    const image = store.image(store.provedSeal(kept));
    const log = new AuditLog({ saltKey, hashes, hasher: new Hasher() }, image);
    for (;;) {
      const batch = source.read(log.cursor, RECORDS_AT_ONCE);
      const seal = log.append(batch);
      if (seal !== null && Buffer.compare(bytesOf(seal.record), bytesOf(record)) === 0) {
        this.#replayed = { log, roots: seal.stateRoots };
        return;
      }
      if (batch.records.length === 0 || log.size > leaf)
        throw new AuditError('audit_differs', `the books do not lead to the seal of ${epoch}`);
      yield progress;
    }
  }

  /**
   * Returns the verified subtree roots of the accounts' Merkle tree, one for each SUBTREE_STATES
   * accounts.
   */
  roots(): Uint8Array {
    Array.from(this.#proveRoots(null));
    return this.#roots!;
  }

  region(number: number): Uint32Array {
    const states = this.#unproved(number);
    const bytes = (REGION_ACCOUNTS / SUBTREE_STATES) * HASH_BYTES;
    const fits = isSame(
      rootsOf(states),
      this.roots().subarray(number * bytes, (number + 1) * bytes),
    );
    assertIntact(fits, `region ${number} has wrong states at epoch ${this.seal.epoch}`);
    return states;
  }

  #unproved(number: number): Uint32Array {
    const { epoch, accounts } = this.seal;
    const stored = this.#log.store.regionAt(epoch, accounts, number);
    if (stored !== null) return stored;
    Array.from(this.prepare(null));
    return this.#replayed!.log.statesFrom(number * REGION_ACCOUNTS, REGION_ACCOUNTS);
  }

  *all(): Generator<Uint32Array> {
    for (let number = 0; number * REGION_ACCOUNTS < this.seal.accounts; number += 1)
      yield this.region(number);
  }
}

/**
 * Cache of the Merkle subtree roots of account states, keyed by a digest of the states. Exports
 * read states several times, and balance snapshots share most of their states.
 */
const KNOWN_ROOTS = new Map<string, Uint8Array>();
const KNOWN_ROOTS_MAX = 4_096;

/** Returns the Merkle root of each group of SUBTREE_STATES account states. */
function rootsOf(states: Uint32Array): Uint8Array {
  const digest = hash('sha256', states, 'base64');
  const cached = KNOWN_ROOTS.get(digest);
  if (cached !== undefined) return cached;
  const leaves: Uint8Array[] = [];
  for (let at = 0; at < states.length; at += SEALED_ACCOUNT_WORDS)
    leaves.push(leafHash(bytesOf(states.subarray(at, at + SEALED_ACCOUNT_WORDS))));
  const roots: Uint8Array[] = [];
  while (leaves.length > 0) roots.push(rootOver(Buffer.concat(leaves.splice(0, SUBTREE_STATES))));
  if (KNOWN_ROOTS.size === KNOWN_ROOTS_MAX) KNOWN_ROOTS.clear();
  KNOWN_ROOTS.set(digest, new Uint8Array(Buffer.concat(roots)));
  return KNOWN_ROOTS.get(digest)!;
}

function rootOver(hashes: Uint8Array): Uint8Array {
  const tree = new MemoryHashes();
  addLeaves(tree, 0, hashes);
  return rootAt(tree, Math.floor(hashes.length / HASH_BYTES));
}
