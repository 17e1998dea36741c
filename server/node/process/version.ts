import { createRequire } from 'node:module';

// Resolve the package by its name, because this file is at different depths in a checkout and in
// the built package.
const manifest = createRequire(import.meta.url)('evenkeel/package.json') as { version: string };

/**
 * The release number of this program, for display. Compatibility between servers depends on their
 * protocol and cluster versions instead.
 */
export const VERSION = manifest.version;
