import type { Bucket } from '../core/arbiter/records.ts';

/**
 * Promise-based access to the arbiter's object store: `read` returns null for a missing object, and
 * `create` returns false if the name is taken. The URL must have passed `arbiterProblem`.
 */
export interface ArbiterStore {
  read(url: string, name: string): Promise<string | null>;
  create(url: string, name: string, text: string): Promise<boolean>;
}

/**
 * Adapts the promise-based store to the callback-based `Bucket` of the server core. Each callback
 * is run through `deliver`.
 */
export function bucketOf(
  objects: ArbiterStore,
  deliver = (run: () => void): void => run(),
): Bucket {
  const answer = <T>(
    request: Promise<T>,
    done: (error: Error | null, result: T) => void,
    none: T,
  ) =>
    void request.then(
      (result) => deliver(() => done(null, result)),
      (error: Error) => deliver(() => done(error, none)),
    );
  return {
    read: (url, name, done) => answer(objects.read(url, name), done, null),
    create: (url, name, text, done) => answer(objects.create(url, name, text), done, false),
  };
}
