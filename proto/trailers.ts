/**
 * Programs know by these gRPC trailers what an error's text tells people. The .proto files say what
 * each means.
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

/** Writes the trailer `Trailer.servers`, which may hold only printable ASCII. */
export function formatServers(addresses: readonly string[]): string {
  return addresses.map((address) => address.replace(/[^!-+--~]/g, '?')).join(',');
}

/** Reads the addresses in the trailer `Trailer.servers`. */
export function parseServers(value: string): string[] {
  return value.split(',').filter((address) => /^\S+:\d{1,5}$/.test(address));
}

/** A SubmitTransfers stream that takes bundles has this among its response headers. */
export const BUNDLES_HEADER = 'evenkeel-bundles';
/** Its value, if the server knows notes. An older one would refuse a whole bundle for one note. */
export const BUNDLES_WITH_NOTES = '2';

/** By this metadata a client stays with one cluster. ledger.proto says what each means. */
export const ClusterHeader = {
  cluster: 'evenkeel-cluster',
  promotions: 'evenkeel-promotions',
  resendFrom: 'evenkeel-resend-from',
} as const;

/** A client that knows no cluster yet sends this as `ClusterHeader.cluster`. */
export const ANY_CLUSTER = 'any';

/** A SubmitTransfers stream with this header answers all that it has read before an error ends it. */
export const DRAIN_HEADER = 'evenkeel-drain';

/** W3C Trace Context names the header, and its value. */
export const TRACE_HEADER = 'traceparent';
export const TRACEPARENT_CHARS = 55;

export function isTraceparent(text: unknown): text is string {
  return (
    typeof text === 'string' && /^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$/.test(text)
  );
}
