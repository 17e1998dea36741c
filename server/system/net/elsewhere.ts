import { EvenkeelError } from '../../core/error.ts';

interface Named {
  readonly id: number;
  readonly address: string;
}

/**
 * The error for a call that needs a replica which this server doesn't have. Nothing was done, and
 * it names the servers that can serve the call.
 */
export class ElsewhereError extends EvenkeelError {
  readonly addresses: readonly string[];

  constructor(code: 'no_copy' | 'not_keeper', why: string, servers: readonly Named[]) {
    const named = servers.map(({ id, address }) => `server ${id} at ${address}`).join(' or ');
    super(code, `${code}: ${why}; ask ${named || 'another server'}`, { nothingDone: true });
    this.addresses = servers.map(({ address }) => address);
  }
}
