// Builds the package `@evenkeel/client` from client/, as ES modules and as CommonJS.
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { compile } from '../compile.mjs';

const here = (path) => new URL(path, import.meta.url);

rmSync(here('dist'), { recursive: true, force: true });
await compile(here('tsconfig.json'));
await compile(here('tsconfig.cjs.json'));
writeFileSync(here('dist/cjs/package.json'), '{ "type": "commonjs" }\n');
cpSync(here('../../LICENSE'), here('LICENSE'));
cpSync(here('../../docs/reference/client.md'), here('README.md'));
