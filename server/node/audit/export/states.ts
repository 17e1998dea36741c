import { rowsProof } from '../../../../ledger/audit/bundle/files.ts';
import type { BundlePart, BundleScope } from '../../../../ledger/audit/bundle/request.ts';
import { groupEntry, SealedStates } from '../../../../ledger/audit/sealed-states.ts';
import { bytesOf } from '../../../../ledger/audit/sum-node.ts';
import { STATE_WORDS } from '../../../../ledger/audit-layout.ts';
import type { AuditStore, StoredSeal } from '../log/store.ts';
import { includesState } from './scope.ts';

/**
 * Yields the states of the accounts in the scope at a seal, and the hashes that lead from them to
 * its root.
 */
export function* exportStates(
  store: AuditStore,
  { epoch, accounts }: StoredSeal,
  scope: BundleScope,
  path: string,
): Generator<BundlePart> {
  const picked = new Uint32Array(accounts);
  let count = 0;
  let seen = 0;
  // A tree over all states takes time to build. It is needed only if some accounts are not in the
  // scope.
  const isWhole = scope.kind === 'all';
  const pick = function* () {
    for (const states of store.statesAt(epoch, accounts)) {
      for (let at = 0; at < states.length; at += STATE_WORDS, seen += 1) {
        if (!includesState(scope, states, at)) continue;
        picked[count] = seen;
        count += 1;
      }
      yield states;
    }
  };
  yield { path: `${path}.bin`, bytes: new Uint8Array(0) };
  if (isWhole) {
    for (const states of pick()) yield { path: `${path}.bin`, bytes: bytesOf(states) };
    yield { path: `${path}.proof`, bytes: rowsProof(accounts, picked, []) };
    return;
  }
  const sealed = new SealedStates(pick());
  const numbers = picked.subarray(0, count);
  for (const states of store.statesAt(epoch, accounts)) {
    for (let at = 0; at < states.length; at += STATE_WORDS) {
      if (!includesState(scope, states, at)) continue;
      yield { path: `${path}.bin`, bytes: bytesOf(states.slice(at, at + STATE_WORDS)) };
    }
  }
  const beside = sealed.besideAccounts(numbers);
  yield { path: `${path}.proof`, bytes: rowsProof(accounts, numbers, beside) };
}

/**
 * Yields the totals of a seal by group of accounts. For one ledger it adds the groups on either
 * side, which show that the ledger has no other group.
 */
export function* exportTotals(
  store: AuditStore,
  { epoch, accounts }: StoredSeal,
  scope: BundleScope,
  path: string,
): Generator<BundlePart> {
  const sealed = new SealedStates(store.statesAt(epoch, accounts));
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
  const proof = rowsProof(groups.length, numbers, sealed.besideGroups(numbers));
  yield { path: `${path}.proof`, bytes: proof };
}
