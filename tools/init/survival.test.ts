import { expect, test } from 'vitest';
import { survivalText } from './survival.ts';

test.each([
  ['a/1', /If its only server is lost, only a backup is left/],
  ['a/1 a/2', /stops when its largest zone is lost/],
  ['a/1 a/1 a/2 a/3', /stops when its largest zone is lost/],
  ['a/1 a/2 a/3', /any one zone\. The loss of its city leaves only a backup/],
  ['a/1 a/2 b/3', /any one zone\. If a is lost, it stops until you run 'evenkeel promote'/],
  ['a/1 b/2 c/3', /'evenkeel survive city' it also survives/],
])('says what servers in %s survive', (places, text) => {
  const servers = places.split(' ').map((zone) => ({ zone }));
  const zones = servers.map(({ zone: name }) => ({ name, city: name[0]!, leaderWeight: 1 }));
  expect(survivalText({ zones, servers })).toMatch(text);
});
