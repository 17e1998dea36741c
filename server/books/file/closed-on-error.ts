/** Runs `work`, and closes `file` if it throws. */
export function closedOnError<T>(file: { close(): unknown }, work: () => T): T {
  try {
    return work();
  } catch (error) {
    file.close();
    throw error;
  }
}
