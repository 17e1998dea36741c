import { hash } from 'node:crypto';
import type { HttpReply } from '../../system/net/http-port.ts';
import { IMPORTS, MAIN_PATH, STYLE_PATH } from './files.ts';

const IMPORT_MAP = JSON.stringify({ imports: IMPORTS });
const ICON = encodeURIComponent(
  '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 24 24"><path fill="#1769aa" d="M1 8h22l-4 7h-5l-2 7-2-7H5z"/></svg>',
);

/**
 * Returns the console's HTML page. Its Content-Security-Policy allows calls only to its own origin
 * and `consoles`, which must have passed `isSafeAddress`. With `isProxied`, the page calls them
 * through the proxy that signed its viewer in.
 */
export function pageResponse(
  scheme: string,
  consoles: readonly string[],
  isProxied: boolean,
): HttpReply {
  // A Content-Security-Policy can't name an IPv6 address.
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
