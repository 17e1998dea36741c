/** Our own files need a fraction of this, and `JSON.parse` takes some 60 bytes of memory a level. */
const DEPTH_MAX = 64;
/** Checking a value against a schema costs far more than the two bytes that it may take. */
const VALUES_MAX = 200_000;
const NAME_SHOWN_MAX = 60;

/**
 * Parses JSON that a person has written or handed over. Throws SyntaxError if it is no JSON, and
 * RangeError if it is too deep, has too many values, or gives a key twice in one object, where
 * `JSON.parse` would drop the first value. A RangeError quotes no value, which may be a secret.
 */
export function parseJson(text: string, valuesMax: number = VALUES_MAX): unknown {
  const twice = scan(text, valuesMax);
  const value: unknown = JSON.parse(text);
  if (twice === null) return value;
  const name = JSON.stringify(twice.name.slice(0, NAME_SHOWN_MAX));
  const [first, second] = [lineAt(text, twice.first), lineAt(text, twice.second)];
  const where = first === second ? '' : `, first in line ${first}`;
  throw new RangeError(
    `line ${second}: the key ${name} is given twice in one object${where}: keep one of them`,
  );
}

interface Twice {
  readonly name: string;
  readonly first: number;
  readonly second: number;
}

/** Checks the limits, and finds the first repeated key. That only counts if the text is JSON. */
function scan(text: string, valuesMax: number): Twice | null {
  /** For each open object, the offsets of its keys. A list has null. */
  const open: (Map<string, number> | null)[] = [];
  let twice: Twice | null = null;
  let values = 0;
  let previous = '';
  const marks = /["{}[\],]/g;
  for (let mark = marks.exec(text); mark !== null; mark = marks.exec(text)) {
    const { 0: sign, index } = mark;
    if (sign === '"') {
      marks.lastIndex = endOfString(text, index);
      const keys = open.at(-1);
      if (keys && twice === null && (previous === '{' || previous === ',')) {
        const name = nameOf(text.slice(index, marks.lastIndex));
        const first = keys.get(name);
        if (first === undefined) keys.set(name, index);
        else twice = { name, first, second: index };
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
  return twice;
}

/** Gives the offset after the closing quote, or the end of the text if there is none. */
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
