import { isBlocking } from '../../../ledger/block.ts';
import { RECORD_WORDS, RuleVersion } from '../../../ledger/layout.ts';
import { isNoted } from '../../../ledger/note.ts';
import { EvenkeelError } from '../error.ts';
import { RequestKind } from '../peers/messages.ts';
import type { RequestHandle } from './api.ts';
import type { ReadContext } from './context.ts';
import { WaitingRead } from './waiting-read.ts';

export interface Releases {
  /** True if this server can tell by itself that all servers know these rules. */
  doAllKnow(ruleVersion: number): boolean;
  /** Gives a server that has said that it does not know these rules. */
  serverBefore(ruleVersion: number): number | undefined;
}

const NO_WORDS = new Uint32Array(0);

/**
 * Begins requests that need RuleVersion.notes, or `keptNotes`, only once all servers know those rules. A
 * unit that has not adopted the former by then does so before it proposes such a request (unit/leader.ts).
 */
export class NoteRules {
  readonly #context: ReadContext;
  readonly #releases: Releases;
  readonly #version: number;
  #areKnown = false;

  constructor(context: ReadContext, releases: Releases, version: number = RuleVersion.notes) {
    this.#version = version;
    this.#context = context;
    this.#releases = releases;
  }

  get areKnown(): boolean {
    this.#areKnown ||= this.#releases.doAllKnow(this.#version);
    return this.#areKnown;
  }

  /**
   * Calls `begin`, or later `refuse`. The refusal names `field`, and says that `what` (a plural) need
   * a newer release.
   */
  beginIfAdopted(
    field: string,
    what: string,
    begin: () => RequestHandle,
    refuse: (error: EvenkeelError) => void,
  ): RequestHandle {
    if (this.areKnown) return begin();
    const waiting = new WaitingRead(this.#context, () => 'the cluster version', refuse);
    const tooOld = (why: string) => {
      const text = `release_too_old: ${field}: ${what} need cluster version ${this.#version} on all servers, but ${why}`;
      waiting.cancel();
      refuse(new EvenkeelError('release_too_old', text, { nothingDone: true }));
    };
    const older = this.#releases.serverBefore(this.#version);
    if (older !== undefined) {
      waiting.afterPause(() => tooOld(`server ${older} is of an older release; upgrade it first`));
      return waiting;
    }
    // A server is silent. Any unit that has adopted the rules proves that it knows them.
    const units = this.#context.units();
    let [unanswered, begun]: [number, RequestHandle] = [units.length, waiting];
    const answered = (_outcome: number, [ruleVersion]: Uint32Array) => {
      unanswered -= 1;
      if (ruleVersion! >= this.#version) {
        this.#areKnown = true;
        waiting.cancel();
        try {
          begun = begin();
        } catch (error) {
          if (!(error instanceof EvenkeelError)) throw error;
          refuse(error);
        }
      } else if (unanswered === 0) {
        tooOld('a server does not answer and may be older; start it, or remove it');
      }
    };
    for (const unit of units) {
      waiting.keep(this.#context.router.request(unit, RequestKind.rules, NO_WORDS, answered));
    }
    return { cancel: () => begun.cancel() };
  }
}

/** Names the first transfer of a request that needs these rules, for `beginIfAdopted`. */
export function needOf(
  records: Uint32Array,
  count: number,
): { field: string; what: string } | null {
  for (let i = 0, at = 0; i < count; i += 1, at += RECORD_WORDS) {
    if (isBlocking(records, at)) return { field: `transfers[${i}].flags`, what: 'blocks' };
    if (isNoted(records, at)) return { field: `transfers[${i}].note`, what: 'notes' };
  }
  return null;
}
