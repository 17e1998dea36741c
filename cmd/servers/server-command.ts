import { fileURLToPath } from 'node:url';
import { MAIN } from '../../package/files.ts';

/**
 * The command line with which a local cluster starts each server: this program's `server` command.
 */
export const SERVER_COMMAND: readonly string[] = [process.execPath, fileURLToPath(MAIN), 'server'];
