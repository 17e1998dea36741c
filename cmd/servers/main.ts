// The entry point of `evenkeel server`, separate so that a server loads no other command.
import { runCommandLine } from '../command-line.ts';
import { register } from './server.ts';

await runCommandLine([register]);
