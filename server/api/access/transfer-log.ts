import { isBlocking } from '../../../ledger/block.ts';
import { flagsOf, timeoutOf } from '../../../ledger/fields.ts';
import { RECORD_WORDS, ResultWord, TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { TransferStatus } from '../../../ledger/status.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { NO_WORDS } from '../../../ledger/words.ts';
import { blockedSidesOf, sidesText } from '../../../proto/block.ts';
import type { EvenkeelError } from '../../core/error.ts';
import type { GatewayDone, RequestHandle } from '../../core/gateway/api.ts';
import { listedDetails } from '../access-log/subjects.ts';
import type { Caller } from './caller.ts';
import { detailOfLoanTransfer } from './loan-log.ts';
import { inGroups, PairedLines } from './paired-lines.ts';

const STATUS_NAMES = new Map<number, string>(
  Object.entries(TransferStatus).map(([name, status]) => [status, name]),
);

/**
 * Books a request's transfers through `create`, and records the sensitive ones in the access log:
 * account freezes, their lifting, and loan decisions such as write-offs. For a logged grant or an order
 * to the bank it records the ids of all. Each is logged before the
 * request starts and again with its outcome, without its remittance information. If the request
 * fails or is cancelled midway, `partial` supplies the results so far.
 */
export function withTransfersLogged(
  caller: Caller,
  records: Uint32Array,
  count: number,
  done: GatewayDone,
  create: (done: GatewayDone) => RequestHandle,
  partial: () => Uint32Array = () => NO_WORDS,
): RequestHandle {
  const rights = caller.lastRights;
  const mayBlock = rights.roles.has('compliance');
  const events: number[] = [];
  const details: string[] = [];
  for (let i = 0, at = 0; i < count; i += 1, at += RECORD_WORDS) {
    const isBlock = mayBlock && isBlocking(records, at);
    const detail = isBlock ? detailOfBlock(records, at) : detailOfLoanTransfer(records, at, rights);
    if (detail === null) continue;
    events.push(i);
    details.push(detail);
  }
  const { logsTransfers } = caller;
  if (events.length === 0 && !logsTransfers) return create(done);

  const lines = new PairedLines(caller.writeLine, details);
  const ids = Array.from({ length: logsTransfers ? count : 0 }, (_, i) =>
    toBigInt(records, i * RECORD_WORDS + TransferWord.id),
  );
  const logIds = (some: readonly bigint[], outcome: string) =>
    inGroups(listedDetails('transfers', some), (detail) => caller.writeActivity(detail, outcome));
  const begun = lines.begun.then(() => logIds(ids, 'begun'));
  let hasEnded = false;
  const end = (results: Uint32Array, otherwise: string): void => {
    if (hasEnded) return;
    hasEnded = true;
    const statusOf = (i: number) => results[(i * results.length) / count + ResultWord.status]!;
    const outcomeOf = (i: number) => STATUS_NAMES.get(statusOf(i)) ?? otherwise;
    const outcomes = events.map(outcomeOf);
    void lines.end((i) => outcomes[i]!);
    for (const [outcome, some] of Map.groupBy(ids, (_, i) => outcomeOf(i)))
      begun.then(() => logIds(some, outcome)).catch(() => {});
  };
  const finish: GatewayDone = (error, results) => {
    if (hasEnded) return;
    // A transfer of a coalesced request may have no result yet. It is then sent and logged again.
    end(error === null ? results : partial(), error?.code ?? 'repeated');
    done(error, results);
  };
  let handle: RequestHandle | null = null;
  begun.then(
    () => {
      if (!hasEnded) handle = create(finish);
    },
    (error: EvenkeelError) => finish(error, NO_WORDS),
  );
  return {
    cancel: () => {
      end(partial(), 'cancelled');
      handle?.cancel();
    },
  };
}

function detailOfBlock(records: Uint32Array, at: number): string {
  const idAt = (word: number) => {
    const id = toBigInt(records, at + word);
    return id < 2n ** 64n ? `${id}` : `0x${id.toString(16)}`;
  };
  const { id, pendingId, debitAccountId } = TransferWord;
  const flags = flagsOf(records, at);
  const what = `${sidesText(blockedSidesOf(flags)!)} of account ${idAt(debitAccountId)}`;
  if ((flags & TransferFlag.voidPendingTransfer) !== 0) {
    return `lift block ${idAt(pendingId)} by transfer ${idAt(id)}: ${what}`;
  }
  const seconds = timeoutOf(records, at);
  const minor = toBigInt(records, at + TransferWord.amount);
  return `set block ${idAt(id)}: ${what}${minor === 0n ? '' : ` (${minor} minor units)`}${seconds === 0 ? '' : ` for ${seconds} s`}`;
}
