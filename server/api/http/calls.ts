import type { DescMethod, DescService } from '@bufbuild/protobuf';
import { Bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';

export const SERVICES: readonly DescService[] = [Ledger, Bank];

/** The unary methods of Ledger and Bank by HTTP path, such as /v1/Ledger/CreateTransfers. */
export const CALLS: ReadonlyMap<string, DescMethod> = new Map(
  SERVICES.flatMap(({ methods }) => methods)
    .filter(({ methodKind }) => methodKind === 'unary')
    .map((method) => [`/v1/${method.parent.name}/${method.name}`, method]),
);
