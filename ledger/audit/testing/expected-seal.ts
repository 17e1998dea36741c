import { createCipheriv } from 'node:crypto';
import { leafHash, nodeHash, sha256 } from '../hash.ts';
import { COLUMNS, type MadeAccount } from './made-account.ts';

// What docs/reference/audit-format.md says of salts, states and totals is written down here as it stands
// there.

type Bytes = Uint8Array;

export function entryOf(saltKey: Bytes, index: number, record: Uint32Array): Bytes {
  const block = Buffer.from(index.toString(16).padStart(32, '0'), 'hex');
  const salt = createCipheriv('aes-256-ecb', saltKey, null).setAutoPadding(false).update(block);
  return Buffer.concat([salt, Buffer.from(record.buffer, record.byteOffset, record.byteLength)]);
}

/** Returns an account's expected state, given the leaf hashes of all entries of the log. */
export function stateOf(account: MadeAccount, leaves: readonly Bytes[]): Bytes {
  const [created, ...postings] = account.records.map((record) => leaves[record]!);
  return Buffer.concat([
    littleEndian(account.id, 16),
    littleEndian(account.ledger, 4),
    littleEndian(account.code, 2),
    littleEndian(account.unit, 2),
    littleEndian(postings.length, 8),
    ...COLUMNS.map((column) => littleEndian(account[column], 16)),
    postings.reduce((head, leaf) => sha256(Uint8Array.of(2), head, leaf), created!),
  ]);
}

export function accountsRoot(states: readonly Bytes[]): Bytes {
  return root(states.map(leafHash), nodeHash);
}

interface SumNode {
  readonly bytes: Bytes;
  readonly sums: readonly bigint[];
}

export function totalsRoot(accounts: readonly MadeAccount[], states: readonly Bytes[]): Bytes {
  const groups = new Map<string, SumNode[]>();
  for (const [i, account] of accounts.entries()) {
    const { ledger, unit, code } = account;
    const key = [ledger, unit, code].map((part) => String(part).padStart(10, '0')).join('/');
    const sums = [1n, ...COLUMNS.map((column) => account[column])];
    groups.set(key, [...(groups.get(key) ?? []), sumNode(leafHash(states[i]!), sums)]);
  }
  const entries = [...groups]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, nodes]) => {
      const [ledger, unit, code] = key.split('/').map(Number);
      const numbers = [littleEndian(ledger!, 4), littleEndian(code!, 2), littleEndian(unit!, 2)];
      return Buffer.concat([...numbers, root(nodes, joinSums).bytes]);
    });
  return root(entries.map(leafHash), nodeHash);
}

function joinSums(left: SumNode, right: SumNode): SumNode {
  const hash = sha256(Uint8Array.of(3), left.bytes, right.bytes);
  return sumNode(
    hash,
    left.sums.map((sum, i) => sum + right.sums[i]!),
  );
}

function sumNode(hash: Bytes, sums: readonly bigint[]): SumNode {
  const numbers = sums.map((sum, i) => littleEndian(sum, i === 0 ? 8 : 20));
  return { bytes: Buffer.concat([hash, ...numbers]), sums };
}

/** Returns the root of a tree with RFC 6962's shape, combining nodes with `join`. */
export function root<T>(leaves: readonly T[], join: (left: T, right: T) => T): T {
  if (leaves.length === 1) return leaves[0]!;
  const k = 2 ** Math.ceil(Math.log2(leaves.length) - 1);
  return join(root(leaves.slice(0, k), join), root(leaves.slice(k), join));
}

function littleEndian(value: bigint | number, length: number): Bytes {
  return Buffer.from(value.toString(16).padStart(length * 2, '0'), 'hex').reverse();
}
