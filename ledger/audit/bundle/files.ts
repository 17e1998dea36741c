/**
 * A bundle is what an auditor takes away: a folder of records, account states, proofs and
 * checkpoints for one scope and period, with a verifier that needs no server. This folder has the
 * forms that the server and the command share. request.ts says what can be asked for and how files
 * are streamed in parts, and this file writes those files that have a form of their own.
 * server/audit/export/ chooses the content.
 *
 * Two things vouch for a bundle. Proofs lead from its entries to signed checkpoints, and from
 * states and totals to the roots in a seal: they tie the content to the audit logs. The manifest
 * lists every other file with its size and hash, and is signed: it shows that no file was added,
 * dropped or changed since the export. It hashes the parts as they pass, so that it needs no file
 * in memory. The caller adds each file's parts in order, and signs once at the end.
 *
 * The cuts of a backup travel in the same parts, under a manifest of the same form. Verifiers that
 * auditors already have read these bytes, so the forms must not change. docs/reference/audit-format.md
 * specifies them under "Bundles".
 */
import { createHash, type Hash } from 'node:crypto';
import { toBase64 } from '../base64.ts';
import type { SignerKey } from '../key.ts';
import { formatNote, signText } from '../note.ts';
import type { BundlePart } from './request.ts';

// Some files of a bundle have a form of their own, which docs/reference/audit-format.md tells under
// "Bundles".

/**
 * Writes a C2SP tlog-proof, with `entry` as its extra data. `checkpoint` is the signed note that
 * the proof leads to.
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

/** Writes a hash a line. */
export function hashLines(hashes: readonly Uint8Array[]): string {
  return hashes.map((hash) => `${toBase64(hash)}\n`).join('');
}

/** Writes what leads from rows of a tree to its root (rootsBeside). */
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

/** Before version 3, bundle.json has no field for currency codes, so README.txt ends with them. */
export function currencyCodeLines(
  ledgers: readonly { readonly ledger: number; readonly currencyCode?: string | undefined }[],
): string {
  const lines = ledgers.flatMap(({ ledger, currencyCode }) =>
    currencyCode ? `Ledger ${ledger} has the currency code ${currencyCode}.\n` : [],
  );
  return lines.length === 0 ? '' : `\n${lines.join('')}`;
}

/** Reads what `currencyCodeLines` has written, by ledger. */
export function currencyCodesIn(readme: string): Map<number, string> {
  const lines = readme.matchAll(/^Ledger (\d+) has the currency code ([A-Z]{3})\.$/gm);
  return new Map(Array.from(lines, ([, ledger, code]) => [Number(ledger), code!]));
}

/** The manifest lists what goes into a bundle, so that it can vouch for it. */
export class Manifest {
  readonly #files = new Map<string, { readonly hash: Hash; bytes: number }>();

  add({ path, bytes }: BundlePart): void {
    const file = this.#files.get(path) ?? { hash: createHash('sha256'), bytes: 0 };
    this.#files.set(path, file);
    file.hash.update(bytes);
    file.bytes += bytes.length;
  }

  /** Returns the signed note. Must be called once. */
  sign(key: SignerKey): string {
    const files = [...this.#files].sort(([a], [b]) => (a < b ? -1 : 1));
    const lines = files.map(
      ([path, { hash, bytes }]) => `${hash.digest('hex')} ${bytes} ${path}\n`,
    );
    const text = `${key.name}\n${lines.join('')}`;
    return formatNote({ text, signatures: [signText(text, key)] });
  }
}
