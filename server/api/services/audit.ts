import type { ServerWritableStream } from '@grpc/grpc-js';
import { Audit as AuditService } from '../../../proto/evenkeel/v1/audit_pb.ts';
import type { Audit } from '../../audit/audit.ts';
import { EvenkeelError } from '../../core/error.ts';
import { ExportStreams } from './audit-export.ts';
import { callerOf } from './authorizer.ts';
import type { ServiceDeps } from './deps.ts';
import { EXPORTED_UNITS_MAX, NOTE_BYTES_MAX } from './limits.ts';
import { asyncHandlers } from './method-handler.ts';

export function auditHandlers(deps: ServiceDeps) {
  const { method } = AuditService;
  const handle = asyncHandlers(deps.onDefect, NOTE_BYTES_MAX);
  const exports = new ExportStreams(deps.audit?.exports ?? null, deps.onDefect);
  const units = new ExportStreams(deps.audit?.exports ?? null, deps.onDefect, EXPORTED_UNITS_MAX);
  return {
    ExportUnit: (call: ServerWritableStream<Buffer, Buffer>) =>
      units.openUnit(call, callerOf(call)),
    Export: (call: ServerWritableStream<Buffer, Buffer>) => exports.open(call, callerOf(call)),
    Backup: (call: ServerWritableStream<Buffer, Buffer>) =>
      exports.openBackup(call, callerOf(call), (timeMs) => deps.archiving.reportBackup(timeMs)),
    ConfirmBackup: handle(method.confirmBackup, async ({ timeMs }) => {
      // The recorded backup time never goes back, so one in the future would vouch for rows that
      // are not booked yet.
      const nowMs = deps.topology().timeMs;
      await deps.archiving.reportBackup(Number(timeMs < nowMs ? timeMs : nowMs));
      return {};
    }),
    GetCheckpoint: handle(method.getCheckpoint, async ({ log }) => {
      const note = await auditOf(deps).checkpoint(log);
      if (note !== null) return { note };
      throw new EvenkeelError('no_checkpoint', `no_checkpoint: log ${log} has no checkpoint yet`);
    }),
    GetAuditKeys: handle(method.getAuditKeys, async () => {
      const audit = auditOf(deps);
      const { logKeys, retiredKeys, checkpointSizes, ...keys } = await audit.thread.ask(
        'keys',
        null,
      );
      await audit.rereadKeys();
      return {
        ...keys,
        logKeys: [...logKeys],
        retiredKeys: [...retiredKeys],
        checkpointSizes: [...checkpointSizes],
        otherCosignerKeys: [...audit.otherKeys.keys],
      };
    }),
    Seal: handle(method.seal, async ({ epoch }) => ({ epoch: await auditOf(deps).seal(epoch) })),
    RotateKeys: handle(method.rotateKeys, async (_, caller, signal) => {
      const [audit, { administration }] = [auditOf(deps), deps.access];
      await administration.assertMayDoAlone(caller, { change: 'rotateKeys' });
      const key = ['rotateKeys', caller.name];
      return {
        generation: await administration.inFlight.join(key, signal, () => audit.rotateKeys()),
      };
    }),
    Cosign: handle(method.cosign, async ({ heads }) => {
      const decoded = heads.map(({ log, size, root }) => ({
        log,
        size: Number(size),
        // Copy the root for the audit thread. Posting a view would clone the whole request.
        root: Uint8Array.from(root),
      }));
      const cosignatures = await auditOf(deps).cosign(decoded);
      return {
        cosignatures: cosignatures.map(({ signedSize, ...cosignature }) => ({
          ...cosignature,
          signedSize: BigInt(signedSize),
        })),
      };
    }),
    GetSealHeads: handle(method.getSealHeads, async ({ epochs }) => {
      const { entries, generations, hasNews } = await auditOf(deps).sealHeads(epochs);
      return { entries: [...entries], generations: [...generations], hasNews };
    }),
    KeepCheckpoints: handle(method.keepCheckpoints, async ({ notes }) => {
      await auditOf(deps).keep(notes);
      return {};
    }),
  };
}

export function auditOf({ audit }: ServiceDeps): Audit {
  if (audit === null)
    throw new EvenkeelError('audit_off', 'audit_off: this server has no audit log');
  return audit;
}
