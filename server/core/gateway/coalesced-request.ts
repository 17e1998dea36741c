import { invariant } from '../../../consensus/invariant.ts';
import { RECORD_WORDS, RESULT_WORDS, ResultWord } from '../../../ledger/layout.ts';
import { isNoted } from '../../../ledger/note.ts';
import { creditHome } from '../../../ledger/spread.ts';
import { InternalStatus, needsRetry, TransferStatus } from '../../../ledger/status.ts';
import { copyWords, NO_WORDS } from '../../../ledger/words.ts';
import { ReplyOutcome, RequestKind } from '../peers/messages.ts';
import type { EarlyResults, GatewayDone, RequestHandle } from './api.ts';
import { mayBePremature } from './booked-everywhere.ts';
import type { GatewayContext } from './context.ts';
import { diskFull, EventRequest } from './event-request.ts';
import { pickTransfers } from './noted-records.ts';
import { SubBatchPacker } from './sub-batch-packer.ts';

/**
 * Books independent single transfers that were combined into one request, share the debit account's
 * unit, and credit several units. They go to the debit unit in one message, and its leader reports
 * each result as soon as it has it, so no transfer waits for another's credit unit. Transfers that
 * need a retry continue in one ordinary request for each credit unit.
 */
export class CoalescedRequest implements RequestHandle {
  readonly #context: GatewayContext;
  readonly #records: Uint32Array;
  readonly #packer: SubBatchPacker;
  readonly #results: Uint32Array;
  readonly #progress: EarlyResults;
  readonly #done: GatewayDone;
  readonly #sent = new Set<RequestHandle>();
  /**
   * Indexes of the transfers whose result the debit unit has yet to report, in response to the
   * initial message with the whole batch.
   */
  #awaited: number[] = [];
  /** Number of transfers that have not been reported to the caller yet. At 0 the request ends. */
  #unsettled: number;

  constructor(
    context: GatewayContext,
    records: Uint32Array,
    count: number,
    progress: EarlyResults,
    done: GatewayDone,
  ) {
    this.#context = context;
    this.#records = records;
    this.#packer = new SubBatchPacker(context.slab, 'transfers', records, count);
    this.#results = context.slab.take(count * RESULT_WORDS);
    this.#progress = progress;
    this.#done = done;
    this.#unsettled = count;
    for (let event = 0; event < count; event += 1) this.#awaited.push(event);
  }

  start(unit: number): this {
    invariant(this.#awaited.length > 1, 'a single transfer has several credit units');
    const answered = (outcome: number, results: Uint32Array): void => {
      if (outcome === ReplyOutcome.diskFull) this.#done(diskFull(unit, sent.mayBeDone), NO_WORDS);
      else if (outcome === ReplyOutcome.unknown) this.#sendByCreditUnit(this.#awaited);
      else this.#takeResults(results);
    };
    const words = this.#packer.pack(this.#awaited);
    const sent = this.#context.router.request(unit, RequestKind.bundle, words, answered, true);
    this.#sent.add(sent);
    return this;
  }

  cancel(): void {
    for (const sent of this.#sent) sent.cancel();
  }

  #takeResults(results: Uint32Array): void {
    const [awaited, ended, undecided]: [number[], number[], number[]] = [[], [], []];
    for (const event of this.#awaited) {
      const at = event * RESULT_WORDS;
      const status = results[at + ResultWord.status]!;
      // A duplicate's remittance information must be compared with the stored one, which
      // `EventRequest` does.
      const isRepeatedNote =
        status === TransferStatus.exists && isNoted(this.#records, event * RECORD_WORDS);
      if (status === InternalStatus.crossing_opened) awaited.push(event);
      else if (needsRetry(status) || isRepeatedNote || mayBePremature(results, at))
        undecided.push(event);
      else {
        copyWords(results, at, this.#results, at, RESULT_WORDS);
        ended.push(event);
      }
    }
    this.#awaited = awaited;
    if (undecided.length > 0) this.#sendByCreditUnit(undecided);
    if (ended.length > 0) this.#end(ended);
  }

  #sendByCreditUnit(all: readonly number[]): void {
    const [context, records] = [this.#context, this.#records];
    const farUnitOf = (event: number): number =>
      context.unitOf(records, creditHome(records, event * RECORD_WORDS));
    for (const events of Map.groupBy(all, farUnitOf).values()) {
      const answered: GatewayDone = (error, results) => {
        this.#sent.delete(request);
        // After an error the transfers keep status 0. The caller then resends each alone, so that
        // each fails alone.
        for (const [i, event] of error === null ? events.entries() : [])
          copyWords(results, i * RESULT_WORDS, this.#results, event * RESULT_WORDS, RESULT_WORDS);
        this.#end(events);
      };
      const picked = pickTransfers(records, this.#packer.notes, events, context.slab);
      const request = new EventRequest(
        context,
        'transfers',
        picked,
        events.length,
        false,
        answered,
      );
      this.#sent.add(request);
      request.start(true);
    }
  }

  #end(events: readonly number[]): void {
    this.#unsettled -= events.length;
    invariant(this.#unsettled >= 0, 'a coalesced transfer ends twice');
    if (this.#unsettled > 0) this.#progress(events, this.#results);
    else this.#done(null, this.#results);
  }
}
