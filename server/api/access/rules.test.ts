import { readdirSync } from 'node:fs';
import type { DescFile, DescMethod, DescService } from '@bufbuild/protobuf';
import { EmptySchema } from '@bufbuild/protobuf/wkt';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hasCodes, hasScope, ROLES } from '../../core/access/grant.ts';
import { ruleOf } from './rules.ts';
import { GuardedCluster, type Limits } from './testing/cluster.ts';
import type { TestUser } from './testing/user.ts';

/** The table is written apart from the rules, so that a slip in one of them shows. */
const TABLE = `
  method                       nobody named reader writer operator auditor administrator server lender compliance
  Health/Check                 x      x     x      x      x        x       x             x      x      x
  ServerReflection/ServerReflectionInfo . x x      x      x        x       x             x      x      x
  Ledger/CreateAccounts        .      .     .      x      .        .       .             .      .      x
  Ledger/CreateTransfers       .      .     .      x      .        .       .             .      .      x
  Ledger/SubmitTransfers       .      .     .      x      .        .       .             .      .      x
  Ledger/LookupAccounts        .      .     x      .      .        .       .             .      .      x
  Ledger/LookupTransfers       .      .     x      .      .        .       .             .      .      x
  Ledger/GetAccountTransfers   .      .     x      .      .        .       .             .      .      x
  Ledger/GetStatements         .      .     x      .      .        .       .             .      .      .
  Ledger/GetAccountBalance     .      .     x      .      .        .       .             .      .      .
  Ledger/QueryAccounts         .      .     x      .      .        .       .             .      .      .
  Ledger/QueryTransfers        .      .     x      .      .        .       .             .      .      .
  Ledger/WatchEvents           .      .     x      .      .        .       .             .      .      .
  Ledger/EraseNotes            .      .     .      .      .        .       .             .      .      x
  Bank/OpenAccount             .      .     .      x      .        .       .             .      x      .
  Bank/SetOverdraft            .      .     .      x      .        .       .             .      x      .
  Bank/WriteOffOverdraft       .      .     .      x      .        .       .             .      x      .
  Bank/RecoverOverdraft        .      .     .      x      .        .       .             .      x      .
  Bank/CreditAsOf              .      .     .      x      .        .       .             .      x      .
  Bank/CloseAccount            .      .     .      x      .        .       .             .      x      .
  Bank/OpenDeposit             .      .     .      x      .        .       .             .      x      .
  Bank/CloseDeposit            .      .     .      x      .        .       .             .      x      .
  Bank/CloseYear               .      .     .      x      .        .       .             .      x      .
  Bank/GetCustomer             .      .     x      .      .        .       .             .      x      .
  Bank/GetDeposit              .      .     x      .      .        .       .             .      x      .
  Bank/PreviewCloseDeposit     .      .     x      .      .        .       .             .      x      .
  Bank/GetStatement            .      .     x      .      .        .       .             .      x      .
  Bank/OpenLoan                .      .     .      x      .        .       .             .      x      .
  Bank/SetLimit                .      .     .      x      .        .       .             .      x      .
  Bank/Draw                    .      .     .      x      .        .       .             .      x      .
  Bank/Repay                   .      .     .      x      .        .       .             .      x      .
  Bank/ReverseRepayment        .      .     .      x      .        .       .             .      x      .
  Bank/ChargeFee               .      .     .      x      .        .       .             .      x      .
  Bank/Correct                 .      .     .      x      .        .       .             .      x      .
  Bank/WriteOff                .      .     .      x      .        .       .             .      x      .
  Bank/ChangeLoan              .      .     .      x      .        .       .             .      x      .
  Bank/Waive                   .      .     .      x      .        .       .             .      x      .
  Bank/RefundFee               .      .     .      x      .        .       .             .      x      .
  Bank/CancelLoan              .      .     .      x      .        .       .             .      x      .
  Bank/UndoOrder               .      .     .      x      .        .       .             .      x      .
  Bank/ImportLoan              .      .     .      x      .        .       .             .      x      .
  Bank/ImportLoans             .      .     .      x      .        .       .             .      x      .
  Bank/ImportDeposits          .      .     .      x      .        .       .             .      x      .
  Bank/ImportAccounts          .      .     .      x      .        .       .             .      x      .
  Bank/ImportCreditLines       .      .     .      x      .        .       .             .      x      .
  Bank/WorkDays                .      .     .      x      .        .       .             .      x      .
  Bank/OpenInstitution         .      .     .      x      .        .       .             .      x      .
  Bank/CloseDay                .      .     .      x      .        .       .             .      x      .
  Bank/ClaimName               .      .     .      x      .        .       .             .      x      .
  Bank/GetLoan                 .      .     x      .      .        .       .             .      x      .
  Bank/ListLoans               .      .     x      .      .        .       .             .      x      .
  Bank/PreviewChange           .      .     x      .      .        .       .             .      x      .
  Bank/PreviewSchedule         .      .     x      .      .        .       .             .      x      .
  Bank/GetLoanBook             .      .     x      .      .        .       .             .      x      .
  Bank/ListPositions           .      .     x      .      .        .       .             .      x      .
  Bank/ListInstitutions        .      .     x      .      .        .       .             .      x      .
  Bank/GetInstitution          .      .     x      .      .        .       .             .      x      .
  Bank/GetDay                  .      .     x      .      .        .       .             .      x      .
  Bank/ListDays                .      .     x      .      .        .       .             .      x      .
  Bank/GetReport               .      .     x      .      .        .       .             .      x      .
  Bank/ResolveNames            .      .     x      .      .        .       .             .      x      x
  Cluster/GetTopology          .      x     x      x      x        x       x             x      x      x
  Cluster/ListLedgers          .      x     x      x      x        x       x             x      x      x
  Cluster/CreateLedger         .      .     .      .      x        .       .             .      .      .
  Cluster/AddServer            .      .     .      .      x        .       .             .      .      .
  Cluster/RemoveServers        .      .     .      .      x        .       .             .      .      .
  Cluster/SetServerAddress     .      .     .      .      x        .       .             .      .      .
  Cluster/DrainZone            .      .     .      .      x        .       .             .      .      .
  Cluster/RestoreZone          .      .     .      .      x        .       .             .      .      .
  Cluster/AddZone              .      .     .      .      x        .       .             .      .      .
  Cluster/SetZone              .      .     .      .      x        .       .             .      .      .
  Cluster/RemoveZone           .      .     .      .      x        .       .             .      .      .
  Cluster/MoveUnit             .      .     .      .      x        .       .             .      .      .
  Cluster/PlaceUnit            .      .     .      .      x        .       .             .      .      .
  Cluster/BalanceUnits         .      .     .      .      x        .       .             .      .      .
  Cluster/SetKeepers           .      .     .      .      x        .       .             .      .      .
  Cluster/Survive              .      .     .      .      x        .       .             .      .      .
  Cluster/ProbeArbiter         .      .     .      .      .        .       .             x      .      .
  Cluster/RelayEvents          .      .     .      .      .        .       .             x      .      .
  Cluster/Archive              .      .     .      .      .        .       x             .      .      .
  Cluster/ReportFeed           .      .     x      .      .        x       .             .      .      .
  Cluster/ListOpenCrossings    .      .     .      .      x        .       .             .      .      .
  Cluster/GetTrialBalance      .      .     .      x      x        x       .             .      .      .
  Audit/GetCheckpoint          .      .     .      .      .        x       .             x      .      .
  Audit/GetAuditKeys           .      .     .      .      .        x       x             x      .      .
  Audit/Seal                   .      .     .      .      .        x       .             .      .      .
  Audit/Export                 .      .     .      .      .        x       .             .      .      .
  Audit/Backup                 .      .     .      .      .        x       .             .      .      .
  Audit/ConfirmBackup          .      .     .      .      .        x       .             .      .      .
  Audit/ExportUnit             .      .     .      .      .        .       .             x      .      .
  Audit/RotateKeys             .      .     .      .      .        .       x             .      .      .
  Audit/Cosign                 .      .     .      .      .        .       .             x      .      .
  Audit/GetSealHeads           .      .     .      .      .        .       .             x      .      .
  Audit/KeepCheckpoints        .      .     .      .      .        .       .             x      .      .
  Access/WhoAmI                .      x     x      x      x        x       x             x      x      x
  Access/ListGrants            .      .     .      .      x        x       x             .      .      x
  Access/GrantRole             .      .     .      .      .        .       x             .      .      .
  Access/RevokeRole            .      .     .      .      .        .       x             .      .      .
  Access/RevokeName            .      .     .      .      .        .       x             .      .      .
  Access/ReserveLedger         .      .     .      .      .        .       x             .      .      .
  Access/EnableRights          .      .     .      .      .        .       x             .      .      .
  Access/Approve               .      .     .      .      x        .       x             .      .      x
  Access/Reject                .      .     .      .      x        .       x             .      .      x
  Access/GetReadiness          .      .     .      .      .        .       .             x      .      .
  AccessLog/ReadAccessLog      .      .     .      .      .        x       .             .      .      .
  AccessLog/ListNotedHeads     .      .     .      .      .        x       .             .      .      .
  AccessLog/TrimAccessLog      .      .     .      .      .        x       .             .      .      .
  AccessLog/GetAccessLogHead   .      .     .      .      .        .       .             x      .      .
`;
const [COLUMNS, ...ROWS] = TABLE.trim()
  .split('\n')
  .map((line) => line.trim().split(/ +/));

