import { hash } from 'node:crypto';
import type { Answer } from '../../system/net/http-port.ts';
import { IMPORTS, MAIN_PATH, STYLE_PATH } from './files.ts';

const IMPORT_MAP = JSON.stringify({ imports: IMPORTS });
const ICON = encodeURIComponent(
  '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 24 24"><path fill="#1769aa" d="M1 8h22l-4 7h-5l-2 7-2-7H5z"/></svg>',
);

/**
 * Gives the document of the page. Its policy lets it call the consoles at these addresses, and
 * reach nothing else. The addresses must have passed `isPlainAddress`. Behind a proxy that has
 * signed its viewer in, the page calls them through that proxy.
 */
export function pageAnswer(
  scheme: string,
  consoles: readonly string[],
  isProxied: boolean,
): Answer {
  // A policy has no way to name an IPv6 address.
  const named = consoles.filter((address) => !address.startsWith('['));
  const policy = [
    "default-src 'none'",
    `script-src 'self' 'sha256-${hash('sha256', IMPORT_MAP, 'base64')}'`,
    "style-src 'self'",
    'img-src data:',
    ["connect-src 'self'", ...named.map((address) => `${scheme}://${address}`)].join(' '),
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ];
  const body = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Evenkeel</title>
<link rel="icon" href="data:image/svg+xml,${ICON}">
<link rel="stylesheet" href="${STYLE_PATH}">
<script type="importmap">${IMPORT_MAP}</script>
<script type="module" src="${MAIN_PATH}"></script>
</head>
<body data-consoles="${named.join(' ')}"${isProxied ? ' data-proxied' : ''}><noscript>The console needs JavaScript.</noscript></body>
</html>
`;
  const headers = {
    'content-type': 'text/html; charset=utf-8',
    'content-security-policy': policy.join('; '),
    'cross-origin-opener-policy': 'same-origin',
  };
  return { status: 200, body, headers };
}
