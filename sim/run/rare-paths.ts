export const OLDER_REFUSED = 'older release refused';
export const ENDED_OVER_UNITS = 'pending ended over units';

/**
 * Servers seldom take these paths. A swarm that never reaches one of them says nothing about it.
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
  'copy of books broken off',
  'log rotten, fetched from peers',
  'newer rules in force',
  'copy deleted',
  OLDER_REFUSED,
  ENDED_OVER_UNITS,
] as const;
export type RarePath = (typeof RARE_PATHS)[number];

/** Servers say these words when they take a path. */
const SAID: readonly [RarePath, RegExp][] = [
  ['disk stalled', /^sick: disk stalled/],
  ['event loop stalled', /^sick: event loop stalled/],
  ['clock off', /^sick: clock/],
  ['disk full', /^the disk is full/],
  ['books copied', /^unit \d+: books installed$/],
  ['part of books copied', /^unit \d+: a part of the books is copied$/],
  ['copy of books broken off', /^unit \d+: the copy (breaks off|is given up)/],
  ['log rotten, fetched from peers', /votes for nobody before it has fetched what is lost$/],
  ['newer rules in force', /^unit \d+: all replicas know newer rules$/],
  ['copy deleted', /^unit \d+: its copy is deleted here$/],
  [OLDER_REFUSED, /^release_too_old/],
];

export function saidPaths(text: string): RarePath[] {
  return SAID.filter(([, said]) => said.test(text)).map(([path]) => path);
}
