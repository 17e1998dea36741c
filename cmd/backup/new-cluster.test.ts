import { expect, test } from 'vitest';
import { type CutSettings, cutSettingsOf } from '../../server/audit/export/cut-settings.ts';
import { revised } from '../../server/core/placement/revision.ts';
import { INITIAL_ACCESS } from '../../server/core/registry/access-state.ts';
import { RegistryState } from '../../server/core/registry/state.ts';
import { checkConfig } from '../../server/system/config/config.ts';
import type { ConfigInput } from '../../server/system/config/schema.ts';
import { registryEntries } from '../../tools/backup/restore/registry.ts';
import { configsOf, type LayoutFlags } from '../../tools/init/configs.ts';
import { planOnMachines, type SourceCluster } from './new-cluster.ts';
import { planLocal } from './new-local-cluster.ts';

const FOLDERS = { configDir: '/etc/evenkeel', dataDir: '/var/lib/evenkeel' };
const TWO_CITIES = ['rome/a=10.9.0.1:8401', 'rome/b=10.9.0.2', 'oslo/c=10.9.0.3'];
const TOKENS = {
  tokenIssuer: 'https://id.example',
  tokenAudience: 'ledger',
  tokenKeysUrl: 'https://id.example/keys',
  tokenNameClaim: 'upn',
};
const ABOUT = {
  time: '2026-01-31T12:00:00.000Z',
  units: [{}],
  spareUnits: 0,
  registry: { ledgers: [{ ledger: 978, currency: 'EUR', scale: 2 }], fourEyes: true, grants: [] },
} as unknown as SourceCluster;

/** Gives the settings in a cut of a cluster that survives a city, and whose first server has these. */
function settingsOf(changes: Partial<ConfigInput> = {}, revision = {}): CutSettings {
  const server = ['rome/a=10.0.0.1', 'rome/b=10.0.0.2', 'oslo/c=10.0.0.3'];
  const flags = { ...FOLDERS, server, units: '1', administrator: ['ann', 'bob'] };
  const config = checkConfig({ ...configsOf('ab'.repeat(16), flags)[0], ...changes }, 'test');
  const topology = revised(config, { survives: 'city', ...revision });
  const settings = cutSettingsOf(config, topology, { ...INITIAL_ACCESS, isInForce: true }, 0);
  return JSON.parse(JSON.stringify(settings));
}

function found(settings: CutSettings | null, flags: Partial<LayoutFlags> = {}) {
  const layout = { ...FOLDERS, server: TWO_CITIES, administrator: [], ...flags };
  const { configs, survives, dropped } = planOnMachines('new', ABOUT, settings, layout);
  return { configs, survives, dropped: dropped.map(({ what }) => what) };
}

test('the commit rule, administrators, console, tokens and tuning are restored', () => {
  const administrators = ['cert:ann', 'cert:Bob Ng', 'token:carl'];
  const kept = {
    access: { administrators, ...TOKENS },
    consensus: { stallMs: 900, candidacyRemoteMs: { min: 2_000, max: 2_600 } },
    limits: { diskReserveBytes: 1 },
  };
  const { configs, survives, dropped } = found(
    settingsOf({ ...kept, consoleListen: '10.0.0.1:7426', httpListen: '10.0.0.1:7421' }),
  );
  expect([survives, dropped]).toEqual(['city', []]);
  for (const config of configs) expect(config).toMatchObject(kept);
  const consoles = configs.map(({ consoleListen }) => consoleListen);
  expect(consoles).toEqual(['10.9.0.1:8426', '10.9.0.2:7426', '10.9.0.3:7426']);
  expect(configs[0]!.httpListen).toBe('10.9.0.1:8421');

  const state = new RegistryState();
  const entries = registryEntries(ABOUT, checkConfig(configs[0], 'test'), survives);
  for (const [i, entry] of entries.entries()) state.apply(entry, i + 1);
  expect(state.topology?.layout?.survives).toBe('city');
  expect(state.access).toMatchObject({ isInForce: true, fourEyes: true, isStrict: true });
});

