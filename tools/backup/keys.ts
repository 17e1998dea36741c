/**
 * An encryption key as the user gave it. Error messages name its `source`, because the key itself
 * may be secret.
 */
export interface GivenKey {
  readonly key: string;
  readonly source: string;
}

/**
 * The age public keys to which a backup is encrypted. The backup job thus needs no secret, and the
 * common `age` tool can decrypt. The keys come from the job's flags, never from the backup itself,
 * where an intruder could add one.
 */
export interface Recipients {
  readonly keys: readonly string[];
  encrypt(bytes: Uint8Array): Promise<Uint8Array>;
}

/** The age secret keys with which a backup is decrypted. */
export interface Identities {
  /**
   * Decrypts a file. Returns null if it is encrypted to none of the keys, and throws if it is
   * corrupt.
   */
  decrypt(bytes: Uint8Array): Promise<Uint8Array | null>;
}

const X25519_LENGTH = 62;
const POST_QUANTUM = 'age1pq1';
/**
 * Form of a native age public key. The library also accepts hardware keys, but a restore could not
 * decrypt with those.
 */
const RECIPIENT = /^age1(pq1)?[02-9ac-hj-np-z]+$/;

/**
 * Parses the age public keys to encrypt to. Throws for a secret key, an unsupported kind, or a mix
 * of post-quantum and classic keys.
 */
export async function recipientsOf(given: readonly GivenKey[]): Promise<Recipients> {
  const { Encrypter } = await import('age-encryption');
  const encrypter = new Encrypter();
  const keys = new Set<string>();
  for (const { key, source } of given) {
    if (/^AGE-SECRET-KEY-/i.test(key)) {
      const todo = "keep it away from the backup job, and give its public key ('age-keygen -y')";
      throw new Error(`${source} is a secret key; ${todo}`);
    }
    if (keys.has(key)) continue;
    if (!RECIPIENT.test(key) || !succeeds(() => encrypter.addRecipient(key))) {
      const todo = "give one that 'age-keygen' has printed. Keys of SSH and plugins don't work";
      throw new Error(`${source} is not an age public key; ${todo}`);
    }
    keys.add(key);
  }
  if (new Set([...keys].map((key) => key.startsWith(POST_QUANTUM))).size > 1)
    throw new Error('a classic recipient would defeat a post-quantum one; give only one kind');
  return { keys: [...keys], encrypt: (bytes) => encrypter.encrypt(bytes) };
}

/** Parses the age secret keys to decrypt with. Throws if one is invalid. */
export async function identitiesOf(given: readonly GivenKey[]): Promise<Identities> {
  const { Decrypter } = await import('age-encryption');
  const decrypter = new Decrypter();
  for (const { key, source } of given) {
    if (succeeds(() => decrypter.addIdentity(key))) continue;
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

/** Shortens a public key for a message: a post-quantum key has about 2,000 characters. */
export function shortKey(key: string): string {
  return key.length > X25519_LENGTH ? `${key.slice(0, X25519_LENGTH)}...` : key;
}

/** Whether `add` succeeds. The library's error is dropped, because it quotes the key. */
function succeeds(add: () => void): boolean {
  try {
    add();
    return true;
  } catch {
    return false;
  }
}
