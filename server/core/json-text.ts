/**
 * Maximum nesting depth. `JSON.parse` takes about 60 bytes of memory per level, and real files need
 * far fewer levels.
 */
const DEPTH_MAX = 64;
/**
 * Default limit on the number of values in a text. A value may take only 2 bytes, but costs far
 * more to validate against a schema.
 */
const VALUES_MAX = 200_000;
const NAME_SHOWN_MAX = 60;

/**
 * Parses untrusted JSON. Throws SyntaxError if it is malformed, and RangeError if it is too deep,
 * has too many values, or repeats a key in one object (`JSON.parse` would drop the first value). A
 * RangeError never quotes a value, which may be a secret.
 */
export function parseJson(text: string, valuesMax: number = VALUES_MAX): unknown {
  const duplicate = scan(text, valuesMax);
  const value: unknown = JSON.parse(text);
  if (duplicate === null) return value;
  const name = JSON.stringify(duplicate.name.slice(0, NAME_SHOWN_MAX));
  const [first, second] = [lineAt(text, duplicate.first), lineAt(text, duplicate.second)];
  const where = first === second ? '' : `, first in line ${first}`;
  throw new RangeError(
    `line ${second}: the key ${name} is given twice in one object${where}: keep one of them`,
  );
}

interface DuplicateKey {
  readonly name: string;
  readonly first: number;
  readonly second: number;
}

/**
 * Enforces the limits on depth and values, and returns the first duplicate key, or null. The result
 * is meaningful only if the text is valid JSON.
 */
function scan(text: string, valuesMax: number): DuplicateKey | null {
  /** Stack of open containers: the offsets of an object's keys, or null for an array. */
  const open: (Map<string, number> | null)[] = [];
  let duplicate: DuplicateKey | null = null;
  let values = 0;
  let previous = '';
  const tokens = /["{}[\],]/g;
  for (let token = tokens.exec(text); token !== null; token = tokens.exec(text)) {
    const { 0: sign, index } = token;
    if (sign === '"') {
      tokens.lastIndex = endOfString(text, index);
      const keys = open.at(-1);
      if (keys && duplicate === null && (previous === '{' || previous === ',')) {
        const name = nameOf(text.slice(index, tokens.lastIndex));
        const first = keys.get(name);
        if (first === undefined) keys.set(name, index);
        else duplicate = { name, first, second: index };
      }
    } else if (sign === '}' || sign === ']') {
      open.pop();
    } else {
      if (sign !== ',' && open.push(sign === '{' ? new Map() : null) > DEPTH_MAX)
        throw new RangeError(`line ${lineAt(text, index)}: it has more than ${DEPTH_MAX} levels`);
      values += 1;
      if (values > valuesMax) throw new RangeError(`it has more than ${valuesMax} values`);
    }
    previous = sign;
  }
  return duplicate;
}

/**
 * Returns the offset after the quote that closes the JSON string at `start`, or the text's length
 * if it is unterminated.
 */
export function endOfString(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let escapes = 0;
    while (text[at - 1 - escapes] === '\\') escapes += 1;
    if (escapes % 2 === 0) return at + 1;
  }
  return text.length;
}

function nameOf(quoted: string): string {
  try {
    return JSON.parse(quoted) as string;
  } catch {
    // Parsing the whole text reports this, with the right position.
    return quoted;
  }
}

function lineAt(text: string, offset: number): number {
  let line = 1;
  for (let at = text.indexOf('\n'); at >= 0 && at < offset; at = text.indexOf('\n', at + 1)) line++;
  return line;
}
