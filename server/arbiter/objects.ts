import type { Bucket } from '../core/arbiter/records.ts';

/** A `Bucket` with promises. The URL must have passed `arbiterProblem`. */
export interface Objects {
  read(url: string, name: string): Promise<string | null>;
  create(url: string, name: string, text: string): Promise<boolean>;
}

/** `deliver` runs each callback. */
export function bucketOf(objects: Objects, deliver = (run: () => void): void => run()): Bucket {
  const answer = <T>(asked: Promise<T>, done: (error: Error | null, result: T) => void, none: T) =>
    void asked.then(
      (result) => deliver(() => done(null, result)),
      (error: Error) => deliver(() => done(error, none)),
    );
  return {
    read: (url, name, done) => answer(objects.read(url, name), done, null),
    create: (url, name, text, done) => answer(objects.create(url, name, text), done, false),
  };
}
