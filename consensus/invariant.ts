/**
 * Thrown when Raft or the server reaches a state that its design rules out. The message states what
 * broke. It must not be caught in order to continue: the process stops.
 */
export class InvariantError extends Error {
  override readonly name = 'InvariantError';
}

/**
 * Throws an `InvariantError` unless the condition holds. Hot paths write the `if` themselves, to
 * avoid building the text.
 */
export function invariant(condition: boolean, text: string): asserts condition {
  if (!condition) throw new InvariantError(text);
}

/**
 * Throws an `InvariantError` unless the value is a non-negative safe integer, as terms, indexes and
 * counts must be.
 */
export function assertNatural(value: number, name: string): void {
  if (!Number.isSafeInteger(value) || value < 0)
    throw new InvariantError(`${name} is not a natural number: ${value}`);
}
