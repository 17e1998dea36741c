import { EvenkeelError } from '../../core/error.ts';

interface Named {
  readonly id: number;
  readonly address: string;
}

/** This server lacks what a call needs, and has done nothing. The error names those that have it. */
export class ElsewhereError extends EvenkeelError {
  readonly addresses: readonly string[];

  constructor(code: 'no_copy' | 'not_keeper', why: string, servers: readonly Named[]) {
    const named = servers.map(({ id, address }) => `server ${id} at ${address}`).join(' or ');
    super(code, `${code}: ${why}; ask ${named || 'another server'}`, { nothingDone: true });
    this.addresses = servers.map(({ address }) => address);
  }
}
