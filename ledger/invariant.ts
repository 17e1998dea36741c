/**
 * A failed assertion: the state machine's state is inconsistent, or an entry contradicts it. The
 * process must stop.
 */
export class InvariantError extends Error {
  override readonly name = 'InvariantError';
}

/** Throws an InvariantError with the message `broken` unless `holds`. */
export function invariant(holds: boolean, broken: string): asserts holds {
  if (!holds) throw new InvariantError(broken);
}
