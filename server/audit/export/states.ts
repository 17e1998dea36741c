import { rowsProof } from '../../../ledger/audit/bundle/files.ts';
import type { BundlePart, BundleScope } from '../../../ledger/audit/bundle/request.ts';
import { MemoryHashes } from '../../../ledger/audit/memory-hashes.ts';
import { SUBTREE_STATES } from '../../../ledger/audit/seal-state.ts';
import { groupEntry, SealedStates } from '../../../ledger/audit/sealed-states.ts';
import { addLeaves, multiproof } from '../../../ledger/audit/tree.ts';
import { HASH_BYTES, SEALED_ACCOUNT_WORDS } from '../../../ledger/audit-layout.ts';
import { invariant } from '../../../ledger/invariant.ts';
import { bytesOf } from '../../../ledger/words.ts';
import { slice } from '../../books/file/columns.ts';
import type { LoggedUnit } from '../log/entries.ts';
import type { SealStates } from '../log/seal-states.ts';
import { REGION_ACCOUNTS } from '../log/state-store.ts';
import { includesState } from './scope.ts';

const NOTHING = new Uint8Array(0);

/**
 * Yields `path`.bin with the states of the requested accounts at a balance snapshot (seal), and
 * `path`.proof with their Merkle multiproof.
 */
export function* exportStates(
  logged: LoggedUnit,
  atSeal: SealStates,
  scope: BundleScope,
  path: string,
): Generator<BundlePart> {
  const { accounts } = atSeal.seal;
  const empty = { path: `${path}.bin`, bytes: NOTHING };
  yield empty;
  yield* atSeal.prepare(empty);
  const roots = atSeal.roots();
  const handle = 'account' in scope ? logged.handleOf(scope.account) : null;
  if (handle !== null) return yield* exportOne(atSeal, roots, handle, scope, path);
  const picked = new Uint32Array(accounts);
  let count = 0;
  let seen = 0;
  // Building a tree over all states takes time, and is needed only if some accounts are out of
  // scope.
  const isWhole = scope.kind === 'all';
  const pick = function* () {
    for (const states of atSeal.all()) {
      for (let at = 0; at < states.length; at += SEALED_ACCOUNT_WORDS, seen += 1) {
        if (!includesState(scope, states, at)) continue;
        picked[count] = seen;
        count += 1;
      }
      yield states;
    }
  };
  if (isWhole) {
    for (const states of pick()) yield { path: `${path}.bin`, bytes: bytesOf(states) };
    yield { path: `${path}.proof`, bytes: rowsProof(accounts, picked, []) };
    return;
  }
  const sealed = new SealedStates(pick());
  const numbers = picked.subarray(0, count);
  for (const states of atSeal.all()) {
    for (let at = 0; at < states.length; at += SEALED_ACCOUNT_WORDS) {
      if (!includesState(scope, states, at)) continue;
      yield { path: `${path}.bin`, bytes: bytesOf(states.slice(at, at + SEALED_ACCOUNT_WORDS)) };
    }
  }
  const beside = sealed.proveAccounts(numbers);
  yield { path: `${path}.proof`, bytes: rowsProof(accounts, numbers, beside) };
}

/**
 * Yields the state and Merkle proof of one account at a balance snapshot. It rehashes only the
 * account's subtree, and uses the stored `roots` of all subtrees. `handle` is the account's index
 * in its unit.
 */
function* exportOne(
  atSeal: SealStates,
  roots: Uint8Array,
  handle: number,
  scope: BundleScope,
  path: string,
): Generator<BundlePart> {
  const { accounts } = atSeal.seal;
  // A statement may begin before its account was created.
  const numbers = Uint32Array.from(handle < accounts ? [handle] : []);
  const subtrees = numbers.map((number) => number / SUBTREE_STATES);
  const upper = new MemoryHashes();
  addLeaves(upper, 0, roots);
  const beside = [...multiproof(upper, subtrees, roots.length / HASH_BYTES)];
  for (const subtree of subtrees) {
    const first = (subtree * SUBTREE_STATES) % REGION_ACCOUNTS;
    const region = atSeal.region(Math.floor(handle / REGION_ACCOUNTS));
    const states = slice(region, SEALED_ACCOUNT_WORDS, first, SUBTREE_STATES);
    const index = handle % SUBTREE_STATES;
    const state = states.slice(index * SEALED_ACCOUNT_WORDS, (index + 1) * SEALED_ACCOUNT_WORDS);
    invariant(includesState(scope, state, 0), 'books and audit log number an account differently');
    yield { path: `${path}.bin`, bytes: bytesOf(state) };
    // Each 1 bit in the subtree's index means one proof hash to its left.
    const left = subtree.toString(2).replaceAll('0', '').length;
    beside.splice(left, 0, ...new SealedStates([states]).proveAccounts(Uint32Array.of(index)));
  }
  yield { path: `${path}.proof`, bytes: rowsProof(accounts, numbers, beside) };
}

/**
 * Yields the totals of a balance snapshot (seal) by group of accounts, with their Merkle proof. The
 * groups are sorted by ledger, so for one ledger it adds the neighbouring group on each side, which
 * proves that none is omitted.
 */
export function* exportTotals(
  atSeal: SealStates,
  scope: BundleScope,
  path: string,
): Generator<BundlePart> {
  yield* atSeal.prepare({ path: `${path}.bin`, bytes: NOTHING });
  const sealed = new SealedStates(atSeal.all());
  const { groups } = sealed;
  let [from, to] = [0, groups.length];
  if (scope.kind === 'ledger') {
    const { ledger } = scope;
    from = Math.max(
      0,
      groups.findLastIndex((group) => group.ledger < ledger),
    );
    const after = groups.findIndex((group) => group.ledger > ledger);
    if (after >= 0) to = after + 1;
  }
  const numbers = Uint32Array.from({ length: to - from }, (_, i) => from + i);
  const rows = groups.slice(from, to).map((group) => groupEntry(group));
  yield { path: `${path}.bin`, bytes: Buffer.concat(rows) };
  const proof = rowsProof(groups.length, numbers, sealed.proveGroups(numbers));
  yield { path: `${path}.proof`, bytes: proof };
}
