/**
 * Programs know by these gRPC trailers what an error's text tells people. The .proto files say what
 * each means.
 */
export const Trailer = {
  message: 'evenkeel-message',
  nothingDone: 'evenkeel-nothing-done',
  otherDisk: 'evenkeel-other-disk',
} as const;

/** A SubmitTransfers stream that takes bundles has this among its response headers. */
export const BUNDLES_HEADER = 'evenkeel-bundles';
