import { Manifest } from '../../../ledger/audit/bundle/files.ts';
import { type VerifyOptions, verifyBundle } from '../../../ledger/audit/bundle/verify.mjs';
import type { ExportedLogs } from '../export/cluster-logs.ts';
import { inMemory } from './small-bank.ts';

/** The files of a bundle by path. */
export type Files = ReadonlyMap<string, Buffer>;

/** Verifies an audit bundle, and returns the first failure's code, or else the verdict. */
export async function outcomeOf(files: Files, options: VerifyOptions): Promise<string> {
  const { verdict, claims } = await verifyBundle(inMemory(files), options);
  return claims.find(({ holds }) => !holds)?.code ?? verdict;
}

/** Signs a new manifest, as an operator with the bundle's key could. */
export function signedAgain(files: Files, { keyOf }: Pick<ExportedLogs, 'keyOf'>): Files {
  const manifest = new Manifest();
  for (const [path, bytes] of files) if (path !== 'MANIFEST') manifest.add({ path, bytes });
  return new Map([...files, ['MANIFEST', Buffer.from(manifest.sign(keyOf(0)))]]);
}

export function withFile(files: Files, path: string, change: (bytes: Buffer) => Buffer): Files {
  return new Map([...files, [path, change(Buffer.from(files.get(path)!))]]);
}
