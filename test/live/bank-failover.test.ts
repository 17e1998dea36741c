import { credentials } from '@grpc/grpc-js';
import { expect, onTestFinished, test } from 'vitest';
import { EvenkeelClient, id } from '../../client/index.ts';
import { SERVER_COMMAND } from '../../cmd/servers/server-command.ts';
import { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { until } from '../../live/until.ts';
import { Bank, BankStatus } from '../../proto/evenkeel/v1/bank_pb.ts';
import { Cluster } from '../../proto/evenkeel/v1/cluster_pb.ts';
import { TestUser } from '../../server/api/access/testing/user.ts';
import { TOLERANT } from '../../server/system/config/testing/stalls.ts';
import { tlsFilesIn } from '../../server/system/tls/names.ts';
import { certsFolderOf } from '../../tools/local/certificates.ts';
import { newBank, TERMS } from '../bank-setup.ts';
import { tempFolder } from './support/defer.ts';

const WAIT_MS = 60_000;
const LEDGER = 7_001;
/** This server is alone in its zone, and so votes in every unit. */
const FAR = 5;
const { method } = Bank;

test('a lender repays through a kill, and while another unit is down', async () => {
  const defer = onTestFinished;
  const dataDir = tempFolder(defer);
  const cluster = await LocalCluster.create({
    dataDir,
    units: 4,
    zones: 3,
    serversPerZone: [2, 2, 1],
    command: SERVER_COMMAND,
    administrators: ['ann'],
    overrides: { consensus: TOLERANT },
  });
  defer(() => cluster.stop());
  await cluster.start();
  const tls = tlsFilesIn(certsFolderOf(dataDir), 'ann');
  const ann = new EvenkeelClient({ addresses: cluster.addresses, tls });
  defer(() => ann.close());
  const users = cluster.addresses.map((one) => new TestUser(one, credentials.createInsecure()));
  for (const user of users) defer(() => user.close());
  const at = (server: number) => users[server - 1]!;
  const views = () => Promise.all(users.map((user) => user.call(Cluster.method.getTopology, {})));
  await until('the units to rest', WAIT_MS, async () =>
    (await views()).every(({ serverId, keepers, units }) =>
      units.every(
        ({ placement, hasCopy }) =>
          placement?.before.length === 0 &&
          placement.goal.length === 0 &&
          hasCopy === [...placement.servers, ...keepers].includes(serverId),
      ),
    ),
  );
  for (const role of ['operator', 'reader', 'writer'] as const)
    await ann.grant({ name: 'cert:ann', role });
  const { institution, close } = await newBank(ann, LEDGER);
  await ann.grant({ name: 'local', role: 'lender', ledgers: [LEDGER] });

  // Without the far server and this one, the unit of the control records is up and another is down.
  const { units } = (await views())[0]!;
  const votersOf = (unit: number) => units.find(({ id }) => id === unit)!.placement!.servers;
  const home = institution.unitOf(institution.controlRecords.accountId);
  const victim = [1, 2].find((server) => !votersOf(home).includes(server))!;
  const down = units.find(({ id }) => votersOf(id).includes(victim))!.id;
  const survivors = [1, 2, 3, 4].filter((server) => server !== victim);

  // To cut a date at its midnight, a server reads the events of all units, also of those it lacks.
  const day = new Date(Date.now() - 2 * 86_400_000).toISOString().slice(0, 10);
  const terms = [{ ...TERMS, from: day }];
  await (await newBank(ann, LEDGER + 1, { firstDay: day, timeZone: 'UTC', terms })).lend(1n);
  await ann.grant({ name: 'local', role: 'lender', ledgers: [LEDGER + 1] });
  const closing = { ledger: LEDGER + 1, day };
  const partial = (await views()).find((view) => view.units.some(({ hasCopy }) => !hasCopy))!;
  await expect
    .poll(() => at(partial.serverId).call(method.closeDay, closing).catch(String), {
      timeout: WAIT_MS,
    })
    .toMatchObject({ status: BankStatus.CREATED });

  const loan = { ledger: LEDGER, borrower: `${await ann.partyIn(home)}` };
  const order = (amount: string) => ({ ...loan, id: `${id()}`, amount });
  await at(1).call(method.openLoan, { ...loan, product: 1, limit: '500000' });
  await at(2).call(method.draw, order('100000'));
  await close(0);

  const repayments = Array.from({ length: 12 }, () => ({ ...order('1000'), payIn: true }));
  const sent = repayments.map((one) => at(victim).call(method.repay, one));
  await Promise.any(sent);
  cluster.kill(victim, 'SIGKILL', { hold: true });
  const firsts = await Promise.allSettled(sent);
  const repay = async (server: number, repayment: (typeof repayments)[number]) => {
    for (const endMs = performance.now() + WAIT_MS; ;) {
      try {
        return await at(server).call(method.repay, repayment);
      } catch (error) {
        if (!String(error).includes('UNAVAILABLE') || performance.now() > endMs) throw error;
      }
    }
  };
  for (const [i, first] of firsts.entries()) {
    const again = await repay(survivors[i % 3]!, repayments[i]!);
    if (first.status === 'fulfilled')
      expect(again).toEqual({ ...first.value, status: BankStatus.EXISTS });
    else expect([BankStatus.CREATED, BankStatus.EXISTS]).toContain(again.status);
  }
  const standing = async () => (await at(survivors[0]!).call(method.getLoan, loan)).loan;
  expect(await standing()).toMatchObject({ principal: '88100', current: '100000' });

  await close(1);
  cluster.kill(FAR, 'SIGKILL', { hold: true });
  await expect(ann.accountPage({ unit: down }, { timeoutMs: 1_000 })).rejects.toThrow(
    'unavailable',
  );
  for (const server of survivors) {
    const paid = await repay(server, { ...order('1000'), payIn: true });
    expect(paid).toMatchObject({ status: BankStatus.CREATED });
  }
  expect(await standing()).toMatchObject({ principal: '85188' });
});
