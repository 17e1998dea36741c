import { escaped } from './html.ts';

/** The CSS that all HTML reports share, for light mode, dark mode and print. */
const STYLE = `
:root { color-scheme: light dark; --ink: #1b2631; --quiet: #55626f; --line: #d3dae1; --paper: #fff; --panel: #f4f6f8; --ok: #12683a; --wrong: #a8201a; --line-a: #00609c; --line-b: #b3261e }
@media screen and (prefers-color-scheme: dark) {
  :root { --ink: #dde4ea; --quiet: #9fadb9; --line: #33404c; --paper: #14191f; --panel: #1c232b; --ok: #6fcf97; --wrong: #ff8a80; --line-a: #5db3f0; --line-b: #ff8a80 }
}
body { font: 15px/1.5 system-ui, sans-serif; max-width: 68rem; margin: 2rem auto; padding: 0 1rem; color: var(--ink); background: var(--paper) }
h1 { font-size: 1.6rem; line-height: 1.2; margin: .2rem 0 } h2 { font-size: 1.15rem; margin: 2.2rem 0 .3rem } h3 { font-size: 1rem; margin: 1.4rem 0 .2rem }
p { margin: .4rem 0; max-width: 46rem }
table { border-collapse: collapse; margin: .6rem 0 1rem; width: 100% }
caption { text-align: left; color: var(--quiet); padding: 0 0 .3rem }
th, td { text-align: right; vertical-align: top; padding: .2rem .6rem; border-bottom: 1px solid var(--line); font-variant-numeric: tabular-nums }
th { font-weight: 600 } thead th { border-bottom: 2px solid var(--line); vertical-align: bottom }
th:first-child, td:first-child, .text { text-align: left }
.ok { color: var(--ok); font-weight: 600 } .wrong { color: var(--wrong); font-weight: 600 }
.quiet { color: var(--quiet) } code { font-size: .87em; overflow-wrap: anywhere }
svg { display: block; width: 100%; height: auto } svg text { font: 11px system-ui, sans-serif; fill: var(--quiet) }
header { border-top: 4px solid var(--ink); padding-top: .6rem }
.brand { font-size: .85rem; letter-spacing: .04em; text-transform: uppercase; color: var(--quiet); margin: 0 }
.verdict { display: inline-block; border: 2px solid; border-radius: 4px; padding: .25rem .8rem; margin: .5rem 0; font-size: 1.05rem }
blockquote { margin: .6rem 0; padding: .1rem 0 .1rem .9rem; border-left: 3px solid var(--line); font-size: 1.05rem; max-width: 46rem }
.facts { display: grid; grid-template-columns: repeat(auto-fill, minmax(13rem, 1fr)); gap: .1rem 1.2rem; margin: .8rem 0; font-size: .9rem }
.facts div { display: flex; gap: .5rem; align-items: baseline; min-width: 0 } .facts .wide { grid-column: span 2 }
.facts dt { color: var(--quiet); white-space: nowrap } .facts dd { margin: 0; overflow-wrap: anywhere }
.figures { display: grid; grid-template-columns: repeat(auto-fill, minmax(10.4rem, 1fr)); gap: .6rem; margin: 1rem 0 }
.figures div { background: var(--panel); border: 1px solid var(--line); border-radius: 4px; padding: .5rem .7rem; break-inside: avoid }
.figures dt { color: var(--quiet); font-size: .85rem } .figures dd { margin: 0; font-size: 1.25rem; font-weight: 600; font-variant-numeric: tabular-nums }
.figures dd.about { font-size: .78rem; font-weight: 400; color: var(--quiet); line-height: 1.35 }
figure { margin: .6rem 0 1.4rem } figcaption { color: var(--quiet); font-size: .9rem; max-width: 46rem }
.scroll { overflow-x: auto } .columns { columns: 2 22rem; column-gap: 2.5rem } .columns table { break-inside: avoid }
pre { background: var(--panel); border: 1px solid var(--line); border-radius: 4px; padding: .7rem .9rem; white-space: pre-wrap; overflow-wrap: anywhere; margin: .4rem 0 }
.nowrap, td:not(:first-child, .text) { white-space: nowrap } sup a { color: inherit; text-decoration: none } ol.notes { color: var(--quiet); font-size: .85rem; padding-left: 1.4rem; margin-top: 0 }
details summary { cursor: pointer; color: var(--quiet) }
footer { border-top: 1px solid var(--line); margin-top: 2.5rem; padding-top: .6rem; color: var(--quiet); font-size: .85rem }
svg .panel { fill: var(--ink); font-weight: 600 } svg .grid { stroke: var(--line); stroke-width: 1 }
@media screen and (max-width: 40rem) {
  body { margin-top: 1rem } th, td { padding: .2rem .4rem } td:first-child, td.text { overflow-wrap: anywhere }
  .facts { grid-template-columns: 1fr } .facts .wide { grid-column: auto } .figures { grid-template-columns: 1fr 1fr }
  .stacks table, .stacks caption, .stacks tbody { display: block } .stacks thead, .stacks td:empty { display: none }
  .stacks tr { display: flex; flex-wrap: wrap; gap: 0 1rem; padding: .4rem 0; border-bottom: 1px solid var(--line) }
  .stacks tr td { padding: 0; border: 0; text-align: left; white-space: normal; overflow-wrap: anywhere } .stacks td:first-child { width: 100%; font-weight: 600 }
  .stacks td[data-label]::before { content: attr(data-label) ': '; color: var(--quiet) }
}
@media print {
  @page { size: A4; margin: 14mm } a { color: inherit }
  details::details-content { content-visibility: visible; block-size: auto } .scroll { overflow: visible }
  body { margin: 0; max-width: none; font-size: 10.5pt } table { font-size: 8.5pt } th, td { padding: .12rem .4rem } h2, h3, thead { break-after: avoid } tr, svg, figure { break-inside: avoid }
  * { print-color-adjust: exact; -webkit-print-color-adjust: exact }
}`;

export interface HtmlPage {
  readonly title: string;
  /** CSS of this page, added to the shared style sheet. */
  readonly style: string;
  readonly body: string;
  /** Optional inline JavaScript. The page must be complete without it. */
  readonly script?: string;
}

/**
 * Renders a self-contained HTML document, whose content security policy forbids loading anything.
 */
export function documentOf({ title, style, body, script }: HtmlPage): string {
  const scripts = script === undefined ? '' : `<script>${script}</script>\n`;
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'">
<title>${escaped(title)}</title><style>${STYLE}${style}</style></head><body>
${body}
${scripts}</body></html>
`;
}
