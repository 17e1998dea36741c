import { useEffect, useState } from 'preact/hooks';
import { html, type Markup } from './html.ts';

export interface LoadState<Value> {
  /**
   * The loaded value. Undefined before the first load and after an error. The previous value stays
   * during a reload, so that the layout doesn't jump.
   */
  readonly value: Value | undefined;
  readonly error: Error | null;
  readonly isLoading: boolean;
  readonly reload: () => void;
}

/**
 * A hook that runs `load` on mount and whenever one of `inputs` changes, aborting any load in
 * progress.
 */
export function useLoaded<Value>(
  load: (signal: AbortSignal) => Promise<Value>,
  inputs: readonly unknown[] = [],
): LoadState<Value> {
  const [round, setRound] = useState(0);
  const [state, setState] = useState<Omit<LoadState<Value>, 'reload'>>({
    value: undefined,
    error: null,
    isLoading: true,
  });
  useEffect(() => {
    const leaving = new AbortController();
    const end = (value: Value | undefined, error: Error | null) => {
      if (!leaving.signal.aborted) setState({ value, error, isLoading: false });
    };
    setState(({ value }) => ({ value, error: null, isLoading: true }));
    load(leaving.signal).then(
      (value) => end(value, null),
      (error: Error) => end(undefined, error),
    );
    return () => leaving.abort();
  }, [round, ...inputs]);
  return { ...state, reload: () => setRound(round + 1) };
}

/**
 * Renders a load's state: "Loading…", the value, or the error with a retry button. A RangeError
 * means bad user input, so it gets no button.
 */
export function showLoaded<Value>(
  loaded: LoadState<Value>,
  show: (value: Value) => Markup,
): Markup {
  const { value, error, isLoading, reload } = loaded;
  if (error !== null) {
    const retry = html`<button type="button" onClick=${reload}>Try again</button>`;
    return html`<p class="note bad" role="alert">
      ${error.message} ${!(error instanceof RangeError) && retry}
    </p>`;
  }
  if (value === undefined) return html`<p class="quiet" role="status">Loading…</p>`;
  return html`<div class="stack" aria-busy=${isLoading}>${show(value)}</div>`;
}
