import { AccessLog as AccessLogService } from '../../../proto/evenkeel/v1/access_log_pb.ts';
import { NS_PER_MS } from '../../../proto/time.ts';
import { ALL_RIGHTS } from '../../core/access/rights.ts';
import { EvenkeelError } from '../../core/error.ts';
import { refusal } from '../access/refusals.ts';
import type { AccessLog } from '../access-log/access-log.ts';
import { type ChainHead, RECORD_CHAINS, type RecordChain } from '../access-log/format.ts';
import { asyncHandlers } from './method-handler.ts';
import type { OnDefect } from './unary.ts';

export function accessLogHandlers(log: AccessLog, serverId: number, report: OnDefect) {
  const { method } = AccessLogService;
  const handle = asyncHandlers(report);
  return {
    ReadAccessLog: handle(method.readAccessLog, async (request, { name }) => {
      const fromMs = Number(request.timestampMin / NS_PER_MS);
      return log.page(chainOf(request.chain), request.pageToken, fromMs, name);
    }),
    ListNotedHeads: handle(method.listNotedHeads, async ({ chain, pageToken }, { name }) =>
      log.page(`noted-${chainOf(chain)}`, pageToken, 0, name),
    ),
    TrimAccessLog: handle(method.trimAccessLog, async (request, caller) => {
      const { name } = caller;
      // Otherwise any auditor could erase a call by making many more, and then claiming to have
      // archived them.
      const mayAnybody = caller.rights() === ALL_RIGHTS && log.archivers.length > 0;
      if (log.archivers.includes(name) || mayAnybody)
        return { files: await log.trim(request.storedThrough) };
      const text = `${name || 'this caller'} may not archive the access log: add it to archive.logArchivers of server ${serverId}`;
      throw refusal('permission_denied', text);
    }),
    GetAccessLogHead: handle(method.getAccessLogHead, async () => {
      const { calls, refusals } = await log.heads();
      return { serverId, calls: messageOf(calls), refusals: messageOf(refusals) };
    }),
  };
}

function chainOf(name: string): RecordChain {
  const chain = RECORD_CHAINS.find((known) => known === name);
  if (chain !== undefined) return chain;
  throw new EvenkeelError('invalid_request', `chain: must be ${RECORD_CHAINS.join(' or ')}`);
}

function messageOf({ line, hash }: ChainHead) {
  return { line: BigInt(line), hash };
}
