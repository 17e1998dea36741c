import { expect, it } from 'vitest';
import whole from '../package.json' with { type: 'json' };
import lock from '../package-lock.json' with { type: 'json' };
import client from './client/package.json' with { type: 'json' };

it("gives the client package the root's version, and the one dependency that it is tested with", () => {
  const name = '@bufbuild/protobuf';
  expect(client.version).toBe(whole.version);
  expect(client.dependencies).toEqual({ [name]: whole.dependencies[name] });
});

// system/net/bind.ts and api/services/{frames,front}.ts of server/ rely on its internals, and an
// installed package has no lock file.
it('pins grpc-js to one version', () => {
  expect(whole.dependencies['@grpc/grpc-js']).toMatch(/^\d+\.\d+\.\d+$/);
});

// Kafka's client asks for a later protobufjs, for a schema registry that the feed does not use. A
// second copy would take the lean install over its 80 MB.
it('has one copy of protobufjs', () => {
  const copies = Object.keys(lock.packages).filter((path) => path.endsWith('/protobufjs'));
  expect(copies).toEqual(['node_modules/protobufjs']);
});