const SCOPES: Readonly<Record<string, Limits>> = {
  'all accounts': {},
  'one ledger': { ledgers: [978] },
  'some codes': { codes: [{ first: 1, last: 9 }] },
};
/** Every handler refuses field 999, so that a call which gets through changes nothing. */
const UNKNOWN_FIELD = Buffer.of(0xb8, 0x3e, 1);

const methods = [
  standard('grpc.health.v1.Health', 'Check'),
  standard('grpc.reflection.v1.ServerReflection', 'ServerReflectionInfo'),
  ...(await methodsOfContract()),
];
let cluster: GuardedCluster;

beforeAll(async () => {
  cluster = await GuardedCluster.start(1);
  await cluster.grant('cert:second', 'administrator');
});
afterAll(() => cluster.remove());

describe.each(['cert:cards', 'token:cards', 'local'])('%s', (name) => {
  it('may call what needs only a name, without a grant', async () => {
    expect(await tryAll(await cluster.as(name))).toEqual(column('named'));
  });

  const cases = ROLES.flatMap((role) =>
    Object.keys(SCOPES)
      .slice(0, hasCodes(role) ? 3 : hasScope(role) ? 2 : 1)
      .map((scope) => ({ role, scope })),
  );
  it.each(cases)('may call the methods of $role, granted for $scope', async ({ role, scope }) => {
    await cluster.grant(name, role, SCOPES[scope]);
    const tried = await tryAll(await cluster.as(name));
    await cluster.revoke(name, role);
    const denied = scope === 'some codes' && { 'Bank/PreviewSchedule': 'PERMISSION_DENIED' };
    // An overdrawer only widens what a writer may send, and an onboarder has a single call.
    const allowed = column(role === 'overdrawer' || role === 'onboarder' ? 'named' : role);
    const own = role === 'onboarder' && { 'Bank/OpenAccount': 'let in' };
    expect(tried).toEqual({ ...allowed, ...own, ...denied });
  });
});

