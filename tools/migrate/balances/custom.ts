import { CellError, type Readings } from './cells.ts';

/**
 * Infers the notation of a file's amounts or dates by elimination, unless an option specifies it:
 * each cell rules out the notations in which it is invalid. It never guesses.
 */
export class Custom<Way extends string> {
  #ways: readonly Way[];
  /** The option or cell that last ruled out a notation, for error messages. */
  #source: string;
  readonly #option: string;

  constructor(option: string, all: readonly Way[], given: Way | undefined) {
    this.#option = option;
    this.#ways = given === undefined ? all : [given];
    this.#source = `${option} ${given}`;
  }

  /**
   * Rules out the notations in which a cell is invalid. Throws `CellError` if none would remain.
   * `where` describes the cell for later error messages.
   */
  learn(readings: Readings<Way, unknown>, where: () => string): void {
    if (this.#ways.every((way) => way in readings)) return;
    const left = this.#ways.filter((way) => way in readings);
    if (left.length === 0) throw new CellError(`it is not written as ${this.#source} says`);
    this.#ways = left;
    this.#source = where();
  }

  /**
   * Returns the value of a cell that was passed to `learn`, or undefined while the remaining
   * notations disagree on it.
   */
  meaning<Value>(readings: Readings<Way, Value>, isSame: (a: Value, b: Value) => boolean) {
    const values = this.#ways.map((way): Value => readings[way]!);
    return values.every((value) => isSame(value, values[0]!)) ? values[0] : undefined;
  }

  /** An error text that says which option would resolve the remaining ambiguity. */
  get question(): string {
    return `it has more than one meaning: give ${this.#option} ${this.#ways.join(' or ')}`;
  }
}
