import { exactTime, type Formatter } from '../text/format.ts';
import { idText } from '../text/u128.ts';
import { html, type Markup } from './html.ts';

export type Tone = 'good' | 'warn' | 'bad' | 'quiet';

/** Renders a view's main heading, which receives the keyboard focus when the view changes. */
export function heading(text: Markup, beside?: Markup): Markup {
  return html`<div class="heading"><h1 tabindex="-1">${text}</h1>${beside}</div>`;
}

export function section(title: string, ...content: Markup[]): Markup {
  return html`<section class="card" aria-label=${title}><h2>${title}</h2>${content}</section>`;
}

export function badge(tone: Tone, text: string): Markup {
  return html`<span class="badge ${tone}">${text}</span>`;
}

/**
 * Wraps user-supplied text in `<bdi>`, so that right-to-left text can't reorder what is next to it.
 * Returns null if it is empty.
 */
export function userText(text: string): Markup {
  return text === '' ? null : html`<bdi>${text}</bdi>`;
}

export function problem(text: string): Markup {
  return html`<p class="note bad" role="alert">${text}</p>`;
}

/** Renders label-value rows as a definition list. Rows whose value is null are left out. */
export function facts(rows: readonly (readonly [string, Markup])[]): Markup {
  const given = rows.filter(([, value]) => value !== null);
  return html`<dl class="facts">
    ${given.map(([name, value]) => html`<div key=${name}><dt>${name}</dt><dd>${value}</dd></div>`)}
  </dl>`;
}

export interface Tile {
  readonly name: string;
  readonly value: Markup;
  readonly about?: Markup;
  readonly tone?: Tone | undefined;
}

export function tiles(all: readonly Tile[]): Markup {
  return html`<dl class="tiles">
    ${all.map(
      ({ name, value, about, tone }) => html`<div key=${name} class=${tone}>
        <dt>${name}</dt><dd class="value">${value}</dd>
        ${about !== undefined && html`<dd class="about">${about}</dd>`}
      </div>`,
    )}
  </dl>`;
}

export function timeLabel(format: Formatter, ns: bigint): Markup {
  return html`<span title=${exactTime(ns)}>${format.moment(ns)}</span>`;
}

/**
 * Renders a link to an account or transfer. A long id is shortened in the middle, unless `isWhole`.
 */
export function idLink(kind: 'account' | 'transfer', id: bigint, isWhole = false): Markup {
  const text = idText(id);
  const shown = isWhole || text.length <= 20 ? text : `${text.slice(0, 8)}…${text.slice(-6)}`;
  return html`<a class="id" href="#/${kind}/${text}" title=${text}>${shown}</a>`;
}

/**
 * Returns a form event handler that navigates to `path` with the form's fields as the query, so
 * that the URL records the search.
 */
export function goTo(path: string): (event: Event) => void {
  return (event) => {
    event.preventDefault();
    const fields = [...new FormData(event.currentTarget as HTMLFormElement)];
    const query = new URLSearchParams(fields.map(([name, value]) => [name, value as string]));
    location.hash = `${path}?${query}`;
  };
}
