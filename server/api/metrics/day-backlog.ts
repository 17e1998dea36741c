import { Bank, type InstitutionInfo } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { ALL_RIGHTS, type Rights } from '../../core/access/rights.ts';
import type { LogLine } from '../../core/log-line.ts';
import { pathOf } from '../../system/net/server-calls.ts';
import { Caller, type CallerDeps } from '../access/caller.ts';
import { ruleOf } from '../access/rules.ts';
import { readAs, readInstitutions } from '../services/read-all.ts';
import type { ServicesHandle } from '../services/register.ts';
import { BACKLOG_READ_MS } from './limits.ts';

const LIST = Bank.method.listInstitutions;

type DaysBehind = Pick<
  InstitutionInfo,
  'ledger' | 'overdueDays' | 'unworkedDays' | 'refusedBookings'
>;

export interface BacklogReport {
  readonly institutions: readonly DaysBehind[];
  /**
   * Ledgers whose stored bank settings and closed days can't be read, so that their backlog of
   * business days is unknown.
   */
  readonly unreadableLedgers: readonly number[];
}

/** A caller with all rights, as which the server calls its own service Bank. */
class InternalCaller extends Caller {
  constructor(deps: CallerDeps, id: number) {
    const conn = { address: 'metrics', isLoopback: true, isEncrypted: true };
    super(deps, { ...conn, proof: () => ({ kind: 'server', id }) }, ruleOf(pathOf(LIST)));
  }

  override rights(): Rights {
    return ALL_RIGHTS;
  }
}

/**
 * Reads how many business days each institution has not closed or processed, for the metrics. It
 * reads the ledger, so it works when the end-of-day runner is down.
 */
export class DayBacklog {
  readonly #caller: Caller;
  readonly #services: Pick<ServicesHandle, 'handlerOf'>;
  readonly #log: LogLine;
  #latest: BacklogReport | null = null;
  #dueMs = 0;

  constructor(access: CallerDeps, self: number, services: ServicesHandle, log: LogLine) {
    this.#caller = new InternalCaller(access, self);
    this.#services = services;
    this.#log = log;
  }

  /**
   * Returns the last result, or null before the first, and starts a background refresh if one is
   * due. A scrape never waits.
   */
  poll(): BacklogReport | null {
    if (performance.now() >= this.#dueMs) {
      this.#dueMs = performance.now() + BACKLOG_READ_MS;
      this.#read(AbortSignal.timeout(BACKLOG_READ_MS)).catch((error: Error) =>
        this.#log('warn', `the metrics of days are out of date: ${error.message}`),
      );
    }
    return this.#latest;
  }

  async #read(signal: AbortSignal): Promise<void> {
    this.#latest = await readInstitutions(readAs(this.#caller, this.#services.handlerOf, signal));
  }
}
