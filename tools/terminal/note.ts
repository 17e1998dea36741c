import { BinaryReader } from '@bufbuild/protobuf/wire';
import { decodeNote, type Note } from '../../client/note.ts';

/**
 * Decodes a stored transfer note into the client's `Note`. `content` is null if the note is erased,
 * and `valueDay` is YYYYMMDD, or 0 for none.
 */
export function storedNote(content: Uint8Array | null, valueDay: number): Note {
  const note =
    content === null ? { erased: true } : decodeNote(new BinaryReader(content), content.length);
  if (valueDay === 0) return note;
  const day = `${valueDay}`.padStart(8, '0');
  return { ...note, valueDay: `${day.slice(0, 4)}-${day.slice(4, 6)}-${day.slice(6)}` };
}

/**
 * Formats a transfer note on one line. Texts are quoted and their control characters escaped, so
 * they can't manipulate a terminal.
 */
export function noteLine(note: Note): string {
  const { reference, text, partyName, partyAccount, metadata = {}, valueDay, erased } = note;
  const texts = { note: text, reference, party: partyName, 'party account': partyAccount };
  return [
    ...(erased === true ? ['note erased'] : []),
    ...(note.archived === true ? ['note archived'] : []),
    ...Object.entries(texts).flatMap(([name, value]) => (value ? `${name} ${quoted(value)}` : [])),
    ...Object.entries(metadata).map((pair) => pair.map(quoted).join('=')),
    ...(valueDay ? [`value day ${valueDay}`] : []),
  ].join('  ');
}

export function quoted(text: string): string {
  return JSON.stringify(text).replace(
    /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
