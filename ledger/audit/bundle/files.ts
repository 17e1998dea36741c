/**
 * Formats the files of an audit bundle that have a syntax of their own, and signs its manifest. A
 * backup's cuts use a manifest of the same form.
 *
 * Verifiers that auditors already have read these bytes, so the formats must not change. They are
 * specified in docs/reference/audit-format.md, under "Bundles".
 */
import { createHash, type Hash } from 'node:crypto';
import { toBase64 } from '../base64.ts';
import type { SignerKey } from '../key.ts';
import { formatNote, signText } from '../note.ts';
import type { BundlePart } from './request.ts';

/**
 * Formats an inclusion proof as a C2SP tlog-proof, with `entry` as its extra data. `checkpoint` is
 * the signed checkpoint to which the proof leads.
 */
export function proofFile(
  entry: Uint8Array,
  index: number,
  proof: readonly Uint8Array[],
  checkpoint: string,
): string {
  const head = `c2sp.org/tlog-proof@v1\nextra ${toBase64(entry)}\nindex ${index}\n`;
  return `${head}${hashLines(proof)}\n${checkpoint}`;
}

/** Formats hashes as base64, one per line. */
export function hashLines(hashes: readonly Uint8Array[]): string {
  return hashes.map((hash) => `${toBase64(hash)}\n`).join('');
}

/**
 * Encodes an audit bundle's `.proof` file: the tree's size, the leaf indexes of the disclosed rows,
 * and their Merkle multiproof.
 */
export function rowsProof(
  size: number,
  numbers: Uint32Array,
  beside: readonly Uint8Array[],
): Uint8Array {
  const words = new Uint32Array(1 + numbers.length);
  words[0] = size;
  words.set(numbers, 1);
  return Buffer.concat([new Uint8Array(words.buffer), ...beside]);
}

/**
 * Returns the lines with currency codes that end an audit bundle's README.txt, because before
 * version 3 bundle.json has no field for them.
 */
export function currencyCodeLines(
  ledgers: readonly { readonly ledger: number; readonly currencyCode?: string | undefined }[],
): string {
  const lines = ledgers.flatMap(({ ledger, currencyCode }) =>
    currencyCode ? `Ledger ${ledger} has the currency code ${currencyCode}.\n` : [],
  );
  return lines.length === 0 ? '' : `\n${lines.join('')}`;
}

/** Parses the currency codes at the end of an audit bundle's README.txt, by ledger. */
export function currencyCodesIn(readme: string): Map<number, string> {
  const lines = readme.matchAll(/^Ledger (\d+) has the currency code ([A-Z]{3})\.$/gm);
  return new Map(Array.from(lines, ([, ledger, code]) => [Number(ledger), code!]));
}

/**
 * Builds the signed list of an audit bundle's files, with their sizes and hashes. It hashes each
 * file's chunks as they are added, in order, so it holds no file in memory.
 */
export class Manifest {
  readonly #files = new Map<string, { readonly hash: Hash; bytes: number }>();

  add({ path, bytes }: BundlePart): void {
    const file = this.#files.get(path) ?? { hash: createHash('sha256'), bytes: 0 };
    this.#files.set(path, file);
    file.hash.update(bytes);
    file.bytes += bytes.length;
  }

  /**
   * Returns the manifest as a C2SP signed note. Call it only once, after all chunks have been
   * added.
   */
  sign(key: SignerKey): string {
    const files = [...this.#files].sort(([a], [b]) => (a < b ? -1 : 1));
    const lines = files.map(
      ([path, { hash, bytes }]) => `${hash.digest('hex')} ${bytes} ${path}\n`,
    );
    const text = `${key.name}\n${lines.join('')}`;
    return formatNote({ text, signatures: [signText(text, key)] });
  }
}
