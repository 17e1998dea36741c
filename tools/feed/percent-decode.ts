/** Decodes the percent escapes in a part of an address. Calls `refuse` if one is invalid. */
export function percentDecoded(text: string, refuse: (problem: string) => never): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return refuse('it has a "%" that begins no escape. Write it as %25');
  }
}
