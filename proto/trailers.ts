/**
 * The gRPC trailers that carry an error's details in machine-readable form. The .proto files
 * describe each.
 */
export const Trailer = {
  code: 'evenkeel-code',
  horizon: 'evenkeel-horizon',
  keyUnknown: 'evenkeel-key-unknown',
  message: 'evenkeel-message',
  nothingDone: 'evenkeel-nothing-done',
  otherDisk: 'evenkeel-other-disk',
  partlyDone: 'evenkeel-partly-done',
  servers: 'evenkeel-servers',
} as const;

/** Formats addresses for the trailer `Trailer.servers`, which may hold only printable ASCII. */
export function formatServers(addresses: readonly string[]): string {
  return addresses.map((address) => address.replace(/[^!-+--~]/g, '?')).join(',');
}

/** Reads the addresses in the trailer `Trailer.servers`. */
export function parseServers(value: string): string[] {
  return value.split(',').filter((address) => /^\S+:\d{1,5}$/.test(address));
}

/**
 * The response header by which a SubmitTransfers stream announces that it accepts coalesced
 * requests: several independent transfers in one message.
 */
export const BUNDLES_HEADER = 'evenkeel-bundles';
/**
 * The value of BUNDLES_HEADER from a server that supports transfer notes. An older server would
 * refuse a whole coalesced request because of one note.
 */
export const BUNDLES_WITH_NOTES = '2';

/**
 * The gRPC metadata that pins a client to one cluster, and moves it to a successor after a disaster
 * promotion. ledger.proto describes each.
 */
export const ClusterHeader = {
  cluster: 'evenkeel-cluster',
  promotions: 'evenkeel-promotions',
  resendFrom: 'evenkeel-resend-from',
} as const;

/** The value of `ClusterHeader.cluster` from a client that doesn't know its cluster's id yet. */
export const ANY_CLUSTER = 'any';

/**
 * The request header that makes a SubmitTransfers stream answer everything that it has read before
 * an error ends it.
 */
export const DRAIN_HEADER = 'evenkeel-drain';

/** The header name of W3C Trace Context. */
export const TRACE_HEADER = 'traceparent';
export const TRACEPARENT_CHARS = 55;

export function isTraceparent(text: unknown): text is string {
  return (
    typeof text === 'string' && /^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$/.test(text)
  );
}
