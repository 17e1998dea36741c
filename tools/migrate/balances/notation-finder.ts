import { type ByNotation, CellError } from './cells.ts';

/**
 * Infers the notation of a file's amounts or dates by elimination, unless an option specifies it:
 * each cell rules out the notations in which it is invalid. It never guesses.
 */
export class NotationFinder<Notation extends string> {
  #notations: readonly Notation[];
  /** The option or cell that last ruled out a notation, for error messages. */
  #source: string;
  readonly #option: string;

  constructor(option: string, all: readonly Notation[], given: Notation | undefined) {
    this.#option = option;
    this.#notations = given === undefined ? all : [given];
    this.#source = `${option} ${given}`;
  }

  /**
   * Rules out the notations in which a cell is invalid. Throws `CellError` if none would remain.
   * `where` describes the cell for later error messages.
   */
  learn(readings: ByNotation<Notation, unknown>, where: () => string): void {
    if (this.#notations.every((way) => way in readings)) return;
    const left = this.#notations.filter((way) => way in readings);
    if (left.length === 0) throw new CellError(`its format conflicts with ${this.#source}`);
    this.#notations = left;
    this.#source = where();
  }

  /**
   * Returns the value of a cell that was passed to `learn`, or undefined while the remaining
   * notations disagree on it.
   */
  meaning<Value>(readings: ByNotation<Notation, Value>, isSame: (a: Value, b: Value) => boolean) {
    const values = this.#notations.map((way): Value => readings[way]!);
    return values.every((value) => isSame(value, values[0]!)) ? values[0] : undefined;
  }

  /** An error text that says which option would resolve the remaining ambiguity. */
  get advice(): string {
    return `it has more than one meaning: give ${this.#option} ${this.#notations.join(' or ')}`;
  }
}
