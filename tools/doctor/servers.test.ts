import { expect, it } from 'vitest';
import type { PortInspection } from '../../server/node/process/inspect-server.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { serverFindings } from './servers.ts';

it('names a server that fails to delete archived rows', () => {
  const config = { clusterId: 'a', server: 1, units: 0 } as ServerConfig;
  const findings = (problems: string[]) => {
    const topology = { ...config, serverId: 1, units: [], refusedPeers: [], archive: { problems } };
    return serverFindings(config, null, { users: { topology } } as unknown as PortInspection, []);
  };
  expect(findings([])).toEqual([]);
  expect(JSON.stringify(findings(['unit 2: disk is full']))).toMatch(
    /fail.*server 1: unit 2: disk/,
  );
});

it("names a server that can't use the arbiter", () => {
  const config = { clusterId: 'a', server: 1, units: 0 } as ServerConfig;
  const findings = (problem: string) => {
    const topology = { ...config, serverId: 1, units: [], refusedPeers: [], arbiter: { problem } };
    return serverFindings(config, null, { users: { topology } } as unknown as PortInspection, []);
  };
  expect(findings('')).toEqual([]);
  expect(JSON.stringify(findings('Access Denied'))).toMatch(/warn.*server 1 .*: Access Denied/);
});
