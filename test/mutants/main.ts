// Entry point of `npm run mutants`: tests must catch its bugs, or with `--swarm` random
// simulations. Signals are turned into an exit, because only the 'exit' event removes the copies
// and ends their processes.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

if (process.argv.includes('--swarm')) await import('./swarm-main.ts');
else await import('./tests-main.ts');
