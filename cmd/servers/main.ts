// A server begins here, so that it loads no other command.
import { runCommandLine } from '../command-line.ts';
import { register } from './server.ts';

await runCommandLine([register]);