it('lets a caller without a name check health, and nothing else', async () => {
  expect(await tryAll(await cluster.as('nobody'))).toEqual(column('nobody', 'UNAUTHENTICATED'));
});

it("lets a server's certificate do the work of servers, and touch no money", async () => {
  expect(await tryAll(await cluster.as('server:1'))).toEqual(column('server'));
});

it.each(['root', 'cert:root', 'local'])(
  'gives nothing to a token with the subject %s',
  async (sub) => {
    const user = cluster.connect({ token: await cluster.provider.sign(sub) });
    expect(await tryAll(user)).toEqual(column('named'));
  },
);

it('denies a method without a rule to everybody', () => {
  expect(ruleOf('/evenkeel.v1.Ledger/DeleteAccounts').who).toEqual([]);
});

function column(who: string, refusal = 'PERMISSION_DENIED'): Record<string, string> {
  const at = COLUMNS!.indexOf(who);
  return Object.fromEntries(ROWS.map((row) => [row[0]!, row[at] === 'x' ? 'let in' : refusal]));
}

async function tryAll(user: TestUser): Promise<Record<string, string>> {
  const tries = methods.map(async (method) => {
    const { call, ended } = user.open(method);
    call.end(UNKNOWN_FIELD);
    const { code } = await ended;
    const isIn = code === status.OK || code === status.INVALID_ARGUMENT;
    return [`${method.parent.name}/${method.name}`, isIn ? 'let in' : status[code]] as const;
  });
  return Object.fromEntries(await Promise.all(tries));
}

/** Every file of the contract counts, so that a new method fails here until it has its row. */
async function methodsOfContract(): Promise<DescMethod[]> {
  const folder = new URL('../../../proto/evenkeel/v1/', import.meta.url);
  const found: DescMethod[] = [];
  for (const name of readdirSync(folder).filter((file) => file.endsWith('_pb.ts'))) {
    const exported = (await import(new URL(name, folder).href)) as Record<string, DescFile>;
    const file = exported[`file_evenkeel_v1_${name.replace('_pb.ts', '')}`]!;
    found.push(...file.services.flatMap((service) => service.methods));
  }
  return found;
}

function standard(typeName: string, name: string) {
  const parent = { typeName, name: typeName.split('.').at(-1) } as DescService;
  return { parent, name, input: EmptySchema, output: EmptySchema } as unknown as DescMethod;
}
