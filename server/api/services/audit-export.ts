import type { ServerWritableStream } from '@grpc/grpc-js';
import type { BundlePart, BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import { CutFile } from '../../../ledger/backup/cut.ts';
import {
  BackupRequestSchema,
  ExportRequestSchema,
  ExportResponseSchema,
  ExportUnitRequestSchema,
} from '../../../proto/evenkeel/v1/audit_pb.ts';
import type { AuditExports, ExportChunks } from '../../audit/export/exports.ts';
import { requestOf } from '../../audit/export/request.ts';
import { decodeRequest, encodeMessage } from '../../core/codec/messages.ts';
import { EvenkeelError } from '../../core/error.ts';
import { ElsewhereError } from '../../system/net/elsewhere.ts';
import { FairSlots } from '../../system/net/fair-slots.ts';
import { wallMs } from '../../system/wall-clock.ts';
import type { Caller } from '../access/caller.ts';
import { EXPORT_UNREAD_MS_MAX, EXPORTS_MAX, EXPORTS_RESERVE, NOTE_BYTES_MAX } from './limits.ts';
import { type OnDefect, toReportedStatus } from './unary.ts';

type Call = ServerWritableStream<Buffer, Buffer>;
/** The methods of `AuditExports` that the export streams use. */
export type Exporter = Pick<AuditExports, 'seal' | 'hasTaken' | 'export' | 'backup' | 'answer'>;

type Reader = Pick<Caller, 'onRefused'> & Partial<Pick<Caller, 'name'>>;

interface Started {
  readonly source: ExportChunks;
  readonly chunk: BundlePart | null;
}

/** Resolves once the caller has disconnected or is refused. */
type Gone = Promise<'left'>;

/** Decodes an export request, and returns the function that starts its stream. */
type Opener = (request: Buffer) => (audit: Exporter, gone: Gone) => Promise<Started>;

/**
 * Maximum size of a text field in an export request. The longest comes from an outside witness of
 * the audit logs. It has a checkpoint of about 130 bytes for each log, including those of clusters
 * that this one replaced after a disaster.
 */
const EXPORT_BYTES_MAX = 512 << 10;

const readExport: Opener = (bytes) => {
  const request = requestOf(decodeRequest(ExportRequestSchema, bytes, EXPORT_BYTES_MAX));
  return async (audit, gone) => {
    // Seal an epoch so that it covers the latest erasures. If that fails, the verifier lists the
    // uncovered ones. But a server that is behind may have texts that are erased, so it redirects.
    if (request.notes === true && request.to !== null) {
      await audit.seal(0).catch((error: unknown) => {
        if (error instanceof ElsewhereError) throw error;
      });
    }
    return begin(audit, request, gone);
  };
};

/**
 * Called after the last chunk of a backup increment is sent, with the time up to which the backup
 * is now complete. Used only for backup clients that don't report this themselves through
 * ConfirmBackup.
 */
type OnCutSent = (timeMs: number) => Promise<void>;

function readBackup(bytes: Buffer, onSent: OnCutSent): ReturnType<Opener> {
  const request = decodeRequest(BackupRequestSchema, bytes, NOTE_BYTES_MAX);
  return async (audit, gone) => {
    const chunks = await audit.backup(request);
    if (request.willConfirm) return withFirstChunk(chunks, gone);
    const about: Buffer[] = [];
    let lastPath: string | undefined;
    const next = async (): Promise<BundlePart | null> => {
      const chunk = await chunks.next();
      if (chunk?.path === CutFile.about) about.push(Buffer.from(chunk.bytes));
      if (chunk === null && lastPath === CutFile.manifest)
        // Don't fail the backup if its time can't be recorded: the next run records a later one.
        await onSent(Date.parse(JSON.parse(Buffer.concat(about).toString()).time)).catch(() => {});
      lastPath = chunk?.path;
      return chunk;
    };
    return withFirstChunk({ next, close: () => chunks.close() }, gone);
  };
}

const readUnit: Opener = (bytes) => {
  const { unit, question } = decodeRequest(ExportUnitRequestSchema, bytes);
  return (audit, gone) => withFirstChunk(audit.answer(unit, question), gone);
};

/**
 * Serves the streams of audit exports, backups, and single units that other servers export. Each
 * stream has one chunk in flight, and produces the next only after that is sent (backpressure).
 */
export class ExportStreams {
  readonly #audit: Exporter | null;
  readonly #report: OnDefect;
  readonly #slots: FairSlots<Call>;
  /**
   * Whether these streams serve other servers, each of which fetches one unit's (shard's) data for
   * an export of its own. They then have no per-caller quota or timeout, because the fetching
   * server applies those.
   */
  readonly #isForUnits: boolean;

  constructor(audit: Exporter | null, report: OnDefect, unitsMax?: number) {
    this.#isForUnits = unitsMax !== undefined;
    this.#slots =
      unitsMax === undefined
        ? new FairSlots(EXPORTS_MAX + EXPORTS_RESERVE, EXPORTS_RESERVE)
        : new FairSlots(unitsMax);
    this.#audit = audit;
    this.#report = report;
  }

  readonly open = (call: Call, caller: Reader): void => this.#open(call, caller, readExport);

  readonly openBackup = (call: Call, caller: Reader, onSent: OnCutSent): void =>
    this.#open(call, caller, (bytes) => readBackup(bytes, onSent));

  readonly openUnit = (call: Call, caller: Reader): void => this.#open(call, caller, readUnit);

  #open(call: Call, caller: Reader, read: Opener): void {
    this.#serve(call, caller, read)
      .then(() => call.end())
      .catch((error: unknown) => call.emit('error', toReportedStatus(error, this.#report)))
      .finally(() => this.#slots.release(this.#nameOf(caller), call));
  }

  #nameOf({ name = '' }: Reader): string {
    return this.#isForUnits ? '' : name;
  }

  async #serve(call: Call, caller: Reader, read: Opener): Promise<void> {
    let refusal: Error | null = null;
    const gone = new Promise<'left'>((resolve) => {
      caller.onRefused = (error) => {
        refusal = error;
        resolve('left');
      };
      for (const event of ['cancelled', 'close', 'error']) call.on(event, () => resolve('left'));
    });
    const begin = read(call.request);
    const audit = this.#audit;
    if (audit === null)
      throw new EvenkeelError('audit_off', 'audit_off: this server has no audit log');
    const name = this.#nameOf(caller);
    if (!this.#slots.canTake(name)) {
      const text = `${name || 'this caller'} has reached this server's limit of concurrent exports; ask another server`;
      throw new EvenkeelError('overloaded', text);
    }
    this.#slots.take(name, call);
    let { source, chunk } = await begin(audit, gone);
    try {
      while (chunk !== null && refusal === null) {
        const sent = new Promise((resolve) => call.write(encode(chunk!), resolve));
        const timer = setTimeout(() => {
          if (!this.#isForUnits) caller.onRefused(unread());
        }, EXPORT_UNREAD_MS_MAX);
        const outcome = await Promise.race([sent, gone]);
        clearTimeout(timer);
        if (outcome === 'left') break;
        chunk = await source.next();
      }
      if (refusal !== null) throw refusal as Error;
    } finally {
      source.close();
    }
  }
}

function unread(): EvenkeelError {
  const text = `the export was ended, because none of it was read for ${EXPORT_UNREAD_MS_MAX / 1_000} s; start it again`;
  return new EvenkeelError('unavailable', text);
}

function encode({ path, bytes }: BundlePart): Buffer {
  return encodeMessage(ExportResponseSchema, { path, content: bytes });
}

/**
 * Fetches an export's first chunk, and closes the export as soon as its caller disconnects, because
 * a chunk may take long.
 */
async function withFirstChunk(chunks: ExportChunks, gone: Gone): Promise<Started> {
  let isOpen = true;
  const source: ExportChunks = {
    next: () => (isOpen ? chunks.next() : Promise.resolve(null)),
    close() {
      if (isOpen) chunks.close();
      isOpen = false;
    },
  };
  void gone.then(() => source.close());
  try {
    return { source, chunk: await source.next() };
  } catch (error) {
    source.close();
    throw error;
  }
}

/**
 * Starts an audit export and fetches its first chunk. An export ends at a snapshot of all balances.
 * If none covers the requested end yet, this first takes one, or waits for the one in progress.
 */
async function begin(audit: Exporter, request: BundleRequest, gone: Gone): Promise<Started> {
  const { to } = request;
  const first = () => withFirstChunk(audit.export(request), gone);
  if (to === null) {
    // Don't end the bundle at this seal: its checkpoint may cover later seals that others have
    // taken.
    await audit.seal(0);
    return first();
  }
  try {
    return await first();
  } catch (error) {
    const { code } = error as EvenkeelError;
    const isPast = 'timeNs' in to && to.timeNs < BigInt(wallMs()) * 1_000_000n;
    const isTaken = 'epoch' in to && audit.hasTaken(to.epoch);
    if (!(isPast || isTaken) || (code !== 'no_seal' && code !== 'no_checkpoint')) throw error;
    await audit.seal(isTaken ? to.epoch : 0);
    return first();
  }
}
