import { RELAY, type RelayCall } from './calls.ts';
import { EvenkeelClient } from './client.ts';
import { decodeEvents } from './decode-events.ts';
import type { ClientOptions } from './options.ts';
import type { EventBatch, WatchOptions } from './read-types.ts';
import type { NewTransfer, TransferResult } from './types.ts';
import { encodeWatch } from './watch.ts';

/** A dummy address. The base class needs one, but a relayed client never connects. */
const NO_SERVER = ['relay.invalid:1'];

/**
 * A client for code that runs inside a server. It passes each request once to a function instead of
 * the network. Retries, timeouts and flow control are left to the server's own caller.
 */
export class RelayedClient extends EvenkeelClient {
  readonly #relay: RelayCall;

  /**
   * `relay` runs each request. For `Ledger/WatchEvents` it must return the stream's first message.
   */
  constructor(relay: RelayCall) {
    super({ addresses: NO_SERVER, [RELAY]: relay } as ClientOptions);
    this.#relay = relay;
  }

  override async transfer(transfer: NewTransfer, options = {}): Promise<TransferResult> {
    return (await this.createTransfers([transfer], options))[0]!;
  }

  override async *watch(options: WatchOptions) {
    for await (const { events } of this.watchBatches(options)) yield* events;
  }

  override async *watchBatches(options: WatchOptions): AsyncGenerator<EventBatch, void, undefined> {
    for (let from = options; ;) {
      const batch = decodeEvents(await this.#relay('Ledger/WatchEvents', encodeWatch(from, true)));
      const last = batch.events.at(-1);
      if (last !== undefined) from = { ...from, cursor: last.cursor };
      yield { ...batch, isResumed: false } as EventBatch;
    }
  }
}
