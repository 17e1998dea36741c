import { join } from 'node:path';
import type { PairFiles } from './pem.ts';

export function certNameOf(server: number): string {
  return `server-${server}`;
}

/** Names the files of one holder as `evenkeel cert` does. */
export function tlsFilesIn(folder: string, name: string): PairFiles & { readonly caFile: string } {
  return {
    certFile: join(folder, `${name}.crt`),
    keyFile: join(folder, `${name}.key`),
    caFile: join(folder, 'ca.crt'),
  };
}
