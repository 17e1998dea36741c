import { spawnSync } from 'node:child_process';

/** A Python that has gRPC and its compiler: Debian's, or the one on the PATH. */
export function findPython(): string {
  const candidates = [process.env.PYTHON, '/usr/bin/python3', 'python3'];
  const found = candidates.find(
    (python) =>
      python !== undefined && spawnSync(python, ['-c', 'import grpc, grpc_tools']).status === 0,
  );
  if (found === undefined) {
    throw new Error('no Python with gRPC: install python3-grpcio and python3-grpc-tools');
  }
  return found;
}
