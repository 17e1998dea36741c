#!/usr/bin/env node
// Checks an Evenkeel audit bundle offline: node verify.mjs [FOLDER] --policy FILE [OPTIONS].
// --help lists the options. The verifier needs only Node 18.4 or later, or a browser (see
// verifyBundle). The format is specified in docs/reference/audit-format.md.
//
// Exit 0: VERIFIED. All claims hold under your policy, a list of keys from outside the bundle.
// Exit 1: FAILED. A claim does not hold. Its line has a reason code, which REASONS below explains.
// Exit 2: The arguments or one of your own files are invalid, or --csv could not be written.
// Exit 3: SELF-CONSISTENT. You gave no policy, so only the bundle's own keys were used.
//
// All input may be hostile: numbers are parsed before they are used, and any error is a failure.
// The bank has all keys, so a signature alone proves nothing: each claim must lead by hashes to
// epochs/checkpoint, which the auditor keeps. Older bundles are missing some of these links, and
// each gap gets a warning with the code `unbound`.

const REASONS = {
  account_elsewhere: 'an account is stored in a unit (shard) that it does not belong to',
  account_foreign: "an account is outside the bundle's scope, or was not created in its period",
  account_missing: 'a record or a seal refers to an account that is missing',
  account_twice: 'an account appears twice',
  accounts_omitted: "some of the ledger's accounts are missing from the bundle",
  backdated: 'a record or a seal is dated earlier than an entry that precedes it in the log',
  balance_range: 'a sum of debits or credits is below 0, or above the largest possible amount',
  base64: 'a value is not valid, canonical base64',
  bundle_form: 'bundle.json is malformed, or needs a newer verifier',
  checkpoint_differs: "a proof's checkpoint differs from the checkpoint in the same folder",
  content_hash: 'the data of a log entry does not match the hash that was logged for it',
  dropped_unproved:
    'both bundles must be exports of all books, start at the same epoch, and extend past the promotion',
  epoch_form: 'the log entry is not a valid entry for this epoch',
  file_changed:
    'a file was changed or damaged after the bank signed the manifest; ask for the bundle again, packed in a zip file',
  file_huge: 'a text file is larger than any that Evenkeel writes',
  file_length: 'a file has the wrong length for the data that it must contain',
  file_missing: 'a file is missing',
  file_unlisted: 'a file is not in the manifest',
  file_unproved: 'the bundle has a file that no proof covers',
  former_open:
    "a witness could still cosign another cluster's logs of these books, so a second history could exist; have the bank close those logs with 'audit witness --close'",
  key_form: 'a public key is malformed, or its id does not match the key',
  key_type: "this verifier supports only Ed25519 keys; ask the key's owner for an Ed25519 key",
  key_unusable: 'not a valid Ed25519 key, or your Node or browser is too old to check Ed25519',
  leaf_unbound:
    "a record is newer than the bundle's last epoch, so the bank could still change it; ask for a new bundle",
  log_closed:
    'the bank has closed these logs, because another cluster has replaced this cluster; ask for a bundle from the new cluster',
  log_foreign: 'a checkpoint or the manifest belongs to a different log',
  log_forked:
    'the log does not begin with its older version: an entry was changed after it had been shown',
  log_root: "the records do not match the log's hash: one was changed, left out, added or moved",
  log_shrank:
    'the log is shorter than your checkpoint says: either this is an old bundle, or the bank has lost records that you have seen, as in a restore',
  log_unknown:
    'the policy has no key for this log, which is expected after a restore or promotion; get the new policy by your trusted route',
  key_retired: 'a signature was made with a key that had already been retired',
  logs_unlisted:
    "your list of witnesses has no 'log' line, so a witness may cosign these books under another name too",
  malformed: 'the data is not in any format that Evenkeel writes',
  manifest_form: 'the manifest has a malformed line',
  manifest_signature:
    'the manifest is not signed by exactly one key in the policy; if the bank has rotated its keys, get the new policy by your trusted route',
  note_changed: "a transfer's note is not the one that was logged",
  note_form: 'a signed file, such as a checkpoint or the manifest, is malformed',
  note_late: "a transfer's note or hold was logged after a seal that covers the transfer",
  note_not_erased: "a transfer's note is shown as erased, but its erasure is not in the log",
  note_withheld: "a transfer's note, or the hold that may carry that note, is missing",
  number: 'a count is not a whole number from 0 to 2^53 - 1',
  past_unproved:
    "there is no proof that the logs begin with everything that a witness saw of a former cluster; have the bank explain what was lost, then give --accept-lost with this cluster's id",
  period_short: 'the bundle does not cover the period that you need; ask for a longer period',
  policy_form: 'the policy has a malformed line, or does not have exactly one quorum line',
  postdated: 'a record is dated after its seal, or a seal is dated later than it was observed',
  proof_form: 'a proof is malformed',
  proof_index: 'the proof is for a different log entry, or its rows are out of order',
  proof_length: 'the proof has too few or too many hashes',
  proof_root: 'the proof does not lead to the expected root hash',
  quorum_missing: 'the checkpoint has fewer cosignatures than the policy requires',
  record_foreign: 'a record is not of the kind, or for the subject, that is expected here',
  record_form: 'a record has an unknown version or leg',
  record_order: 'records are not in the order of the log',
  rival_successor:
    'the bank has closed a former cluster and named a different cluster as its successor, whose logs are still open; ask for a bundle from that successor',
  scope_other: 'the bundle does not have the scope that you need',
  seal_order: 'a seal does not follow the one before it',
  signature_missing: "the checkpoint is not signed with the log's key",
  signature_wrong: 'a signature does not match the signed text',
  slots_differ: 'the units disagree on which unit stores an account, so it could exist twice',
  since_needed: 'give your older checkpoint with --since FILE',
  since_unproved: 'the bundle has no proof for your checkpoint; have it exported with --since',
  stale: 'the bundle was sealed before you asked for it; ask for a new bundle',
  statement_changed: 'the postings up to your older checkpoint do not match that checkpoint',
  statement_incomplete: 'a posting was left out, added, moved or changed',
  states_root: 'the balances do not match the seal',
  text_form: 'a text is not UTF-8',
  totals_root: 'the totals do not match the seal',
  transfer_twice: 'one unit has booked two transfers with the same id',
  unbalanced: 'debits do not equal credits',
  unbound: 'the checkpoint does not cover all the data (see the warnings); ask for a new bundle',
  uncleared: 'money that was sent between units has neither arrived nor is listed as in transit',
  unit_missing: 'a unit (shard) is missing from the bundle',
  unmatched: 'a transfer between units differs on its two sides, and is not listed as in transit',
  unwitnessed: "the witness's file does not cover this bundle; ask for one made with --bundle",
  witnesses_missing: 'fewer of your witnesses have cosigned all logs than your quorum requires',
};

/**
 * A failed check. `where` names the file, account or line. `details`, such as the hashes that
 * differ, are printed with --explain.
 */
export class Failure extends Error {
  constructor(code, where = '', details = {}) {
    super(where === '' ? REASONS[code] : `${REASONS[code]}: ${where}`);
    this.code = code;
    this.details = details;
  }
}

function must(holds, code, where, details) {
  if (!holds) throw new Failure(code, where, details);
}

function mustEqual(found, expected, code, where) {
  if (!isSame(found, expected))
    throw new Failure(code, where, { expected: hex(expected), found: hex(found) });
}

// --- bytes; integers are little-endian ---

const utf8 = new TextEncoder();
const NOTHING = new Uint8Array(0);

const isSame = (a, b) => a.length === b.length && a.every((byte, i) => byte === b[i]);
const hex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');

function join(...parts) {
  const all = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let at = 0;
  for (const part of parts) {
    all.set(part, at);
    at += part.length;
  }
  return all;
}

/** Splits `bytes` into rows of `length` bytes. Fails with `file_length` if bytes are left over. */
function cut(bytes, length, path) {
  must(bytes.length % length === 0, 'file_length', path);
  const count = bytes.length / length;
  return Array.from({ length: count }, (_, i) => bytes.subarray(i * length, (i + 1) * length));
}

const u16 = (bytes, at) => bytes[at] | (bytes[at + 1] << 8);
const u32 = (bytes, at) => (u16(bytes, at) | (u16(bytes, at + 2) << 16)) >>> 0;
function u64(bytes, at) {
  const value = u32(bytes, at + 4) * 2 ** 32 + u32(bytes, at);
  must(Number.isSafeInteger(value), 'number');
  return value;
}
function big(bytes, at, words) {
  let value = 0n;
  for (let i = words - 1; i >= 0; i -= 1) value = (value << 32n) | BigInt(u32(bytes, at + i * 4));
  return value;
}

/**
 * Computes `to += sign * from` on little-endian integers of 32-bit words. Returns false on overflow
 * or a negative result.
 */
function addTo(to, at, words, from, fromAt, fromWords, sign) {
  let carry = 0;
  for (let i = 0; i < words; i += 1) {
    const added = i < fromWords ? sign * u32(from, fromAt + i * 4) : 0;
    const sum = u32(to, at + i * 4) + added + carry;
    carry = Math.floor(sum / 2 ** 32);
    for (let byte = 0; byte < 4; byte += 1) to[at + i * 4 + byte] = sum >>> (byte * 8);
  }
  return carry === 0;
}

function parseCount(text) {
  const isCount = /^(0|[1-9][0-9]{0,15})$/.test(text) && Number.isSafeInteger(Number(text));
  must(isCount, 'number', String(text).slice(0, 40));
  return Number(text);
}

function decodeBase64(text) {
  must(/^[A-Za-z0-9+/]*={0,2}$/.test(text) && text.length % 4 === 0, 'base64');
  const binary = atob(text);
  must(btoa(binary) === text, 'base64');
  return Uint8Array.from(binary, (char) => char.charCodeAt(0));
}

function decodeText(bytes) {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    throw new Failure('text_form');
  }
}

/** Converts UTF-16 with a byte order mark, as PowerShell writes it, to UTF-8. Returns other bytes unchanged. */
function asUtf8(bytes) {
  const wide = { fffe: 'utf-16le', feff: 'utf-16be' }[hex(bytes.subarray(0, 2))];
  return wide === undefined ? bytes : utf8.encode(new TextDecoder(wide).decode(bytes));
}

/**
 * Decodes a text file that the auditor has kept, and undoes what mail and editors may have changed:
 * line endings, encoding and surrounding white space.
 */
function keptText(bytes) {
  const text = decodeText(asUtf8(bytes));
  return `${text.replace(/[ \t]*(\r\n?|\n)/g, '\n').trim()}\n`;
}

// --- SHA-256 (FIPS 180-4) and Ed25519 ---

const node = globalThis.process?.versions?.node ? await import('node:crypto') : null;

/**
 * Returns SHA-256's constants: the first 32 fractional bits of the `power`-th roots of the first
 * `count` primes, computed with integers.
 */
function fractionsOfRoots(count, power) {
  const fractions = [];
  for (let n = 2; fractions.length < count; n += 1) {
    if (Array.from({ length: n - 2 }, (_, i) => i + 2).some((divisor) => n % divisor === 0))
      continue;
    let root = 0n;
    for (let bit = 1n << 36n; bit > 0n; bit >>= 1n) {
      if ((root + bit) ** BigInt(power) <= BigInt(n) << BigInt(32 * power)) root += bit;
    }
    fractions.push(Number(root & 0xffff_ffffn));
  }
  return fractions;
}
const ROUNDS = fractionsOfRoots(64, 3);

/** SHA-256 in plain JavaScript, for environments without node:crypto. */
export class Sha256 {
  #state = Int32Array.from(fractionsOfRoots(8, 2));
  #block = new Uint8Array(64);
  #length = 0;

