import { join } from 'node:path';
import type { PairFiles } from './pem.ts';

export function certNameOf(server: number): string {
  return `server-${server}`;
}

/**
 * Returns the paths that `evenkeel cert` uses for one holder's certificate and key, and for the CA.
 */
export function tlsFilesIn(folder: string, name: string): PairFiles & { readonly caFile: string } {
  return {
    certFile: join(folder, `${name}.crt`),
    keyFile: join(folder, `${name}.key`),
    caFile: join(folder, 'ca.crt'),
  };
}
