import { existsSync, realpathSync, statfsSync, statSync } from 'node:fs';
import { create } from '@bufbuild/protobuf';
import { type Unit, type Usage, UsageSchema } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { storeFile } from '../../audit/log/store.ts';
import { SqliteBooks } from '../../books/storage/sqlite-books.ts';
import type { Server } from '../../core/server/server.ts';
import { Cpu } from '../../system/cpu.ts';

let cpu: Cpu | undefined;

/**
 * Measures this server's cores and disk size, its CPU time, and the rows and bytes that it stores.
 * `views` supply the size of each unit's SQLite books.
 */
export function usageOf(dataFolder: string, core: Server, views: readonly Unit[]): Usage {
  const { user, system } = process.cpuUsage();
  cpu ??= new Cpu();
  const { blocks, bsize } = statfsSync(dataFolder);
  const kept = { rows: 0n, keptBytes: 0n };
  for (const { id, booksBytes } of views) {
    const unit = core.unit(id);
    if (!(unit?.books instanceof SqliteBooks)) continue;
    kept.rows += BigInt(unit.machine.accountCount + unit.books.transferCount);
    kept.keptBytes += booksBytes + BigInt(databaseBytes(storeFile(dataFolder, id)));
  }
  return create(UsageSchema, {
    cpuUs: BigInt(user + system),
    cores: cpu.cores,
    diskBytes: BigInt(blocks) * BigInt(bsize),
    ...kept,
  });
}

/** Returns the size of an SQLite database including its WAL file, or 0 if it doesn't exist. */
export function databaseBytes(file: string): number {
  const sizeOf = (path: string) => statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  return sizeOf(file) + sizeOf(`${existsSync(file) ? realpathSync(file) : file}-wal`);
}
