import { expect, it } from 'vitest';
import { BorrowerCode, borrowerAccountId, TransferCode } from '../../../bank/basics/chart.ts';
import { u128Words } from '../../../ledger/books/settle-cut.ts';
import { RECORD_WORDS, TransferWord } from '../../../ledger/layout.ts';
import { ALL_RIGHTS } from '../../core/access/rights.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { Caller } from './caller.ts';
import { withDecisionsLogged } from './transfer-log.ts';

it('books nothing and writes no outcome for a caller without room in the log', async () => {
  const records = new Uint32Array(RECORD_WORDS);
  for (const word of [TransferWord.debitAccountId, TransferWord.creditAccountId])
    records.set(u128Words(borrowerAccountId(7_001, 7n, BorrowerCode.undrawn)), word);
  records[TransferWord.codeAndFlags] = TransferCode.writeOff;
  const asked: string[] = [];
  const writeLine = async (_: string, outcome: string) => {
    asked.push(outcome);
    throw new EvenkeelError('access_log_failed', 'no room');
  };
  const caller = { lastRights: ALL_RIGHTS, writeLine } as unknown as Caller;
  const error = await new Promise((done) =>
    withDecisionsLogged(caller, records, 1, done, () => expect.unreachable()),
  );
  await new Promise(setImmediate);
  expect(error).toMatchObject({ code: 'access_log_failed' });
  expect(asked).toEqual(['begun']);
});
