const stopsOf = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Calls `stop` when the signal is aborted, or in a microtask if it already is. Returns a function
 * that unregisters `stop`.
 *
 * All callbacks of a signal share one listener. Node scans all listeners to add or remove one,
 * which takes longer than the requests if thousands are in flight, and warns of more than 10.
 */
export function onAbort(signal: AbortSignal, stop: () => void): () => void {
  if (signal.aborted) {
    queueMicrotask(stop);
    return () => {};
  }
  const stops = stopsOf.get(signal) ?? new Set();
  if (stops.size === 0) {
    stopsOf.set(signal, stops);
    signal.addEventListener('abort', stopAll);
  }
  stops.add(stop);
  return () => {
    stops.delete(stop);
    if (stops.size === 0) signal.removeEventListener('abort', stopAll);
  };
}

function stopAll(this: AbortSignal): void {
  for (const stop of stopsOf.get(this) ?? []) stop();
}
