/**
 * A store of one key for each person, outside the log. Here it is a folder; in production it is a
 * database or a key management service.
 *
 * An erasure leaves a tombstone. Only a tombstone counts as an erasure, so a store that is unreachable,
 * empty or restored from an old copy makes a rebuild fail instead of silently dropping people.
 */
import { randomBytes, randomUUID } from 'node:crypto';
import { link, open, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';

const TOMBSTONE = 'erased';

export class KeyStore {
  /** @param {string} folder must exist */
  constructor(folder) {
    this.folder = folder;
  }

  /**
   * The person's key, made on first use. Its id is random, so it says nothing about the person.
   * @returns {Promise<{ id: string, secret: Buffer }>}
   */
  async keyFor(person) {
    const id = (await this.#idOf(person)) ?? (await this.#create(person));
    const secret = await this.secretOf(id);
    if (secret === null) throw new Error('an erasure of this person is unfinished: run it again');
    return { id, secret };
  }

  /** @returns {Promise<Buffer | null>} null if the key was erased; rejects if the store cannot tell */
  async secretOf(id) {
    const text = await readFile(this.#path('key', id), 'utf8').catch((cause) => {
      throw new Error(`the key store cannot provide key ${id}: ${cause.code}`, { cause });
    });
    return text === TOMBSTONE ? null : Buffer.from(text, 'hex');
  }

  /**
   * Safe to repeat. The link from the person goes last, so that a repetition still finds the key.
   * @returns {Promise<boolean>} false if the person has no key
   */
  async erase(person) {
    const id = await this.#idOf(person);
    if (id !== null) await this.#write(this.#path('key', id), TOMBSTONE, rename);
    await rm(this.#path('person', person), { force: true });
    await synced(this.folder, 'r');
    return id !== null;
  }

  #idOf(person) {
    return readFile(this.#path('person', person), 'utf8').catch(unless('ENOENT'));
  }

  /** Of two concurrent creations, the first link wins. */
  async #create(person) {
    const id = randomUUID();
    await this.#write(this.#path('key', id), randomBytes(32).toString('hex'), link);
    await this.#write(this.#path('person', person), id, link).catch(unless('EEXIST'));
    return this.#idOf(person);
  }

  /** Atomic and durable: a key must be on disk before the log has an entry that needs it. */
  async #write(path, text, put) {
    const draft = this.#path('draft', randomUUID());
    await synced(draft, 'wx', text);
    await put(draft, path).finally(() => rm(draft, { force: true }));
    await synced(this.folder, 'r');
  }

  #path(kind, name) {
    return join(this.folder, `${kind}-${encodeURIComponent(name)}`);
  }
}

/** Turns a system error with this code into null. */
function unless(code) {
  return (error) => (error.code === code ? null : Promise.reject(error));
}

async function synced(path, flags, text) {
  // Windows cannot sync a folder.
  if (text === undefined && process.platform === 'win32') return;
  await using file = await open(path, flags, 0o600);
  if (text !== undefined) await file.writeFile(text);
  await file.sync();
}
