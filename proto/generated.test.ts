import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { type DescFile, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import protobuf from 'protobufjs';
import descriptor from 'protobufjs/ext/descriptor/index.js';
import { describe, expect, it } from 'vitest';
import { file_evenkeel_v1_access_log } from './evenkeel/v1/access_log_pb.ts';
import { file_evenkeel_v1_access } from './evenkeel/v1/access_pb.ts';
import { file_evenkeel_v1_audit } from './evenkeel/v1/audit_pb.ts';
import { file_evenkeel_v1_bank } from './evenkeel/v1/bank_pb.ts';
import { file_evenkeel_v1_cluster } from './evenkeel/v1/cluster_pb.ts';
import { file_evenkeel_v1_feed } from './evenkeel/v1/feed_pb.ts';
import { file_evenkeel_v1_ledger } from './evenkeel/v1/ledger_pb.ts';

describe.each([
  file_evenkeel_v1_access,
  file_evenkeel_v1_access_log,
  file_evenkeel_v1_audit,
  file_evenkeel_v1_bank,
  file_evenkeel_v1_cluster,
  file_evenkeel_v1_feed,
  file_evenkeel_v1_ledger,
])('what `npm run proto` made of $name', (file) => {
  it('describes the messages and calls that the file has now', () => {
    const described = [file, ...file.dependencies].map(({ proto }) =>
      descriptor.FileDescriptorProto.decode(toBinary(FileDescriptorProtoSchema, proto)),
    );
    const made = fromDescriptor({ file: described });
    const source = new protobuf.Root();
    source.resolvePath = (_, name) => fileURLToPath(new URL(name, import.meta.url));
    source.loadSync(`${file.name}.proto`, { keepCase: true });
    expect(plain(made)).toEqual(plain(source));
  });

  it('has no optional field, which older code generators refuse', () => {
    expect(readFileSync(pathOf(file, '.proto'), 'utf8')).not.toMatch(/^\s*optional /m);
  });

  it('has its comments', () => {
    const made = readFileSync(pathOf(file, '_pb.ts'), 'utf8');
    const comments = readFileSync(pathOf(file, '.proto'), 'utf8').matchAll(/^ *\/\/ (.*)$/gm);
    const missing = [...comments].map(([, text]) => text!).filter((text) => !made.includes(text));
    expect(missing).toEqual([]);
  });
});

function pathOf(file: DescFile, ending: string): string {
  return fileURLToPath(new URL(`./${file.name}${ending}`, import.meta.url));
}

/**
 * protobufjs has this method by the import of its descriptor extension, which its types don't know.
 */
function fromDescriptor(files: object): protobuf.Root {
  const Root = protobuf.Root as unknown as { fromDescriptor(files: object): protobuf.Root };
  return Root.fromDescriptor(files);
}

/** A parsed .proto file names types by their last word alone, and has no messages for its maps. */
function plain(schema: protobuf.Root): unknown {
  const text = JSON.stringify(schema).replaceAll('.evenkeel.v1.', '');
  return JSON.parse(text, (_, value) => (value?.fields && value.nested ? withMaps(value) : value));
}

function withMaps({ fields, nested, ...rest }: protobuf.IType): object {
  // protobufjs also gives the option of a map's entry to the message around it.
  delete rest.options;
  const others: Record<string, unknown> = { ...nested };
  for (const [name, { id, type }] of Object.entries(fields)) {
    const entryName = type.split('.').at(-1)!;
    const entry = nested?.[entryName] as protobuf.IType | undefined;
    if (entry?.options?.map_entry !== true) continue;
    const map = { id, keyType: entry.fields.key!.type, type: entry.fields.value!.type };
    fields[name] = map;
    delete others[entryName];
  }
  return { ...rest, fields, ...(Object.keys(others).length > 0 && { nested: others }) };
}
