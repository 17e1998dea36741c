// A bank that has all keys: it signs any log, and gives the files of any bundle new proofs that lead there.
import { hashLines, proofFile } from '../../../ledger/audit/bundle/files.ts';
import { formatCheckpoint } from '../../../ledger/audit/checkpoint.ts';
import { cosign } from '../../../ledger/audit/cosignature.ts';
import { epochEntry } from '../../../ledger/audit/epochs.ts';
import { leafHash } from '../../../ledger/audit/hash.ts';
import { formatVerifierKey, type SignerKey } from '../../../ledger/audit/key.ts';
import { MemoryHashes } from '../../../ledger/audit/memory-hashes.ts';
import { formatNote, signText } from '../../../ledger/audit/note.ts';
import {
  addLeaves,
  consistencyProof,
  inclusionProof,
  multiproof,
  rootAt,
  type TreeHead,
} from '../../../ledger/audit/tree.ts';
import { AuditKeys } from '../signing/keys.ts';
import { CLUSTER, cosignerKey, madeUpPolicy } from './made-up-logs.ts';
import type { Files } from './tampering.ts';

export const ENTRY_BYTES = 176;
export const NOTE_ROW_BYTES = 8 + ENTRY_BYTES;
/** The test secret file. Its second line is for a key rotation. */
export const SECRET = `${'5'.repeat(64)}\n${'6'.repeat(64)}`;

const keys = new AuditKeys(`${SECRET}\n`, 'test');
const COSIGNERS = ['hz1', 'hz2'].map(cosignerKey);
const knownKeys = new Map<string, SignerKey>();

/** The key that signs under this name in a cluster. The logs of `madeUpLogs` are of CLUSTER. */
export function logKeyOf(cluster: string, name: string, generation = 0): SignerKey {
  const id = `${cluster}/${name}/${generation}`;
  if (!knownKeys.has(id)) knownKeys.set(id, keys.logKey(`evenkeel/${cluster}/${name}`, generation));
  return knownKeys.get(id)!;
}

export const LOG_NAMES = ['epochs', 'unit-1', 'unit-2'];

export function policyOf(cluster: string): Buffer {
  const logs = [...LOG_NAMES, 'bundle'].flatMap((name) =>
    [0, 1].map((generation) => `log ${formatVerifierKey(logKeyOf(cluster, name, generation))}\n`),
  );
  return Buffer.from(logs.join('') + madeUpPolicy(keys, 2).replace(/^log .*\n/gm, ''));
}

export const POLICY = policyOf(CLUSTER);

export function rowsOf(bytes: Buffer, length: number): Buffer[] {
  return Array.from({ length: bytes.length / length }, (_, i) =>
    bytes.subarray(i * length, (i + 1) * length),
  );
}

export function entryIn(proof: Buffer): Buffer {
  return Buffer.from(/^extra (.*)$/m.exec(proof.toString())![1]!, 'base64');
}

/**
 * A log of arbitrary entries, under a checkpoint that the policy accepts. `number` is the unit, or
 * 0 for the log of epochs.
 */
export class ForgedLog {
  readonly entries: readonly Buffer[];
  readonly hashes = new MemoryHashes();
  readonly checkpoint: string;

  constructor(number: number, entries: readonly Buffer[], generation = 0, cluster = CLUSTER) {
    this.entries = entries;
    addLeaves(this.hashes, 0, Buffer.concat(entries.map(leafHash)));
    const key = logKeyOf(cluster, LOG_NAMES[number]!, generation);
    const text = formatCheckpoint({ origin: key.name, ...this.head(entries.length) });
    const signatures = [signText(text, key), ...COSIGNERS.map((one) => cosign(text, one, 1))];
    this.checkpoint = formatNote({ text, signatures });
  }

  head(size: number): TreeHead {
    return { size, root: rootAt(this.hashes, size) };
  }

  /** Returns an entry's leaf index, or 0 if it is not in the log, so that its proof fails. */
  leafOf(entry: Buffer): number {
    return Math.max(
      0,
      this.entries.findLastIndex((one) => one.equals(entry)),
    );
  }