test('a console on loopback stays there', () => {
  const { configs } = found(settingsOf({ consoleListen: '127.0.0.1:7426' }));
  expect(configs[1]!.consoleListen).toBe('127.0.0.1:7426');
});

test('every setting that the new cluster cannot have is reported', () => {
  const tls = { certFile: 'a', keyFile: 'b', caFile: 'c', clientCaFile: 'd' };
  const { tokenKeysUrl: _, ...tokens } = TOKENS;
  const settings = settingsOf(
    {
      tls: { ...tls, plaintext: 'loopback' },
      access: { administrators: ['cert:ann', 'local'], ...tokens, tokenKeysFile: '/etc/keys' },
    },
    {
      copies: 5,
      zones: [{ name: 'a', city: 'rome', leaderWeight: 3 }],
      placements: [{ unit: 1, servers: [1, 2, 3], zones: ['a', 'b', 'c'] }],
    },
  );
  const later = {
    ...settings,
    arbiter: 's3://bank/retail',
    waitingRequests: 1,
    config: { ...settings.config, 'later.on': 1 },
  };
  const server = TWO_CITIES.map((place) => place.replace('oslo', 'rome'));
  const { survives, dropped } = found(later, { server });
  expect(survives).toBe('zone');
  expect(dropped.toSorted()).toEqual([
    'access.administrators',
    'access.administrators',
    'access.tokenKeysFile',
    'arbiter',
    'copies',
    'later.on',
    'leaderWeight',
    'requests',
    'survive',
    'tls.clientCaFile',
    'tls.plaintext',
    'unitLimit',
  ]);
});

test('five replicas are restored on five servers', () => {
  const server = [...TWO_CITIES, 'rome/a=10.9.0.4', 'rome/b=10.9.0.5'];
  const { configs, dropped } = found(settingsOf({}, { copies: 5 }), { server });
  expect([configs[0]!.copies, dropped]).toEqual([5, []]);
});

test('flags replace the backed-up administrators and tokens, with a notice', () => {
  const settings = settingsOf({ access: { administrators: ['cert:ann', 'cert:bob'], ...TOKENS } });
  const tokens = { tokenIssuer: 'new', tokenAudience: 'new', tokenKeysUrl: 'https://new.example' };
  const { configs, dropped } = found(settings, { administrator: ['ann', 'dora'], ...tokens });
  expect(configs[0]!.access).toEqual({ administrators: ['cert:ann', 'cert:dora'], ...tokens });
  expect(dropped).toEqual(['tokens', 'access.administrators']);
});

test('a cut without settings is reported, and so is a missing second person for four eyes', () => {
  const { configs, survives, dropped } = found(null);
  expect(configs[0]!.access).toEqual({ administrators: ['cert:admin'] });
  expect([survives, dropped]).toEqual(['zone', ['settings', 'access.administrators']]);
});

test("a folder for 'up' keeps the commit rule, and reports the other settings as dropped", () => {
  const { survives, dropped } = planLocal('new', ABOUT, settingsOf());
  expect(survives).toBe('city');
  expect(dropped.map(({ what }) => what)).toEqual(['rights', 'access.administrators']);
});

test('spare units are restored, in the configurations and in the registry', () => {
  const about = { ...ABOUT, units: [...ABOUT.units, ...ABOUT.units], spareUnits: 1 };
  const settings = settingsOf({ units: 2, spareUnits: 1 });
  const layout = { ...FOLDERS, server: TWO_CITIES, administrator: [] };
  const { configs, dropped } = planOnMachines('new', about, settings, layout);
  expect([configs.map(({ spareUnits }) => spareUnits), dropped]).toEqual([[1, 1, 1], []]);
  const [first] = registryEntries(about, checkConfig(configs[0], 'test'), 'zone');
  expect(first).toMatchObject({ topology: { units: 2, spareUnits: 1 } });
});
