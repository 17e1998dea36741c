import type { DescMessage, DescService } from '@bufbuild/protobuf';
import { AccessLog } from '../../../proto/evenkeel/v1/access_log_pb.ts';
import { Access } from '../../../proto/evenkeel/v1/access_pb.ts';
import { Audit } from '../../../proto/evenkeel/v1/audit_pb.ts';
import { Bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import type { Role } from '../../core/access/grant.ts';

/**
 * Who may call a method: holders of a role, `anybody` (no credential), any authenticated caller
 * (`named`), or a `server` of this cluster.
 */
export type CallerKind = Role | 'anybody' | 'named' | 'server';

/** Who may call one API method, and whether its calls go into the access log. */
export interface CallRule {
  /** The method's name in logs and messages, such as Cluster/AddServer. */
  readonly call: string;
  /** The callers that may use the method. One match suffices. */
  readonly who: readonly CallerKind[];
  /** The request's schema. Set only for Evenkeel's own services. */
  readonly input?: DescMessage;
  /**
   * The schema with which the request is written to the access log. Set only for administrative
   * calls.
   */
  readonly logged?: DescMessage;
  /** Set for a console poll that was logged recently, so that only a refusal is logged again. */
  readonly isRepeat?: true;
}

export const ADMINISTRATIVE_ROLES: readonly Role[] = ['operator', 'auditor', 'administrator'];
/**
 * The roles that may use the access log's whole capacity, including the part reserved for
 * administration.
 */
export const STAFF_ROLES: readonly Role[] = [...ADMINISTRATIVE_ROLES, 'compliance'];

const RULES: ReadonlyMap<string, CallRule> = new Map([
  ...rulesOf(Ledger, {
    createAccounts: ['writer', 'compliance'],
    createTransfers: ['writer', 'compliance'],
    submitTransfers: ['writer', 'compliance'],
    lookupAccounts: ['reader', 'compliance'],
    lookupTransfers: ['reader', 'compliance'],
    getAccountTransfers: ['reader', 'compliance'],
    getStatements: ['reader'],
    getAccountBalance: ['reader'],
    queryAccounts: ['reader'],
    queryTransfers: ['reader'],
    watchEvents: ['reader'],
    eraseNotes: ['compliance'],
  }),
  // A reader or writer must have all codes of the ledger, and a writer must be its reader too.
  // In a reserved ledger only a lender may make the calls that book.
  ...rulesOf(Bank, {
    openAccount: ['lender', 'onboarder', 'writer'],
    setOverdraft: ['lender', 'writer'],
    writeOffOverdraft: ['lender', 'writer'],
    creditAsOf: ['lender', 'writer'],
    recoverOverdraft: ['lender', 'writer'],
    closeAccount: ['lender', 'writer'],
    openDeposit: ['lender', 'writer'],
    closeDeposit: ['lender', 'writer'],
    closeYear: ['lender', 'writer'],
    openLoan: ['lender', 'writer'],
    setLimit: ['lender', 'writer'],
    draw: ['lender', 'writer'],
    repay: ['lender', 'writer'],
    reverseRepayment: ['lender', 'writer'],
    chargeFee: ['lender', 'writer'],
    correct: ['lender', 'writer'],
    writeOff: ['lender', 'writer'],
    changeLoan: ['lender', 'writer'],
    waive: ['lender', 'writer'],
    refundFee: ['lender', 'writer'],
    cancelLoan: ['lender', 'writer'],
    undoOrder: ['lender', 'writer'],
    importLoan: ['lender', 'writer'],
    importLoans: ['lender', 'writer'],
    importDeposits: ['lender', 'writer'],
    importAccounts: ['lender', 'writer'],
    importCreditLines: ['lender', 'writer'],
    // Also requires the role operator.
    openInstitution: ['lender', 'writer'],
    closeDay: ['lender', 'writer'],
    workDays: ['lender', 'writer'],
    claimName: ['lender', 'writer'],
    getCustomer: ['lender', 'reader'],
    getDeposit: ['lender', 'reader'],
    previewCloseDeposit: ['lender', 'reader'],
    getStatement: ['lender', 'reader'],
    getLoan: ['lender', 'reader'],
    listLoans: ['lender', 'reader'],
    previewChange: ['lender', 'reader'],
    previewSchedule: ['lender', 'reader'],
    getLoanBook: ['lender', 'reader'],
    listPositions: ['lender', 'reader'],
    listInstitutions: ['lender', 'reader'],
    getInstitution: ['lender', 'reader'],
    getDay: ['lender', 'reader'],
    listDays: ['lender', 'reader'],
    getReport: ['lender', 'reader'],
    resolveNames: ['lender', 'reader', 'compliance'],
  }),
  ...rulesOf(Cluster, {
    getTopology: ['named'],
    listLedgers: ['named'],
    createLedger: ['operator'],
    addServer: ['operator'],
    removeServers: ['operator'],
    setServerAddress: ['operator'],
    drainZone: ['operator'],
    restoreZone: ['operator'],
    addZone: ['operator'],
    setZone: ['operator'],
    removeZone: ['operator'],
    moveUnit: ['operator'],
    placeUnit: ['operator'],
    balanceUnits: ['operator'],
    setKeepers: ['operator'],
    survive: ['operator'],
    probeArbiter: ['server'],
    archive: ['administrator'],
    reportFeed: ['reader', 'auditor'],
    relayEvents: ['server'],
    listOpenCrossings: ['operator'],
    getTrialBalance: ['operator', 'auditor', 'writer'],
  }),
  ...rulesOf(Audit, {
    getCheckpoint: ['auditor', 'server'],
    getAuditKeys: ['auditor', 'administrator', 'server'],
    seal: ['auditor'],
    export: ['auditor'],
    backup: ['auditor'],
    confirmBackup: ['auditor'],
    exportUnit: ['server'],
    rotateKeys: ['administrator'],
    cosign: ['server'],
    getSealHeads: ['server'],
    keepCheckpoints: ['server'],
  }),
  ...rulesOf(Access, {
    whoAmI: ['named'],
    listGrants: ['operator', 'auditor', 'administrator', 'compliance'],
    grantRole: ['administrator'],
    revokeRole: ['administrator'],
    revokeName: ['administrator'],
    reserveLedger: ['administrator'],
    enableRights: ['administrator'],
    approve: ['operator', 'administrator', 'compliance'],
    reject: ['operator', 'administrator', 'compliance'],
    getReadiness: ['server'],
  }),
  ...rulesOf(AccessLog, {
    readAccessLog: ['auditor'],
    listNotedHeads: ['auditor'],
    trimAccessLog: ['auditor'],
    getAccessLogHead: ['server'],
  }),
  standard('grpc.health.v1.Health/Check', 'anybody'),
  standard('grpc.health.v1.Health/List', 'anybody'),
  standard('grpc.health.v1.Health/Watch', 'anybody'),
  standard('grpc.reflection.v1.ServerReflection/ServerReflectionInfo', 'named'),
  standard('grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo', 'named'),
]);

/** The access rule for Prometheus scrapes. */
export const SCRAPE_RULE: CallRule = { call: 'GET /metrics', who: ['named'] };

/**
 * The access rule for the OpenAPI document. It matches gRPC reflection, which reveals the same
 * information.
 */
export const OPENAPI_RULE: CallRule = { call: 'GET /openapi.json', who: ['named'] };

/**
 * The access rule for the console's poll of live metrics, which reveals what `/metrics` and
 * GetTopology do.
 */
export const METRICS_POLL_RULE: CallRule = { call: 'Console/GetFigures', who: ['named'] };
export const HISTORY_RULE: CallRule = { ...METRICS_POLL_RULE, call: 'Console/GetHistory' };
/** The access rule for the console's poll of audit checkpoints. It mirrors Audit/GetCheckpoint. */
export const CHECKPOINTS_RULE: CallRule = {
  call: 'Console/GetCheckpoints',
  who: ['auditor'],
  logged: Audit.method.getCheckpoint.input,
};

/** The access rule for the console's search for a transfer's author. It mirrors AccessLog/ReadAccessLog. */
export const AUTHOR_RULE: CallRule = { call: 'Console/GetAuthor', who: ['auditor'] };

/**
 * Returns the access rule for a gRPC method path. A method without a rule is denied to everybody.
 */
export function ruleOf(path: string): CallRule {
  return RULES.get(path) ?? { call: path, who: [] };
}

/** Returns the methods that a role may call, by names such as Cluster/AddServer. */
export function callsOf(role: Role): string[] {
  return [...RULES.values()].filter(({ who }) => who.includes(role)).map(({ call }) => call);
}

function rulesOf<Service extends DescService>(
  service: Service,
  table: Readonly<Record<keyof Service['method'], readonly CallerKind[]>>,
): [string, CallRule][] {
  return Object.entries(table).map(([method, who]) => {
    const { name, input } = service.method[method]!;
    const isLogged =
      service.method[method] === Ledger.method.eraseNotes ||
      // A feed reports every second, and would fill the log.
      (service.method[method] !== Cluster.method.reportFeed &&
        ADMINISTRATIVE_ROLES.some((role) => who.includes(role)));
    const rule = {
      call: `${service.name}/${name}`,
      who,
      input,
      ...(isLogged && { logged: input }),
    };
    return [`/${service.typeName}/${name}`, rule];
  });
}

function standard(call: string, who: CallerKind): [string, CallRule] {
  return [`/${call}`, { call, who: [who] }];
}
