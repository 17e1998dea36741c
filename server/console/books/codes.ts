import { h } from 'preact';
import { html, type Markup } from '../parts/html.ts';
import { useLoaded } from '../parts/loaded.ts';
import type { Session } from '../parts/session.ts';
import { userText } from '../parts/widgets.ts';

interface Props {
  readonly session: Session;
  readonly ledger: number;
  readonly code: number;
}

/**
 * Renders an account code at once, and adds its name from the chart of accounts when that has
 * loaded.
 */
export function namedCode(session: Session, ledger: number, code: number): Markup {
  return h(NamedCode, { key: `${ledger} ${code}`, session, ledger, code });
}

export function codeWithName(code: number, name: string): Markup {
  return name === '' ? code : html`<span class="words">${code} ${userText(name)}</span>`;
}

function NamedCode({ session, ledger, code }: Props): Markup {
  const { value } = useLoaded((signal) => session.charts.of(ledger, signal));
  return codeWithName(code, value?.get(code)?.name ?? '');
}
