import type { MessageInitShape } from '@bufbuild/protobuf';
import type { TrialBalance } from '../../../ledger/books/trial-balance.ts';
import type { GetTrialBalanceResponseSchema } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { bytesOf } from '../../core/codec/values.ts';

export function trialBalanceMessage({
  epoch,
  cuts,
  ledgers,
  wrong,
}: TrialBalance): MessageInitShape<typeof GetTrialBalanceResponseSchema> {
  return {
    epoch,
    cuts: [...cuts],
    wrong: [...wrong],
    ledgers: ledgers.map(({ ledger, codes, pairs }) => ({
      ledger,
      codes: codes.map((one) => ({
        code: one.code,
        accounts: BigInt(one.accounts),
        debitsPending: bytesOf(one.debitsPending),
        debitsPosted: bytesOf(one.debitsPosted),
        creditsPending: bytesOf(one.creditsPending),
        creditsPosted: bytesOf(one.creditsPosted),
      })),
      pairs: pairs.map((one) => ({
        fromUnitId: one.fromUnit,
        toUnitId: one.toUnit,
        crossings: BigInt(one.crossings),
        sentPending: bytesOf(one.sentPending),
        sentPosted: bytesOf(one.sentPosted),
        receivedPending: bytesOf(one.receivedPending),
        receivedPosted: bytesOf(one.receivedPosted),
      })),
    })),
  };
}
