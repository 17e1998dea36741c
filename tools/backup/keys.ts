/** A key as the user gave it. Messages name its `source`, because the key may be secret. */
export interface GivenKey {
  readonly key: string;
  readonly source: string;
}

/**
 * The public keys to which files are encrypted, in the format of age: the job needs no secret, and a
 * common tool can decrypt a backup. They come from the job's flags and never from the backup's
 * location, where an intruder could add one.
 */
export interface Recipients {
  readonly keys: readonly string[];
  encrypt(bytes: Uint8Array): Promise<Uint8Array>;
}

/** The secret keys by which files are decrypted. */
export interface Identities {
  /** Gives null if the file is encrypted to none of them. Throws if it is corrupt. */
  decrypt(bytes: Uint8Array): Promise<Uint8Array | null>;
}

const X25519_LENGTH = 62;
const POST_QUANTUM = 'age1pq1';
/** The library also encrypts to keys in hardware, but a restore could not decrypt with these. */
const RECIPIENT = /^age1(pq1)?[02-9ac-hj-np-z]+$/;

/** Throws unless every key is one whose files `identitiesOf` can decrypt. */
export async function recipientsOf(given: readonly GivenKey[]): Promise<Recipients> {
  const { Encrypter } = await import('age-encryption');
  const encrypter = new Encrypter();
  const keys = new Set<string>();
  for (const { key, source } of given) {
    if (/^AGE-SECRET-KEY-/i.test(key)) {
      const todo = "keep it away from the backup job, and give what 'age-keygen -y' prints of it";
      throw new Error(`${source} is a secret key; ${todo}`);
    }
    if (keys.has(key)) continue;
    if (!RECIPIENT.test(key) || !isTaken(() => encrypter.addRecipient(key))) {
      const todo = "give one that 'age-keygen' has printed. Keys of SSH and plugins don't work";
      throw new Error(`${source} is not an age public key; ${todo}`);
    }
    keys.add(key);
  }
  if (new Set([...keys].map((key) => key.startsWith(POST_QUANTUM))).size > 1)
    throw new Error('a post-quantum recipient is of no use beside a classic one; give one kind');
  return { keys: [...keys], encrypt: (bytes) => encrypter.encrypt(bytes) };
}

/** Throws unless every key is a secret key of age. */
export async function identitiesOf(given: readonly GivenKey[]): Promise<Identities> {
  const { Decrypter } = await import('age-encryption');
  const decrypter = new Decrypter();
  for (const { key, source } of given) {
    if (isTaken(() => decrypter.addIdentity(key))) continue;
    const todo = "give the file that 'age-keygen' has written, decrypted if it has a passphrase";
    throw new Error(`${source} is not an age secret key; ${todo}`);
  }
  return {
    decrypt: (bytes) =>
      decrypter.decrypt(bytes).catch((error: Error) => {
        if (error.message.startsWith('no identity matched')) return null;
        throw error;
      }),
  };
}

/** A post-quantum key has some 2,000 characters. */
export function shortKey(key: string): string {
  return key.length > X25519_LENGTH ? `${key.slice(0, X25519_LENGTH)}...` : key;
}

/** The library's errors repeat the key, so they are dropped. */
function isTaken(add: () => void): boolean {
  try {
    add();
    return true;
  } catch {
    return false;
  }
}
