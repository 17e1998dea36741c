import type { DescService } from '@bufbuild/protobuf';
import type { MethodDefinition } from '@grpc/grpc-js';

/**
 * Builds a grpc-js service definition that passes messages as raw bytes, because each handler has
 * its own codec.
 */
export function definitionOf({
  typeName,
  methods,
}: DescService): Readonly<Record<string, MethodDefinition<Buffer, Buffer>>> {
  const pass = (bytes: Buffer) => bytes;
  const definitions = methods.map(
    ({ name, methodKind }): [string, MethodDefinition<Buffer, Buffer>] => [
      name,
      {
        path: `/${typeName}/${name}`,
        requestStream: methodKind === 'bidi_streaming' || methodKind === 'client_streaming',
        responseStream: methodKind === 'bidi_streaming' || methodKind === 'server_streaming',
        requestSerialize: pass,
        requestDeserialize: pass,
        responseSerialize: pass,
        responseDeserialize: pass,
      },
    ],
  );
  return Object.fromEntries(definitions);
}
