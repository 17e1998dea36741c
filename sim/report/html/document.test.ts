import { expect, it } from 'vitest';
import { documentOf } from './document.ts';
import { escaped } from './html.ts';

it('makes one file that loads nothing', () => {
  const page = documentOf({ title: 'a < b', style: 'p { color: red }', body: '<p>hello</p>' });
  expect(page).toContain("default-src 'none'");
  expect(page).toContain('<title>a &lt; b</title>');
  expect(page).not.toMatch(/https?:|<script|<link|src=/);
});

it('escapes what would end text or an attribute', () => {
  expect(escaped('<b a="1">&')).toBe('&lt;b a=&quot;1&quot;&gt;&amp;');
});