  update(bytes) {
    for (const byte of bytes) {
      this.#block[this.#length % 64] = byte;
      this.#length += 1;
      if (this.#length % 64 === 0) this.#mix();
    }
    return this;
  }

  digest() {
    const end = new DataView(new ArrayBuffer(8));
    end.setBigUint64(0, BigInt(this.#length) * 8n);
    this.update([0x80, ...new Uint8Array((119 - (this.#length % 64)) % 64)]);
    this.update(new Uint8Array(end.buffer));
    return Uint8Array.from({ length: 32 }, (_, i) => this.#state[i >> 2] >>> (24 - (i % 4) * 8));
  }

  #mix() {
    const turn = (x, by) => (x >>> by) | (x << (32 - by));
    const block = new DataView(this.#block.buffer);
    const w = new Int32Array(64);
    for (let i = 0; i < 16; i += 1) w[i] = block.getInt32(i * 4);
    for (let i = 16; i < 64; i += 1) {
      const s0 = turn(w[i - 15], 7) ^ turn(w[i - 15], 18) ^ (w[i - 15] >>> 3);
      const s1 = turn(w[i - 2], 17) ^ turn(w[i - 2], 19) ^ (w[i - 2] >>> 10);
      w[i] = w[i - 16] + s0 + w[i - 7] + s1;
    }
    let [a, b, c, d, e, f, g, h] = this.#state;
    for (let i = 0; i < 64; i += 1) {
      const s1 = turn(e, 6) ^ turn(e, 11) ^ turn(e, 25);
      const t1 = (h + s1 + ((e & f) ^ (~e & g)) + ROUNDS[i] + w[i]) | 0;
      const s0 = turn(a, 2) ^ turn(a, 13) ^ turn(a, 22);
      const t2 = (s0 + ((a & b) ^ (a & c) ^ (b & c))) | 0;
      [h, g, f, e, d, c, b, a] = [g, f, e, (d + t1) | 0, c, b, a, (t1 + t2) | 0];
    }
    for (const [i, word] of [a, b, c, d, e, f, g, h].entries()) this.#state[i] += word;
  }
}

const newHash = () => (node === null ? new Sha256() : node.createHash('sha256'));
const sha256 = node?.hash
  ? (bytes) => node.hash('sha256', bytes, 'buffer')
  : (bytes) => newHash().update(bytes).digest();

async function isSigned(publicKey, message, signature) {
  const { subtle } = globalThis.crypto ?? node.webcrypto;
  const key = await subtle
    .importKey('raw', publicKey, { name: 'Ed25519' }, false, ['verify'])
    .catch(() => must(false, 'key_unusable'));
  return subtle.verify({ name: 'Ed25519' }, key, signature, message);
}

// --- trees: RFC 6962, checked as RFC 9162 says in 2.1.3.2 and 2.1.4.2 ---

function tagged(tag, left, right) {
  const bytes = new Uint8Array(1 + left.length + right.length);
  bytes[0] = tag;
  bytes.set(left, 1);
  bytes.set(right, 1 + left.length);
  return sha256(bytes);
}
const leafHash = (entry) => tagged(0, entry, NOTHING);
const nodeHash = (left, right) => tagged(1, left, right);

const half = (n) => Math.floor(n / 2);
const isOdd = (n) => n % 2 === 1;

/**
 * Follows a Merkle proof up from node `at` of a level whose last node is `last`. Returns the root
 * (`whole`), and the root of the tree that ends with this node (`left`).
 */
function climb(at, last, hash, proof) {
  let [whole, left] = [hash, hash];
  for (const sibling of proof) {
    must(last > 0, 'proof_length');
    if (isOdd(at) || at === last) {
      [whole, left] = [nodeHash(sibling, whole), nodeHash(sibling, left)];
      while (!isOdd(at) && at > 0) [at, last] = [half(at), half(last)];
    } else {
      whole = nodeHash(whole, sibling);
    }
    [at, last] = [half(at), half(last)];
  }
  must(last === 0, 'proof_length');
  return { whole, left };
}

export function verifyInclusion(index, size, leaf, proof, root) {
  must(index < size && leaf.length === 32, 'proof_index', `entry ${index} of ${size}`);
  mustEqual(
    climb(index, size - 1, leaf, proof).whole,
    root,
    'proof_root',
    `entry ${index} of ${size}`,
  );
}

export function verifyConsistency(oldSize, newSize, oldRoot, newRoot, proof) {
  const where = `from ${oldSize} to ${newSize} entries`;
  must(oldSize <= newSize, 'log_shrank', where);
  if (oldSize === 0) mustEqual(oldRoot, sha256(NOTHING), 'log_forked', where);
  if (oldSize === newSize) {
    must(proof.length === 0, 'proof_length', where);
    return mustEqual(newRoot, oldRoot, 'log_forked', where);
  }
  // Every log extends the empty log, so such a proof would show nothing.
  must(oldSize > 0, 'proof_index', where);
  let [at, last] = [oldSize - 1, newSize - 1];
  while (isOdd(at)) [at, last] = [half(at), half(last)];
  // If the old tree is a complete subtree of the new one, the proof omits its root.
  const [start, ...rest] = at === 0 ? [oldRoot, ...proof] : proof;
  must(start !== undefined, 'proof_length', where);
  const { whole, left } = climb(at, last, start, rest);
  mustEqual(left, oldRoot, 'log_forked', where);
  mustEqual(whole, newRoot, 'proof_root', where);
}

/**
 * Returns the root of a tree of `size` leaves from a Merkle multiproof. `rows` are the known
 * entries, at the ascending leaf indexes `numbers`. `others` are the roots of the largest subtrees
 * without a known leaf, from left to right.
 */
export function rootOfSome(size, numbers, rows, others) {
  const isAscending = numbers.every((number, i) => i === 0 || number > numbers[i - 1]);
  must(isAscending && (numbers.at(-1) ?? -1) < size, 'proof_index');
  let [known, other] = [0, 0];
  const rootOf = (from, to) => {
    if (known === numbers.length || numbers[known] >= to) return others[other++];
    if (to - from === 1) return leafHash(rows[known++]);
    let middle = 1;
    while (middle * 2 < to - from) middle *= 2;
    const left = rootOf(from, from + middle);
    const right = rootOf(from + middle, to);
    must(left !== undefined && right !== undefined, 'proof_length');
    return nodeHash(left, right);
  };
  const root = size === 0 ? sha256(NOTHING) : rootOf(0, size);
  must(root !== undefined && other === others.length, 'proof_length');
  return root;
}

/**
 * Computes a log's Merkle root leaf by leaf, keeping only the roots of its largest full subtrees.
 */
class Log {
  constructor(size, subtrees) {
    must(subtrees.length === size.toString(2).replaceAll('0', '').length, 'proof_length');
    this.size = size;
    this.subtrees = [...subtrees];
  }

  append(leaf) {
    for (let n = this.size; isOdd(n); n = half(n)) leaf = nodeHash(this.subtrees.pop(), leaf);
    this.subtrees.push(leaf);
    this.size += 1;
  }

  root() {
    if (this.size === 0) return sha256(NOTHING);
    return this.subtrees.reduceRight((right, left) => nodeHash(left, right));
  }
}

/** Fixed-width rows in one growable buffer. Separate small arrays would take 5 times the memory. */
class Rows {
  length = 0;
  #bytes = new Uint8Array(0);

  constructor(width) {
    this.width = width;
  }

  /** Returns a view of row `i`, which is valid until the next `set`. */
  get(i) {
    return this.#bytes.subarray(i * this.width, (i + 1) * this.width);
  }

  set(i, row) {
    const end = (i + 1) * this.width;
    if (end > this.#bytes.length) {
      const more = new Uint8Array(Math.max(end, this.#bytes.length * 2));
      more.set(this.#bytes);
      this.#bytes = more;
    }
    this.#bytes.set(row, i * this.width);
    this.length = Math.max(this.length, i + 1);
  }
}

/**
 * A Merkle tree of RFC 6962's shape whose leaves can change. Only the paths above changed leaves
 * are rehashed.
 */
class ChangingTree {
  #levels;
  #changed = new Set();

  /** `width` is the size of a node in bytes, and `parentOf` computes a node from its 2 children. */
  constructor(width, parentOf) {
    Object.assign(this, { width, parentOf });
    this.#levels = [new Rows(width)];
  }

  set(number, leaf) {
    this.#levels[0].set(number, leaf);
    this.#changed.add(number);
  }

  get size() {
    return this.#levels[0].length;
  }

  /** Returns the root, or undefined if the tree has no leaves. */
  root() {
    let level = 0;
    for (; this.#levels[level].length > 1; level += 1) {
      const below = this.#levels[level];
      this.#levels[level + 1] ??= new Rows(this.width);
      const above = this.#levels[level + 1];
      this.#changed = new Set(Array.from(this.#changed, half));
      for (const i of this.#changed) {
        const left = below.get(i * 2);
        const isAlone = i * 2 + 1 === below.length;
        above.set(i, isAlone ? left : this.parentOf(left, below.get(i * 2 + 1)));
      }
    }
    this.#changed.clear();
    return this.size === 0 ? undefined : this.#levels[level].get(0);
  }
}

// --- signed texts: C2SP signed-note, tlog-checkpoint, tlog-cosignature, tlog-policy, tlog-proof ---

const LOG_KEY = 1;
const COSIGNER_KEY = 4;
const OTHER_KEYS = { 2: 'ECDSA', 6: 'ML-DSA-44' };

export function parseKey(text) {
  const [, name, id, encoded] = /^([^+\s]+)\+([0-9a-f]{8})\+(\S+)$/.exec(text) ?? [];
  must(name !== undefined, 'key_form', text.slice(0, 80));
  const bytes = decodeBase64(encoded);
  const type = `${name} has type ${bytes[0]} (${OTHER_KEYS[bytes[0]] ?? 'unknown'})`;
  must(bytes[0] === LOG_KEY || bytes[0] === COSIGNER_KEY, 'key_type', type);
  const ownId = hex(sha256(join(utf8.encode(`${name}\n`), bytes)).subarray(0, 4));
  must(id === ownId && bytes.length === 33, 'key_form', name);
  return { name, id, type: bytes[0], publicKey: bytes.subarray(1) };
}

/** Parses a C2SP signed note into its text and signatures, without verifying them. */
export function parseNote(bytes) {
  const note = decodeText(bytes);
  const end = note.lastIndexOf('\n\n') + 1;
  const lines = note.slice(end + 1).split('\n');
  const isNote = end > 0 && !/[^\n\P{Cc}]/u.test(note) && lines.pop() === '' && lines.length > 0;
  must(isNote && lines.length <= 100, 'note_form');
  const signatures = lines.map((line) => {
    const [, name, encoded] = /^\u2014 ([^+\s]+) (\S+)$/u.exec(line) ?? [];
    must(name !== undefined, 'note_form');
    const signature = decodeBase64(encoded);
    return { name, id: hex(signature.subarray(0, 4)), signature: signature.subarray(4) };
  });
  return { text: note.slice(0, end), signatures };
}

/** Returns the time of a cosignature, in seconds since 1970. */
const secondsOf = (signature) => new DataView(signature.slice(0, 8).buffer).getBigUint64(0);

/**
 * Returns those of `keys` that signed the note. Signatures of unknown keys are ignored, and an
 * invalid signature of a known key is a failure.
 */
export async function signersOf({ text, signatures }, keys) {
  const signers = new Set();
  for (const { name, id, signature } of signatures) {
    const key = keys.find((known) => known.name === name && known.id === id);
    if (key === undefined) continue;
    const isCosigner = key.type === COSIGNER_KEY;
    must(signature.length === (isCosigner ? 72 : 64), 'signature_wrong', name);
    let [message, signed] = [text, signature];
    if (isCosigner) {
      const seconds = secondsOf(signature);
      [message, signed] = [`cosignature/v1\ntime ${seconds}\n${text}`, signature.subarray(8)];
    }
    must(await isSigned(key.publicKey, utf8.encode(message), signed), 'signature_wrong', name);
    signers.add(key);
  }
  return signers;
}

export function parseCheckpoint(bytes) {
  const note = parseNote(bytes);
  const [origin, size, hash] = note.text.split('\n');
  const root = decodeBase64(hash ?? '');
  must(origin !== '' && root.length === 32, 'note_form', 'no checkpoint');
  return { origin, size: parseCount(size), root, note };
}

export function parsePolicy(bytes) {
  const policy = { logs: [], witnesses: new Map(), groups: new Map(), quorum: null };
  const free = new Set(); // names that are in no group yet
  const isDefined = (name) =>
    name === 'none' || policy.witnesses.has(name) || policy.groups.has(name);
  const keys = new Set();
  const newKey = (text, type) => {
    const key = parseKey(text);
    const known = keys.size;
    // One key under two names would count twice towards a quorum.
    must(
      keys.add(hex(key.publicKey)).size > known,
      'policy_form',
      `the key of ${key.name} is listed twice`,
    );
    must(key.type === type, 'policy_form', `the key of ${key.name} is of the wrong kind`);
    return key;
  };
  const read = (word, name, [first, ...members]) => {
    // A URL may follow a key. A second name in a quorum line is refused, because it would be
    // ignored.
    const most = { log: 1, witness: 2, quorum: 0 }[word] ?? Infinity;
    if (members.length + (first === undefined ? 0 : 1) > most) return false;
    if (word === 'log') return policy.logs.push(newKey(name, LOG_KEY));
    if (word === 'quorum') {
      const isFirst = policy.quorum === null && isDefined(name);
      policy.quorum = name;
      return isFirst;
    }
    if (isDefined(name) || first === undefined) return false;
    if (word === 'witness') policy.witnesses.set(name, newKey(first, COSIGNER_KEY));
    if (word === 'group') {
      const count = { all: members.length, any: 1 }[first] ?? parseCount(first);
      if (count < 1 || count > members.length || !members.every((one) => free.delete(one)))
        return false;
      policy.groups.set(name, { count, members });
    }
    free.add(name);
    return isDefined(name);
  };
  for (const line of keptText(bytes).split('\n')) {
    const [word, name, ...rest] = line.split(/[ \t]+/).filter((part) => part !== '');
    // A retired key counts only while its log has at most the given size.
    const [, retired, lastSize] = /^# retired (\S+) (\d{1,15})\s*$/.exec(line) ?? [];
    if (retired !== undefined)
      policy.logs.push({ ...newKey(retired, LOG_KEY), lastSize: Number(lastSize) });
    if (word === undefined || word.startsWith('#')) continue;
    must(name !== undefined && read(word, name, rest), 'policy_form', line.slice(0, 80));
  }
  must(policy.quorum !== null, 'policy_form');
  return policy;
}

/** Whether a key's signature counts for a log of this size. That of a retired key doesn't for a later one. */
export function countsAt({ lastSize = Infinity }, size) {
  return size <= lastSize;
}

/**
 * Checks that a checkpoint is signed by its log and cosigned by the policy's quorum. Returns the
 * cosigners' names in the policy.
 */
export async function verifyCheckpoint({ origin, size, note }, policy) {
  const logs = policy.logs.filter(({ name }) => name === origin);
  must(logs.length > 0, 'log_unknown', origin);
  const signers = await signersOf(note, [...logs, ...policy.witnesses.values()]);
  must(
    logs.some((key) => signers.has(key)),
    'signature_missing',
    origin,
  );
  must(
    logs.some((key) => signers.has(key) && countsAt(key, size)),
    'key_retired',
    origin,
  );
  must(isQuorum(signers, policy), 'quorum_missing', `the quorum '${policy.quorum}' of ${origin}`);
  return [...policy.witnesses].filter(([, key]) => signers.has(key)).map(([name]) => name);
}

export function isQuorum(signers, { witnesses, groups, quorum }) {
  const hasSigned = (name) => {
    if (witnesses.has(name)) return signers.has(witnesses.get(name));
    const { count, members } = groups.get(name);
    return members.filter(hasSigned).length >= count;
  };
  return quorum === 'none' || hasSigned(quorum);
}

const parseHashes = (lines) =>
  lines.map((line) => {
    const hash = decodeBase64(line);
    must(hash.length === 32, 'proof_form');
    return hash;
  });

function parseProof(bytes) {
  const text = decodeText(bytes);
  const [head] = text.split('\n\n', 1);
  const [form, extra, index, ...hashes] = head.split('\n');
  const hasLines = extra?.startsWith('extra ') && index?.startsWith('index ');
  must(form === 'c2sp.org/tlog-proof@v1' && hasLines, 'proof_form');
  const checkpoint = utf8.encode(text.slice(head.length + 2));
  const [entry, leaf] = [decodeBase64(extra.slice(6)), parseCount(index.slice(6))];
  return { entry, index: leaf, hashes: parseHashes(hashes), checkpoint };
}

// --- records, and what they do to accounts ---

/** The upper half of the id of a spread account, which has a part in every unit. */
const SPREAD_PARTY = 2n ** 64n - 2n;

const ENTRY_BYTES = 176;
const KIND = { transfer: 1, account: 2, remainder: 3, slots: 6, seal: 8, note: 11, erasure: 12 };
/** Byte offsets of the fields in a log entry (salt and record). */
const AT = {
  version: 16,
  kind: 17,
  leg: 20,
  time: 24,
  id: 32,
  amount: 80,
  pendingId: 96,
  userData128: 112,
  userData64: 128,
  userData32: 136,
  ledger: 144,
  code: 148,
  flags: 150,
  timestamp: 152,
};
const FLAG = {
  linked: 1,
  pending: 2,
  post: 4,
  void: 8,
  balancingCredit: 32,
  balancesBoth: 48,
  imported: 256,
  noted: 512,
  blockingDebit: 1024,
  blockingCredit: 2048,
  overdrawing: 4096,
  blockingAmount: 8192,
};

const STATE_BYTES = 128;
const STATE = { ledger: 16, code: 20, unit: 22, postings: 24, debits: 32, credits: 64, head: 96 };

function kindOf(entry) {
  must(entry[AT.version] === 1 && u16(entry, AT.version + 2) === 0, 'record_form');
  return entry[AT.kind];
}

const BOTH = 0;
const HOME = 1;
const FAR = 2;
const HOLD = 3;
const RELEASE = 4;
/**
 * By row kind (the entry's `leg`): the side whose account is in another unit, and is replaced by a
 * clearing account.
 */
const CLEARED = ['', 'credit', 'debit', 'credit', 'credit', '', 'credit', 'debit'];

/**
 * Returns the accounts that a posting affects, the side on which a clearing account stands in
 * (`cleared`), and the signs (-1, 0 or 1) with which its amount is added to their pending and posted balances.
 */
function effectOf(entry) {
  const [leg, legFlags, flags] = [entry[AT.leg], entry[AT.leg + 1], u16(entry, AT.flags)];
  must(leg < CLEARED.length, 'record_form', `leg ${leg}`);
  const isBackwards = (flags & FLAG.balancingCredit) !== 0;
  const isHeld = leg === HOLD || leg === RELEASE;
  const cleared = isBackwards && isHeld ? 'debit' : CLEARED[leg];
  const clearingId = new Uint8Array(16).fill(255);
  // Clearing accounts are numbered from 1. There is nearly always only one.
  clearingId.set([
    1 + (legFlags >> 1),
    0,
    entry[AT.leg + 2],
    entry[AT.leg + 3],
    ...entry.subarray(AT.ledger, AT.ledger + 4),
  ]);
  const debit = cleared === 'debit' ? clearingId : entry.subarray(AT.id + 16, AT.id + 32);
  const credit = cleared === 'credit' ? clearingId : entry.subarray(AT.id + 32, AT.id + 48);
  const sides = { debit, credit, cleared };

  const isTransfer = entry[AT.kind] === KIND.transfer && [BOTH, HOME, FAR].includes(leg);
  if (!isTransfer || (flags & FLAG.void) !== 0) {
    const isHold = entry[AT.kind] === KIND.transfer && leg === HOLD;
    return { ...sides, pending: isHold ? 1 : -1, posted: 0 };
  }
  if ((flags & FLAG.post) !== 0) return { ...sides, pending: -1, posted: 1 };
  const balancesBoth = (flags & FLAG.balancesBoth) === FLAG.balancesBoth;
  const isKept = (legFlags & 1) !== 0 || balancesBoth || (flags & FLAG.imported) !== 0;
  const hadHold = leg === (isBackwards ? FAR : HOME) && !isKept;
  const isPending = (flags & FLAG.pending) !== 0;
  return {
    ...sides,
    pending: (isPending ? 1 : 0) - (hadHold ? 1 : 0),
    posted: isPending ? 0 : 1,
  };
}

const keyOf = (id) => String.fromCharCode(...id);
const idOf = (state) => big(state, 0, 4);
/** Formats an id as Evenkeel does: decimal below 2^64, and otherwise hex. */
const shown = (id) => (id < 2n ** 64n ? `${id}` : `0x${id.toString(16)}`);

/** Account states by id, each { number, state }, which are updated by replaying records. */
class Accounts {
  byId = new Map();
  changed = new Set();

  add(number, state) {
    const account = { number, state };
    must(!this.byId.has(keyOf(state.subarray(0, 16))), 'account_twice', shown(idOf(state)));
    this.byId.set(keyOf(state.subarray(0, 16)), account);
    this.changed.add(account);
  }

  create(number, entry, leaf) {
    const state = new Uint8Array(STATE_BYTES);
    state.set(entry.subarray(AT.id, AT.id + 16));
    state.set(entry.subarray(AT.ledger, AT.ledger + 6), STATE.ledger);
    const isClearing = big(state, 8, 2) === 2n ** 64n - 1n;
    if (isClearing) state.set(state.subarray(2, 4), STATE.unit);
    state.set(leaf, STATE.head);
    this.add(number, state);
  }

  /** Applies a posting. Returns how many of its 2 accounts are in this set. */
  post(entry, leaf) {
    const { debit, credit, pending, posted } = effectOf(entry);
    return (
      this.#move(debit, STATE.debits, pending, posted, entry, leaf) +
      this.#move(credit, STATE.credits, pending, posted, entry, leaf)
    );
  }

  #move(id, at, pending, posted, entry, leaf) {
    const account = this.byId.get(keyOf(id));
    if (account === undefined) return 0;
    const { state } = account;
    const isOfLedger = u32(state, STATE.ledger) === u32(entry, AT.ledger);
    if (!isOfLedger)
      must(false, 'record_foreign', `${idText(idKey(entry))} on ${accountText(state)}`);
    const fits =
      (pending === 0 || addTo(state, at, 4, entry, AT.amount, 4, pending)) &&
      (posted === 0 || addTo(state, at + 16, 4, entry, AT.amount, 4, posted)) &&
      addTo(state, STATE.postings, 2, [1, 0, 0, 0], 0, 1, 1);
    must(fits, 'balance_range', shown(idOf(state)));
    state.set(tagged(2, state.subarray(STATE.head), leaf), STATE.head);
    this.changed.add(account);
    return 1;
  }
}

/**
 * Names an account together with its ledger number, because the currency in bundle.json is not
 * proved.
 */
const accountText = (state) =>
  `account ${shown(idOf(state))} in ledger ${u32(state, STATE.ledger)}`;

/** For a bank's current account, says where to find the overdraft limit that its credits include. */
function limitRemark(id) {
  const isCurrent = [0xba4b_07dan, 0xba4c_07dan].includes(BigInt.asUintN(32, id));
  return isCurrent
    ? `; the credits include any overdraft limit, which account ${shown(limitAccountId(id))} lends`
    : '';
}

function balancesOf(state) {
  const [held, debits, heldCredits, credits] = [32, 48, 64, 80].map((at) => big(state, at, 4));
  const pending = held + heldCredits === 0n ? '' : ` (pending: ${held} and ${heldCredits})`;
  return `${u64(state, STATE.postings)} postings since it was opened, debits ${debits}, credits ${credits}${pending} in minor units`;
}

// --- what a seal commits to: the states of all accounts, and their totals ---

const TOTAL_BYTES = 120; // hash, number of accounts, four sums of 20 bytes
const GROUP_BYTES = 8 + TOTAL_BYTES; // ledger, code, other unit, its total

function totalOf(state) {
  const total = new Uint8Array(TOTAL_BYTES);
  total.set(leafHash(state));
  total[32] = 1;
  for (let i = 0; i < 4; i += 1) total.set(state.subarray(32 + i * 16, 48 + i * 16), 40 + i * 20);
  return total;
}

function addTotals(left, right) {
  const total = left.slice();
  total.set(tagged(3, left, right));
  let fits = addTo(total, 32, 2, right, 32, 2, 1);
  for (let at = 40; at < TOTAL_BYTES; at += 20) fits = addTo(total, at, 5, right, at, 5, 1) && fits;
  must(fits, 'balance_range', 'a total');
  return total;
}

/**
 * Recomputes the Merkle trees whose roots are in a seal: one over all account states, and a sum
 * tree for each account group.
 */
class SealedTrees {
  #accounts = new ChangingTree(32, nodeHash);
  #groups = new Map();

  /**
   * `isWhole` is true if all of the unit's accounts are present, so that the root over them can be
   * computed.
   */
  constructor(isWhole) {
    this.isWhole = isWhole;
  }

  update(accounts) {
    for (const account of accounts.changed) {
      account.place ??= this.#place(account.state);
      if (this.isWhole) this.#accounts.set(account.number, leafHash(account.state));
      account.place.tree.set(account.place.number, totalOf(account.state));
    }
    accounts.changed.clear();
  }

  #place(state) {
    // Sort key (ledger, other unit, code), the seal's order. It needs 64 bits, hence a bigint.
    const key = (BigInt(u32(state, STATE.ledger)) << 32n) | BigInt(u32(state, STATE.code));
    const group = this.#groups.get(key) ?? {
      head: state.slice(16, 24),
      tree: new ChangingTree(TOTAL_BYTES, addTotals),
    };
    this.#groups.set(key, group);
    return { tree: group.tree, number: group.tree.size };
  }

  root() {
    return this.#accounts.root() ?? sha256(NOTHING);
  }

  groups() {
    const ascending = [...this.#groups].sort(([a], [b]) => (a < b ? -1 : 1));
    return ascending.map(([, { head, tree }]) => join(head, tree.root()));
  }
}

function mustBalance(groups) {
  const sums = new Map();
  for (const group of groups) {
    const [pending, posted] = sums.get(u32(group, 0)) ?? [0n, 0n];
    const [held, debits, heldCredits, credits] = [48, 68, 88, 108].map((at) => big(group, at, 5));
    sums.set(u32(group, 0), [pending + held - heldCredits, posted + debits - credits]);
  }
  for (const [ledger, [pending, posted]] of sums) {
    const difference = { 'debits less credits': posted, pending };
    must(pending === 0n && posted === 0n, 'unbalanced', `ledger ${ledger}`, difference);
  }
}

/** Returns an account group's totals without the hash, as a seal's content lists them. */
const withoutHash = (group) => join(group.subarray(0, 8), group.subarray(40));

/**
 * Checks that all account groups of a unit hash to the seal's root of totals, match the seal's
 * content, and balance.
 */
function checkTotals(groups, seal, content) {
  const root = rootOfSome(groups.length, [...groups.keys()], groups, []);
  mustEqual(root, seal.totalsRoot, 'totals_root');
  mustEqual(
    join(...content.totals),
    join(...groups.map(withoutHash)),
    'totals_root',
    "the seal's data has different totals",
  );
  mustBalance(groups);
}

function parseSeal(entry) {
  must(entry.length === ENTRY_BYTES && kindOf(entry) === KIND.seal, 'record_foreign', 'no seal');
  const body = entry.subarray(AT.id);
  must(big(entry, AT.time, 2) <= big(body, 8, 2), 'postdated', `the seal of epoch ${u32(body, 0)}`);
  return {
    epoch: u32(body, 0),
    after: u32(body, 4),
    timestamp: big(body, 8, 2),
    lastRow: big(entry, AT.time, 2),
    accountCount: u32(body, 16),
    before: u64(body, 24),
    contentHash: body.subarray(32, 64),
    accountsRoot: body.subarray(64, 96),
    totalsRoot: body.subarray(96, 128),
  };
}

/**
 * Fails if a record that follows a seal is dated before it. Only an imported transfer may be older
 * than the seal's time, and even it must follow the seal's last row.
 */
function mustFollowSeal(entry, seal) {
  const time = big(entry, AT.time, 2);
  const isImported = (u16(entry, AT.flags) & FLAG.imported) !== 0;
  if (time > seal.lastRow && (isImported || time >= seal.timestamp)) return;
  must(false, 'backdated', idText(idKey(entry)));
}

function mustAscend(earlier, later) {
  if (earlier === null || later === null) return;
  const ascends = earlier.timestamp <= later.timestamp && earlier.lastRow <= later.lastRow;
  must(ascends, 'backdated', `the seal of epoch ${later.epoch}`);
}

const OPEN_BYTES = 184;
const DECIDED_BYTES = 48;

/**
 * Parses a seal's content: the totals by account group, and the open and decided cross-unit
 * transfers (crossings).
 */
export function parseContent(bytes) {
  const openedAt = 48 + u32(bytes, 24) * 96;
  const decidedAt = openedAt + u32(bytes, 28) * OPEN_BYTES;
  return {
    totals: cut(bytes.subarray(48, openedAt), 96),
    opened: cut(bytes.subarray(openedAt, decidedAt), OPEN_BYTES),
    decided: cut(
      bytes.subarray(decidedAt, decidedAt + u32(bytes, 32) * DECIDED_BYTES),
      DECIDED_BYTES,
    ),
  };
}

function sealedContent(bytes, seal) {
  mustEqual(sha256(bytes), seal.contentHash, 'content_hash');
  return parseContent(bytes);
}

// --- money between units ---

function mix(value) {
  value = Math.imul(value ^ (value >>> 16), 0x85eb_ca6b);
  value = Math.imul(value ^ (value >>> 13), 0xc2b2_ae35);
  return (value ^ (value >>> 16)) >>> 0;
}

/**
 * Returns the unit of account `id`. For a spread (sharded) account, returns the unit of the
 * transfer's `other` account.
 */
function unitOf(slots, id, other) {
  const isSpread = (one) => big(one, 8, 2) === SPREAD_PARTY;
  const home = isSpread(id) && !isSpread(other) ? other : id;
  const at = big(home, 8, 2) === 0n ? 0 : 8;
  return u16(slots, (mix(u32(home, at + 4) ^ mix(u32(home, at))) >>> 22) * 2);
}

/**
 * Checks that each account belongs in `unit`, because a duplicate in another unit would be on no
 * statement. Spread (sharded) and clearing accounts exist in every unit.
 */
function mustLiveIn(unit, states, slots) {
  for (const state of states) {
    const isOfAll = big(state, 8, 2) >= SPREAD_PARTY;
    const id = state.subarray(0, 16);
    must(isOfAll || unitOf(slots, id, id) === unit, 'account_elsewhere', shown(idOf(state)));
  }
}

/**
 * Whether an open cross-unit transfer affects no balance while it is open: a member of a chain
 * across units, or a transfer without a hold.
 */
const isKept = (row) => u16(row, 4) >= 3;

/**
 * Returns the key that identifies a linked transfer in all units: its id and timestamp. The id
 * alone may be reused in one of the units.
 */
const memberOf = (transfer) => `${big(transfer, 0, 4)}/${big(transfer, 120, 2)}`;

/**
 * Returns what a unit will add to pending and posted balances once its open cross-unit transfer
 * `row` completes. `told` is the amount that the deciding unit booked, used if both sides are
 * balancing.
 */
function toBook(row, told) {
  if (row === undefined) return { pending: 0n, posted: 0n };
  const [flags, reserved] = [u16(row, 16 + 118), big(row, 160, 4)];
  const balancesBoth = (flags & FLAG.balancesBoth) === FLAG.balancesBoth;
  const amount = balancesBoth ? told : big(row, 16 + 48, 4);
  if ((flags & FLAG.pending) !== 0) return { pending: amount, posted: 0n };
  if ((flags & FLAG.void) !== 0) return { pending: -reserved, posted: 0n };
  if ((flags & FLAG.post) === 0) return { pending: 0n, posted: amount };
  return { pending: -reserved, posted: amount === 2n ** 128n - 1n ? reserved : amount };
}

/**
 * Money in transit for each ledger and ordered pair of units: sent minus arrived, pending and
 * posted. `totals` has the sealed totals of all units, from unit 1 on.
 */
class Transit {
  pairs = new Map();

  constructor(totals) {
    for (const [i, rows] of totals.entries()) {
      const unit = i + 1;
      for (const row of rows) {
        const [ledger, other] = [u32(row, 0), u16(row, 6)];
        if (other === 0) continue;
        this.add(ledger, unit, other, big(row, 56, 5), big(row, 76, 5));
        this.add(ledger, other, unit, -big(row, 16, 5), -big(row, 36, 5));
      }
    }
  }

  add(ledger, from, to, pending, posted) {
    const pair = `ledger ${ledger}, unit ${from} to ${to}`;
    const sum = this.pairs.get(pair) ?? [0n, 0n];
    this.pairs.set(pair, [sum[0] + pending, sum[1] + posted]);
  }

  rest() {
    return [...this.pairs].filter(([, [pending, posted]]) => pending !== 0n || posted !== 0n);
  }
}

/**
 * Yields what each open cross-unit transfer (crossing) has in transit, as { transfer, ledger, from,
 * to, pending, posted }: the amounts that unit `from` has sent, less those that have arrived in `to`.
 * `contents` has the parsed seal contents of one epoch, from unit 1 on.
 */
function* inTransit(contents, slots) {
  const decided = contents.map(
    (one) => new Map(one.decided.map((row) => [`${u32(row, 0)}/${u64(row, 8)}`, big(row, 32, 4)])),
  );
  const waiting = contents.map(
    ({ opened }) =>
      new Map(opened.filter(isKept).map((row) => [memberOf(row.subarray(16, 144)), row])),
  );
  for (const [i, { opened }] of contents.entries()) {
    const unit = i + 1;
    for (const row of opened) {
      const [far, kind, transfer] = [u32(row, 0), u16(row, 4), row.subarray(16, 144)];
      const [amount, flags] = [big(transfer, 48, 4), u16(transfer, 118)];
      const outgoing = { transfer, ledger: u32(transfer, 112), from: unit, to: far };
      const isPending = (flags & FLAG.pending) !== 0;
      const decidedAmount = decided[far - 1].get(`${unit}/${u64(row, 8)}`);
      const isDecided = decidedAmount !== undefined;
      if (kind === 0) {
        // A hold in the originating unit. Once the other unit has booked it, it is pending or
        // posted there too.
        const pending = isPending && isDecided ? 0n : amount;
        const posted = !isPending && isDecided ? -amount : 0n;
        if ((flags & FLAG.balancingCredit) === 0) yield { ...outgoing, pending, posted };
        else yield { ...outgoing, from: far, to: unit, pending: -pending, posted: -posted };
      } else if (!isKept(row) && !isDecided) {
        // A pending transfer has ended in the originating unit, but not yet in the other.
        const posted = (flags & FLAG.post) === 0 ? 0n : amount;
        yield { ...outgoing, pending: -big(row, 160, 4), posted };
      } else if (isKept(row) && isDecided) {
        // Decided, and booked in all units except those in which it is still open.
        const [debit, credit] = [transfer.subarray(16, 32), transfer.subarray(32, 48)];
        const [from, to] = [unitOf(slots, debit, credit), unitOf(slots, credit, debit)];
        const [ours, theirs] = [from, to].map((one) => waiting[one - 1].get(memberOf(transfer)));
        if (from === to || (ours ?? theirs) === undefined) continue;
        const [owedBySender, owedByReceiver] = [ours, theirs].map((one) =>
          toBook(one, decidedAmount),
        );
        const [pending, posted] = [
          owedByReceiver.pending - owedBySender.pending,
          owedByReceiver.posted - owedBySender.posted,
        ];
        yield { transfer, ledger: u32(ours ?? theirs, 128), from, to, pending, posted };
      }
    }
  }
}

/**
 * Checks, in total for each ledger and pair of units, that what was sent minus what has arrived
 * equals what the open crossings have in transit. `contents` is as for `inTransit`.
 */
export function checkClearing(contents, slots) {
  const transit = new Transit(contents.map(({ totals }) => totals));
  for (const { ledger, from, to, pending, posted } of inTransit(contents, slots))
    transit.add(ledger, from, to, -pending, -posted);
  // Whatever remains was sent, has not arrived, and is not listed as open.
  for (const [pair, [pending, posted]] of transit.rest())
    must(false, 'uncleared', pair, { pending, posted });
}

/**
 * Matches the two sides (legs) of each cross-unit transfer by id, accounts, ledger and units. It holds
 * only the transfers whose sides have not cancelled out so far.
 */
class UnmatchedLegs {
  /**
   * By `#keyOf`: { transfer, from, to, pending, posted, debitLessCreditLegs, time, details }. The amounts are
   * sent less arrived, and `time` is that of the first posting.
   */
  byKey = new Map();
  /** The first transfer whose two sides differ in code or user data, or undefined. */
  withDifferentDetails;

  /** Matches the postings of these units' folders for which `isWanted` is true. */
  static async of(logs, isWanted = () => true) {
    const unmatched = new UnmatchedLegs();
    for await (const postings of postingsByTime(logs))
      for (const posting of postings)
        if (posting.entry[AT.leg] !== BOTH && isWanted(posting)) unmatched.#addPosting(posting);
    return unmatched;
  }

  /** Whether the posting's transfer has only its debit or its credit leg. */
  lacksLeg(posting) {
    return Boolean(this.find(UnmatchedLegs.#changeOf(posting))?.debitLessCreditLegs);
  }

  /** Returns the sums of the transfer of an amount in transit, if its sides have not cancelled out. */
  find(change) {
    return this.byKey.get(UnmatchedLegs.#keyOf(change));
  }

  /** Adds (`sign` 1n) or subtracts (-1n) an amount in transit, as `inTransit` yields it. */
  add(change, sign) {
    const key = UnmatchedLegs.#keyOf(change);
    const { transfer, from, to, time, debitLessCreditLegs = 0 } = change;
    const sum = this.byKey.get(key) ?? {
      from,
      to,
      time,
      pending: 0n,
      posted: 0n,
      debitLessCreditLegs: 0,
    };
    if (debitLessCreditLegs !== 0) {
      const details = UnmatchedLegs.#detailsOf(transfer);
      if (sum.debitLessCreditLegs === -debitLessCreditLegs && sum.details !== details)
        this.withDifferentDetails ??= transfer.slice(0, 48);
      sum.details = details;
    }
    sum.pending += sign * change.pending;
    sum.posted += sign * change.posted;
    sum.debitLessCreditLegs += debitLessCreditLegs;
    // A copy, because a view would keep a whole chunk of the file in memory.
    sum.transfer ??= transfer.slice(0, 48);
    if (sum.pending === 0n && sum.posted === 0n && sum.debitLessCreditLegs === 0)
      this.byKey.delete(key);
    else this.byKey.set(key, sum);
  }

  #addPosting(posting) {
    const change = UnmatchedLegs.#changeOf(posting);
    if (change.cleared !== '') this.add(change, change.cleared === 'credit' ? 1n : -1n);
  }

  static #changeOf({ entry, unit, time }) {
    const { cleared, pending, posted } = effectOf(entry);
    const [amount, other] = [big(entry, AT.amount, 4), u16(entry, AT.leg + 2)];
    const leg = entry[AT.kind] === KIND.transfer ? entry[AT.leg] : BOTH;
    return {
      transfer: entry.subarray(AT.id),
      ledger: u32(entry, AT.ledger),
      cleared,
      from: cleared === 'credit' ? unit : other,
      to: cleared === 'credit' ? other : unit,
      pending: BigInt(pending) * amount,
      posted: BigInt(posted) * amount,
      debitLessCreditLegs: Number(leg === HOME) - Number(leg === FAR),
      time,
    };
  }

  /** Returns a transfer's user data and code, by which auditors draw samples. */
  static #detailsOf(transfer) {
    const userData = transfer.subarray(AT.userData128 - AT.id, AT.userData32 + 4 - AT.id);
    return `${keyOf(userData)}${u16(transfer, AT.code - AT.id)}`;
  }

  static #keyOf({ transfer, ledger, from, to }) {
    return `${keyOf(transfer.subarray(0, 48))}${ledger}/${from}/${to}`;
  }
}

/**
 * Returns the unmatched transfers that the open crossings at the period's ends don't explain. `opening`
 * and `closing` are the seal contents there.
 */
function unexplained({ byKey }, opening, closing, slots) {
  const rest = new UnmatchedLegs();
  rest.byKey = new Map(Array.from(byKey, ([key, sum]) => [key, { ...sum }]));
  for (const change of inTransit(opening, slots)) rest.add(change, 1n);
  for (const change of inTransit(closing, slots)) rest.add(change, -1n);
  const rows = [...opening, ...closing].flatMap(({ opened }) => opened);
  const listed = new Set(rows.map((row) => keyOf(row.subarray(16, 64))));
  const unlisted = [...rest.byKey.values()].filter(
    ({ transfer, pending, posted }) =>
      pending !== 0n || posted !== 0n || !listed.has(keyOf(transfer)),
  );
  // Nothing is in transit once both legs are booked, so no open crossing excuses unequal amounts.
  const unequal = [...byKey.values()].filter(
    ({ debitLessCreditLegs, posted }) => debitLessCreditLegs === 0 && posted !== 0n,
  );
  return unlisted.length > 0 ? unlisted : unequal;
}

function unmatchedText({ transfer, from, to, pending, posted }) {
  const [debit, credit] = [16, 32].map((at) => shown(big(transfer, at, 4)));
  return `${idText(idKey(transfer, 0))} from ${debit} in unit ${from} to ${credit} in unit ${to}, sent minus arrived: ${posted}, pending: ${pending}`;
}

// --- files. `files`: { sizes: Map of path to bytes, read(path, at, length): Promise of a Uint8Array } ---

async function* chunksOf(files, path) {
  const size = files.sizes.get(path);
  must(size !== undefined, 'file_missing', path);
  const length = ENTRY_BYTES * 4096;
  // Read even an empty file, so that it counts as used.
  if (size === 0) yield files.read(path, 0, 0);
  for (let at = 0; at < size; at += length) yield files.read(path, at, Math.min(length, size - at));
}

async function readAll(files, path) {
  const chunks = [];
  for await (const chunk of chunksOf(files, path)) chunks.push(chunk);
  return join(...chunks);
}

const TEXT_BYTES_MAX = 2 ** 24;

/**
 * Reads a text file of at most 16 MiB. The limit is needed because texts are read before their size
 * is authenticated.
 */
function readText(files, path) {
  must((files.sizes.get(path) ?? 0) <= TEXT_BYTES_MAX, 'file_huge', path);
  return readAll(files, path);
}

/** Matches the files that macOS and Windows leave in a folder that was opened, copied or zipped. */
const DESKTOP_FILE = /^__MACOSX\/|(^|\/)(\.DS_Store|\._[^/]*|Thumbs\.db|desktop\.ini)$/i;

/**
 * Checks that the folder contains exactly the manifest's files, with the listed sizes and hashes.
 */
async function checkFiles(files, manifest) {
  const listed = new Set(['MANIFEST']);
  for (const line of manifest.text.split('\n').slice(1, -1)) {
    const [, hash, size, path] = /^([0-9a-f]{64}) (\d+) ([\w.-]+(?:\/[\w.-]+)?)$/.exec(line) ?? [];
    must(path !== undefined && !listed.has(path), 'manifest_form', line.slice(0, 80));
    listed.add(path);
    must(files.sizes.has(path), 'file_missing', path);
    const sizes = { 'expected bytes': size, found: files.sizes.get(path) };
    must(files.sizes.get(path) === parseCount(size), 'file_changed', path, sizes);
    const sum = newHash();
    for await (const chunk of chunksOf(files, path)) sum.update(chunk);
    const found = hex(sum.digest());
    must(found === hash, 'file_changed', path, { expected: hash, found });
  }
  for (const path of files.sizes.keys()) must(listed.has(path), 'file_unlisted', path);
}

async function checkManifest({ cluster }, files, policy) {
  const manifest = parseNote(await readText(files, 'MANIFEST'));
  const name = `evenkeel/${cluster}/bundle`;
  must(manifest.text.startsWith(`${name}\n`), 'log_foreign', manifest.text.split('\n', 1)[0]);
  const keys = policy.logs.filter((key) => key.name === name);
  must(keys.length > 0, 'log_unknown', name);
  // Further signatures would be bytes that nothing authenticates.
  const signers = manifest.signatures.length === 1 ? [...(await signersOf(manifest, keys))] : [];
  must(signers.length === 1, 'manifest_signature');
  if (signers[0].lastSize === undefined) return;
  const { size } = parseCheckpoint(await readText(files, 'epochs/checkpoint'));
  must(countsAt(signers[0], size), 'key_retired', name);
}

/**
 * Whether bundle.json's scope is well-formed. A malformed ledger or id would match no row, so an
 * empty bundle would pass.
 */
function isScope({ kind, ledger, account, transfer }) {
  const isId = (id) => typeof id === 'string' && /^\d{1,39}$/.test(id);
  const subjects = [ledger, account, transfer].filter((one) => one !== undefined).length;
  if (subjects > 1) return false;
  if (kind === 'ledger') return ledger >>> 0 === ledger;
  // A clearing account's id denotes a different account in each unit.
  if (kind === 'account' || kind === 'balance')
    return isId(account) && BigInt(account) >> 64n < 2n ** 64n - 1n;
  if (kind === 'transfer') return isId(transfer);
  return subjects === 0 && ['all', 'trial-balance', 'consistency'].includes(kind);
}

/**
 * Whether bundle.json has only known fields, each once. An unknown field would go unchecked, and
 * other programs might read the first of 2 duplicates.
 */
function hasOnlyKnownFields(text, info) {
  const { version, cluster, made, fromEpoch, toEpoch } = info;
  const notes = version >= 3 ? info.notes : undefined;
  const since = version >= 4 ? info.since : undefined;
  const { kind, ledger, account, transfer } = info.scope;
  const about = { version, cluster, made, fromEpoch, toEpoch };
  const scope = { kind, ledger, account, transfer };
  const ledgers = info.ledgers.map(({ ledger, currency, scale, currencyCode }) => {
    return { ledger, currency, scale, currencyCode: version >= 3 ? currencyCode : undefined };
  });
  const units = info.units.map(({ unit, fromTime, toTime }) => ({ unit, fromTime, toTime }));
  const values = [about, scope, notes ?? [], since ?? [], ...ledgers, ...units].flatMap(
    Object.values,
  );
  const withoutSpaces = text.replace(/("(?:[^"\\]|\\.)*")|\s+/g, '$1');
  // The order matters: stringifying deeply nested input takes minutes.
  return (
    values.every((value) => typeof value !== 'object') &&
    withoutSpaces.length ===
      JSON.stringify({ ...about, scope, ledgers, units, notes, since }).length &&
    withoutSpaces === JSON.stringify(info)
  );
}

function parseInfo(bytes) {
  const text = decodeText(bytes);
  const info = JSON.parse(text);
  const numbers = [info.fromEpoch, info.toEpoch, ...info.units.map(({ unit }) => unit)];
  const areAscending = info.units.every(({ unit }, i) => unit > (info.units[i - 1]?.unit ?? 0));
  // A bundle without units would pass vacuously.
  const isSound =
    numbers.every((n) => Number.isSafeInteger(n) && n >= 0) &&
    areAscending &&
    info.units.length > 0 &&
    info.fromEpoch < info.toEpoch &&
    hasOnlyKnownFields(text, info);
  // Version 2: a unit has several clearing accounts for one other unit, which version 1 verifiers
  // reject.
  // Version 3: the bundle has its transfers' notes, in a folder for each unit in `notes`.
  // Version 4: the bundle has all links to the older epochs in `since`, and may have notes.
  // Version 5: as 4, with the contents of the seals at which the period begins.
  const ascends = (list) =>
    list?.every((n, i) => Number.isSafeInteger(n) && n > (list[i - 1] ?? 0));
  const hasNotes =
    ['all', 'ledger', 'account', 'transfer'].includes(info.scope.kind) && ascends(info.notes);
  const isKnown =
    [1, 2].includes(info.version) ||
    (info.version === 3 && hasNotes) ||
    ([4, 5].includes(info.version) &&
      ascends(info.since) &&
      (hasNotes || info.notes === undefined));
  must(isKnown && isScope(info.scope) && isSound, 'bundle_form');
  return info;
}

const FOR_PEOPLE = ['MANIFEST', 'README.txt', 'policy', 'verify.mjs'];

/**
 * Fails if a file was not used by any check. Otherwise the manifest's signer could add a statement
 * that would seem to have been verified.
 */
async function checkUsed(files, used, logs) {
  for (const path of files.sizes.keys()) {
    if (used.has(path) || FOR_PEOPLE.includes(path)) continue;
    // Proofs from older checkpoints that this auditor did not supply must at least be well-formed.
    const [, folder, kind, size] = /^([\w-]+)\/(consistency|epoch)-(\d+)/.exec(path) ?? [];
    const log = logs.get(folder);
    if (log && kind === 'consistency') await log.consistency(parseCount(size));
    if (log && kind === 'epoch') await readCut(log, `epoch-${size}`, parseCount(size));
    must(used.has(path), 'file_unproved', path);
  }
}

/** One log's folder in an audit bundle: its checkpoint, and the proofs that lead to it. */
class LogFolder {
  /**
   * For each older epoch that the bundle continues, ascending: { epoch, heads, size, seal }. `seal`
   * is null if it is missing from the folder.
   */
  older = [];
  /** The period's ends in this unit: { from, to, sealFrom, sealTo }. Set once they are proved. */
  range = null;
  /** In a bundle of all books: the period's seals, as { size, time }, and the time of its first record. */
  seals = [];
  firstRecordTime = null;
  /** The cosignatures of the auditor's witnesses on this log, as { size, time }, oldest first. */
  sightings = [];
  /** For all books or a trial balance: the parsed content of the later seal. */
  content = null;

  constructor(files, folder, checkpoint, claims) {
    Object.assign(this, { files, folder, checkpoint, claims });
    this.unit = Number(folder.split('-')[1] ?? 0);
    /**
     * Number of leaves that the epochs' checkpoint commits to. A unit's own checkpoint may have
     * more, which only the bank's keys vouch for.
     */
    this.bound = checkpoint.size;
  }

  has(name) {
    return this.files.sizes.has(`${this.folder}/${name}`);
  }

  /**
   * Returns "`what` after epoch n" for the newest older epoch that ends before `leaf`, or '' if
   * there is none.
   */
  after(what, leaf) {
    const older = this.older.findLast(({ size }) => size <= leaf);
    return older === undefined ? '' : `${what} after epoch ${older.epoch}`;
  }

  /**
   * Returns the older epochs that end before `leaf` and whose seal is in the bundle. Warns about
   * each missing seal.
   */
  sealsBefore(leaf) {
    const older = this.older.filter(({ size }) => size <= leaf);
    for (const { epoch } of older.filter(({ seal }) => seal === null)) {
      const text = `the bundle has no seal of epoch ${epoch}, so its data up to that epoch may differ from what you saw`;
      this.claims.warn(this.folder, 'unbound', text);
    }
    return older.filter(({ seal }) => seal !== null);
  }

  read(name) {
    return readAll(this.files, `${this.folder}/${name}`);
  }

  text(name) {
    return readText(this.files, `${this.folder}/${name}`);
  }

  /**
   * Verifies the inclusion proof `name`, and returns its entry. `index`, if given, is the required
   * leaf index.
   */
  async entry(name, index) {
    return (await this.proof(name, index)).entry;
  }

  async proof(name, index) {
    const proof = parseProof(await this.text(`${name}.tlog-proof`));
    mustEqual(proof.checkpoint, await this.text('checkpoint'), 'checkpoint_differs', name);
    must(index === undefined || proof.index === index, 'proof_index', name);
    const { size, root } = this.checkpoint;
    verifyInclusion(proof.index, size, leafHash(proof.entry), proof.hashes, root);
    must(proof.index < this.bound, 'leaf_unbound', `entry ${proof.index} of ${this.folder}`);
    return proof;
  }

  /**
   * Checks that an epoch's head (size and root) of this unit is a prefix of the last epoch's head.
   * Otherwise the next bundle could drop the excess.
   */
  async holdsHead({ size, root }) {
    must(size <= this.bound, 'log_shrank', `${this.bound} entries instead of ${size}`);
    await this.holds(size, root);
  }

  /** Checks that the log with this size and root is a prefix of the log at the checkpoint. */
  async holds(size, root) {
    const now = this.checkpoint;
    const hasProof = size >= now.size || this.has(`consistency-${size}`);
    must(hasProof, 'since_unproved', `${now.origin}, ${size} entries`);
    const proof = size >= now.size ? [] : await this.consistency(size);
    verifyConsistency(size, now.size, root, now.root, proof);
  }

  async consistency(size) {
    const name = `consistency-${size}`;
    const lines = decodeText(await this.text(name)).split('\n');
    // No log is long enough to need more than 64 hashes.
    must(lines.pop() === '' && lines.length <= 64, 'proof_form', name);
    return parseHashes(lines);
  }

  /**
   * Reads the rows in `name`.bin and their Merkle multiproof, and computes the root. The caller
   * must compare the root.
   */
  async rows(name, length) {
    const rows = cut(await this.read(`${name}.bin`), length, name);
    const proof = await this.read(`${name}.proof`);
    const end = 4 + rows.length * 4;
    must(proof.length >= end, 'file_length', name);
    const size = u32(proof, 0);
    const numbers = rows.map((_, i) => u32(proof, 4 + i * 4));
    const root = rootOfSome(size, numbers, rows, cut(proof.subarray(end), 32, name));
    return { size, numbers, rows, root };
  }

  async accounts(name, seal) {
    const accounts = new Accounts();
    if (seal === null) return accounts;
    const { size, numbers, rows, root } = await this.rows(name, STATE_BYTES);
    must(size === seal.accountCount, 'states_root', name, {
      expected: seal.accountCount,
      found: size,
    });
    mustEqual(root, seal.accountsRoot, 'states_root', name);
    for (const [i, state] of rows.entries()) accounts.add(numbers[i], state);
    return accounts;
  }

  /** Yields the contents of seals and slot maps, in the order of their records. */
  async *contents() {
    const path = `${this.folder}/contents.bin`;
    for (let at = 0; at < (this.files.sizes.get(path) ?? 0);) {
      const length = u32(await this.files.read(path, at, 4), 0);
      must(at + 4 + length <= this.files.sizes.get(path), 'file_length', path);
      yield this.files.read(path, at + 4, length);
      at += 4 + length;
    }
  }

  /** Checks that contents.bin has nothing after the last content that was read. */
  async endOfContents(contents) {
    must((await contents.next()).done, 'file_length', `${this.folder}/contents.bin`);
  }
}

// --- scopes ---

/** Whether a bundle of this scope has the records of its period. */
const hasRecords = ({ kind }) => ['all', 'ledger', 'account'].includes(kind);

async function eachRecord(log, look) {
  for await (const chunk of chunksOf(log.files, `${log.folder}/records.bin`))
    for (const entry of cut(chunk, ENTRY_BYTES, 'records.bin')) look(entry);
}

/**
 * Yields the postings in these units' folders in batches, as { entry, unit, time, sealsPassed }, oldest
 * first. `sealsPassed` counts the unit's seals among the records before it. An
 * imported transfer may be older than the seal before it, and then counts as booked right after that.
 */
async function* postingsByTime(logs) {
  const sources = logs.map(({ files, folder, unit, range }) => {
    const sealedAt = range.sealFrom?.timestamp ?? -1n;
    return {
      unit,
      sealedAt,
      sealsPassed: 0,
      chunks: chunksOf(files, `${folder}/records.bin`),
      waiting: [],
    };
  });
  for (;;) {
    for (const source of sources) await readPostings(source);
    const ends = sources.flatMap(({ waiting }) => waiting.at(-1)?.time ?? []);
    if (ends.length === 0) return;
    const until = ends.reduce((least, time) => (time < least ? time : least));
    const due = sources.flatMap(({ waiting }) =>
      waiting.splice(0, waiting.findLastIndex(({ time }) => time <= until) + 1),
    );
    yield due.sort((a, b) => Number(a.time - b.time));
  }
}

/** Reads chunks of a unit's records until some postings are `waiting`, or the file ends. */
async function readPostings(source) {
  const { unit, chunks, waiting } = source;
  while (waiting.length === 0) {
    const { done, value } = await chunks.next();
    if (done) return;
    for (const entry of cut(value, ENTRY_BYTES, 'records.bin')) {
      if (entry[AT.kind] === KIND.seal) {
        source.sealedAt = parseSeal(entry).timestamp;
        source.sealsPassed += 1;
      }
      if (entry[AT.kind] !== KIND.transfer && entry[AT.kind] !== KIND.remainder) continue;
      const [own, { sealedAt, sealsPassed }] = [big(entry, AT.time, 2), source];
      waiting.push({ entry, unit, time: own > sealedAt ? own : sealedAt + 1n, sealsPassed });
    }
  }
}

/**
 * Replays a unit's records from the earlier seal, and compares the resulting account states with
 * those in the later seal.
 */
class Replay {
  postings = 0;
  place = -1n;
  #lastTime = 0n;
  #trees = new SealedTrees(true);

  /**
   * `stops` has the auditor's older seals within the period, ascending, each with its states of the
   * accounts in scope.
   */
  constructor(log, kind, { from, to, sealFrom, sealTo, slots, stops }, before, sealed) {
    Object.assign(this, { log, from, to, sealTo, slots, accounts: before, sealed });
    this.isWhole = kind === 'all';
    this.hasBothSides = kind !== 'account';
    this.stops = [...stops];
    this.lastSeal = sealFrom;
    this.accountCount = sealFrom?.accountCount ?? 0;
    this.sealBefore = from.size;
    this.contents = log.contents();
  }

  async run() {
    const subtrees = this.isWhole
      ? cut(await this.log.read('frontier.bin'), 32, 'frontier.bin')
      : [];
    const hashed = new Log(this.isWhole ? this.from.size : 0, subtrees);
    if (this.isWhole && this.from.size > 0)
      mustEqual(hashed.root(), this.from.root, 'log_root', 'before the first record');
    for await (const chunk of chunksOf(this.log.files, `${this.log.folder}/records.bin`)) {
      for (const entry of cut(chunk, ENTRY_BYTES, 'records.bin')) {
        const leaf = leafHash(entry);
        try {
          await this.#apply(entry, leaf, hashed.size);
        } catch (error) {
          const place = { [this.isWhole ? 'leaf' : 'record']: hashed.size, 'leaf hash': hex(leaf) };
          throw Object.assign(error, { details: { ...error.details, ...place } });
        }
        hashed.append(leaf);
      }
    }
    if (this.isWhole)
      must(hashed.size === this.to.size, 'log_root', `${hashed.size} entries of ${this.to.size}`);
    if (this.isWhole) mustEqual(hashed.root(), this.to.root, 'log_root');
    while (this.stops.length > 0) this.#passStop();
    this.#compare();
    // A unit that skipped epochs has one seal for both ends of the period, and no records between
    // them.
    if (this.isWhole && this.content === undefined) await this.#checkContent(this.sealTo);
    if (this.isWhole) await this.log.endOfContents(this.contents);
  }

  /** Checks that a record's time lies between that of the record before it and the period's last seal. */
  #mustBeInTime(entry) {
    const time = big(entry, AT.time, 2);
    if (time < this.#lastTime) must(false, 'backdated', `a record of ${timeText(time)}`);
    if (time > this.sealTo.lastRow) must(false, 'postdated', `a record of ${timeText(time)}`);
    if (this.isWhole) this.#lastTime = time;
  }

  /**
   * Checks the order of records in a partial log, where hash chains fix only the order within each
   * account. Records are sorted by time, then by `rank`: a transfer, its released remainder, and
   * the accounts created next.
   */
  #mustFollow(entry, rank) {
    if (this.isWhole) return;
    const place = (big(entry, AT.time, 2) << 33n) + BigInt(rank);
    must(place > this.place, 'record_order');
    this.place = place;
  }

  async #apply(entry, leaf, index) {
    const kind = kindOf(entry);
    this.#mustBeInTime(entry);
    if (kind === KIND.account) {
      const number = this.isWhole
        ? this.accountCount
        : this.sealed.byId.get(keyOf(entry.subarray(32, 48)))?.number;
      must(number >= this.accountCount, 'account_foreign', shown(big(entry, AT.id, 4)));
      this.#mustFollow(entry, 2 + number);
      this.accounts.create(number, entry, leaf);
      if (this.isWhole) this.accountCount += 1;
    } else if (kind === KIND.transfer || kind === KIND.remainder) {
      this.#mustFollow(entry, kind === KIND.transfer ? 0 : 1);
      while (this.stops.length > 0 && big(entry, AT.time, 2) > this.stops[0].seal.lastRow)
        this.#passStop();
      if (this.lastSeal !== null) mustFollowSeal(entry, this.lastSeal);
      if ((u16(entry, AT.flags) & FLAG.imported) === 0)
        this.log.firstRecordTime ??= big(entry, AT.time, 2);
      const moved = this.accounts.post(entry, leaf);
      must(moved >= (this.hasBothSides ? 2 : 1), 'account_missing');
      this.postings += moved;
    } else {
      must(this.isWhole, 'record_foreign', `kind ${kind}`);
      if (kind === KIND.slots) {
        mustEqual(sha256(await this.#nextContent()), entry.subarray(32, 64), 'content_hash');
        mustEqual(entry.subarray(32, 64), sha256(this.slots), 'slots_differ', this.log.folder);
      }
      if (kind === KIND.seal) await this.#checkSeal(parseSeal(entry), index);
    }
  }

  /**
   * Checks that the replayed states match the next older seal. In a partial log only the later seal
   * vouches for the postings, and the bank could have made that seal for different ones.
   */
  #passStop() {
    const { seal, accounts } = this.stops.shift();
    for (const [key, { state }] of accounts.byId) {
      const found = this.accounts.byId.get(key)?.state ?? NOTHING;
      must(isSame(found, state), 'statement_changed', accountText(state));
    }
    for (const [key, { number, state }] of this.accounts.byId) {
      const isNew = number >= seal.accountCount && u64(state, STATE.postings) === 0;
      must(isNew || accounts.byId.has(key), 'statement_changed', accountText(state));
    }
    this.lastSeal = seal;
  }

  async #nextContent() {
    const { value } = await this.contents.next();
    must(value !== undefined, 'file_length', 'contents.bin');
    return value;
  }

  async #checkSeal(seal, index) {
    this.#trees.update(this.accounts);
    mustEqual(this.#trees.root(), seal.accountsRoot, 'states_root', `epoch ${seal.epoch}`);
    const follows = seal.before === this.sealBefore && seal.accountCount === this.accountCount;
    must(follows, 'seal_order', `epoch ${seal.epoch}`);
    mustAscend(this.lastSeal, seal);
    this.lastSeal = seal;
    this.sealBefore = index + 1;
    this.log.seals.push({ size: index + 1, time: seal.timestamp });
    this.log.firstRecordTime ??= seal.timestamp;
    await this.#checkContent(seal);
    for (const older of this.log.older) if (older.size === index + 1) older.content = this.content;
  }

  async #checkContent(seal) {
    this.#trees.update(this.accounts);
    this.content = sealedContent(await this.#nextContent(), seal);
    checkTotals(this.#trees.groups(), seal, this.content);
  }

  #compare() {
    const { accounts, sealed } = this;
    for (const [key, { number, state }] of sealed.byId) {
      const found = accounts.byId.get(key);
      must(found?.number === number, 'account_missing', shown(idOf(state)));
      const difference = { sealed: balancesOf(state), 'by the records': balancesOf(found.state) };
      must(
        isSame(found.state, state),
        'statement_incomplete',
        `account ${shown(idOf(state))}`,
        difference,
      );
    }
    must(accounts.byId.size === sealed.byId.size, 'account_foreign', 'not in the seal');
  }
}

/**
 * Checks that no account of the ledger is missing: their totals match the sealed ones, and the
 * neighbouring groups belong to other ledgers. Returns the totals.
 */
async function checkLedger(log, ledger, accounts, seal, name = 'totals') {
  const { size, numbers, rows, root } = await log.rows(name, GROUP_BYTES);
  mustEqual(root, seal.totalsRoot, 'totals_root');
  const isGapless = numbers.every((number, i) => number === numbers[0] + i);
  const hasBegin = numbers[0] === 0 || u32(rows[0] ?? [], 0) < ledger;
  const hasEnd = numbers.at(-1) === size - 1 || u32(rows.at(-1) ?? [], 0) > ledger;
  must(size === 0 || (isGapless && hasBegin && hasEnd), 'accounts_omitted', 'totals');
  const trees = new SealedTrees(false);
  trees.update(accounts);
  const sealed = rows.filter((row) => u32(row, 0) === ledger);
  mustEqual(join(...trees.groups()), join(...sealed), 'accounts_omitted', `ledger ${ledger}`);
  mustBalance(sealed);
  return sealed.map(withoutHash);
}

/** Formats ns since 1970 as an ISO 8601 time. */
const timeText = (ns) => new Date(Number(ns / 1_000_000n)).toISOString();

function periodText({ sealFrom, sealTo }) {
  const since = sealFrom === null ? 'from the beginning' : `after ${timeText(sealFrom.timestamp)}`;
  return `${since} until ${timeText(sealTo.timestamp)}`;
}

/**
 * Checks that the period's seals follow those of the auditor's older epochs. Returns the older
 * seals, with their account states, that the replay of a partial log must match.
 */
async function checkOlderSeals(log, { kind, ledger }, { from, to, sealFrom, sealTo }) {
  mustAscend(sealFrom, sealTo);
  const stops = [];
  // A bundle of all books contains the period's seals, which the replay checks.
  for (const { epoch, size, seal } of log.sealsBefore(
    kind === 'all' ? from.size - 1 : to.size - 1,
  )) {
    mustAscend(seal, size <= from.size ? sealFrom : sealTo);
    if (size <= from.size || (kind !== 'account' && kind !== 'ledger')) continue;
    const accounts = await log.accounts(`states-${epoch}`, seal);
    if (kind === 'ledger') await checkLedger(log, ledger, accounts, seal, `totals-${epoch}`);
    stops.push({ seal, accounts });
  }
  return stops;
}

/**
 * Formats an account's number within its unit. A proof of one account can't exclude a second
 * account with the same id, but their numbers would differ.
 */
function numberText(log, { number }) {
  const older = log.older.findLast(({ seal }) => seal !== null && number >= seal.accountCount);
  return `number ${number} in its unit${older ? `, opened after epoch ${older.epoch}` : ''}`;
}

/**
 * Checks one unit between the period's seals. Returns a summary text and, for all books or a trial
 * balance, the later seal's content; for a ledger, its totals.
 */
async function checkUnit(log, { kind, ledger, account }, range) {
  const { sealFrom, sealTo } = range;
  if (kind === 'trial-balance') {
    const { rows, root } = await log.rows('totals', GROUP_BYTES);
    mustEqual(root, sealTo.totalsRoot, 'totals_root');
    const contents = log.contents();
    const { value } = await contents.next();
    must(value !== undefined, 'file_missing', `${log.folder}/contents.bin`);
    const content = sealedContent(value, sealTo);
    await log.endOfContents(contents);
    checkTotals(rows, sealTo, content);
    const then = timeText(sealTo.timestamp);
    return [
      `debits equal credits over ${rows.length} totals by ledger and account code at ${then}`,
      content,
    ];
  }
  const sealed = await log.accounts('states-to', sealTo);
  const states = Array.from(sealed.byId.values(), ({ state }) => state);
  const [first] = sealed.byId.values();
  if (account !== undefined) {
    must(states.length === 1 && String(idOf(states[0])) === account, 'account_foreign', account);
    const then = timeText(sealTo.timestamp);
    if (kind === 'balance')
      return [
        `${accountText(states[0])} at ${then}: ${balancesOf(states[0])}; ${numberText(log, first)}${limitRemark(idOf(states[0]))}`,
      ];
  }
  if (account === undefined) mustLiveIn(range.unit, states, range.slots);
  const before = await log.accounts('states-from', sealFrom);
  // A multiproof of only some accounts has the seal's root too.
  const isComplete = ({ byId }, seal) => byId.size === (seal?.accountCount ?? 0);
  if (kind === 'all')
    must(
      isComplete(before, sealFrom) && isComplete(sealed, sealTo),
      'accounts_omitted',
      log.folder,
    );
  const replay = new Replay(log, kind, range, before, sealed);
  await replay.run();
  const found = `${replay.postings} postings on ${states.length} accounts, none omitted or added, ${periodText(range)}`;
  if (kind === 'ledger') {
    const totals = await checkLedger(log, ledger, sealed, sealTo);
    return [`ledger ${ledger}: ${found}; debits equal credits`, totals];
  }
  if (kind === 'account')
    return [
      `${found}; ${accountText(states[0])}: ${balancesOf(states[0])}; ${numberText(log, first)}${limitRemark(idOf(states[0]))}`,
    ];
  return [`${found}; debits equal credits`, replay.content];
}

/**
 * Returns each unit's log size and root at an epoch, from unit 1 on, as proved by the file `name`.
 */
async function readCut(epochs, name, epoch) {
  const entry = await epochs.entry(name, epoch - 1);
  const isEntry =
    u32(entry, 0) === 0x0a01 && u32(entry, 4) === epoch && u32(entry, 8) * 40 === entry.length - 16;
  must(isEntry, 'epoch_form', epoch);
  return cut(entry.subarray(16), 40, name).map((row) => ({
    size: u64(row, 0),
    root: row.subarray(8),
  }));
}

/**
 * Returns a unit's seal of `epoch`, or null if `size` is 0. Checks that it is the last leaf of the
 * log of that size and root, which must be a prefix of the checkpoint's. `time` is the seal's time
 * in bundle.json, or null to skip that check.
 */
async function readSeal(log, name, { size, root }, epoch, time) {
  if (size === 0) {
    must(time === '0', 'seal_order', name);
    return null;
  }
  await log.holdsHead({ size, root });
  const seal = parseSeal(await log.entry(name, size - 1));
  const isThen = time === null || String(seal.timestamp) === time;
  must(seal.after < epoch && epoch <= seal.epoch && isThen, 'seal_order', name);
  return seal;
}

class Claims {
  all = [];
  warnings = [];

  warn(subject, code, text) {
    this.warnings.push({ subject, code, text });
  }

  /**
   * Runs `work`, which returns [summary text, value for later checks], and records whether the
   * claim holds. Returns the value (true if there is none), or undefined if `work` threw.
   */
  async check(subject, claim, work) {
    try {
      const [text, value] = await work();
      this.all.push({ holds: true, subject, claim, text });
      return value ?? true;
    } catch (error) {
      const { code = 'malformed', message, details = {} } = error;
      const isKnown = error instanceof Failure;
      const text = isKnown ? message : `${REASONS.malformed}: ${message}`;
      this.all.push({
        holds: false,
        subject,
        claim,
        code: isKnown ? code : 'malformed',
        text,
        details,
      });
      return undefined;
    }
  }
}

/**
 * Describes a ledger's money in transit between units. It is only reported, because a ledger's
 * bundle has no list of open cross-unit transfers to check it against.
 */
function transitText(rest, { byKey }) {
  const matched = 'each transfer between units in these records has both its debit and its credit';
  if (rest.length === 0 && byKey.size === 0) return matched;
  const pairs = rest.map(([pair, [pending, posted]]) => `; ${pair}: ${posted}, pending ${pending}`);
  return `${byKey.size} transfers between units have only their debit or their credit in these records, which only a bundle of all books can explain; money sent minus money arrived${pairs.join('') || '; 0 in total'}`;
}

/**
 * Checks that each cross-unit transfer in a bundle of all books has both its sides, or is among the
 * open crossings at an end of the period. `closing` has the contents of the later seals.
 */
async function checkCrossings(claims, logs, unmatched, closing, slots, mustListOpening) {
  checkClearing(closing, slots);
  if (unmatched.withDifferentDetails !== undefined)
    must(
      false,
      'unmatched',
      `the code or user data of ${idText(idKey(unmatched.withDifferentDetails, 0))}`,
    );
  const withOpeningSeal =
    logs.length > 1 ? logs.filter(({ range }) => range.sealFrom !== null) : [];
  const isOpeningKnown = withOpeningSeal.every((log) => log.has('content-from.bin'));
  const opening = await Promise.all((isOpeningKnown ? withOpeningSeal : []).map(openingContentOf));
  const faults = unexplained(unmatched, opening, closing, slots);
  const [first, ...others] = faults;
  const open = closing.reduce((count, { opened }) => count + opened.length, 0);
  if (!isOpeningKnown) {
    const gap =
      'this bundle, of release 0.5.0 or earlier, does not list what was in transit at its start';
    if (first === undefined)
      claims.warn('all units', mustListOpening ? 'unbound' : 'opening_unlisted', gap);
    else {
      claims.warn(
        'all units',
        'unbound',
        `${gap}, so nothing explains ${unmatchedText(first)}, and ${others.length} more`,
      );
      return [
        `in total, the money sent between units has arrived or is in the ${open} transfers listed as in transit`,
      ];
    }
  }
  mustMatch(faults);
  if (isOpeningKnown) await checkAfterOlder(logs, closing, slots);
  warnOfLongTransit(claims, logs, unmatched, closing, slots);
  return [
    `each transfer between units has both its debit and its credit, or is one of ${open} listed as in transit`,
  ];
}

function mustMatch([first, ...others]) {
  if (first !== undefined)
    must(false, 'unmatched', unmatchedText(first), { 'more of them': others.length });
}

/**
 * Matches the legs again from each of the auditor's older epochs within the period. Their audits have
 * checked the open crossings of those seals, while nobody may have checked those of the opening seal.
 */
async function checkAfterOlder(logs, closing, slots) {
  for (const [i, { heads }] of logs[0].older.entries()) {
    const sizeIn = ({ range }) => heads[range.unit - 1].size;
    const isAfterOpening = (log) => sizeIn(log) > log.range.from.size;
    if (!logs.some(isAfterOpening) || logs.some((log) => sizeIn(log) > log.range.to.size)) continue;
    const opening = [];
    for (const log of logs)
      opening.push(isAfterOpening(log) ? log.older[i].content : await openingContentOf(log));
    const sealsBefore = logs.map(
      (log) => log.seals.filter(({ size }) => size <= sizeIn(log)).length,
    );
    const isLater = ({ unit, sealsPassed }) => sealsPassed >= sealsBefore[unit - 1];
    mustMatch(unexplained(await UnmatchedLegs.of(logs, isLater), opening, closing, slots));
  }
}

/** Returns the content of a unit's opening seal. It lists nothing if there is none, or the bundle lacks it. */
async function openingContentOf(log) {
  if (!log.has('content-from.bin')) return { opened: [], decided: [] };
  return sealedContent(await log.read('content-from.bin'), log.range.sealFrom);
}

/**
 * Warns of posted money that has been in transit for over an hour at the period's end. A crossing takes
 * milliseconds while its units are up, so a lasting one may hide a diverted payment.
 */
function warnOfLongTransit(claims, logs, unmatched, closing, slots) {
  const [first, ...others] = [...inTransit(closing, slots)].filter((crossing) => {
    // Without postings in the period, it was open at the start already.
    const { sealFrom, sealTo } = logs[crossing.from - 1].range;
    const since = unmatched.find(crossing)?.time ?? sealFrom?.timestamp ?? sealTo.timestamp;
    return crossing.posted !== 0n && sealTo.timestamp - since > HOUR_NS;
  });
  if (first === undefined) return;
  const text = `in transit for over an hour: ${unmatchedText(first)}, and ${others.length} more`;
  claims.warn('all units', 'in_transit_long', text);
}

/**
 * Reads the slot map, which assigns accounts to units, and checks that all units have logged the
 * same one.
 */
async function readSlots(logs, units) {
  const slots = await logs.get('unit-1').read('slots.bin');
  for (const { unit } of units) {
    const entry = await logs.get(`unit-${unit}`).entry('slots');
    must(kindOf(entry) === KIND.slots, 'record_foreign', 'no slots');
    mustEqual(entry.subarray(32, 64), sha256(slots), 'slots_differ', `unit ${unit}`);
  }
  for (const slot of cut(slots, 2, 'slots.bin'))
    must(
      units[u16(slot, 0) - 1] !== undefined,
      'unit_missing',
      `unit ${u16(slot, 0)} has accounts`,
    );
  return ['all units agree on which unit stores each account', slots];
}

/** Checks all units between the period's seals. Returns their `UnmatchedLegs` if they all pass. */
async function checkUnits(claims, logs, { scope, units, fromEpoch, toEpoch }, { expect }) {
  const cuts = await claims.check('epochs', 'cut', async () => {
    const to = await readCut(logs.get('epochs'), 'epoch-to', toEpoch);
    const from = fromEpoch === 0 ? [] : await readCut(logs.get('epochs'), 'epoch-from', fromEpoch);
    const isSpread = BigInt(scope.account ?? 0) >> 64n === SPREAD_PARTY;
    const isOfOne = ['account', 'balance'].includes(scope.kind) && !isSpread;
    must(
      units.length === (isOfOne ? 1 : to.length),
      'unit_missing',
      `${units.length} of ${to.length}`,
    );
    return [
      `the bundle ends at epoch ${toEpoch}, which has one seal (record of balances) in each of ${to.length} units`,
      { from, to },
    ];
  });
  if (cuts === undefined) return;
  const isOfAll = ['all', 'trial-balance', 'ledger'].includes(scope.kind);
  const slots = isOfAll && (await claims.check('all units', 'slots', () => readSlots(logs, units)));
  if (slots === undefined) return;
  const contents = [];
  for (const { unit, fromTime, toTime } of units) {
    const log = logs.get(`unit-${unit}`);
    const [from, to] = [cuts.from[unit - 1] ?? { size: 0 }, cuts.to[unit - 1]];
    const content = await claims.check(log.folder, scope.kind, async () => {
      const sealFrom = await readSeal(log, 'seal-from', from, fromEpoch, fromTime);
      const sealTo = await readSeal(log, 'seal-to', to, toEpoch, toTime);
      const range = { unit, slots, from, to, sealFrom, sealTo };
      log.range = range;
      for (const older of log.older) if (older.size === from.size) older.seal = sealFrom;
      const stops = await checkOlderSeals(log, scope, range);
      const [text, found] = await checkUnit(log, scope, { ...range, stops });
      // The bank chooses a seal's time, so a new seal could look like one that the auditor knows.
      return [
        text + log.after('; begins', from.size - 1) + log.after('; sealed', to.size - 1),
        found,
      ];
    });
    contents.push(content);
    log.content = content;
  }
  if (contents.includes(undefined)) return;
  const inScope = units.map(({ unit }) => logs.get(`unit-${unit}`));
  const canMatch = scope.kind === 'all' || (hasRecords(scope) && inScope.length > 1);
  const unmatched = await UnmatchedLegs.of(canMatch ? inScope : []);
  if (!isOfAll) return unmatched;
  const emptyLedgerWarning =
    'this ledger has no accounts; a bank has a ledger of its own, apart from its currency';
  if (scope.kind === 'ledger' && contents.every((totals) => totals.length === 0))
    claims.warn(`ledger ${scope.ledger}`, 'ledger_empty', emptyLedgerWarning);
  if (scope.kind === 'trial-balance')
    for (const { ledger, code, debits, credits } of sealedByCode(inScope).filter(
      (one) => one.code !== null,
    ))
      await claims.check(`ledger ${ledger}`, 'total', () => [
        `code ${code}: debits ${debits}, credits ${credits} in minor units`,
      ]);
  await claims.check('all units', 'clearing', () => {
    if (scope.kind === 'all')
      return checkCrossings(claims, inScope, unmatched, contents, slots, expect === 'all');
    if (scope.kind === 'ledger') return [transitText(new Transit(contents).rest(), unmatched)];
    checkClearing(contents, slots);
    const open = contents.reduce((count, { opened }) => count + opened.length, 0);
    return [
      `in total, the money sent between units has arrived or is in the ${open} transfers listed as in transit; only a bundle of all books matches each transfer`,
    ];
  });
  return unmatched;
}

function transferText(entry) {
  const [id, debit, credit] = [0, 16, 32].map((at) => shown(big(entry, AT.id + at, 4)));
  const flags = u16(entry, AT.flags);
  const [, what] = [
    [FLAG.post, 'posts'],
    [FLAG.void, 'voids'],
    [FLAG.pending, 'reserves'],
    [0, 'moves'],
  ].find(([flag]) => flag === 0 || (flags & flag) !== 0);
  const where = `in ledger ${u32(entry, AT.ledger)}`;
  // The importer of a transfer chooses its time.
  const booked = (flags & FLAG.imported) === 0 ? 'booked' : 'imported, with the time';
  const marks = [
    [FLAG.noted, ', noted'],
    [FLAG.blockingDebit, ', blocking_debit'],
    [FLAG.blockingCredit, ', blocking_credit'],
    [FLAG.overdrawing, ', overdrawing'],
    [FLAG.blockingAmount, ', blocking_amount'],
  ].map(([flag, name]) => ((flags & flag) === 0 ? '' : name));
  return `transfer ${id} ${what} ${big(entry, AT.amount, 4)} minor units ${where}: debit ${debit}, credit ${credit}, ${booked} ${timeText(big(entry, AT.time, 2))}${marks.join('')}`;
}

async function checkTransfer(log, id) {
  const { entry, index } = await log.proof('transfer-0');
  // A reservation alone does not prove that the transfer was booked.
  const isIt =
    entry.length === ENTRY_BYTES &&
    kindOf(entry) === KIND.transfer &&
    [BOTH, HOME, FAR].includes(entry[AT.leg]);
  must(isIt && String(big(entry, AT.id, 4)) === id, 'record_foreign', log.folder);
  for (const { seal } of log.sealsBefore(index)) mustFollowSeal(entry, seal);
  const text = `${transferText(entry)}; log entry ${index}${log.after(',', index)}`;
  const zeroAmountWarning =
    "this transfer of 0 may begin an order of the bank, whose money other transfers move; ask for the customer's statement";
  if (isControlRecord(entry)) log.claims.warn(log.folder, 'amount_zero', zeroAmountWarning);
  return [text, entry];
}

/** Checks the proofs of one transfer in these units. */
async function checkTransferIn(claims, logs, id) {
  const entries = [];
  for (const log of logs)
    entries.push(await claims.check(log.folder, 'transfer', () => checkTransfer(log, id)));
  // Both legs of one transfer have the same accounts and amount.
  const legs = new Map();
  for (const entry of entries.filter((one) => one !== undefined)) {
    const key = keyOf(entry.subarray(AT.id, AT.pendingId));
    legs.set(key, [...(legs.get(key) ?? []), entry[AT.leg]]);
  }
  if (legs.size > 1)
    claims.warn('all units', 'id_reused', `${legs.size} different transfers have this id`);
  for (const found of legs.values()) {
    if (found.includes(HOME) === found.includes(FAR)) continue;
    const side = found.includes(HOME) ? 'debit' : 'credit';
    claims.warn(
      'all units',
      'one_side',
      `only the ${side} side of this transfer between units is proved`,
    );
  }
}

// --- ids that are used twice ---

/** Approximate number of 8-byte hashes that one pass over the records sorts. */
const HASHES_AT_ONCE = 2 ** 24;
export const IDS_NAMED_MAX = 1_000;

/**
 * Finds duplicate keys in bounded memory. Yields [key, places] for each key that occurs more than
 * once. `eachKey(look)` must call `look(bytes, place)` for each of
 * at most about `count` keys, and is called once or twice per pass.
 */
export async function* repeatedKeys(count, eachKey) {
  // Random seeds, so that the bank can't choose keys whose hashes collide.
  const seeds = [0, 1].map(() => Math.floor(Math.random() * 2 ** 32));
  const passes = Math.ceil(count / HASHES_AT_ONCE);
  const eachHash = (pass, look) =>
    eachKey((key, place) => {
      let [high, low] = seeds;
      for (let at = 0; at < key.length; at += 4) {
        high = mix(high ^ u32(key, at));
        low = mix(low + high);
      }
      if (high % passes === pass) look(high * 2 ** 21 + (low >>> 11), key, place);
    });
  for (let pass = 0; pass < passes; pass += 1) {
    const hashes = [];
    await eachHash(pass, (hash) => hashes.push(hash));
    const sorted = new Float64Array(hashes).sort();
    const suspects = new Set(sorted.filter((hash, i) => hash === sorted[i + 1]));
    if (suspects.size === 0) continue;
    const found = new Map();
    await eachHash(pass, (hash, key, place) => {
      if (!suspects.has(hash)) return;
      if (!found.has(keyOf(key))) found.set(keyOf(key), []);
      found.get(keyOf(key)).push(place);
    });
    yield* [...found].filter(([, places]) => places.length > 1);
  }
}

/**
 * Checks for reused transfer ids. A duplicate within one unit is a failure. Across units it is a
 * warning, because a client that reuses an id for accounts in different units gets both transfers
 * booked.
 */
async function checkIds(claims, logs, unmatched) {
  const sizes = logs.map(({ files, folder }) => files.sizes.get(`${folder}/records.bin`));
  const count = sizes.reduce((sum, size) => sum + size) / ENTRY_BYTES;
  // A cross-unit transfer is counted in the unit of its debit account, if the records have that
  // leg.
  const eachKey = async (look) => {
    for (const { transfer, to, debitLessCreditLegs } of logs.length > 1
      ? unmatched.byKey.values()
      : [])
      for (let i = debitLessCreditLegs; i < 0; i += 1)
        look(transfer.subarray(0, 16), { folder: `unit-${to}`, isFar: true });
    for (const log of logs)
      await eachRecord(log, (entry) => {
        const [kind, leg] = [entry[AT.kind], entry[AT.leg]];
        const place = { folder: log.folder, isFar: leg === FAR };
        if (kind === KIND.note) look(entry.subarray(AT.id, NOTE.timestamp + 8), place);
        if (kind === KIND.transfer && leg <= (logs.length > 1 ? HOME : FAR))
          look(entry.subarray(AT.id, AT.id + 16), place);
      });
  };
  let [repeated, reused] = [0, 0];
  for await (const [key, places] of repeatedKeys(count, eachKey)) {
    const isNote = key.length > 16;
    const folders = places.map(({ folder }) => folder);
    // A unit does not check the id of a post or void whose credit (far) leg it books.
    const homes = folders.filter((_, i) => !places[i].isFar);
    must(isNote || new Set(homes).size === homes.length, 'transfer_twice', idText(key));
    repeated += 1;
    if (!isNote) reused += 1;
    if (repeated > IDS_NAMED_MAX) continue;
    const [code, text] = isNote
      ? [
          'note_twice',
          `has ${folders.length} notes, which is right only for an import that was refused and sent again`,
        ]
      : ['id_reused', `is the id of different transfers in ${folders.join(' and ')}`];
    claims.warn('all units', code, `${idText(key)} ${text}`);
  }
  if (repeated > IDS_NAMED_MAX)
    claims.warn(
      'all units',
      'id_reused',
      `${repeated - IDS_NAMED_MAX} more ids are repeated, and are not listed`,
    );
  return [`${reused} ids in these records belong to more than one transfer`];
}

// --- the notes of transfers, in bundles from version 3 on ---

/** Byte offsets in the log entry of a transfer note or of an erasure. */
const NOTE = { timestamp: 48, valueDay: 60, reason: 60, length: 64, hash: 68 };
const NOTE_ROW_BYTES = 8 + ENTRY_BYTES; // leaf index, entry
const NONCE_BYTES = 16;

const idKey = (entry, at = AT.id) => keyOf(entry.subarray(at, at + 16));
/**
 * Returns the key that ties a transfer note to its transfer: the id, and the timestamp at offset
 * `at`.
 */
const noteKey = (entry, at) => idKey(entry) + keyOf(entry.subarray(at, at + 8));
const idText = (key) =>
  `transfer ${shown(
    big(
      Uint8Array.from(key, (char) => char.charCodeAt(0)),
      0,
      4,
    ),
  )}`;

/**
 * Works out, from the transfers in an audit bundle, which transfer notes the bundle must contain.
 */
export class OwedNotes {
  /**
   * The transfer notes that are required, by id and timestamp, each with the unit that most likely
   * stores it.
   */
  notes = new Map();
  /**
   * By unit: ids of pending transfers (holds) whose records are still needed. A post or void
   * without a note inherits its hold's note, so only the hold's record shows whether a note is
   * required.
   */
  holds = new Map();
  #pending = new Set();

  /** Processes one entry of a unit. Entries must be added in log order. */
  add(unit, entry) {
    if (entry[AT.kind] !== KIND.transfer) return;
    const [leg, flags] = [entry[AT.leg], u16(entry, AT.flags)];
    if (leg > RELEASE) this.#pending.delete(idKey(entry) + unit);
    if (leg > FAR) return;
    this.#addNote(unit, entry);
    if ((flags & FLAG.pending) !== 0) this.#pending.add(idKey(entry) + unit);
    if ((flags & (FLAG.post | FLAG.void)) === 0) return;
    const hold = idKey(entry, AT.pendingId);
    if (this.#pending.delete(hold + unit) || (flags & FLAG.noted) !== 0) return;
    this.holds.set(unit, (this.holds.get(unit) ?? new Set()).add(hold));
  }

  /**
   * Supplies the record of a pending transfer that `holds` lists. Returns false if the entry is not
   * such a record.
   */
  addHold(unit, entry) {
    const isHold =
      entry[AT.kind] === KIND.transfer &&
      entry[AT.leg] <= FAR &&
      (u16(entry, AT.flags) & FLAG.pending) !== 0;
    if (!isHold || !this.holds.get(unit)?.delete(idKey(entry))) return false;
    this.#addNote(unit, entry);
    return true;
  }

  #addNote(unit, entry) {
    if ((u16(entry, AT.flags) & FLAG.noted) === 0) return;
    const likely = entry[AT.leg] === FAR ? u16(entry, AT.leg + 2) : unit;
    this.notes.set(noteKey(entry, AT.timestamp), likely);
  }
}

/**
 * Verifies the entries in a folder of transfer notes against its checkpoint. Returns a map from
 * entry to leaf index.
 */
async function provedEntries(log) {
  const rows = cut(await log.read('entries.bin'), NOTE_ROW_BYTES, 'entries.bin');
  const entries = rows.map((row) => row.subarray(8));
  const others = cut(await log.read('entries.proof'), 32, 'entries.proof');
  const leaves = rows.map((row) => u64(row, 0));
  const { size, root } = log.checkpoint;
  mustEqual(rootOfSome(size, leaves, entries, others), root, 'proof_root', log.folder);
  return new Map(entries.map((entry, i) => [entry, leaves[i]]));
}

/**
 * Yields each transfer note among the entries with its verified content, which is null if the note
 * is erased.
 */
function* notesAmong(entries, contents) {
  const erased = new Set();
  let at = 0;
  for (const entry of entries) {
    const [kind, key] = [kindOf(entry), noteKey(entry, NOTE.timestamp)];
    if (kind === KIND.transfer) continue;
    if (kind !== KIND.note) {
      // The other reason for an erasure is that the note's transfer was not booked.
      const isAsked = kind === KIND.erasure && u32(entry, NOTE.reason) === 0;
      must(isAsked && erased.delete(key), 'record_foreign', `kind ${kind} among notes`);
      continue;
    }
    const length = u32(contents, at);
    must(at + 4 + length <= contents.length, 'file_length', 'contents.bin');
    const salted = contents.subarray(at + 4, at + 4 + length);
    at += 4 + length;
    if (length === 0) erased.add(key);
    else
      mustEqual(
        sha256(salted),
        entry.subarray(NOTE.hash, NOTE.hash + 32),
        'note_changed',
        idText(key),
      );
    yield { key, entry, content: length === 0 ? null : salted.subarray(NONCE_BYTES) };
  }
  must(at === contents.length, 'file_length', 'contents.bin');
  for (const key of erased) must(false, 'note_not_erased', idText(key));
}

/**
 * Parses a protobuf message that has only length-delimited fields into [field number, bytes] pairs.
 */
function fieldsOf(bytes) {
  const fields = [];
  for (let at = 0; at < bytes.length;) {
    const isLong = bytes[at + 1] >= 128;
    const length = isLong ? bytes[at + 1] - 128 + bytes[at + 2] * 128 : bytes[at + 1];
    const from = at + (isLong ? 3 : 2);
    fields.push([bytes[at] >> 3, bytes.subarray(from, from + length)]);
    at = from + length;
  }
  return fields;
}

function noteText({ key, entry, content }) {
  const quoted = (bytes) => JSON.stringify(decodeText(bytes));
  const parts = fieldsOf(content ?? NOTHING).map(([number, bytes]) => {
    const name = ['reference', 'text', 'party name', 'party account'][number - 1];
    if (name !== undefined) return `${name} ${quoted(bytes)}`;
    return fieldsOf(bytes)
      .map(([, part]) => quoted(part))
      .join(' = ');
  });
  const day = u32(entry, NOTE.valueDay);
  if (content === null) parts.push('erased');
  if (day !== 0) parts.push(`value day ${String(day).replace(/(\d\d)(\d\d)$/, '-$1-$2')}`);
  return `note of ${idText(key)}: ${parts.join(', ')}`;
}

/**
 * Tracks by which of the auditor's older epochs each transfer note or hold must have been logged. A
 * note is logged with its transfer, and a hold before its post, so a record that the bank appends
 * later must not pass for them.
 */
class Deadlines {
  /**
   * By a note's key, or by a hold's id and unit: the earliest older epoch that must contain the
   * record.
   */
  #epochs = new Map();

  /**
   * Sets the deadline of `key` to the first older epoch that covers the transfer `entry`. In a
   * partial log `leaf` is undefined, and timestamps are compared instead.
   */
  add(log, key, entry, leaf) {
    const older = log.older.find(({ size, seal }) =>
      leaf === undefined ? seal !== null && big(entry, AT.time, 2) <= seal.lastRow : leaf < size,
    );
    if (older?.epoch < (this.#epochs.get(key)?.epoch ?? Infinity)) this.#epochs.set(key, older);
  }

  mustMeet(key, unit, leaf) {
    must(
      leaf < (this.#epochs.get(key)?.heads[unit - 1].size ?? Infinity),
      'note_late',
      idText(key),
    );
  }
}

/**
 * Checks that the bundle has exactly the notes of its transfers, which must already be verified.
 * `noteLogs` has the folders of notes, by unit. Returns the notes' contents by `noteKey`.
 */
async function checkNotes(logs, noteLogs, { scope, units, fromEpoch, toEpoch }) {
  const [owed, deadlines] = [new OwedNotes(), new Deadlines()];
  const epochs = logs.get('epochs');
  const date = (unit, entry, leaf) => {
    if (entry[AT.kind] !== KIND.transfer || entry[AT.leg] > FAR) return;
    const [log, hold] = [logs.get(`unit-${unit}`), idKey(entry, AT.pendingId)];
    if ((u16(entry, AT.flags) & FLAG.noted) !== 0)
      deadlines.add(log, noteKey(entry, AT.timestamp), entry, leaf);
    else if (owed.holds.get(unit)?.has(hold)) deadlines.add(log, hold + unit, entry, leaf);
  };
  const from = fromEpoch === 0 ? [] : await readCut(epochs, 'epoch-from', fromEpoch);
  for (const { unit } of units) {
    const log = logs.get(`unit-${unit}`);
    const add = ({ entry, index }) => {
      owed.add(unit, entry);
      date(unit, entry, index);
    };
    let leaf = from[unit - 1]?.size ?? 0;
    if (scope.kind === 'transfer') add(await log.proof('transfer-0'));
    else
      await eachRecord(log, (entry) =>
        add({ entry, index: scope.kind === 'all' ? leaf++ : undefined }),
      );
  }
  const heads = await lastHeads(logs);
  const ends = scope.kind === 'transfer' ? heads : await readCut(epochs, 'epoch-to', toEpoch);
  const proved = new Map();
  for (const [unit, log] of noteLogs) {
    must(unit <= heads.length, 'unit_missing', log.folder);
    await log.holds(heads[unit - 1].size, heads[unit - 1].root);
    proved.set(unit, await provedEntries(log));
    for (const [entry, leaf] of proved.get(unit)) {
      const [kind, id, isBound] = [kindOf(entry), idKey(entry), leaf < heads[unit - 1].size];
      if (kind === KIND.erasure) {
        const text = `the erasure of the note of ${idText(id)} is newer than the last epoch, so its text may have been withheld`;
        if (!isBound) log.claims.warn(log.folder, 'unbound', text);
        continue;
      }
      must(isBound, 'leaf_unbound', `entry ${leaf} of ${log.folder}`);
      must(leaf < ends[unit - 1].size, 'note_late', idText(id));
      if (kind !== KIND.transfer) continue;
      must(owed.addHold(unit, entry), 'record_foreign', `a transfer in ${log.folder}`);
      deadlines.mustMeet(id + unit, unit, leaf);
      date(unit, entry, leaf);
    }
  }
  for (const ids of owed.holds.values())
    for (const id of ids) must(false, 'note_withheld', idText(id));
  const [texts, contents] = [[], new Map()];
  let [count, erased] = [0, 0];
  for (const [unit, leaves] of proved) {
    for (const note of notesAmong(leaves.keys(), await noteLogs.get(unit).read('contents.bin'))) {
      deadlines.mustMeet(note.key, unit, leaves.get(note.entry));
      must(owed.notes.delete(note.key), 'record_foreign', `the note of ${idText(note.key)}`);
      count += 1;
      contents.set(note.key, note.content);
      if (note.content === null) erased += 1;
      if (scope.kind === 'transfer') texts.push(noteText(note));
    }
  }
  for (const key of owed.notes.keys()) must(false, 'note_withheld', idText(key));
  return [
    [
      `${count} notes match the log, ${erased} of them are erased, and none is withheld`,
      ...texts,
    ].join('; '),
    contents,
  ];
}

// --- older checkpoints ---

function lastHeads(logs) {
  const { size } = logs.get('epochs').checkpoint;
  return readCut(logs.get('epochs'), `epoch-${size}`, size);
}

/** Pairs each unit's folder in the bundle with that unit's log size and root in `heads`. */
function withHeads(logs, heads) {
  const units = [...logs.values()].filter(({ folder }) => folder !== 'epochs');
  return units.map((log) => {
    const head = heads[log.unit - 1];
    must(head !== undefined, 'unit_missing', log.folder);
    return [log, head];
  });
}

const absentUnits = (logs, heads) =>
  heads.map((_, i) => `unit-${i + 1}`).filter((folder) => !logs.has(folder));

/**
 * Checks that each unit's log extends its head in the last epoch. Otherwise the units' logs could
 * be rewritten while the log of epochs only grows. With `areAll`, a unit that is missing from the
 * bundle is a failure.
 */
async function checkBound(logs, areAll) {
  const heads = await lastHeads(logs);
  if (areAll) for (const folder of absentUnits(logs, heads)) must(false, 'unit_missing', folder);
  const sizes = [];
  for (const [log, { size, root }] of withHeads(logs, heads)) {
    await log.holds(size, root);
    log.bound = size;
    sizes.push(`${size} of ${log.folder}`);
  }
  const { size } = logs.get('epochs').checkpoint;
  return [`epoch ${size} covers the first entries of the units' logs: ${sizes.join(', ')}`];
}

/**
 * Checks that the last epoch extends all that the older `epoch` committed to, so that the auditor
 * can replace the old checkpoint by the new one.
 */
async function linkOlder(logs, epoch) {
  const epochs = logs.get('epochs');
  const heads = await readCut(epochs, `epoch-${epoch}`, epoch);
  must(heads.length === (await lastHeads(logs)).length, 'unit_missing', `epoch ${epoch}`);
  for (const [log, head] of withHeads(logs, heads)) {
    if (log.older.some((one) => one.epoch === epoch)) return;
    await log.holdsHead(head);
    const name = `seal-${epoch}`;
    const seal = log.has(`${name}.tlog-proof`)
      ? await readSeal(log, name, head, epoch, null)
      : null;
    log.older.push({ epoch, heads, size: head.size, seal });
    log.older.sort((a, b) => a.epoch - b.epoch);
  }
  const absent = absentUnits(logs, heads);
  if (absent.length === 0 || epoch === epochs.checkpoint.size) return;
  const text = `the bundle has no proof for ${absent.join(', ')}, whose older records may have been changed; keep your checkpoint of epoch ${epoch} too`;
  epochs.claims.warn('older checkpoint', 'unbound', text);
}

/**
 * Checks that the bundle extends a checkpoint that the auditor kept. A cluster restored from a
 * backup continues its predecessor's logs under new names, and `former` is the predecessor's
 * policy.
 */
async function checkSince(logs, bytes, former) {
  const checkpoint = parseCheckpoint(utf8.encode(keptText(bytes)));
  const { origin, size, root } = checkpoint;
  let log = [...logs.values()].find((one) => one.checkpoint.origin === origin);
  if (log === undefined && former !== undefined) {
    await verifyCheckpoint(checkpoint, parsePolicy(former));
    log = logs.get(origin.slice(origin.lastIndexOf('/') + 1));
  }
  must(log !== undefined, 'log_foreign', origin);
  await log.holds(size, root);
  const advice = `a checkpoint of ${log.folder} covers no other unit and no later statement; give the file epochs/checkpoint instead`;
  if (log.folder === 'epochs') await linkOlder(logs, size);
  else log.claims.warn('older checkpoint', 'unbound', advice);
  const whose = log.checkpoint.origin === origin ? 'this log' : log.checkpoint.origin;
  return [
    `the ${size} entries of ${origin} that the checkpoint covers are unchanged at the start of ${whose}`,
  ];
}

// --- witnesses that the bank does not run ---

const clusterOf = (origin) => /^evenkeel\/([^/]+)\//.exec(origin)?.[1];

/** Parses the auditor's list of external witnesses, which has the syntax of a policy. */
function parseWitnesses(bytes) {
  const list = parsePolicy(bytes);
  must(list.quorum !== 'none', 'policy_form', 'a list of witnesses needs a quorum');
  for (const { name } of list.witnesses.values())
    must(
      clusterOf(name) === undefined,
      'policy_form',
      `${name} is a server of the bank, so this is the bank's policy and not a list of witnesses`,
    );
  return list;
}

/** The size of a closed log. No real log comes near it. */
export const CLOSED_SIZE = 2 ** 52;

/**
 * Closes a log of `size` leaves, whose full subtrees have the roots `frontier`, by filling it up to
 * CLOSED_SIZE with a leaf that names the `successor` cluster. A witness that has cosigned the result
 * can cosign neither a further record nor another successor. Returns the roots before (`head`) and
 * after, and the consistency proof between them.
 */
export function closedLog(size, frontier, successor) {
  must(Number.isInteger(size) && size >= 0 && size < CLOSED_SIZE, 'number');
  const [head, lefts, proof] = [new Log(size, frontier).root(), [...frontier], []];
  let padding = leafHash(utf8.encode(`evenkeel closed v1\n${successor}\n`));
  let root = padding;
  for (let width = 1; width < CLOSED_SIZE; width *= 2) {
    const left = isOdd(Math.floor(size / width)) ? lefts.pop() : null;
    if (proof.length > 0) proof.push(left ?? padding);
    // A proof omits the old root if that is a full subtree.
    else if (left !== null) proof.push(...(size === width ? [] : [left]), padding);
    root = left === null ? nodeHash(root, padding) : nodeHash(left, root);
    padding = nodeHash(padding, padding);
  }
  return { head, root, proof };
}

/** Parses a checkpoint, and adds the time (ns) at which each of `keys` has cosigned it. */
async function readCosigned(text, keys) {
  const { origin, size, root, note } = parseCheckpoint(utf8.encode(text));
  const times = new Map();
  for (const key of await signersOf(note, keys)) {
    const { signature } = note.signatures.find(
      ({ name, id }) => name === key.name && id === key.id,
    );
    times.set(key, secondsOf(signature) * 1_000_000_000n);
  }
  return { origin, size, root, times };
}

/**
 * Parses a witness's file. `newest` has the newest checkpoints by origin, with their consistency
 * proofs. `closed` has, by origin, where each closed log ended and its successor. `earlier` lists
 * the checkpoints of earlier rounds.
 */
async function readWitnessed(bytes, keys) {
  const file = JSON.parse(keptText(bytes));
  must(file.version === 1, 'malformed', "the witness's file is for a newer verifier");
  const [newest, closed, earlier] = [new Map(), new Map(), []];
  for (const { checkpoint, proofs } of file.logs) {
    const seen = await readCosigned(checkpoint, keys);
    newest.set(seen.origin, { ...seen, proofs });
  }
  for (const { checkpoint, size, frontier, successor } of file.closed ?? []) {
    const seen = await readCosigned(checkpoint, keys);
    const { head, root } = closedLog(size, parseHashes(frontier), successor);
    must(seen.size === CLOSED_SIZE && isSame(seen.root, root), 'proof_root', seen.origin);
    closed.set(seen.origin, { ...seen, size, root: head, successor });
  }
  for (const checkpoint of file.earlier ?? []) earlier.push(await readCosigned(checkpoint, keys));
  return { newest, closed, earlier };
}

function mustExtend(seen, { size, root }, file = 'the file') {
  const proof = size === seen.size ? [] : seen.proofs[size];
  must(
    proof !== undefined,
    'unwitnessed',
    `${file} has no proof from ${size} entries of ${seen.origin}`,
  );
  verifyConsistency(size, seen.size, root, seen.root, parseHashes(proof));
}

function isExtension(seen, former) {
  try {
    if (former.size > 0) mustExtend(seen, former);
    return true;
  } catch {
    return false;
  }
}

/** Returns the origin of a cluster's log, where 0 is that of the epochs. */
const originOf = (cluster, log) => `evenkeel/${cluster}/${log === 0 ? 'epochs' : `unit-${log}`}`;

/**
 * Checks what became of the other clusters that have held these books. Each of `listedClusters`
 * must be closed, in a line of successors that ends with this cluster, whose logs (`witnessedHeads`) must begin
 * with theirs. For others in the witness's file a gap is only a warning. Returns the clusters that
 * this one continues. `keys` are the witness's.
 */
function checkFormers(claims, { newest, closed }, witnessedHeads, keys, options) {
  const { listedClusters, acceptLost = [], retired = [] } = options;
  const cluster = clusterOf(witnessedHeads[0].origin);
  const closedHeadsOf = (former) =>
    witnessedHeads.map((_, log) => closed.get(originOf(former, log)));
  /** Returns `former` and its successors before this cluster, or null if they don't lead to it. */
  const successionFrom = (former, before = []) => {
    if (former === cluster) return before;
    const ends = closedHeadsOf(former);
    const isClosed = ends.every(
      (end) =>
        end && end.successor === ends[0].successor && keys.every((key) => end.times.has(key)),
    );
    return isClosed && !before.includes(former)
      ? successionFrom(ends[0].successor, [...before, former])
      : null;
  };
  /** Returns the first successor of `former` whose logs are not all closed, if there is one. */
  const openSuccessorOf = (former, before = []) => {
    const next = closed.get(originOf(former, 0))?.successor;
    if (next === undefined || before.includes(next)) return undefined;
    return closedHeadsOf(next).every(Boolean) ? openSuccessorOf(next, [...before, next]) : next;
  };
  const mustBeClosed = listedClusters.flatMap((former) => successionFrom(former) ?? former);
  const mentioned = [...newest.keys(), ...closed.keys()].flatMap(
    (origin) => clusterOf(origin) ?? [],
  );
  const failOrWarn = (former, code, accepted, text) => {
    must(!mustBeClosed.includes(former) || accepted.includes(former), code, former);
    claims.warn('all logs', code, text);
  };
  const continued = [];
  for (const former of new Set([...mustBeClosed, ...mentioned])) {
    if (former === cluster) continue;
    const [ends, { name }] = [closedHeadsOf(former), keys[0]];
    // `retired` excuses logs that nobody can close, but no books that go on in another cluster.
    const rival = openSuccessorOf(former);
    if (rival !== undefined && rival !== cluster && mustBeClosed.includes(former))
      must(retired.includes(rival), 'rival_successor', `${former}, continued by ${rival}`);
    if (successionFrom(former) === null)
      failOrWarn(
        former,
        'former_open',
        retired,
        `${name} has not closed the logs of cluster ${former} in favour of this cluster's logs, so other auditors may have seen a different history`,
      );
    else if (witnessedHeads.every((seen, log) => isExtension(seen, ends[log])))
      continued.push(former);
    else
      failOrWarn(
        former,
        'past_unproved',
        acceptLost,
        `there is no proof that the logs begin with everything that ${name} saw of cluster ${former}, which was closed after epoch ${ends[0].size}`,
      );
  }
  return continued;
}

/**
 * Checks that a quorum of the auditor's witnesses has cosigned logs that extend the bundle's log of
 * epochs and every unit's head. The epochs alone would not do: a witness does not read their
 * entries, so 2 entries could name different histories of a unit. Sets each unit's `sightings`.
 */
async function checkWitnesses(claims, logs, options) {
  const { witnesses, witnessed = [], formerPolicy } = options;
  const list = parseWitnesses(witnesses);
  const { checkpoint } = logs.get('epochs');
  const cluster = clusterOf(checkpoint.origin);
  const heads = [checkpoint, ...(await lastHeads(logs))];
  const formerLogs = formerPolicy === undefined ? [] : parsePolicy(formerPolicy).logs;
  const listedClusters = [...list.logs, ...formerLogs].flatMap(({ name }) => clusterOf(name) ?? []);
  if (list.logs.length === 0 && options.expect !== undefined) {
    must(!options.strict, 'logs_unlisted');
    claims.warn('all logs', 'logs_unlisted', REASONS.logs_unlisted);
  }
  const [signers, texts] = [new Set(), []];
  for (const [i, bytes] of witnessed.entries()) {
    const name = `file ${i + 1} of --witnessed`;
    const file = await readWitnessed(bytes, [...list.witnesses.values()]).catch(({ message }) =>
      must(false, 'unwitnessed', `${name}: ${message}`),
    );
    const own = heads.map((head, log) => {
      const seen = file.newest.get(originOf(cluster, log));
      must(
        seen !== undefined,
        'unwitnessed',
        `${name} has no cosignature for ${originOf(cluster, log)}`,
      );
      must(seen.size < CLOSED_SIZE, 'log_closed', seen.origin);
      mustExtend(seen, head, name);
      return seen;
    });
    const keys = [...own[0].times.keys()].filter((key) => own.every(({ times }) => times.has(key)));
    if (keys.length === 0) continue;
    for (const key of keys) {
      signers.add(key);
      texts.push(
        `${key.name} saw these logs at ${timeText(own[0].times.get(key))}, with ${own[0].size - checkpoint.size} later epochs`,
      );
    }
    const continued = checkFormers(claims, file, own, keys, { ...options, listedClusters });
    for (const former of continued)
      texts.push(
        `the logs begin with everything that the witness saw of cluster ${former}, which is closed`,
      );
    for (const { origin, size, times } of [...file.earlier, ...own]) {
      const log =
        [cluster, ...continued].includes(clusterOf(origin)) && logs.get(origin.split('/')[2]);
      for (const key of keys)
        if (log && times.has(key)) log.sightings.push({ size, time: times.get(key) });
    }
  }
  for (const { sightings } of logs.values()) sightings.sort((a, b) => Number(a.time - b.time));
  const missing = [...list.witnesses].filter(([, key]) => !signers.has(key)).map(([name]) => name);
  must(isQuorum(signers, list), 'witnesses_missing', `nothing from ${missing.join(', ')}`);
  return [texts.join('; ')];
}

/**
 * Describes the longest time for which a record of the period may have lain unseen by any witness. A
 * cosignature counts only up to the last seal that it covers, because the bank could have an old
 * checkpoint cosigned again and again.
 */
function unseenText(logs) {
  let longest = { from: 0n, length: -1n };
  for (const { sightings, seals, firstRecordTime, range } of logs) {
    let [seenUntil, next] = [range.sealFrom?.timestamp ?? firstRecordTime, 0];
    for (const { size, time } of sightings) {
      const length = time > seenUntil ? time - seenUntil : 0n;
      if (length > longest.length) longest = { from: seenUntil, length };
      while (next < seals.length && seals[next].size <= size) next += 1;
      if (next === seals.length) break;
      const sealed = seals[next - 1]?.time ?? 0n;
      const until = sealed < time ? sealed : time;
      if (until > seenUntil) seenUntil = until;
    }
  }
  const seconds = Number((longest.length + 999_999_999n) / 1_000_000_000n);
  const clock = new Date(seconds * 1_000).toISOString().slice(11, 19);
  return `the longest time for which no witness saw the logs is ${Math.floor(seconds / 86_400)} days ${clock}, from ${timeText(longest.from)}`;
}

// --- what the auditor has asked for ---

const DAY_MS = 86_400_000;
const HOUR_NS = 3_600_000_000_000n;
const startOfDay = (day) => BigInt(day * DAY_MS) * 1_000_000n;
const dayText = (day) => new Date(day * DAY_MS).toISOString().slice(0, 10);

/**
 * Parses a day or an ISO 8601 time with its zone. Returns its `first` and `last` time in ns since
 * 1970, and for a day, whose times are those of UTC, also its number `day`.
 */
export function parseMoment(text) {
  const form = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d)?(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d))?$/;
  const [, date, minute, second = '', fraction = '', zone] = form.exec(text.trim()) ?? [];
  const day = Date.parse(date) / DAY_MS;
  const ms = Date.parse(minute === undefined ? date : `${date}T${minute}${second}${zone}`);
  if (Number.isNaN(ms) || dayText(day) !== date)
    throw new Error(
      `${text} is neither a day such as 2026-12-31 nor a time such as 2026-12-31T18:00:00Z`,
    );
  if (minute === undefined) return { day, first: startOfDay(day), last: startOfDay(day + 1) - 1n };
  const first = BigInt(ms) * 1_000_000n + BigInt(fraction.padEnd(9, '0'));
  const length = (second === '' ? 60n : 1n) * 10n ** BigInt(9 - fraction.length);
  return { first, last: first + length - 1n };
}

/**
 * Checks that the bundle has the scope `expect`, such as `all` or `ledger:978`. Its records must
 * begin no later than any older checkpoint of the epochs. Without one, all books must be there
 * from the beginning, unless `trustOpening`: records before a seal of the bank's choice could hold
 * another past of the same period. They must also reach their own checkpoint, which the auditor keeps.
 */
function checkExpected(
  claims,
  { scope, fromEpoch, toEpoch },
  epochs,
  { expect, since = [], ownSince = since, trustOpening },
) {
  const [kind, subject = ''] = expect.split(':');
  const own = `${scope.ledger ?? scope.account ?? scope.transfer ?? ''}`;
  // A statement proves a balance too.
  const isKind = kind === scope.kind || (kind === 'balance' && scope.kind === 'account');
  const isIt = isKind && (subject && `${BigInt(subject)}`) === own;
  must(isIt, 'scope_other', `its scope is ${scope.kind}${own && `:${own}`}, not ${expect}`);
  if (!hasRecords(scope) || kind === 'balance') return [`the scope is ${expect}`];
  const sizes = ownSince
    .map((bytes) => parseCheckpoint(utf8.encode(keptText(bytes))))
    .flatMap(({ origin, size }) => (origin.endsWith('/epochs') ? size : []));
  const oldestKeptEpoch = sizes.length === 0 ? undefined : Math.min(...sizes);
  const fromEpochMax = oldestKeptEpoch ?? (kind === 'all' ? 0 : fromEpoch);
  const gap = `the records of epochs ${fromEpochMax + 1} to ${fromEpoch} are missing`;
  const hasGap = fromEpoch > fromEpochMax;
  must(!hasGap || trustOpening, 'period_short', gap);
  if (hasGap)
    claims.warn('bundle', 'opening_trusted', `${gap}, and could show a different history`);
  const { size } = epochs.checkpoint;
  must(
    kind !== 'all' || toEpoch === size,
    'period_short',
    `the records of epochs ${toEpoch + 1} to ${size} are missing`,
  );
  return [
    `the scope is ${expect}, from epoch ${fromEpoch + 1} to ${toEpoch}${oldestKeptEpoch === undefined || hasGap ? '' : `, with no gap after epoch ${oldestKeptEpoch}`}`,
  ];
}

/** How far a seal's time may be ahead of the clock of a witness, or of this machine. */
const CLOCK_SKEW_NS = 600_000_000_000n;

/**
 * Checks that all units were sealed no earlier than the moment `asked`. The bank chooses a seal's time,
 * so it must also be in the past, and before the last cosignature of a witness.
 */
function checkFresh(logs, { first: asked }) {
  for (const { range, folder, sightings } of logs) {
    must(range !== null, 'scope_other', 'it has no seal, so --asked cannot be checked');
    const { timestamp } = range.sealTo;
    const seen = [BigInt(Date.now()) * 1_000_000n, sightings.at(-1)?.time ?? timestamp];
    must(timestamp >= asked, 'stale', `${folder} at ${timeText(timestamp)}`);
    must(
      seen.every((time) => timestamp <= time + CLOCK_SKEW_NS),
      'postdated',
      `${folder} at ${timeText(timestamp)}`,
    );
  }
  return [`all units were sealed after ${timeText(asked)}`];
}

// --- business days and periods. The bank's own records are transfers of 0 on its own accounts. ---

/** The codes of the bank's transfers, and the low 16 bits of its accounts' ids, that matter here. */
const BANK = {
  accrual: 8,
  dayClosed: 9004,
  cutOff: 9005,
  dayWorked: 9007,
  name: 9008,
  controlAccount: 9901,
  namesAccount: 9903,
};

/** Whether the account id at `at` has one of the two tags of the bank's ids. */
const hasBankTag = (bytes, at) => [0xba4b, 0xba4c].includes(u16(bytes, at + 2));
/** Whether the id at `at` is of an institution's own account, which is spread over all units. */
const isOwnAccount = (bytes, at) => hasBankTag(bytes, at) && big(bytes, at + 8, 2) === SPREAD_PARTY;
/** Whether the transfer has an id that the bank derives for this business day. */
const isOfDay = (entry, day) => big(entry, AT.id, 4) >> 80n === BigInt(day * DAY_MS);

/** Whether the entry is a transfer of 0 from the institution's own account whose id has these low 16 bits. */
function isRecordOn(entry, idSuffix) {
  const debit = AT.id + 16;
  return (
    entry[AT.kind] === KIND.transfer &&
    u16(entry, debit) === idSuffix &&
    isOwnAccount(entry, debit) &&
    big(entry, AT.amount, 4) === 0n
  );
}

/** The business days that institutions have closed in a bundle's records, with their cut-off times. */
class BusinessDays {
  /** By `ledger/day`: the day whose cut-offs apply, which may be an earlier one. */
  #cutOffDayByClosedDay = new Map();
  /** By `ledger/unit`: each day's last time in that unit, as { day, time }, ascending. */
  #cutOffs = new Map();
  /** By ledger: the timestamp of the next member of the bank's chain of records, while one is open. */
  #nextMember = new Map();
  /** By ledger: the last day whose interest is recorded as booked. */
  lastWorkedDay = new Map();

  /** Takes any entry, in the order of its log. Ignores a chain unless its first record closes a day, and has an id derived from that day. */
  add(entry) {
    if (!isRecordOn(entry, BANK.controlAccount)) return;
    const [ledger, code, number] = [
      u32(entry, AT.ledger),
      u16(entry, AT.code),
      u32(entry, AT.userData32),
    ];
    if (code === BANK.dayWorked && isOfDay(entry, number)) this.lastWorkedDay.set(ledger, number);
    const timestamp = big(entry, AT.timestamp, 2);
    const beginsChain =
      code === BANK.dayClosed &&
      number > 0 &&
      isOfDay(entry, number) &&
      !this.#cutOffDayByClosedDay.has(`${ledger}/${number}`);
    if (!beginsChain && this.#nextMember.get(ledger) !== timestamp) return;
    this.#nextMember.set(
      ledger,
      (u16(entry, AT.flags) & FLAG.linked) === 0 ? null : timestamp + 1n,
    );
    const key = `${ledger}/${number}`;
    if (code === BANK.dayClosed)
      this.#cutOffDayByClosedDay.set(key, u32(entry, AT.userData128 + 4));
    if (code !== BANK.cutOff) return;
    if (!this.#cutOffs.has(key)) this.#cutOffs.set(key, []);
    this.#cutOffs
      .get(key)
      .push({ day: u32(entry, AT.userData64), time: big(entry, AT.userData128, 2) });
  }

  /** Returns the last time (ns) of a business day in a unit, or undefined if its close is not known. */
  endOf(ledger, unit, day) {
    const cutDay = this.#cutOffDayByClosedDay.get(`${ledger}/${day}`);
    return this.#cutOffs.get(`${ledger}/${unit}`)?.find((cutOff) => cutOff.day === cutDay)?.time;
  }

  /** Returns the business day of a booking, or undefined if no known close covers it. */
  dayOf(ledger, unit, time) {
    return this.#cutOffs.get(`${ledger}/${unit}`)?.find((cutOff) => time <= cutOff.time)?.day;
  }
}

/** The part of a bundle's records that the auditor's `from` and `to` select. Both are inclusive. */
class Period {
  days = new BusinessDays();
  /** By `ledger/unit`: the period is the times above `after`, up to and including `until`. */
  bounds = new Map();
  /** By ledger: the earliest time of a transfer in the records. A period that starts before it has no opening balances. */
  #firstTransferTimes = new Map();

  /** Reads the period from verified units. Fails unless their records cover it. */
  static async of(claims, logs, { scope }, { from, to }) {
    const period = Object.assign(new Period(), { claims, from, to });
    for (const log of scope.kind === 'account' ? [] : logs)
      await eachRecord(log, (entry) => period.#add(entry));
    for (const log of logs) {
      const hasDays = new Map();
      for (const state of cut(await log.read('states-to.bin'), STATE_BYTES)) {
        const ledger = u32(state, STATE.ledger);
        hasDays.set(ledger, hasDays.get(ledger) || hasBankTag(state, 0));
      }
      // Books without accounts must cover the period too.
      if (hasDays.size === 0) hasDays.set(0, false);
      for (const [ledger, isInstitution] of hasDays) period.#bound(log, ledger, isInstitution);
    }
    return period;
  }

  #add(entry) {
    this.days.add(entry);
    if (entry[AT.kind] !== KIND.transfer) return;
    const [ledger, time] = [u32(entry, AT.ledger), big(entry, AT.time, 2)];
    const first = this.#firstTransferTimes.get(ledger);
    if (first === undefined || time < first) this.#firstTransferTimes.set(ledger, time);
  }

  includes({ entry, unit, time }) {
    const { after, until } = this.bounds.get(`${u32(entry, AT.ledger)}/${unit}`);
    return after < time && time <= until;
  }

  #bound({ unit, folder, range }, ledger, isInstitution) {
    const { from, to } = this;
    const { sealFrom, sealTo } = range;
    const warnOnce = (code, text) => {
      const subject = `ledger ${ledger}`;
      const isWarned = this.claims.warnings.some(
        (one) => one.subject === subject && one.text === text,
      );
      if (!isWarned) this.claims.warn(subject, code, text);
    };
    const endOf = (day, warnsIfCloseMissing) => {
      const [cutOff, midnight] = [this.days.endOf(ledger, unit, day), startOfDay(day + 1) - 1n];
      if (cutOff === undefined && warnsIfCloseMissing)
        warnOnce(
          'day_in_utc',
          `these records do not include the close of ${dayText(day)}, so that day is taken to end at midnight UTC; for another cut-off, give a time instead of the day`,
        );
      // Time zones reach from 14 hours ahead of UTC to 12 hours behind it.
      if (cutOff < midnight - 14n * HOUR_NS || cutOff > midnight + 12n * HOUR_NS)
        warnOnce(
          'cut_off_unusual',
          `${dayText(day)} is cut off at ${timeText(cutOff).slice(0, 16)}Z, which is not the end of that day in any time zone`,
        );
      return cutOff ?? midnight;
    };
    let [after, until] = [sealFrom?.lastRow ?? -1n, sealTo.timestamp];
    // If no business day and no transfer precedes the period, it starts at the beginning of the
    // books, and needs no close of the day before.
    const startsAtBeginning =
      sealFrom === null &&
      this.days.dayOf(ledger, unit, 0n) >= from?.day &&
      startOfDay(from.day) <= (this.#firstTransferTimes.get(ledger) ?? Infinity);
    if (from !== undefined && !startsAtBeginning)
      after = from.day === undefined ? from.first - 1n : endOf(from.day - 1, isInstitution);
    if (to !== undefined) until = to.day === undefined ? to.last : endOf(to.day, isInstitution);
    const isClosed = this.days.endOf(ledger, unit, to?.day) !== undefined;
    if (isClosed && (this.days.lastWorkedDay.get(ledger) ?? 0) < to.day)
      warnOnce(
        'interest_unbooked',
        `these records do not include the end-of-day processing of ${dayText(to.day)}, so that day's interest is missing from the papers`,
      );
    const where = `ledger ${ledger} in ${folder}, ${periodText(range)}`;
    must(after <= until, 'period_short', where);
    must(after >= (sealFrom?.lastRow ?? after) && until <= sealTo.timestamp, 'period_short', where);
    this.bounds.set(`${ledger}/${unit}`, { after, until });
  }

  /** Whether the posting accrues interest for a day of the period, after that day's cut-off. */
  isLateAccrual({ entry, unit, time }) {
    if (u16(entry, AT.code) !== BANK.accrual) return false;
    const day = u32(entry, AT.userData128);
    const isAccrual =
      isOfDay(entry, day) && isOwnAccount(entry, AT.id + 16) && isOwnAccount(entry, AT.id + 32);
    return (
      isAccrual &&
      day <= this.to?.day &&
      time > this.bounds.get(`${u32(entry, AT.ledger)}/${unit}`).until
    );
  }
}

/** The posted sums before a period and within it, and the pending ones at its end. */
const noSums = () => ({
  debitsBefore: 0n,
  creditsBefore: 0n,
  debits: 0n,
  credits: 0n,
  debitsPending: 0n,
  creditsPending: 0n,
  lateAccruals: 0n,
  // The overdraft limit among the closing credits. For the account that lends it, its negative.
  limit: 0n,
});

/**
 * Returns each account's sums over the period, with its id, ledger and code, by the key of its id. The
 * parts of a spread account are added up, unless they differ in ledger or code. Clearing accounts have
 * the code null.
 */
async function sumsByAccount(logs, period) {
  const accounts = new Map();
  const sumsOf = (key, unit) => accounts.get(`${key}/${unit}`) ?? accounts.get(key);
  for (const log of logs) {
    for (const state of cut(await log.read('states-to.bin'), STATE_BYTES)) {
      const code = u16(state, STATE.unit) === 0 ? u16(state, STATE.code) : null;
      const [key, ledger] = [idKey(state, 0), u32(state, STATE.ledger)];
      const other = accounts.get(key);
      if (other?.ledger !== ledger || other.code !== code)
        accounts.set(other ? `${key}/${log.range.unit}` : key, {
          id: idOf(state),
          ledger,
          code,
          ...noSums(),
        });
    }
    const before = log.range.sealFrom === null ? NOTHING : await log.read('states-from.bin');
    for (const state of cut(before, STATE_BYTES))
      for (const [i, name] of [
        'debitsPending',
        'debitsBefore',
        'creditsPending',
        'creditsBefore',
      ].entries())
        sumsOf(idKey(state, 0), log.range.unit)[name] += big(state, STATE.debits + i * 16, 4);
  }
  for await (const postings of postingsByTime(logs))
    for (const posting of postings) {
      const { entry, unit, time } = posting;
      const { after, until } = period.bounds.get(`${u32(entry, AT.ledger)}/${unit}`);
      const [effect, amount] = [effectOf(entry), big(entry, AT.amount, 4)];
      const posted = BigInt(effect.posted) * amount;
      for (const [side, sign] of [
        ['debit', 1n],
        ['credit', -1n],
      ]) {
        const sums = sumsOf(keyOf(effect[side]), unit) ?? noSums();
        if (period.isLateAccrual(posting)) sums.lateAccruals += sign * posted;
        if (time > until) continue;
        sums[time <= after ? `${side}sBefore` : `${side}s`] += posted;
        sums[`${side}sPending`] += BigInt(effect.pending) * amount;
      }
    }
  return accounts;
}

/** Checks that the records cover the auditor's period, and returns it. For a statement it gives the closing balance. */
async function checkPeriod(claims, logs, info, options) {
  must(
    hasRecords(info.scope),
    'scope_other',
    'it has no records, so it cannot be cut at --from or --to, or give working papers; ask for an export of the ledger',
  );
  const period = await Period.of(claims, logs, info, options);
  const [startText, endText] = ['after', 'until'].map((end) => {
    const all = Array.from(period.bounds.values(), (bounds) => bounds[end]).sort((a, b) =>
      Number(a - b),
    );
    const textOf = (time) => (time < 0n ? 'the beginning of the books' : timeText(time));
    const [first, last] = [all[0], all.at(-1)].map(textOf);
    return first === last ? first : `${first} to ${last}, depending on the ledger and unit`;
  });
  if (info.scope.kind !== 'account')
    return [
      `the records cover your period${options.from === undefined ? '' : `; its opening cut-off is ${startText}`}; its closing cut-off is ${endText}`,
      period,
    ];
  const [{ id, ledger, ...sums }] = (await sumsByAccount(logs, period)).values();
  const posted = `debits ${sums.debitsBefore + sums.debits}, credits ${sums.creditsBefore + sums.credits}`;
  return [
    `account ${shown(id)} in ledger ${ledger} at ${endText}: ${posted} (pending: ${sums.debitsPending} and ${sums.creditsPending}) in minor units${limitRemark(id)}`,
    period,
  ];
}

// --- working papers ---

/** Returns the id of the account that lends the account `id` its overdraft limit, as a credit. */
const limitAccountId = (id) =>
  ((id >> 64n) << 64n) |
  ((BigInt.asUintN(64, id * 0x9e37_79b9_7f4a_7c15n) >> 32n) << 32n) |
  0xba4d_0001n;

/** Sets the `limit` of each account that has an overdraft limit, and of the account that lends it. */
function findLimits(all) {
  const byId = new Map(Array.from(all, (sums) => [sums.id, sums]));
  for (const sums of byId.values()) {
    const lender = byId.get(limitAccountId(sums.id));
    if (lender?.ledger !== sums.ledger || lender === sums) continue;
    [sums.limit, lender.limit] = [closingOf(lender), -closingOf(lender)];
  }
}

/** Adds up sums by ledger and code. Returns them in that order, with money between units last. */
function sumsByCode(all) {
  const byCode = new Map();
  for (const { ledger, code, ...sums } of all) {
    const total = byCode.get(`${ledger}/${code}`) ?? { ledger, code, ...noSums() };
    byCode.set(`${ledger}/${code}`, total);
    for (const name of Object.keys(noSums())) total[name] += sums[name];
  }
  return [...byCode.values()].sort(
    (a, b) => a.ledger - b.ledger || (a.code ?? 2 ** 16) - (b.code ?? 2 ** 16),
  );
}

/** Returns the totals in the units' later seals by ledger and code. They count from the beginning of the books. */
function sealedByCode(logs) {
  const rows = logs.flatMap(({ content }) => content.totals);
  return sumsByCode(
    rows.map((row) => {
      const [debitsPending, debits, creditsPending, credits] = [16, 36, 56, 76].map((at) =>
        big(row, at, 5),
      );
      const code = u16(row, 6) === 0 ? u16(row, 4) : null;
      return {
        ledger: u32(row, 0),
        code,
        ...noSums(),
        debitsPending,
        debits,
        creditsPending,
        credits,
      };
    }),
  );
}

/**
 * Parses the bank's file of labels, which nothing proves: a JSON object on each line, with `label`
 * and either `account`, or `ledger` and `code`, or only `ledger` for its currency. Returns the labels by the
 * id, by `ledger/code` or by `ledger/currency`.
 */
export function parseLabels(bytes) {
  const labels = new Map();
  for (let [at, line] = [0, 1]; at < bytes.length; line += 1) {
    const end = bytes.indexOf(10, at) + 1 || bytes.length;
    const text = decodeText(bytes.subarray(at, end)).trim();
    at = end;
    if (text === '') continue;
    try {
      const { account, ledger, code = 'currency', label } = JSON.parse(text);
      const key = account === undefined ? `${ledger}/${code}` : BigInt(account);
      labels.set(key, [...(labels.get(key) ?? []), label.normalize()]);
    } catch {
      throw new Error(`line ${line} is not in the format of 'evenkeel audit labels'`);
    }
  }
  return labels;
}

/** Returns the first bytes of a text's SHA-256 as a big-endian number, as the bank derives ids and keys. */
const hashOfText = (text, length) =>
  BigInt(`0x${hex(sha256(utf8.encode(text)).subarray(0, length))}`);

/**
 * Formats a user's text as a cell. An apostrophe keeps a spreadsheet from taking it for a formula, a
 * number or a date. Some split cells at a semicolon, tab or line break, so one follows those too.
 */
function textCell(text) {
  const plain = text.replace(
    /(?<=^|[;\t\r\n])(?=[\s"]*[=+\-@\uff1d\uff0b\uff0d\uff20])|^(?=[\s(.]*\d)/g,
    "'",
  );
  return /[",\r\n]/.test(plain) ? `"${plain.replaceAll('"', '""')}"` : plain;
}

/** Formats an id in decimal, or in hex from 16 digits on, which spreadsheets would otherwise round. */
const idCell = (id) => (id < 10n ** 15n ? `${id}` : `0x${id.toString(16)}`);

const UNVERIFIED =
  "Columns whose names end in _unverified are the bank's word, and so is the place of the decimal point in amounts. The signed checkpoint covers everything else, including the times and cut-offs that the bank has logged.";

/** Lays out what a verified bundle proves as tables. A row is an object whose keys name the columns. */
class WorkingPapers {
  /** By account id: the names (IBANs and account numbers) whose registration is among the records. */
  #names = new Map();

  /** `notes` has the contents of the transfers' notes by `noteKey`, or is undefined. */
  constructor(
    claims,
    epochs,
    logs,
    { scope, ledgers },
    period,
    { notes, labels = new Map(), withControlRecords },
  ) {
    Object.assign(this, { claims, epochs, logs, scope, period, notes, labels, withControlRecords });
    this.ledgers = new Map(ledgers.map((one) => [one.ledger, one]));
  }

  /** Yields [the table's name, its rows]. */
  async *tables() {
    const { logs, scope, period } = this;
    yield ['about', this.#about()];
    if (!hasRecords(scope)) return yield ['trial-balance', this.#trialBalance(sealedByCode(logs))];
    await this.#readNames();
    const accounts = await sumsByAccount(logs, period);
    findLimits(accounts.values());
    if (scope.kind !== 'account')
      yield ['trial-balance', this.#trialBalance(sumsByCode(accounts.values()))];
    yield ['accounts', this.#accounts(accounts.values())];
    yield ['transfers', this.#transfers((posting) => period.includes(posting))];
    if (period.to?.day !== undefined)
      yield ['accruals', this.#transfers((posting) => period.isLateAccrual(posting))];
  }

  *#about() {
    const { origin, size, root } = this.epochs.checkpoint;
    yield { item: 'checkpoint', text: textCell(`${origin}, epoch ${size}, root ${hex(root)}`) };
    yield { item: 'unverified', text: textCell(UNVERIFIED) };
    yield {
      item: 'signs',
      text: textCell('A balance is debits minus credits, so a deposit has a negative balance.'),
    };
    for (const { subject, code, text } of this.claims.warnings)
      yield { item: textCell(`WARN ${subject} [${code}]`), text: textCell(text) };
    for (const { subject, claim, text } of this.claims.all)
      yield { item: textCell(`PASS ${subject} ${claim}`), text: textCell(text) };
  }

  *#trialBalance(totals) {
    const ifOfDay = (cell) => (this.period?.to?.day === undefined ? '' : cell);
    for (const sums of totals) {
      const { ledger, code, lateAccruals } = sums;
      yield {
        ...this.#ledgerCells(ledger),
        code: code ?? 'between units',
        label_unverified: textCell(this.labels.get(`${ledger}/${code}`)?.join(' ') ?? ''),
        ...this.#balanceCells(sums),
        accrued_after_cut_off: ifOfDay(this.#amount(ledger, lateAccruals)),
        closing_with_accruals: ifOfDay(this.#amount(ledger, closingOf(sums) + lateAccruals)),
        ...this.#limitCells(sums),
      };
    }
  }

  *#accounts(accounts) {
    for (const sums of accounts) {
      const { id, ledger, code } = sums;
      if (code !== null)
        yield {
          ...this.#accountCells('', id),
          party: id >> 64n === SPREAD_PARTY ? '' : idCell(id >> 64n),
          ...this.#ledgerCells(ledger),
          code,
          ...this.#balanceCells(sums),
          ...this.#limitCells(sums),
        };
    }
  }

  /** Lists a transfer between units once, by its debit side, unless the period has only its other side. */
  async *#transfers(isWanted) {
    const { logs, scope } = this;
    const isStatement = scope.kind === 'account';
    const unmatched = await UnmatchedLegs.of(isStatement ? [] : logs, isWanted);
    for await (const postings of postingsByTime(logs))
      for (const posting of postings) {
        const { entry } = posting;
        const leg = entry[AT.leg];
        if (entry[AT.kind] !== KIND.transfer || leg > FAR || !isWanted(posting)) continue;
        const isAlone = leg !== BOTH && (isStatement || unmatched.lacksLeg(posting));
        if ((leg === FAR && !isAlone) || (isControlRecord(entry) && !this.withControlRecords))
          continue;
        const sides = isAlone ? ['debit', 'credit'][leg - HOME] : 'both';
        yield this.#transferCells(posting, isStatement ? '' : sides);
      }
  }

  #transferCells({ entry, unit, time }, sides) {
    const [ledger, flags, amount] = [
      u32(entry, AT.ledger),
      u16(entry, AT.flags),
      big(entry, AT.amount, 4),
    ];
    const day = this.period.days.dayOf(ledger, unit, time);
    const note = this.#noteOf(entry);
    const texts = ['reference', 'text', 'party_name', 'party_account'].map((name, i) => [
      name,
      textCell(note.get(i + 1) ?? ''),
    ]);
    return {
      id: idCell(big(entry, AT.id, 4)),
      kind: ['pending', 'post', 'void'].find((name) => (flags & FLAG[name]) !== 0) ?? 'transfer',
      booked: timeText(big(entry, AT.time, 2)),
      business_day: day === undefined ? '' : dayText(day),
      ...this.#ledgerCells(ledger),
      amount: this.#amount(ledger, amount),
      posted: this.#amount(ledger, BigInt(effectOf(entry).posted) * amount),
      ...this.#accountCells('debit_', big(entry, AT.id + 16, 4)),
      ...this.#accountCells('credit_', big(entry, AT.id + 32, 4)),
      sides,
      code: u16(entry, AT.code),
      pending_id: idCell(big(entry, AT.pendingId, 4)),
      user_data_128: idCell(big(entry, AT.userData128, 4)),
      imported: (flags & FLAG.imported) !== 0,
      ...(this.notes && Object.fromEntries(texts)),
      ...(this.notes && { note_erased: this.notes.get(noteKey(entry, AT.timestamp)) === null }),
    };
  }

  /** Returns the texts of a transfer's own note by field number. An erased note has none. */
  #noteOf(entry) {
    const fields = fieldsOf(this.notes?.get(noteKey(entry, AT.timestamp)) ?? NOTHING);
    return new Map(fields.map(([number, bytes]) => [number, new TextDecoder().decode(bytes)]));
  }

  /**
   * Finds the names that the records register. A registration has the name's hash, so the text is
   * proved whether it comes from its note or from the labels.
   */
  async #readNames() {
    const taken = new Set();
    for (const log of this.logs)
      await eachRecord(log, (entry) => {
        if (u16(entry, AT.code) !== BANK.name || !isRecordOn(entry, BANK.namesAccount)) return;
        const [high, low] = [big(entry, AT.userData64, 2), u32(entry, AT.userData32)];
        const key = `the name ${high}/${low} of ledger ${u32(entry, AT.ledger)}/0/0`;
        // The first registration wins. A bundle that starts later than the books may lack an earlier
        // one, which only the id derived from the name rules out.
        const isFirst =
          !taken.has(key) &&
          (log.range.sealFrom === null || big(entry, AT.id, 4) === hashOfText(key, 10));
        taken.add(key);
        const id = big(entry, AT.userData128, 4);
        const texts = [this.#noteOf(entry).get(2), ...(this.labels.get(id) ?? [])];
        const name = texts.find(
          (text) => hashOfText(`name/${text}`, 12) === (high << 32n) + BigInt(low),
        );
        if (isFirst && name !== undefined)
          this.#names.set(id, [...(this.#names.get(id) ?? []), name]);
      });
  }

  #accountCells(prefix, id) {
    const names = this.#names.get(id) ?? [];
    const labels = (this.labels.get(id) ?? []).filter((label) => !names.includes(label));
    return {
      [`${prefix}account`]: idCell(id),
      [`${prefix}name`]: textCell(names.join(' ')),
      [`${prefix}label_unverified`]: textCell(labels.join(' ')),
    };
  }

  #ledgerCells(ledger) {
    const [label] = this.labels.get(`${ledger}/currency`) ?? [];
    const { currency = '', currencyCode = label ?? currency } = this.ledgers.get(ledger) ?? {};
    return {
      ledger,
      currency_unverified: textCell(String(currencyCode)),
      decimals_unverified: this.#decimals(ledger),
    };
  }

  #balanceCells(sums) {
    const { ledger, debitsBefore, creditsBefore } = sums;
    return {
      opening: this.#amount(ledger, debitsBefore - creditsBefore),
      debits: this.#amount(ledger, sums.debits),
      credits: this.#amount(ledger, sums.credits),
      closing: this.#amount(ledger, closingOf(sums)),
      debits_pending: this.#amount(ledger, sums.debitsPending),
      credits_pending: this.#amount(ledger, sums.creditsPending),
    };
  }

  /** The cells are empty unless the bundle has all accounts of the ledger, and so those that lend limits. */
  #limitCells(sums) {
    const isKnown = ['all', 'ledger'].includes(this.scope.kind);
    const amount = (minorUnits) => (isKnown ? this.#amount(sums.ledger, minorUnits) : '');
    return {
      overdraft_limit: amount(sums.limit),
      closing_without_limit: amount(closingOf(sums) + sums.limit),
    };
  }

  /** Returns the ledger's decimal places in bundle.json, or 0 if they are missing or absurd. */
  #decimals(ledger) {
    const scale = this.ledgers.get(ledger)?.scale;
    return Number.isInteger(scale) && scale >= 0 && scale <= 38 ? scale : 0;
  }

  #amount(ledger, minorUnits) {
    const decimals = this.#decimals(ledger);
    const digits = `${minorUnits < 0n ? -minorUnits : minorUnits}`.padStart(decimals + 1, '0');
    const point = digits.length - decimals;
    return `${minorUnits < 0n ? '-' : ''}${digits.slice(0, point)}${decimals > 0 ? '.' : ''}${digits.slice(point)}`;
  }
}

const closingOf = ({ debitsBefore, creditsBefore, debits, credits }) =>
  debitsBefore + debits - creditsBefore - credits;

/** Whether a transfer only stores some of the bank's data: it is of 0 between its accounts, and blocks nothing. */
function isControlRecord(entry) {
  const isPlain = (u16(entry, AT.flags) & (FLAG.pending | FLAG.post | FLAG.void)) === 0;
  return (
    isPlain &&
    big(entry, AT.amount, 4) === 0n &&
    hasBankTag(entry, AT.id + 16) &&
    hasBankTag(entry, AT.id + 32)
  );
}

// --- a whole bundle ---

/**
 * Verifies an audit bundle, and returns { verdict, claims, warnings }. Options, with files as
 * bytes:
 * - `policy`: the bank's keys, from outside the bundle. Without it, the best verdict is
 *   SELF-CONSISTENT.
 * - `since`: older checkpoints that the bundle must extend.
 * - `formerPolicy`: the policy of the cluster from whose backup this cluster was restored.
 * - `explain`: continue after a changed file, to show what it changes.
 * - `strict`: fail on any `unbound` warning.
 * - `witnesses`, `witnessed`: the auditor's list of witnesses, and their files.
 * - `acceptLost`: ids of predecessor clusters whose lost records are accepted.
 * - `retired`: ids of other clusters whose logs the witnesses' operators have removed.
 * - `expect`: the scope that the bundle must have, such as 'all'.
 * - `ownSince`: the auditor's own checkpoints, after which `expect` allows no gap. By default all of `since`.
 * - `trustOpening`: turns such a gap into a warning, for books whose older records are archived.
 * - `asked`, `from`, `to`: by `parseMoment`, when the bundle was asked for, and the period to cover.
 * - `papers`: { labels, withControlRecords }. A VERIFIED result then has the working papers as `tables`.
 */
export async function verifyBundle(bundle, options = {}) {
  const { policy, formerPolicy, since = [], explain = false, strict = false } = options;
  const claims = new Claims();
  const used = new Set();
  const read = (path, at, length) => {
    used.add(path);
    return bundle.read(path, at, length);
  };
  const files = { sizes: new Map(bundle.sizes), read };
  const ignored = [...files.sizes.keys()].filter((path) => DESKTOP_FILE.test(path));
  for (const path of ignored) files.sizes.delete(path);
  if (ignored.length > 0)
    claims.warn(
      'bundle',
      'file_ignored',
      `files of macOS or Windows were not checked: ${ignored.join(', ')}`,
    );
  const end = () => {
    const holds = claims.all.every((claim) => claim.holds);
    return {
      verdict: !holds ? 'FAILED' : policy ? 'VERIFIED' : 'SELF-CONSISTENT',
      claims: claims.all,
      warnings: claims.warnings,
    };
  };
  const isWhole = await claims.check('bundle', 'files', async () => {
    const manifest = await readText(files, 'MANIFEST');
    const isResaved = /^\ufeff|\r/.test(
      new TextDecoder('utf-8', { ignoreBOM: true }).decode(manifest),
    );
    must(!isResaved, 'file_changed', 'MANIFEST has Windows line endings or a byte order mark');
    await checkFiles(files, parseNote(manifest));
    return [`${files.sizes.size} files match the signed manifest`];
  });
  if (!isWhole && !explain) return end();
  used.clear();
  const known = await claims.check('bundle', 'signature', async () => {
    const info = parseInfo(await readText(files, 'bundle.json'));
    const keys = parsePolicy(policy ?? (await readText(files, 'policy')));
    await checkManifest(info, files, keys);
    return [`the manifest is signed as evenkeel/${info.cluster}/bundle`, { info, keys }];
  });
  if (known === undefined) return end();

  const { info, keys } = known;
  const openLog = (folder, name = folder) =>
    claims.check(folder, 'checkpoint', async () => {
      const checkpoint = parseCheckpoint(await readText(files, `${folder}/checkpoint`));
      must(
        checkpoint.origin === `evenkeel/${info.cluster}/${name}`,
        'log_foreign',
        checkpoint.origin,
      );
      const cosigners = (await verifyCheckpoint(checkpoint, keys)).join(', ') || 'nobody';
      const text = `${checkpoint.size} log entries, signed with the log's key and cosigned by ${cosigners}`;
      return [text, new LogFolder(files, folder, checkpoint, claims)];
    });
  const logs = new Map();
  const inScope = info.units.map(({ unit }) => `unit-${unit}`);
  // From version 4 on, units outside the scope have folders too, which link their heads.
  const paths = info.version >= 4 ? [...files.sizes.keys()] : [];
  const linked = paths.flatMap((path) => /^unit-[1-9]\d*(?=\/checkpoint$)/.exec(path) ?? []);
  for (const folder of new Set(['epochs', ...inScope, ...linked])) {
    const log = await openLog(folder);
    if (log === undefined) return end();
    logs.set(folder, log);
  }
  const { size } = logs.get('epochs').checkpoint;
  const { kind, transfer } = info.scope;
  const hasPeriod = kind !== 'transfer' && kind !== 'consistency';
  await claims.check('epochs', 'units', async () => {
    // Scopes without a period have no seals that could prove other epochs or times.
    const isWhole = info.fromEpoch === 0 && info.toEpoch === size;
    const isTimeless = info.units.every((unit) => unit.fromTime === '0' && unit.toTime === '0');
    must(hasPeriod || (isWhole && isTimeless), 'bundle_form', 'its period has no proof');
    const found = await checkBound(logs, kind === 'consistency' || info.version >= 4);
    for (const epoch of info.since ?? []) await linkOlder(logs, epoch);
    return found;
  });
  for (const bytes of since)
    await claims.check('older checkpoint', 'since', () => checkSince(logs, bytes, formerPolicy));
  if (options.witnesses !== undefined)
    await claims.check('all logs', 'witnesses', () => checkWitnesses(claims, logs, options));
  const units = inScope.map((folder) => logs.get(folder));
  let unmatched;
  if (kind === 'transfer') {
    await checkTransferIn(claims, units, transfer);
  } else if (hasPeriod) {
    unmatched = await checkUnits(claims, logs, info, options);
    const rest = `the checkpoint also covers the epochs up to ${size}, whose records you have not seen and which could contradict these`;
    if (kind === 'all' && info.toEpoch < size) claims.warn('epochs', 'beyond_period', rest);
  } else if (since.length === 0) {
    await claims.check('bundle', kind, () => must(false, 'since_needed'));
  }
  if (hasRecords(info.scope) && end().verdict !== 'FAILED')
    await claims.check('all units', 'ids', () => checkIds(claims, units, unmatched));
  if (kind === 'all' && options.witnesses !== undefined && end().verdict !== 'FAILED')
    await claims.check('all units', 'witnessed', () => [unseenText(units)]);
  const noteLogs = new Map();
  for (const unit of info.notes ?? [])
    noteLogs.set(unit, await openLog(`notes-${unit}`, `unit-${unit}`));
  /** Checks a claim that rests on all earlier ones. */
  const checkUnlessFailed = (...claim) =>
    end().verdict === 'FAILED' ? undefined : claims.check(...claim);
  const notes =
    info.notes &&
    (await checkUnlessFailed('all units', 'notes', () => checkNotes(logs, noteLogs, info)));
  const { expect, asked, from, to, papers } = options;
  if (expect !== undefined)
    await checkUnlessFailed('bundle', 'expected', () =>
      checkExpected(claims, info, logs.get('epochs'), options),
    );
  if (asked !== undefined)
    await checkUnlessFailed('bundle', 'fresh', () => checkFresh(units, asked));
  const needsPeriod =
    (from ?? to) !== undefined || (papers !== undefined && kind !== 'trial-balance');
  const period =
    needsPeriod &&
    (await checkUnlessFailed('all units', 'period', () =>
      checkPeriod(claims, units, info, options),
    ));
  if (end().verdict !== 'FAILED')
    await claims.check('bundle', 'contents', async () => {
      await checkUsed(files, used, logs);
      const isBound = claims.warnings.every(({ code }) => code !== 'unbound');
      must(isBound || !strict, 'unbound');
      const rest =
        'README.txt, policy, verify.mjs and the names, decimal places and date in bundle.json';
      return [
        `everything in the bundle is proved, except ${isBound ? '' : "the data in the 'unbound' warnings, "}${rest}`,
      ];
    });
  if (papers === undefined || end().verdict !== 'VERIFIED') return end();
  const tables = new WorkingPapers(claims, logs.get('epochs'), units, info, period, {
    ...papers,
    notes,
  }).tables();
  return { ...end(), tables };
}

/**
 * Counts the records of one unit that the predecessor cluster (`lost`) has and its successor
 * (`bundle`) does not.
 */
async function droppedOf(bundle, lost, folder, explain) {
  const [frontier, path] = [`${folder}/frontier.bin`, `${folder}/records.bin`];
  mustEqual(await readAll(bundle, frontier), await readAll(lost, frontier), 'log_forked', folder);
  const details = {};
  let [kept, dropped, transfers] = [0, 0, 0];
  for await (const chunk of chunksOf(lost, path)) {
    const others =
      dropped > 0 ? NOTHING : await bundle.read(path, kept * ENTRY_BYTES, chunk.length);
    for (const [i, entry] of cut(chunk, ENTRY_BYTES, path).entries()) {
      const other = others.subarray(i * ENTRY_BYTES, (i + 1) * ENTRY_BYTES);
      must(dropped > 0 || other.length > 0, 'dropped_unproved', folder);
      if (dropped === 0 && isSame(entry, other)) {
        kept += 1;
        continue;
      }
      const isTransfer = kindOf(entry) === KIND.transfer && entry[AT.leg] <= FAR;
      if (isTransfer && explain) details[`record ${kept + dropped}`] = transferText(entry);
      if (isTransfer) transfers += 1;
      dropped += 1;
    }
  }
  const text = `the successor has the first ${kept} records of the period; the ${dropped} after them were dropped, ${transfers} of them transfers`;
  return { text, details, transfers };
}

/**
 * Verifies 2 bundles after a disaster promotion, and reports for each unit where the logs diverge.
 * `bundle` is the successor cluster's. `lost` is the predecessor's, and is checked with
 * `formerPolicy` and its own checkpoints among `since`.
 */
export async function verifyDropped(bundle, lost, options) {
  const { formerPolicy, since = [], explain = false, strict } = options;
  const isFormer = (bytes) => {
    const { origin } = parseCheckpoint(utf8.encode(keptText(bytes)));
    return parsePolicy(formerPolicy).logs.some(({ name }) => name === origin);
  };
  const now = await verifyBundle(bundle, {
    ...options,
    since: since.filter((one) => !isFormer(one)),
    ownSince: options.ownSince ?? since,
  });
  const former = await verifyBundle(lost, {
    policy: formerPolicy,
    since: since.filter(isFormer),
    explain,
    strict,
  });
  const claims = new Claims();
  const asFormer = (one) => ({ ...one, subject: `former ${one.subject}` });
  claims.all = [...now.claims, ...former.claims.map(asFormer)];
  claims.warnings = [...now.warnings, ...former.warnings.map(asFormer)];
  const holds = () => claims.all.every((claim) => claim.holds);
  const units =
    holds() &&
    (await claims.check('both bundles', 'period', async () => {
      const [a, b] = [
        parseInfo(await readText(bundle, 'bundle.json')),
        parseInfo(await readText(lost, 'bundle.json')),
      ];
      const isAlike = a.fromEpoch === b.fromEpoch && a.units.length === b.units.length;
      must(isAlike && a.scope.kind === 'all' && b.scope.kind === 'all', 'dropped_unproved');
      // The auditor's checkpoint is linked only to this checkpoint, so records after `toEpoch`
      // could be dropped unnoticed.
      const { size } = parseCheckpoint(await readText(lost, 'epochs/checkpoint'));
      must(
        b.toEpoch === size,
        'dropped_unproved',
        `the former cluster's bundle ends at epoch ${b.toEpoch}, but its checkpoint has ${size} epochs`,
      );
      return [
        `all books after epoch ${a.fromEpoch}, and the former cluster's books up to epoch ${b.toEpoch}`,
        b.units,
      ];
    }));
  for (const { unit } of units || []) {
    const found = await claims.check(`unit-${unit}`, 'dropped', async () => {
      const { text, details, transfers } = await droppedOf(bundle, lost, `unit-${unit}`, explain);
      const warning = `${transfers} transfers that you may have seen were dropped; --explain lists them`;
      if (transfers > 0) claims.warn(`unit-${unit}`, 'dropped', warning);
      return [text, details];
    });
    if (found !== undefined) claims.all.at(-1).details = found;
  }
  return {
    verdict: holds() ? 'VERIFIED' : 'FAILED',
    claims: claims.all,
    warnings: claims.warnings,
    ...(holds() && now.tables && { tables: now.tables }),
  };
}

// --- the command ---

/**
 * Opens a folder as the `files` that `verifyBundle` takes. Anything except a regular file gets the
 * size -1, which no manifest can match.
 */
export async function openFolder(root) {
  const { readdir, open, lstat } = await import('node:fs/promises');
  const sizes = new Map();
  // `lstat` fails for a name that is not valid UTF-8.
  const sizeOf = (path) =>
    lstat(`${root}/${path}`).then(
      ({ size }) => size,
      () => -1,
    );
  const list = async (folder) => {
    const items = await readdir(`${root}/${folder}`, { withFileTypes: true });
    // An empty folder's name could say anything, and no manifest lists it.
    if (items.length === 0 && folder !== '') sizes.set(folder, -1);
    for (const item of items) {
      const path = `${folder}${item.name}`;
      if (item.isDirectory() && folder === '') await list(`${path}/`);
      else sizes.set(path, item.isFile() ? await sizeOf(path) : -1);
    }
  };
  await list('');
  const read = async (path, at, length) => {
    const file = await open(`${root}/${path}`);
    try {
      const { buffer, bytesRead } = await file.read(new Uint8Array(length), 0, length, at);
      return buffer.subarray(0, bytesRead);
    } finally {
      await file.close();
    }
  };
  return { sizes, read };
}

/**
 * Throws if `file` is inside the bundle's folder, because the bundle's maker could have put any
 * keys there.
 */
async function mustLieOutside(folder, file) {
  const { realpath } = await import('node:fs/promises');
  const { relative, isAbsolute } = await import('node:path');
  const path = relative(await realpath(folder), await realpath(file));
  if (path.startsWith('..') || isAbsolute(path)) return;
  throw new Error(`${file} is inside the bundle, so it may be forged: use a trusted source`);
}

/** Reads a file. Adds its name to Node's EISDIR error, which has none. */
async function readFile(file) {
  const fs = await import('node:fs/promises');
  return fs.readFile(file).catch((error) => {
    throw error.code === 'EISDIR' ? new Error(`${file} is a folder, and a file is needed`) : error;
  });
}

/**
 * Reads and validates a policy file. Refuses one inside any bundle, because the same people may
 * have made both bundles.
 */
async function readPolicy(file, parse = parsePolicy) {
  const { realpath, stat } = await import('node:fs/promises');
  const { dirname, join: pathOf } = await import('node:path');
  const bytes = await readFile(file);
  try {
    parse(bytes);
  } catch (error) {
    throw new Error(`${file}: ${error.message}`);
  }
  const manifest = pathOf(dirname(await realpath(file)), 'MANIFEST');
  const isOfBundle = await stat(manifest).then(
    () => true,
    () => false,
  );
  if (isOfBundle)
    throw new Error(`${file} is inside a bundle, so it may be forged: use a trusted source`);
  return bytes;
}

/**
 * Reads an older checkpoint and validates it on its own, so that a fault in the auditor's copy is
 * not blamed on the bank.
 */
async function readSince(file, { policy, formerPolicy }) {
  const bytes = await readFile(file);
  try {
    const { origin, note } = parseCheckpoint(utf8.encode(keptText(bytes)));
    if (policy !== undefined) {
      const policies = [policy, formerPolicy ?? policy].map(parsePolicy);
      const own = policies.find(({ logs }) => logs.some(({ name }) => name === origin));
      must(own !== undefined, 'log_unknown', origin);
      await signersOf(note, [...own.logs, ...own.witnesses.values()]);
    }
  } catch (error) {
    const advice =
      error.code === 'log_unknown' ? '; after a restore or promotion, add --former-policy' : '';
    throw new Error(`${file} is not a usable older checkpoint: ${error.message}${advice}`);
  }
  return bytes;
}

/** The most rows in one CSV file. A spreadsheet takes 1,048,576. */
const CSV_ROWS_MAX = 1_000_000;

/** Writes tables as CSV files (RFC 4180) into a new folder, which appears only once it is complete. An empty table gets no file. */
async function writeTables(folder, tables) {
  const fs = await import('node:fs/promises');
  const draft = await fs.mkdtemp(`${folder}.partial-`);
  try {
    for await (const [name, rows] of tables) {
      let [count, path, text] = [0, `${draft}/${name}.csv`, ''];
      for await (const row of rows) {
        if ((count > 0 && count % CSV_ROWS_MAX === 0) || text.length > 2 ** 20) {
          await fs.appendFile(path, text);
          text = '';
        }
        if (count % CSV_ROWS_MAX === 0) {
          if (count > 0) path = `${draft}/${name}-${1 + count / CSV_ROWS_MAX}.csv`;
          // The byte order mark tells spreadsheets that the file is UTF-8.
          text = `\ufeff${Object.keys(row).join()}\r\n`;
        }
        text += `${Object.values(row).join()}\r\n`;
        count += 1;
      }
      if (count > 0) await fs.appendFile(path, text);
    }
    await fs.rename(draft, folder);
  } finally {
    await fs.rm(draft, { recursive: true, force: true });
  }
}

/** Returns the absolute path of the folder for working papers. Throws unless it is new, and outside the bundle. */
async function newFolderAt(path, bundle) {
  const { existsSync } = await import('node:fs');
  const { dirname, resolve } = await import('node:path');
  const folder = resolve(path);
  if (existsSync(folder)) throw new Error(`--csv: ${path} exists; name a new folder`);
  await mustLieOutside(bundle, dirname(folder)).catch(() => {
    throw new Error(`--csv: ${path} must be in a folder that exists, outside the bundle`);
  });
  return folder;
}

function matching(form, what) {
  return (text) => {
    if (form.test(text)) return text;
    throw new Error(`${text} is not ${what}`);
  };
}

const clusterId = matching(/^[0-9a-f]+$/, "a cluster's id");
const scopeName = matching(
  /^(all|trial-balance|consistency|(ledger|account|balance|transfer):(\d+|0x[0-9a-f]+))$/,
  'all, trial-balance, consistency, ledger:NUMBER, account:ID, balance:ID or transfer:ID',
);

/**
 * The command's options, which `evenkeel audit verify` takes too. `value` is the placeholder of an
 * option's argument, and `parse` validates and converts that argument.
 */
export const OPTIONS = {
  '--policy': {
    value: 'file',
    parse: readPolicy,
    help: "the keys to trust, as 'audit policy' printed them; must be outside the bundle",
  },
  '--since': {
    value: 'checkpoint',
    isRepeatable: true,
    help: 'an older checkpoint that the books must extend',
  },
  '--other-since': {
    value: 'checkpoint',
    isRepeatable: true,
    help: "another auditor's checkpoint that the books must extend; unlike --since, it does not count as a point up to which you have audited",
  },
  '--strict': { help: 'fail instead of warning if the checkpoint does not cover all the data' },
  '--expect': {
    value: 'scope',
    parse: scopeName,
    help: "the scope that the bundle must have, such as 'all' or 'ledger:978'; the bundle must also leave no gap after --since",
  },
  '--trust-opening': {
    help: 'with --expect: accept a gap before the bundle, as when older records are archived, and take the opening balances on trust',
  },
  '--asked': {
    value: 'time',
    parse: parseMoment,
    help: 'when you requested the bundle; a bundle from before that time fails',
  },
  '--from': {
    value: 'day',
    parse: parseMoment,
    help: 'the first business day, or the time, that the records must cover',
  },
  '--to': {
    value: 'day',
    parse: parseMoment,
    help: 'the last business day, or the time, at which balances are wanted',
  },
  '--csv': { value: 'folder', help: 'write working papers (--from to --to) into this new folder' },
  '--labels': {
    value: 'file',
    parse: async (file) => parseLabels(asUtf8(await readFile(file))),
    help: "with --csv: the names of accounts, as 'audit labels' printed them",
  },
  '--control-records': {
    help: "with --csv: also list control records, the transfers of amount 0 that store the bank's data",
  },
  '--witnesses': {
    value: 'file',
    parse: (file) => readPolicy(file, parseWitnesses),
    help: 'your own list of witnesses, with the quorum that must have cosigned',
  },
  '--witnessed': {
    value: 'file',
    parse: readFile,
    isRepeatable: true,
    help: "the cosignatures that 'audit witness --bundle' wrote for this bundle",
  },
  '--former-policy': {
    value: 'file',
    parse: readPolicy,
    help: 'after a restore or promotion: the keys to trust for checkpoints of the former cluster',
  },
  '--dropped': {
    value: 'folder',
    help: "after a promotion: the bundle of 'salvage --bundle', to show what was lost",
  },
  '--accept-lost': {
    value: 'cluster',
    parse: clusterId,
    isRepeatable: true,
    help: 'after a restore or promotion: accept that witnesses saw records of this former cluster that the new cluster does not have',
  },
  '--retired': {
    value: 'cluster',
    parse: clusterId,
    isRepeatable: true,
    help: "accept that this former cluster's logs are not closed, because the witnesses' operators have removed them",
  },
  '--explain': { help: 'show details of what failed' },
  '--json': { help: 'print JSON' },
};

/** The placeholders of arguments that name the auditor's own files, which must lie outside the bundle. */
const AUDITOR_FILE_PLACEHOLDERS = ['file', 'checkpoint'];

/** Returns the lines that --help prints. */
function helpLines() {
  const options = Object.entries(OPTIONS).flatMap(([flag, { value = '', isRepeatable, help }]) => [
    `  ${flag} ${value.toUpperCase()}`.trimEnd(),
    `      ${help}${isRepeatable ? '; repeatable' : ''}`,
  ]);
  return [
    'Usage: node verify.mjs [FOLDER] --policy FILE [OPTIONS]',
    '',
    'Verifies the Evenkeel audit bundle in FOLDER (by default the current folder), offline.',
    'Exit codes: 0 VERIFIED, 1 FAILED, 2 invalid arguments, 3 SELF-CONSISTENT (no policy given).',
    '',
    ...options,
  ];
}

/** Parses an option's argument. An error names the option. */
async function parseArgument(flag, parse, text) {
  try {
    return await parse(text);
  } catch (error) {
    throw new Error(`${flag}: ${error.message}`);
  }
}

/**
 * Throws unless `folder` is a folder that could be a bundle. A folder that merely contains a bundle
 * is the auditor's mistake, and must not count as a failure of the bank.
 */
async function mustBeBundleFolder(folder) {
  const { existsSync, readdirSync, statSync } = await import('node:fs');
  if (!existsSync(folder)) throw new Error(`there is no folder ${folder}`);
  if (!statSync(folder).isDirectory())
    throw new Error(`${folder} is a file; unpack it, and give the bundle's folder`);
  const isBundle = (name) => existsSync(`${folder}/${name}/MANIFEST`);
  const inner = isBundle('.') ? undefined : readdirSync(folder).find(isBundle);
  if (inner !== undefined)
    throw new Error(`${folder} is not a bundle; did you mean ${folder}/${inner}?`);
}

/** Returns the options by their names in camel case, and the paths of the files that they name. */
async function readOptions(args) {
  const [options, files] = [
    { since: [], otherSince: [], witnessed: [], acceptLost: [], retired: [] },
    [],
  ];
  for (let i = 0; i < args.length; i += 1) {
    const flag = args[i];
    if (!flag.startsWith('-')) {
      // A second folder would seem to have been checked too.
      if (options.folder !== undefined) throw new Error(`${flag}: give only one folder`);
      options.folder = flag;
      continue;
    }
    if (!Object.hasOwn(OPTIONS, flag))
      throw new Error(`${flag} is not an option; --help lists the options`);
    const { value: what, parse = (text) => text, isRepeatable } = OPTIONS[flag];
    if (what !== undefined && args[++i] === undefined) throw new Error(`${flag} needs a ${what}`);
    if (AUDITOR_FILE_PLACEHOLDERS.includes(what)) files.push(args[i]);
    const name = flag.slice(2).replace(/-(.)/, (_, letter) => letter.toUpperCase());
    const value = what === undefined ? true : await parseArgument(flag, parse, args[i]);
    options[name] = isRepeatable ? [...options[name], value] : value;
  }
  return { options, files };
}

async function parseArguments(args) {
  const { options, files: outside } = await readOptions(args);
  const { folder = '.', policy, dropped, csv, labels, controlRecords, from, to } = options;
  const misuse = [
    [
      (options.witnesses === undefined) !== (options.witnessed.length === 0),
      "give --witnesses (your own list of witnesses) and --witnessed (the bank's files of cosignatures) together",
    ],
    [dropped && !(policy && options.formerPolicy), '--dropped needs --policy and --former-policy'],
    [
      options.expect === 'all' && !options.asked,
      '--expect all needs --asked, the time at which you asked for the bundle',
    ],
    [
      csv !== undefined && !policy,
      '--csv needs --policy, because only verified books become working papers',
    ],
    [csv === undefined && (labels ?? controlRecords), '--labels and --control-records need --csv'],
    [from?.first > to?.last, '--from is after --to'],
    [
      options.asked?.first > BigInt(Date.now()) * 1_000_000n + CLOCK_SKEW_NS,
      "--asked is in the future; check it, and this machine's clock",
    ],
  ].find(([isWrong]) => isWrong);
  if (misuse !== undefined) throw new Error(misuse[1]);
  for (const one of [folder, dropped ?? []].flat()) await mustBeBundleFolder(one);
  for (const file of [...outside, dropped ?? []].flat()) await mustLieOutside(folder, file);
  for (const file of dropped === undefined ? [] : outside) await mustLieOutside(dropped, file);
  const readAllSince = (files) => Promise.all(files.map((file) => readSince(file, options)));
  const ownSince = await readAllSince(options.since);
  return {
    ...options,
    ownSince,
    since: [...ownSince, ...(await readAllSince(options.otherSince))],
    lost: dropped === undefined ? undefined : await openFolder(dropped),
    files: await openFolder(folder),
    ...(csv !== undefined && {
      csv: await newFolderAt(csv, folder),
      papers: { labels, withControlRecords: controlRecords },
    }),
  };
}

/** Runs the command: prints the result of each check, and returns the exit code. */
export async function main(
  args,
  printLine = console.log,
  refuse = (why) => console.error(`verify: ${why}`),
) {
  // A hostile bundle must not be able to print terminal control sequences or lines of its own.
  const printable = (line) => line.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, '?');
  const print = (line) => printLine(printable(line));
  if (args.includes('--help') || args.includes('-h')) {
    for (const line of helpLines()) print(line);
    // Scripts read exit code 0 as VERIFIED, so --help beside other arguments must not exit with 0.
    return args.length === 1 ? 0 : 2;
  }
  let options;
  try {
    options = await parseArguments(args);
  } catch (error) {
    refuse(printable(error.message));
    return 2;
  }
  const { verdict, claims, warnings, tables } = await (options.lost === undefined
    ? verifyBundle(options.files, options)
    : verifyDropped(options.files, options.lost, options));
  try {
    if (tables !== undefined) await writeTables(options.csv, tables);
  } catch (error) {
    refuse(`the bundle is verified, but the working papers could not be written: ${error.message}`);
    return 2;
  }
  if (options.json) {
    const plain = (_, value) => (typeof value === 'bigint' ? String(value) : value);
    for (const line of JSON.stringify({ verdict, claims, warnings }, plain, 2).split('\n'))
      print(line);
  } else {
    for (const { holds, subject, claim, code, text, details } of claims) {
      print(
        holds ? `PASS ${subject} ${claim}: ${text}` : `FAIL ${subject} ${claim} [${code}]: ${text}`,
      );
      if (options.explain)
        for (const [name, value] of Object.entries(details ?? {}))
          print(`       ${name}: ${value}`);
    }
    for (const { subject, code, text } of warnings) print(`WARN ${subject} [${code}]: ${text}`);
    print(verdict);
    if (verdict === 'SELF-CONSISTENT')
      print('To check whose books these are, give --policy FILE with keys from outside the bundle');
  }
  return { VERIFIED: 0, FAILED: 1, 'SELF-CONSISTENT': 3 }[verdict];
}

/**
 * Whether this file is being run rather than imported. It must work under any file name, because
 * doing nothing would look like success.
 */
async function isProgram() {
  if (node === null || process.argv[1] === undefined) return false;
  if (import.meta.main !== undefined) return import.meta.main;
  const { realpath } = await import('node:fs/promises');
  const { fileURLToPath } = await import('node:url');
  const [own, run] = [fileURLToPath(import.meta.url), process.argv[1]];
  return (await realpath(own)) === (await realpath(run).catch(() => ''));
}

if (await isProgram()) process.exitCode = await main(process.argv.slice(2));
