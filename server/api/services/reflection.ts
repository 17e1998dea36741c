import { toBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { service as health } from 'grpc-health-check';
import { file_evenkeel_v1_access_log } from '../../../proto/evenkeel/v1/access_log_pb.ts';
import { file_evenkeel_v1_access } from '../../../proto/evenkeel/v1/access_pb.ts';
import { file_evenkeel_v1_audit } from '../../../proto/evenkeel/v1/audit_pb.ts';
import { file_evenkeel_v1_bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { file_evenkeel_v1_cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { file_evenkeel_v1_ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';

/**
 * Returns the encoded descriptors that gRPC reflection serves: the public services and the health
 * check.
 */
export function fileDescriptors(): Uint8Array[] {
  const ours = [
    file_evenkeel_v1_ledger,
    file_evenkeel_v1_bank,
    file_evenkeel_v1_cluster,
    file_evenkeel_v1_audit,
    file_evenkeel_v1_access,
    file_evenkeel_v1_access_log,
  ];
  // The types of grpc-health-check omit the descriptors that proto-loader attaches.
  const { requestType } = health.Check as unknown as {
    readonly requestType: { readonly fileDescriptorProtos: readonly Buffer[] };
  };
  return [
    ...ours.map(({ proto }) => toBinary(FileDescriptorProtoSchema, proto)),
    ...requestType.fileDescriptorProtos,
  ];
}
