import { Institution, TransferCode, workDays } from '../../bank/index.ts';
import { type ClientOptions, EvenkeelClient, type Ledger } from '../../client/index.ts';

/**
 * A phase of the end-of-day job: taking the closing snapshot (`cut`), reading accounts, charging
 * interest, or collecting instalments.
 */
export type JobPhase = 'cut' | 'reading' | 'charging' | 'collecting';
type OnRequest = (
  phase: JobPhase,
  about?: { unit?: number | undefined; accountId?: bigint; answer?: Promise<unknown> },
) => void;

/**
 * A client that calls `onRequest` just after it has sent a request of the end-of-day job, with the
 * phase and the unit or account concerned. Faults are injected from that hook.
 */
class RunnerClient extends EvenkeelClient {
  onRequest: OnRequest = () => {};

  override trialBalance(...args: Parameters<EvenkeelClient['trialBalance']>) {
    const answer = super.trialBalance(...args);
    this.onRequest('cut');
    return answer;
  }

  override accountPage(...args: Parameters<EvenkeelClient['accountPage']>) {
    const answer = super.accountPage(...args);
    if (args[0]?.code !== undefined) this.onRequest('reading', { unit: args[0].unit });
    return answer;
  }

  override transfer(...args: Parameters<EvenkeelClient['transfer']>) {
    const answer = super.transfer(...args);
    const [{ code, debitAccountId }] = args;
    if (code === TransferCode.charge) this.onRequest('charging', { accountId: debitAccountId });
    return answer;
  }

  override createTransfers(...args: Parameters<EvenkeelClient['createTransfers']>) {
    const answer = super.createTransfers(...args);
    const payment = args[0].find(({ code }) => code === TransferCode.payment);
    if (payment !== undefined)
      this.onRequest('collecting', { accountId: payment.debitAccountId, answer });
    return answer;
  }
}

/**
 * An end-of-day runner whose crash can be simulated: like a killed process, it loses its
 * connections with requests in flight, and all its cached state.
 */
export class DemoRunner {
  onRequest: OnRequest = () => {};
  /** If true, the runner is killed just after it has sent its next instalment collection. */
  diesNext = false;
  deaths = 0;
  readonly #options: ClientOptions;
  readonly #ledger: Ledger;
  #client: RunnerClient | null = null;
  #institution: Promise<Institution> | null = null;

  constructor(options: ClientOptions, ledger: Ledger) {
    this.#options = options;
    this.#ledger = ledger;
  }

  get client(): EvenkeelClient {
    this.#client ??= this.#connect();
    return this.#client;
  }

  institution(): Promise<Institution> {
    this.#institution ??= Institution.load(this.client, this.#ledger);
    return this.#institution;
  }

  /**
   * Does all outstanding end-of-day work, and starts over if the runner is killed meanwhile. That
   * happens at most once a day, which bounds the retries.
   */
  async work(): Promise<void> {
    const { deaths } = this;
    try {
      await Array.fromAsync(workDays(await this.institution()));
    } catch (error) {
      if (this.deaths === deaths) throw error;
      await this.work();
    }
  }

  close(): void {
    this.#client?.close();
    this.#client = null;
    this.#institution = null;
  }

  #connect(): RunnerClient {
    const client = new RunnerClient(this.#options);
    client.onRequest = (phase, about) => {
      this.onRequest(phase, about);
      if (phase !== 'collecting' || !this.diesNext) return;
      this.diesNext = false;
      const die = () => {
        this.deaths += 1;
        this.close();
      };
      // Every other time, wait for the response and drop it: the collection is booked, but the
      // runner never learns that.
      if (this.deaths % 2 === 0) about!.answer!.then(die, die);
      else setImmediate(die);
    };
    return client;
  }
}
