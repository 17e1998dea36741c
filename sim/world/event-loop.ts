import type { CpuCores } from './cores.ts';

export interface EventLoopOptions<Input> {
  readonly cores: CpuCores;
  /** Label of this thread's events in the run hash, which fingerprints a simulation. */
  readonly label: number;
  /** Maximum number of inputs that one round of the loop handles. */
  readonly batchMax: number;
  /** Handles a batch of inputs, and returns the CPU time that they cost, in µs. */
  round(inputs: readonly Input[]): number;
  /** Called when a round's CPU time has elapsed, so that its outputs may be released. */
  roundEnded(): void;
}

/**
 * A simulated thread's event loop. It is busy for the CPU time of each round, and handles the
 * inputs that arrive meanwhile together in the next one. Batches thus grow with the load.
 */
export class EventLoop<Input> {
  readonly #options: EventLoopOptions<Input>;
  #inputs: Input[] = [];
  /**
   * State of the thread. `asked` is waiting for a core. `ended` has finished a round while paused,
   * and hasn't released its outputs yet.
   */
  #state: 'idle' | 'asked' | 'busy' | 'ended' = 'idle';
  #held = false;
  #stopped = false;

  constructor(options: EventLoopOptions<Input>) {
    this.#options = options;
  }

  get isIdle(): boolean {
    return this.#state === 'idle' && this.#inputs.length === 0;
  }

  push(input: Input): void {
    this.#inputs.push(input);
    this.#schedule();
  }

  /** Pauses the thread until `release`. */
  hold(): void {
    this.#held = true;
  }

  release(): void {
    this.#held = false;
    if (this.#state === 'ended') this.#end();
    else this.#schedule();
  }

  /** Stops the thread for good, and drops its queued inputs. */
  stop(): void {
    this.#stopped = true;
    this.#inputs = [];
  }

  #schedule(): void {
    if (this.#state !== 'idle' || this.#held || this.#inputs.length === 0) return;
    this.#state = 'asked';
    const { cores, label } = this.#options;
    cores.run(
      label,
      () => this.#begin(),
      () => {
        if (this.#held) this.#state = 'ended';
        else this.#end();
      },
    );
  }

  #begin(): number {
    this.#state = 'busy';
    if (this.#stopped || this.#held) return 0;
    return this.#options.round(this.#inputs.splice(0, this.#options.batchMax));
  }

  #end(): void {
    this.#state = 'idle';
    if (this.#stopped) return;
    this.#options.roundEnded();
    this.#schedule();
  }
}
