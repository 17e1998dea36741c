import { expect, it } from 'vitest';
import { REMOTE_NOTES } from '../../../ledger/horizon.ts';
import { RuleVersion } from '../../../ledger/layout.ts';
import { balanced, topologyOf } from '../placement/situation.fixture.ts';
import {
  currencyReleaseRefusal,
  fewerKeepersRefusal,
  releaseRefusal,
  remoteNotesRefusal,
} from './server-releases.ts';

it.each([
  [undefined, RuleVersion.layout, false],
  ['release_too_old', RuleVersion.common, false],
  ['release_too_old', RuleVersion.layout - 1, true],
  ['server_silent', 0, false],
  [undefined, 0, true],
])(
  'the first entry about the layout is refused as %s beside rules %i',
  (code, third, hasGoneOver) => {
    const ruleVersionOf = (server: number) => (server === 3 ? third : RuleVersion.layout);
    const known = { ruleVersionOf, hasUnitGoneOver: () => hasGoneOver };
    expect(releaseRefusal(topologyOf(['hz1', 'hz2', 'sh1']), known)?.code).toBe(code);
  },
);

it.each([
  [undefined, RuleVersion.notes, false],
  ['release_too_old', RuleVersion.notes - 1, true],
  ['server_silent', 0, false],
  [undefined, 0, true],
])('a currency code is refused as %s beside rules %i', (code, third, hasGoneOver) => {
  const ruleVersionOf = (server: number) => (server === 3 ? third : RuleVersion.notes);
  const known = { ruleVersionOf, hasUnitGoneOver: () => hasGoneOver };
  expect(currencyReleaseRefusal(topologyOf(['hz1', 'hz2', 'sh1']), known)?.code).toBe(code);
});

it.each([
  [undefined, RuleVersion.horizon],
  ['release_too_old', RuleVersion.horizon - 1],
  ['server_silent', 0],
])('fewer than two keepers are refused as %s beside rules %i', (code, third) => {
  const ruleVersionOf = (server: number) => (server === 3 ? third : RuleVersion.horizon);
  const known = { ruleVersionOf, hasUnitGoneOver: () => true };
  expect(fewerKeepersRefusal(balanced(topologyOf(['hz1', 'hz2', 'sh1'])), known)?.code).toBe(code);
});

it.each([
  [undefined, RuleVersion.keptNotes],
  ['release_too_old', RuleVersion.horizon],
  ['server_silent', 0],
])('a horizon that keeps remote notes is refused as %s beside rules %i', (code, third) => {
  const ruleVersionOf = (server: number) => (server === 3 ? third : RuleVersion.keptNotes);
  const known = { ruleVersionOf, hasUnitGoneOver: () => false };
  const horizon = { rules: [{ ...REMOTE_NOTES, since: '0' }] };
  expect(remoteNotesRefusal(topologyOf(['hz1', 'hz2', 'sh1']), horizon, known)?.code).toBe(code);
});
