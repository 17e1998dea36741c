/**
 * An address is host:port, with an IPv6 host in brackets. No DNS name is longer than 253
 * characters.
 */
const ADDRESS = /^(?:\[[0-9a-fA-F:]{2,39}\]|[^\s\p{C}:[\]]{1,253}):(\d{1,5})$/u;
export const PORT_MAX = 65_535;

/** Port 0 means any free port, so it is no address that a server can be reached at. */
export function isAddress(text: string): boolean {
  const port = Number(ADDRESS.exec(text)?.[1] ?? 0);
  return port >= 1 && port <= PORT_MAX;
}

/** A certificate can bear a DNS name or an IP address. A wildcard names nobody. */
export function isCertName(text: string): boolean {
  return text.length <= 253 && /^(?:[\w-]+(?:\.[\w-]+)*|[\da-f]*:[\da-f]*:[\da-f:.]*)$/i.test(text);
}
