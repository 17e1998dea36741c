/**
 * Returns the visible text of each element of an HTML report that has a `data-field`, by that key.
 */
export function pageFields(page: string): Map<string, string> {
  const fields = new Map<string, string>();
  for (const [, name, text] of page.matchAll(/<\w+ data-field="([^"]+)">([^<]*)</g)) {
    if (fields.has(name!)) throw new Error(`${name} stands twice on the page`);
    fields.set(name!, text!);
  }
  return fields;
}

/** Parses a formatted value: `1,234.5 ms` is 1234.5, `99.5 %` is 0.995, and `never` is null. */
export function parseFigure(text: string): number | null {
  if (text === 'never') return null;
  const [, figure, unit] = /^(-?[\d,]+(?:\.\d+)?)(| %| ms| \/s)$/.exec(text) ?? [];
  if (figure === undefined) throw new Error(`'${text}' is no figure`);
  const value = Number(figure.replaceAll(',', ''));
  return unit === ' %' ? Number((value / 100).toFixed(8)) : value;
}

/** Returns the rows of an HTML report's "Checks" section, in page order. */
export function checksOf(
  page: string,
): { check: string; bound: string; measured: string; pass: boolean }[] {
  const [, rows] = /<h2>Checks<\/h2>([\s\S]*?)<\/section>/.exec(page) ?? [];
  return [...(rows ?? '').matchAll(/<tr>(<td.*?)<\/tr>/g)].map(([, row]) => {
    const [check, bound, measured, verdict] = [...row!.matchAll(/<td[^>]*>(.*?)<\/td>/g)].map(
      (cell) => unescaped(cell[1]!.replace(/<[^>]*>/g, '')),
    );
    return { check: check!, bound: bound!, measured: measured!, pass: verdict === '✓ pass' };
  });
}

function unescaped(text: string): string {
  return text
    .replaceAll('&lt;', '<')
    .replaceAll('&gt;', '>')
    .replaceAll('&quot;', '"')
    .replaceAll('&amp;', '&');
}
