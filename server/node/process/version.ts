import { createRequire } from 'node:module';

// The package asks for itself by name: a checkout and the built package differ in their depth.
const manifest = createRequire(import.meta.url)('evenkeel/package.json') as { version: string };

/** The version of this program, for people. Servers go by each other's protocol and rules. */
export const VERSION = manifest.version;
