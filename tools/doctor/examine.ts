import { inspectServer } from '../../server/node/process/inspect-server.ts';
import { namedServers } from '../../server/node/process/members.ts';
import { loadConfig, type ServerConfig } from '../../server/system/config/config.ts';
import { clockFindings } from './clocks.ts';
import { conversionFinding } from './conversion.ts';
import { checkCredentials } from './credentials.ts';
import { diskFindings, restoredFindings } from './disk.ts';
import { encryptionFinding } from './encryption.ts';
import { bankFindings, exposureFindings, settingFindings } from './exposure.ts';
import { fileFindings } from './files.ts';
import { bareMessage, type DoctorFinding, fail, ok, warn } from './finding.ts';
import { forecastFindings } from './forecast.ts';
import { memoryFindings } from './memory.ts';
import { nameFindings } from './names.ts';
import { openFilesFinding, openFilesMax } from './open-files.ts';
import { portFindings } from './ports.ts';
import { responsesOf } from './responses.ts';
import { serverFindings, versionFindings } from './servers.ts';

/**
 * Runs all checks of `evenkeel doctor` for one server's configuration, which is loaded as the
 * server would load it.
 */
export async function runDoctor(
  ...source: Parameters<typeof loadConfig>
): Promise<DoctorFinding[]> {
  let config: ServerConfig;
  try {
    config = loadConfig(...source);
  } catch (error) {
    const [file, ...problems] = bareMessage(error).split('\n  ');
    const hint = 'correct it: nothing else is checked until then';
    return problems.map((problem) => fail('configuration', `${file}: ${problem}`, hint));
  }
  const { tls, keys, findings: credentials } = await checkCredentials(config);
  const onMachine = [
    ...settingFindings(config),
    ...credentials,
    ...fileFindings(config, source[0]),
    ...diskFindings(config),
    ...restoredFindings(config, keys),
    ...memoryFindings(config),
    conversionFinding(config),
    encryptionFinding(config.dataDir),
    openFilesFinding(config, openFilesMax()),
  ];
  if (config.tls !== undefined && tls === null) {
    const skipped = warn(
      'servers',
      'the other servers and the ports were not checked',
      'fix the certificates first',
    );
    return [...onMachine, ...exposureFindings(config, []), skipped];
  }
  const members = namedServers(config, null);
  const self = members.find(({ id }) => id === config.server)!;
  const here = { ...self, address: config.listen, peerAddress: config.peerListen };
  // Also probe this server at its published addresses, if they differ from those that it listens
  // on.
  const isDirect = self.address === here.address && self.peerAddress === here.peerAddress;
  const rows = [here, ...members.filter((row) => row !== self || !isDirect)];
  const visits = await Promise.all(rows.map((row) => inspectServer(row, config.server, tls)));
  const [own, ...others] = visits;
  const peers = members.filter((row) => row !== self);
  const forecast = responsesOf(config, [own!])[0]?.topology.forecast;
  const unknown = 'disk and memory are forecast only while this server runs this release';
  return [
    ...onMachine,
    ...(forecast ? forecastFindings(forecast) : [ok('disk_growth', unknown)]),
    ...(await portFindings(config, own!)),
    ...exposureFindings(config, visits),
    ...bankFindings(config, visits),
    ...serverFindings(config, keys, own!, others),
    ...(await nameFindings([here, ...peers].flatMap((row) => [row.address, row.peerAddress]))),
    ...versionFindings(config, visits),
    ...clockFindings(config, visits),
  ];
}
