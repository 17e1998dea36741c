export const OLDER_REFUSED = 'older release refused';
export const DIVERGED = 'histories diverged, with an alert';
export const UNDETECTABLE_LOSS = 'commit lost that no peer knew';
export const ENDED_OVER_UNITS = 'pending ended over units';

/**
 * Names of the rarely taken code paths that each run counts for coverage. A path that no seed
 * reaches is untested.
 */
export const RARE_PATHS = [
  'process ended',
  'leader changed',
  'disk stalled',
  'event loop stalled',
  'clock off',
  'disk full',
  'books copied',
  'part of books copied',
  'sorted runs copied',
  'copy of books broken off',
  'corrupt books found',
  'log rotten, fetched from peers',
  'newer rules in force',
  'copy deleted',
  'erased notes removed',
  OLDER_REFUSED,
  ENDED_OVER_UNITS,
  DIVERGED,
  UNDETECTABLE_LOSS,
] as const;
export type RarePath = (typeof RARE_PATHS)[number];

/** For each rare path, the pattern of the log message that shows that a server took it. */
const LOG_PATTERNS: readonly [RarePath, RegExp][] = [
  ['disk stalled', /^unhealthy: disk stalled/],
  ['event loop stalled', /^unhealthy: event loop stalled/],
  ['clock off', /^unhealthy: clock/],
  ['disk full', /^the disk is full/],
  ['books copied', /^unit \d+: books installed$/],
  ['part of books copied', /^unit \d+: received a part of the snapshot$/],
  ['sorted runs copied', /^unit \d+: received the sorted runs of the snapshot$/],
  ['corrupt books found', /, which are corrupt here$/],
  ['copy of books broken off', /^unit \d+: the snapshot transfer (was interrupted|is given up)/],
  ['log rotten, fetched from peers', /; the lost entries are fetched from the other servers/],
  ['newer rules in force', /^unit \d+: all replicas support a newer cluster version$/],
  ['copy deleted', /^unit \d+: this server's replica was deleted$/],
  ['erased notes removed', /^unit \d+: no file of this server has an erased note$/],
  [OLDER_REFUSED, /^release_too_old/],
];

export function pathsInLogLine(text: string): RarePath[] {
  return LOG_PATTERNS.filter(([, pattern]) => pattern.test(text)).map(([path]) => path);
}
