type Closable = { close(): unknown };

/** Runs `work`, and closes `file` if it throws. */
export function closedOnError<T>(file: Closable, work: () => T): T {
  try {
    return work();
  } catch (error) {
    file.close();
    throw error;
  }
}

/** Runs `work` on `file`, and always closes the file afterwards. */
export function closing<File extends Closable, T>(file: File, work: (file: File) => T): T {
  try {
    return work(file);
  } finally {
    file.close();
  }
}