  proof(leaf: number, entry = this.entries[leaf]): string {
    if (entry === undefined) return '';
    return proofFile(
      entry,
      leaf,
      inclusionProof(this.hashes, leaf, this.entries.length),
      this.checkpoint,
    );
  }

  /** Returns the checkpoint and the consistency proofs from these sizes, by file name. */
  files(sizes: readonly number[]): [string, string][] {
    const { length } = this.entries;
    const proofs = sizes
      .filter((size) => size < length)
      .map((size): [string, string] => [
        `consistency-${size}`,
        hashLines(consistencyProof(this.hashes, size, length)),
      ]);
    return [['checkpoint', this.checkpoint], ...proofs];
  }
}

/**
 * The logs that a dishonest bank presents at one time. The epochs' heads need not match the units'
 * logs, or each other.
 */
export interface Claimed {
  readonly units: readonly ForgedLog[];
  readonly epochs: readonly (readonly TreeHead[])[];
}

/**
 * Returns the bundle `content` with its checkpoints and proofs replaced by those of the forged
 * logs. The manifest must be signed again.
 */
export function forge(
  content: Files,
  { units, epochs }: Claimed,
  generation = 0,
  cluster = CLUSTER,
): Files {
  const files = new Map([...content].filter(([path]) => !/^epochs|consistency-/.test(path)));
  const put = (path: string, bytes: string | Buffer) => files.set(path, Buffer.from(bytes));
  const info = JSON.parse(content.get('bundle.json')!.toString());
  if (info.scope.kind === 'transfer' || info.scope.kind === 'consistency')
    info.toEpoch = epochs.length;
  const epochOf = (name: string): number =>
    ({ from: info.fromEpoch, to: info.toEpoch })[name] ?? Number(name);

  const log = new ForgedLog(
    0,
    epochs.map((heads, i) => Buffer.from(epochEntry(i + 1, heads))),
    generation,
    cluster,
  );
  const numbers = epochs.map((_, i) => i + 1);
  for (const [name, text] of log.files(numbers)) put(`epochs/${name}`, text);
  const ends = ['from', 'to'].filter((end) => content.has(`epochs/epoch-${end}.tlog-proof`));
  for (const name of [...numbers.map(String), ...ends])
    put(`epochs/epoch-${name}.tlog-proof`, log.proof(epochOf(name) - 1));

  for (const [path, bytes] of content) {
    const [, folder, number, name] = /^(\w+-(\d))\/(.*)$/.exec(path) ?? [];
    if (name === undefined) continue;
    const unit = units[Number(number) - 1]!;
    const sizes = epochs.map((heads) => heads[Number(number) - 1]!.size);
    const [, seal] = /^seal-(\w+)/.exec(name) ?? [];
    if (name === 'checkpoint') {
      const older = folder!.startsWith('notes') ? sizes.slice(-1) : sizes;
      for (const [one, text] of unit.files(older)) put(`${folder}/${one}`, text);
    } else if (seal !== undefined) put(path, unit.proof(sizes[epochOf(seal) - 1]! - 1));
    else if (name.endsWith('.tlog-proof'))
      put(path, unit.proof(unit.leafOf(entryIn(bytes)), entryIn(bytes)));
    else if (name === 'entries.bin') {
      const rows = rowsOf(Buffer.from(bytes), NOTE_ROW_BYTES);
      for (const row of rows) row.writeUInt32LE(unit.leafOf(row.subarray(8)));
      const leaves = [...new Set(rows.map((row) => row.readUInt32LE()))].sort((a, b) => a - b);
      put(path, Buffer.concat(rows));
      put(
        `${folder}/entries.proof`,
        Buffer.concat([...multiproof(unit.hashes, leaves, unit.entries.length)]),
      );
    }
  }
  put('bundle.json', JSON.stringify({ ...info, cluster }));
  put('verify.mjs', '');
  return files;
}
