/**
 * Erasing one person: events are encrypted with the person's key, so deleting the key erases every copy.
 *
 *     node examples/erasure/profiles.mjs KEYS set PERSON FIELD VALUE   append an event
 *     node examples/erasure/profiles.mjs KEYS erase PERSON             delete the person's key
 *     node examples/erasure/profiles.mjs KEYS rebuild                  print all profiles, from the log
 *
 * KEYS is a folder that you create. A stream is named after its key, so a person who returns gets a
 * new key and a new stream, and the old events stay unreadable.
 */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { RlogClient } from 'replicated-log';
import { KeyStore } from './keys.mjs';

const urls = (process.env.RLOG_URL ?? 'http://127.0.0.1:8000').split(',');
const log = new RlogClient({ urls });
const [folder, command, ...operands] = process.argv.slice(2);
const keys = new KeyStore(folder);

const PREFIX = 'profile:';
const CIPHER = 'aes-256-gcm';

function encrypt(event, secret) {
  const nonce = randomBytes(12);
  const cipher = createCipheriv(CIPHER, secret, nonce);
  const data = Buffer.concat([cipher.update(JSON.stringify(event)), cipher.final()]);
  return [nonce, data, cipher.getAuthTag()].map((part) => part.toString('base64')).join('.');
}

/** Throws for a wrong key or a changed message. */
function decrypt(message, secret) {
  const [nonce, data, tag] = message.split('.').map((part) => Buffer.from(part, 'base64'));
  const decipher = createDecipheriv(CIPHER, secret, nonce, { authTagLength: 16 }).setAuthTag(tag);
  return JSON.parse(Buffer.concat([decipher.update(data), decipher.final()]).toString());
}

/** Streams, ids, types and headers are stored in clear text, so none of them names the person. */
async function set(person, field, value) {
  const { id, secret } = await keys.keyFor(person);
  const { seq } = await log.append(encrypt({ person, field, value }, secret), { stream: PREFIX + id, w: 'majority' });
  console.log(`entry ${seq}`);
}

async function erase(person) {
  if (!(await keys.erase(person))) throw new Error(`${person} has no key: misspelled, or erased already`);
  console.log('erased');
}

/** Keys are cached for one rebuild only: a longer cache would outlive an erasure. */
async function rebuild() {
  const [secrets, profiles] = [new Map(), new Map()];
  let skipped = 0;
  for await (const { stream, message } of log.read()) {
    if (!stream?.startsWith(PREFIX)) continue;
    if (!secrets.has(stream)) secrets.set(stream, await keys.secretOf(stream.slice(PREFIX.length)));
    if (secrets.get(stream) === null) skipped += 1;
    else {
      const { person, field, value } = decrypt(message, secrets.get(stream));
      profiles.set(stream, { ...profiles.get(stream), [field]: value, person });
    }
  }
  for (const { person, ...profile } of profiles.values()) console.log(`${person}: ${JSON.stringify(profile)}`);
  console.log(`erased events: ${skipped}`);
}

function exit(error) {
  console.error(error.message ?? error);
  process.exit(1);
}

const run = new Map(Object.entries({ set, erase, rebuild })).get(command);
if (run?.length === operands.length) run(...operands).catch(exit);
else exit('Usage: node examples/erasure/profiles.mjs KEYS set PERSON FIELD VALUE | erase PERSON | rebuild');
