import { invariant } from '../../../consensus/invariant.ts';
import { EvenkeelError } from '../error.ts';
import type { RouterDone, SentRequest } from '../peers/router.ts';
import { renewed } from '../renewed.ts';
import { NO_WORDS, type RequestHandle } from './api.ts';

type Fail = (error: EvenkeelError) => void;

/**
 * Everything that clients have asked this server, and that it has not answered yet. All of it ends
 * at once when this server is cut off, so that the clients ask another one.
 */
export class OpenRequests {
  #fails = new Set<Fail>();

  /** `fail` must end its request, and take itself out. */
  add(fail: Fail): void {
    this.#fails.add(fail);
  }

  delete(fail: Fail): void {
    this.#fails.delete(fail);
  }

  /** Call this several times a second. */
  step(): void {
    this.#fails = renewed(this.#fails);
  }

  /** Nobody here knows whether the requests were done, but another server may. */
  failAll(why: string): void {
    for (const fail of this.#fails) {
      fail(new EvenkeelError('outcome_unknown', why));
      invariant(!this.#fails.has(fail), 'a request stays open after it has failed');
    }
  }

  /** Adds a request that `send` hands to the router. `done` gets the answer, or an error. */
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
    return { cancel };
  }
}
