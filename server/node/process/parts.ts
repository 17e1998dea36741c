import type { AccessControl } from '../../api/access/access.ts';
import type { WriteTimes } from '../../api/console/write-times.ts';
import type { Latency } from '../../api/latency/latency.ts';
import type { Authorizer } from '../../api/services/authorizer.ts';
import type { Lineage } from '../../api/services/cluster-check.ts';
import type { ServicesHandle } from '../../api/services/register.ts';
import type { ArbiterCheck } from '../../arbiter/check.ts';
import type { Audit } from '../../audit/audit.ts';
import type { StorageThread } from '../../books/storage/storage-thread.ts';
import type { LogLine } from '../../core/log-line.ts';
import type { Release } from '../../core/release.ts';
import type { Server } from '../../core/server/server.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import type { NodeDisk } from '../../system/files/disk.ts';
import type { ServerCalls } from '../../system/net/server-calls.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import type { PeerLinks } from '../peers/links.ts';
import type { Archiving } from './archiving.ts';
import type { EventLoopDriver } from './event-loop-driver.ts';
import type { Forecaster } from './forecaster.ts';
import type { NamedServer } from './members.ts';
import type { Readiness } from './readiness.ts';

/**
 * The components of a running server process, as its optional ports and status reports need them.
 */
export interface ProcessParts {
  readonly config: ServerConfig;
  readonly release: Release;
  readonly dataFolder: string;
  /**
   * Number of small files in the data folder (identity and peer records) that were found corrupt at
   * startup.
   */
  readonly otherCorruptions: number;
  readonly booksFileOf: (unit: number) => string;
  readonly tls: ServerTls | null;
  readonly log: LogLine;
  readonly core: Server;
  readonly links: PeerLinks;
  readonly access: AccessControl;
  readonly auth: Authorizer;
  readonly services: ServicesHandle;
  readonly audit: Audit | null;
  readonly archiving: Archiving;
  readonly arbiterCheck: ArbiterCheck;
  readonly forecaster: Forecaster;
  readonly disk: NodeDisk;
  readonly storage: StorageThread;
  readonly driver: EventLoopDriver;
  readonly calls: ServerCalls;
  readonly lineage: Lineage;
  readonly readiness: Readiness;
  readonly writeTimes: WriteTimes;
  readonly latency: Latency;
  readonly members: () => readonly NamedServer[];
  readonly isStopping: () => boolean;
}
