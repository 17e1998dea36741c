import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { tempFolder } from '../support/defer.ts';

const SCRIPT = fileURLToPath(new URL('../../../scripts/sbom', import.meta.url));

test('each bill of materials is CycloneDX, and lists what runs but not what only builds it', async () => {
  const folder = tempFolder(onTestFinished);
  await promisify(execFile)(SCRIPT, [folder]);
  for (const [file, needed, unwanted] of [
    ['evenkeel', 'pkg:npm/better-sqlite3@', 'vitest'],
    ['client-typescript', 'pkg:npm/%40bufbuild/protobuf@', 'better-sqlite3'],
    ['client-go', 'pkg:golang/google.golang.org/grpc@', 'cyclonedx'],
    ['client-java', 'pkg:maven/io.grpc/grpc-api@', 'checkstyle'],
    ['client-python', 'pkg:pypi/grpcio@', 'cyclonedx'],
  ]) {
    const { bomFormat, components } = JSON.parse(
      readFileSync(join(folder, `${file}.cdx.json`), 'utf8'),
    );
    const packages = components.map(({ purl }: { purl: string }) => purl).join('\n');
    expect(bomFormat).toBe('CycloneDX');
    expect(packages).toContain(needed);
    expect(packages).not.toContain(unwanted);
  }
}, 900_000);
