import { CLOCK_OFF_MS_MAX } from '../../server/core/limits.ts';
import type { PortInspection } from '../../server/node/process/inspect-server.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { type DoctorFinding, fail, ok, orOk, warn } from './finding.ts';
import { responsesOf } from './responses.ts';

const SYNCHRONISE = 'check that NTP synchronizes the clocks on all machines';

/**
 * Checks for clock skew. Running servers measure their clocks against each other to the
 * millisecond. If this machine's server is not running, only the dates of the other servers'
 * responses can be compared, which are in whole seconds.
 */
export function clockFindings(
  config: ServerConfig,
  visits: readonly PortInspection[],
): DoctorFinding[] {
  const responses = responsesOf(config, visits);
  const others = responses.filter(({ topology }) => topology.serverId !== config.server);
  if (others.length === 0 && config.servers.length === 1) {
    return [ok('clocks', 'there is no other server to compare with')];
  }
  if (others.length === 0) {
    return [warn('clocks', 'no other server answers, so no clocks were compared', SYNCHRONISE)];
  }
  const findings = responses.flatMap(({ topology: { serverId, clockErrorMs }, aheadMs }) => {
    const off = (ms: number, from: string) =>
      fail(
        'clocks',
        `the clock of server ${serverId} is ${Math.abs(ms)} ms or more ${ms > 0 ? 'ahead of' : 'behind'} ${from}`,
        SYNCHRONISE,
      );
    const errorMs = Number(clockErrorMs);
    if (Math.abs(errorMs) > CLOCK_OFF_MS_MAX) return [off(errorMs, "the other servers'")];
    const isOff = serverId !== config.server && Math.abs(aheadMs) > CLOCK_OFF_MS_MAX;
    return isOff ? [off(aheadMs, "this machine's")] : [];
  });
  const local = responses.find((response) => !others.includes(response));
  const text =
    local === undefined
      ? "this machine's clock agrees with the other servers' clocks, compared in whole seconds"
      : `this server's clock is ${local.topology.clockErrorMs} ms off the other servers' clocks; the limit is ${CLOCK_OFF_MS_MAX} ms`;
  return orOk(findings, 'clocks', text);
}
