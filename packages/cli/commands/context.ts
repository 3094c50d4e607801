/**
 * Defines `rlog context`, which manages saved contexts. A context is a name for the node URLs and the token
 * of a log, so that other commands can omit them.
 */

import { resolve } from 'node:path';
import { urlOf, withoutCredentials } from '#client/transport/address';
import { defineProgram } from '#process/cli/program';
import { defineLocal } from '../command-line/command';
import { type Contexts, readContexts, type SavedContext, writeContexts } from '../command-line/contexts';
import { ADDRESS_OPTIONS, type AddressValues, readToken } from '../command-line/target';
import { EXIT, WrongUse } from '../io/outcome';
import type { Output } from '../io/output';

interface Change {
  readonly saved: Contexts;
  /** The state of the named context after the change, as it is printed. */
  readonly state: 'saved' | 'saved and in use' | 'in use' | 'removed';
}

const CHANGES: Readonly<Record<string, (name: string, saved: Contexts, values: AddressValues) => Promise<Change>>> = {
  add: async (name, { current, contexts }, values) => {
    if (!/^[\w.-]+$/.test(name))
      throw new WrongUse(`"${name}" is not a valid name: use letters, digits, ".", "-" and "_"`);
    const saved = { current, contexts: new Map(contexts).set(name, contextIn(values)) };
    return { saved, state: saved.current === name ? 'saved and in use' : 'saved' };
  },
  use: async (name, saved) => {
    requireKnown(name, saved);
    return { saved: { ...saved, current: name }, state: 'in use' };
  },
  remove: async (name, saved) => {
    requireKnown(name, saved);
    const contexts = new Map([...saved.contexts].filter(([each]) => each !== name));
    return { saved: { current: saved.current === name ? null : saved.current, contexts }, state: 'removed' };
  },
};
const WORDS = ['list', ...Object.keys(CHANGES)];

export const CONTEXT = defineLocal(
  defineProgram({
    does: 'Manages named contexts: saved node URLs and tokens.',
    synopsis: [
      'rlog context                         lists the contexts; * marks the current one',
      'rlog context add NAME --url URL      adds or replaces one',
      'rlog context use NAME                makes it the default for other commands',
      'rlog context remove NAME',
    ],
    options: ADDRESS_OPTIONS,
    operands: { min: 0, max: 2, rule: 'an action and a name at most' },
    notes: `Contexts are stored in $XDG_CONFIG_HOME/rlog/contexts.json (~/.config), readable only by you.

Examples:
  rlog context add prod --url https://log-1.example,https://log-2.example --token-file ~/.prod-token
  rlog context use prod
  rlog status --context prod`,
  }),
  async ({ values, operands: [action = 'list', name] }, { host, output }) => {
    const saved = await readContexts(host.environment);
    if (action === 'list') return list(saved, output);
    const change = Object.hasOwn(CHANGES, action) ? CHANGES[action] : undefined;
    if (change === undefined) throw new WrongUse(`"${action}" is not one of ${WORDS.join(', ')}`);
    if (name === undefined) throw new WrongUse('the name of a context is needed');
    const { saved: next, state } = await change(name, saved, values);
    await writeContexts(host.environment, next);
    await output.row({ name, state }, [name, `is ${state}`]);
    if (action === 'add' && next.current !== name && host.isTerminal)
      await output.say(`To use it, pass --context ${name}, or run: rlog context use ${name}`);
    return EXIT.done;
  },
  WORDS,
);

async function list({ current, contexts }: Contexts, output: Output): Promise<number> {
  const all = [...contexts].map(([name, { urls, tokenFile, token }]) => {
    return {
      name,
      isCurrent: name === current,
      urls: urls.map((url) => urlOf(url) ?? withoutCredentials(url)),
      token: tokenFile ?? (token === undefined ? null : 'saved'),
    };
  });
  const rows = all.map(({ name, isCurrent, urls, token }) => [isCurrent ? '*' : '', name, urls.join(), token ?? '-']);
  await output.table(all, ['', 'name', 'nodes', 'token'], rows);
  return EXIT.done;
}

function contextIn(values: AddressValues): SavedContext {
  const { '--url': urls, '--token': token, '--token-file': file } = values;
  if (urls === null) throw new WrongUse('--url is needed: the nodes of the log');
  // The file is read only to reject an unusable one early. The context stores its path.
  if (file !== null) readToken(file);
  return { urls, ...(token !== null && { token }), ...(file !== null && { tokenFile: resolve(file) }) };
}

function requireKnown(name: string, { contexts }: Contexts): void {
  if (!contexts.has(name)) throw new WrongUse(`there is no context ${name}`);
}
