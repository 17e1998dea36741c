/**
 * Maximum violations recorded per list. One is enough to fail, and a broken run may produce one for
 * every log entry.
 */
const WRONG_MAX = 100;

/** Appends the description of a violation to `list`, unless the list is full. */
export function addProblem(list: string[], text: string): void {
  if (list.length < WRONG_MAX) list.push(text);
}
