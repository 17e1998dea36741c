import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { certsFolderOf } from '../../live/cluster/certificates.ts';
import { CLUSTER_FILE } from '../../live/cluster/cluster-folder.ts';
import { type JoinFlags, writeJoiner } from '../../tools/init/join.ts';
import { modelIn } from '../../tools/init/model.ts';
import { toJson } from '../../tools/terminal/show.ts';

/** Writes the files of one more server, and prints how to add it to the cluster. */
export async function initJoiner(root: string, flags: JoinFlags & { json?: true }): Promise<void> {
  const localCerts = existsSync(join(root, CLUSTER_FILE)) ? certsFolderOf(root) : null;
  const { row, folder, newZones } = await writeJoiner(root, modelIn(root, localCerts), flags);
  const commands = [
    ...newZones.map(
      ({ name, city, leaderWeight }) =>
        `evenkeel zone add ${name} --city '${city.replaceAll("'", "'\\''")}' --leader-weight ${leaderWeight}`,
    ),
    `evenkeel member add ${row.id} --zone ${row.zone} --address ${row.address} --peer-address ${row.peerAddress}${row.certName === undefined ? '' : ` --cert-name ${row.certName}`}`,
    'evenkeel unit balance --apply',
  ];
  const text = `server ${row.id} in ${row.zone}: ${folder}

1. Copy these files to its machine and start it, as you did with the others. It waits to be added.
2. Run anywhere:
   ${commands.join('\n   ')}`;
  console.log(flags.json ? toJson({ server: { ...row, folder }, commands }) : text);
}
