import type { ServerWritableStream } from '@grpc/grpc-js';
import type { BundlePart, BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import { CutFile } from '../../../ledger/backup/cut.ts';
import {
  BackupRequestSchema,
  ExportRequestSchema,
  ExportResponseSchema,
  ExportUnitRequestSchema,
} from '../../../proto/evenkeel/v1/audit_pb.ts';
import type { Exports, Pieces } from '../../audit/export/exports.ts';
import { requestOf } from '../../audit/export/request.ts';
import { decodeRequest, encodeMessage } from '../../core/codec/messages.ts';
import { EvenkeelError } from '../../core/error.ts';
import { Places } from '../../system/net/places.ts';
import { wallMs } from '../../system/wall-clock.ts';
import type { Caller } from '../access/caller.ts';
import { EXPORT_UNREAD_MS_MAX, EXPORTS_MAX, EXPORTS_RESERVE, NOTE_BYTES_MAX } from './limits.ts';
import { type Report, toReportedStatus } from './unary.ts';

type Call = ServerWritableStream<Buffer, Buffer>;
/** Streams need only this much of Exports. */
export type Exporting = Pick<Exports, 'seal' | 'hasTaken' | 'export' | 'backup' | 'answer'>;

type Reader = Pick<Caller, 'onRefused'> & Partial<Pick<Caller, 'name'>>;

interface Begun {
  readonly thread: Pieces;
  readonly piece: BundlePart | null;
}

/** This resolves once the caller has left or is refused. */
type Left = Promise<'left'>;

/** Reads a request, and gives what begins its stream. */
type Reading = (request: Buffer) => (audit: Exporting, left: Left) => Promise<Begun>;

/** A witness's job names a checkpoint of about 130 bytes for each log, also of former clusters. */
const EXPORT_BYTES_MAX = 512 << 10;

const readExport: Reading = (bytes) => {
  const request = requestOf(decodeRequest(ExportRequestSchema, bytes, EXPORT_BYTES_MAX));
  return async (audit, left) => {
    // An epoch must bind the latest erasures too. If none can be sealed, the verifier names those that are unbound.
    if (request.notes === true && request.to !== null) await audit.seal(0).catch(() => 0);
    return begin(audit, request, left);
  };
};

/** Takes the time of a cut whose last piece has left for a job that confirms none. */
type OnCutSent = (timeMs: number) => Promise<void>;

function readBackup(bytes: Buffer, onSent: OnCutSent): ReturnType<Reading> {
  const request = decodeRequest(BackupRequestSchema, bytes, NOTE_BYTES_MAX);
  return async (audit, left) => {
    const pieces = await audit.backup(request);
    if (request.willConfirm) return withFirst(pieces, left);
    const about: Buffer[] = [];
    let lastPath: string | undefined;
    const next = async (): Promise<BundlePart | null> => {
      const piece = await pieces.next();
      if (piece?.path === CutFile.about) about.push(Buffer.from(piece.bytes));
      if (piece === null && lastPath === CutFile.manifest)
        // The cut is worth more than its mark, for which the next run makes up.
        await onSent(Date.parse(JSON.parse(Buffer.concat(about).toString()).time)).catch(() => {});
      lastPath = piece?.path;
      return piece;
    };
    return withFirst({ next, close: () => pieces.close() }, left);
  };
}

const readUnit: Reading = (bytes) => {
  const { unit, question } = decodeRequest(ExportUnitRequestSchema, bytes);
  return (audit, left) => withFirst(audit.answer(unit, question), left);
};

/**
 * Serves the streams of exports, backups and their units. Of each one piece is on its way: the next is made once
 * that has left.
 */
export class ExportStreams {
  readonly #audit: Exporting | null;
  readonly #report: Report;
  readonly #places: Places<Call>;
  /** A unit is sent for an export on another server, which has its caller's share and time limit. */
  readonly #isForUnits: boolean;

  constructor(audit: Exporting | null, report: Report, unitsMax?: number) {
    this.#isForUnits = unitsMax !== undefined;
    this.#places =
      unitsMax === undefined
        ? new Places(EXPORTS_MAX + EXPORTS_RESERVE, EXPORTS_RESERVE)
        : new Places(unitsMax);
    this.#audit = audit;
    this.#report = report;
  }

  readonly open = (call: Call, caller: Reader): void => this.#open(call, caller, readExport);

  readonly openBackup = (call: Call, caller: Reader, onSent: OnCutSent): void =>
    this.#open(call, caller, (bytes) => readBackup(bytes, onSent));

  readonly openUnit = (call: Call, caller: Reader): void => this.#open(call, caller, readUnit);

  #open(call: Call, caller: Reader, read: Reading): void {
    this.#serve(call, caller, read)
      .then(() => call.end())
      .catch((error: unknown) => call.emit('error', toReportedStatus(error, this.#report)))
      .finally(() => this.#places.giveBack(this.#nameOf(caller), call));
  }

  #nameOf({ name = '' }: Reader): string {
    return this.#isForUnits ? '' : name;
  }

  async #serve(call: Call, caller: Reader, read: Reading): Promise<void> {
    let refusal: Error | null = null;
    const left = new Promise<'left'>((resolve) => {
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
    if (!this.#places.hasOneFor(name)) {
      const text = `this server has as many exports under way as it allows ${name || 'this caller'}; ask another one`;
      throw new EvenkeelError('overloaded', text);
    }
    this.#places.take(name, call);
    let { thread, piece } = await begin(audit, left);
    try {
      while (piece !== null && refusal === null) {
        const sent = new Promise((resolve) => call.write(encode(piece!), resolve));
        const timer = setTimeout(() => {
          if (!this.#isForUnits) caller.onRefused(unread());
        }, EXPORT_UNREAD_MS_MAX);
        const outcome = await Promise.race([sent, left]);
        clearTimeout(timer);
        if (outcome === 'left') break;
        piece = await thread.next();
      }
      if (refusal !== null) throw refusal as Error;
    } finally {
      thread.close();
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

/** A piece may take long, so the export is closed as soon as its caller leaves. */
async function withFirst(pieces: Pieces, left: Left): Promise<Begun> {
  let isOpen = true;
  const thread: Pieces = {
    next: () => (isOpen ? pieces.next() : Promise.resolve(null)),
    close() {
      if (isOpen) pieces.close();
      isOpen = false;
    },
  };
  void left.then(() => thread.close());
  try {
    return { thread, piece: await thread.next() };
  } catch (error) {
    thread.close();
    throw error;
  }
}

/**
 * Gives the export with its first piece. Books that no seal covers yet are sealed before, and an epoch
 * that was just taken is waited for.
 */
async function begin(audit: Exporting, request: BundleRequest, left: Left): Promise<Begun> {
  const { to } = request;
  const first = () => withFirst(audit.export(request), left);
  if (to === null) {
    // The bundle must not end at this seal: its checkpoint may cover later ones that others have taken.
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
