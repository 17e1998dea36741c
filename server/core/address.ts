/** Matches host:port, with an IPv6 host in brackets. A DNS name has at most 253 characters. */
const ADDRESS = /^(?:\[[0-9a-fA-F:]{2,39}\]|[^\s\p{C}:[\]]{1,253}):(\d{1,5})$/u;
export const PORT_MAX = 65_535;

/**
 * Whether `text` is a host:port at which a server can be reached. Port 0 ("any free port") is
 * rejected.
 */
export function isAddress(text: string): boolean {
  const port = Number(ADDRESS.exec(text)?.[1] ?? 0);
  return port >= 1 && port <= PORT_MAX;
}

/**
 * Whether `text` is a DNS name or IP address that can identify a server in a certificate. Wildcards
 * are rejected.
 */
export function isCertName(text: string): boolean {
  return text.length <= 253 && /^(?:[\w-]+(?:\.[\w-]+)*|[\da-f]*:[\da-f]*:[\da-f:.]*)$/i.test(text);
}
