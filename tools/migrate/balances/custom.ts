import { CellError, type Readings } from './cells.ts';

/**
 * How the old core writes its amounts, or its dates. Unless an option says so it is learnt from the
 * cells: each rules out the ways in which it has no meaning. Nothing is ever guessed.
 */
export class Custom<Way extends string> {
  #ways: readonly Way[];
  /** Names the option or the cell that has last ruled out a way. */
  #source: string;
  readonly #option: string;

  constructor(option: string, all: readonly Way[], given: Way | undefined) {
    this.#option = option;
    this.#ways = given === undefined ? all : [given];
    this.#source = `${option} ${given}`;
  }

  /** Learns from a cell, which `where` names. Throws if it doesn't fit what is known. */
  learn(readings: Readings<Way, unknown>, where: () => string): void {
    if (this.#ways.every((way) => way in readings)) return;
    const left = this.#ways.filter((way) => way in readings);
    if (left.length === 0) throw new CellError(`it is not written as ${this.#source} says`);
    this.#ways = left;
    this.#source = where();
  }

  /** Gives the meaning of a cell that was learnt from, or undefined while it may have several. */
  meaning<Value>(readings: Readings<Way, Value>, isSame: (a: Value, b: Value) => boolean) {
    const values = this.#ways.map((way): Value => readings[way]!);
    return values.every((value) => isSame(value, values[0]!)) ? values[0] : undefined;
  }

  /** Says how to settle what the cells have left open. */
  get question(): string {
    return `it has more than one meaning: give ${this.#option} ${this.#ways.join(' or ')}`;
  }
}
