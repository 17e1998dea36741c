import { convertInPlace } from '../storage/convert-in-place.ts';

// Converts a file, and dies by kill -9 after this many steps.
const [file, steps] = process.argv.slice(2) as [string, string];
let left = Number(steps);
for (const _ of convertInPlace(file)) if (left-- === 0) process.kill(process.pid, 'SIGKILL');
