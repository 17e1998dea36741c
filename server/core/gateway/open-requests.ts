import { invariant } from '../../../consensus/invariant.ts';
import { NO_WORDS } from '../../../ledger/words.ts';
import { EvenkeelError } from '../error.ts';
import type { RouterDone, SentRequest } from '../peers/router.ts';
import { renewed } from '../renewed.ts';
import type { RequestHandle } from './api.ts';

type Fail = (error: EvenkeelError) => void;

/**
 * The set of client requests that this server has not answered yet. If the server is cut off from
 * the cluster, all of them are failed at once, so that the clients try another server.
 */
export class OpenRequests {
  readonly #wake: () => void;
  #fails = new Set<Fail>();

  /** `wake` schedules an iteration of the server, which delivers what `send` has queued. */
  constructor(wake: () => void) {
    this.#wake = wake;
  }

  /** Registers a request by its failure callback, which must end the request and call `delete`. */
  add(fail: Fail): void {
    this.#fails.add(fail);
  }

  delete(fail: Fail): void {
    this.#fails.delete(fail);
  }

  /**
   * Replaces the set of open requests by a copy, because a long-lived set with high turnover makes
   * garbage collection expensive. Call it several times a second.
   */
  step(): void {
    this.#fails = renewed(this.#fails);
  }

  /**
   * Fails every open request with `outcome_unknown`: this server can't tell whether they took
   * effect, but another one may.
   */
  failAll(why: string): void {
    for (const fail of this.#fails) {
      fail(new EvenkeelError('outcome_unknown', why));
      invariant(!this.#fails.has(fail), 'a request stays open after it has failed');
    }
  }

  /**
   * Sends a request through `send`, and registers it until it ends. `done` gets the response, or
   * the error of `failAll`.
   */
  send(
    send: (answered: RouterDone) => SentRequest,
    done: (error: EvenkeelError | null, words: Uint32Array) => void,
  ): RequestHandle {
    const sent = send((_outcome, words) => {
      this.delete(fail);
      done(null, words);
    });
    const cancel = () => {
      this.delete(fail);
      sent.cancel();
    };
    const fail = (error: EvenkeelError) => {
      cancel();
      done(error, NO_WORDS);
    };
    this.add(fail);
    this.#wake();
    return { cancel };
  }
}
