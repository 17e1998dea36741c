import { expect, it } from 'vitest';
import { expiryProblems, tlsWarnings } from './certificates.ts';

const DAY_MS = 86_400_000;

it('warns of a certificate from 30 days before its expiry, and of files that are refused', () => {
  const good = { plaintext: 'off', serialNumber: '01', expiresAtMs: 31 * DAY_MS, filesProblem: '' };
  const servers = [
    { serverId: 1 },
    { serverId: 2, tls: good },
    { serverId: 3, tls: { ...good, expiresAtMs: 30 * DAY_MS } },
    { serverId: 4, tls: { ...good, filesProblem: 'why' } },
    { serverId: 5, tls: { ...good, expiresAtMs: 0 } },
  ];
  expect(tlsWarnings(servers, 1)).toEqual([
    'server 3: its certificate expires at 1970-01-31T00:00:00Z: install a new one',
    'server 4: it keeps its previous certificate: why',
  ]);
  expect(expiryProblems(servers, 1)).toEqual([expect.stringMatching(/^server 5: .* expired/)]);
});

it('warns of a short-lived certificate only in its last quarter, and of its CA separately', () => {
  const own = { fromMs: 0, untilMs: DAY_MS / 2 };
  const notes = (nowMs: number, caDays: number) => {
    const chain = [own, { fromMs: -999 * DAY_MS, untilMs: caDays * DAY_MS }];
    const tls = { plaintext: 'off', serialNumber: '01', filesProblem: '', chain };
    return tlsWarnings([{ serverId: 1, tls: { ...tls, expiresAtMs: own.untilMs } }], nowMs);
  };
  expect(notes(0.7 * own.untilMs, 99)).toEqual([]);
  expect(notes(0.8 * own.untilMs, 99).join()).toContain('its certificate expires at 1970-01-01T12');
  expect(notes(0, 9).join()).toContain('its CA expires at 1970-01-10');
});
