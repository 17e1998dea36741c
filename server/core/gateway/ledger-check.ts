import { AccountWord, RECORD_WORDS, TransferWord } from '../../../ledger/layout.ts';
import { codedError, EvenkeelError } from '../error.ts';
import type { LedgerDefinition } from '../topology.ts';
import type { RequestHandle } from './api.ts';
import type { Ledgers } from './ledgers.ts';
import type { CreateKind } from './routing.ts';

export type KnowsLedger = (ledger: number) => boolean;

export interface NamedLedger {
  /** The path of the request field that names the ledger, for the error message. */
  readonly field: string;
  readonly ledger: number;
}

const LEDGER = { accounts: AccountWord.ledger, transfers: TransferWord.ledger } as const;
/** Maximum number of known ledgers that an `unknown_ledger` error lists. */
const LEDGERS_NAMED_MAX = 20;

/** Lets a request begin only if all ledgers that it names exist. */
export class LedgerCheck {
  readonly #knows: KnowsLedger;
  readonly #ledgers: Ledgers;

  /**
   * `knows` consults this server's replica of the cluster metadata, which may lag. `ledgers` asks
   * the metadata Raft group's leader.
   */
  constructor(knows: KnowsLedger, ledgers: Ledgers) {
    this.#knows = knows;
    this.#ledgers = ledgers;
  }

  /**
   * Calls `begin` if all of the request's ledgers exist, and `refuse` otherwise. `unknown` returns
   * a ledger of the request that `knows` rejects, or null.
   */
  beginIfKnown(
    unknown: (knows: KnowsLedger) => NamedLedger | null,
    begin: () => RequestHandle,
    refuse: (error: EvenkeelError) => void,
  ): RequestHandle {
    if (unknown(this.#knows) === null) return begin();
    // Another server may already have acknowledged the ledger, and only the registry's leader knows
    // for sure.
    let cancelled = false;
    let pending: RequestHandle = this.#ledgers.list((error, ledgers) => {
      if (cancelled) return;
      if (error !== null) {
        refuse(error);
        return;
      }
      const numbers = new Set(ledgers.map(({ ledger }) => ledger));
      const named = unknown((ledger) => numbers.has(ledger));
      if (named !== null) {
        refuse(noSuchLedger(named, ledgers));
        return;
      }
      try {
        pending = begin();
      } catch (error) {
        if (!(error instanceof EvenkeelError)) throw error;
        refuse(error);
      }
    });
    return {
      cancel: () => {
        cancelled = true;
        pending.cancel();
      },
    };
  }
}

/**
 * Returns the field and number of the first unknown ledger that an event names, or null. Ledger 0
 * is left to the state machine, which has statuses for it.
 */
export function unknownLedger(
  kind: CreateKind,
  records: Uint32Array,
  count: number,
  knows: KnowsLedger,
): NamedLedger | null {
  // The last ledger that was found. Most requests name only one.
  let known = 0;
  for (let event = 0; event < count; event += 1) {
    const ledger = records[event * RECORD_WORDS + LEDGER[kind]]!;
    if (ledger === known || ledger === 0) continue;
    if (!knows(ledger)) return { field: `${kind}[${event}].ledger`, ledger };
    known = ledger;
  }
  return null;
}

function noSuchLedger(
  { field, ledger }: NamedLedger,
  ledgers: readonly LedgerDefinition[],
): EvenkeelError {
  const names = ledgers
    .slice(0, LEDGERS_NAMED_MAX)
    .map((known) => `${known.ledger} (${known.currency})`);
  if (ledgers.length > names.length) names.push('more');
  const text = `${field}: there is no ledger ${ledger}; known are ${names.join(', ')}`;
  return codedError('unknown_ledger', text);
}
