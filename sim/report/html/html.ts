/** The content of a table cell: text, which will be escaped, or HTML that is already safe. */
export type TableCell = string | number | { readonly html: string };

/** On a phone, a table with more columns shows each row as a block of labelled values. */
const NARROW_COLUMNS_MAX = 3;

/**
 * Renders an HTML table. The first column and the columns whose indexes are in `text` are
 * left-aligned.
 */
export function table(
  caption: string,
  head: readonly string[],
  rows: readonly (readonly TableCell[])[],
  text: readonly number[] = [],
): string {
  const align = (i: number) => (text.includes(i) ? ' class="text"' : '');
  const stacks = head.length > NARROW_COLUMNS_MAX;
  const label = (i: number) =>
    stacks && i > 0 && head[i] ? ` data-label="${escaped(head[i])}"` : '';
  const heads = head.map((name, i) => `<th scope="col"${align(i)}>${escaped(name)}</th>`);
  const lines = rows.map((row) => {
    const cells = row.map((cell, i) => `<td${align(i)}${label(i)}>${htmlOf(cell)}</td>`);
    return `<tr>${cells.join('')}</tr>`;
  });
  const title = caption === '' ? '' : `<caption>${escaped(caption)}</caption>`;
  return `<div class="scroll${stacks ? ' stacks' : ''}"><table>${title}<thead><tr>${heads.join('')}</tr></thead><tbody>${lines.join('')}</tbody></table></div>`;
}

export function htmlOf(cell: TableCell): string {
  return typeof cell === 'object' ? cell.html : escaped(`${cell}`);
}

/** Returns a pass or fail badge, which differs in its word and symbol as well as in colour. */
export function passed(pass: boolean): TableCell {
  return {
    html: pass
      ? '<span class="ok nowrap">✓ pass</span>'
      : '<span class="wrong nowrap">✗ FAIL</span>',
  };
}

export function section(title: string, ...parts: readonly string[]): string {
  return `<section><h2>${escaped(title)}</h2>\n${parts.join('\n')}</section>`;
}

/**
 * Renders headline metrics as tiles. Each has a name, a value and a caption, all of them HTML, and
 * optionally the metric's JSON key, which tags the value as `data-field`.
 */
export function tiles(figures: readonly (readonly string[])[]): string {
  const html = figures.map(([name, value, about, field]) => {
    const tag = field === undefined ? '' : ` data-field="${field}"`;
    return `<div><dt>${name}</dt><dd${tag}>${value}</dd><dd class="about">${about}</dd></div>`;
  });
  return `<dl class="figures">${html.join('')}</dl>`;
}

/** Escapes text for HTML content or a double-quoted attribute. */
export function escaped(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;');
}
