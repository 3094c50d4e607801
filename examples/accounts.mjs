/**
 * Event sourcing: each account is a stream, and a transfer is one atomic append to two of them.
 *
 *     node examples/accounts.mjs                       a new bank, with all parts in one process
 *     node examples/accounts.mjs BANK ann|bob [COUNT]  a worker that makes transfers
 *     node examples/accounts.mjs BANK statement        a projection of the transfers
 *
 * Kill any part, or the master, and start it again: nothing is lost or done twice.
 */
import { RlogClient, RlogError } from 'replicated-log';

const urls = (process.env.RLOG_URL ?? 'http://127.0.0.1:8000').split(',');
const log = new RlogClient({ urls }).json();
const [bank = `bank-${Date.now()}`, part, count = 4] = process.argv.slice(2);

const ACCOUNTS = ['shop', 'supplier', 'ann', 'ann-savings', 'bob', 'bob-savings'];
const streamOf = (name) => `${bank}:${name}`;
const balance = { initial: () => 0, evolve: (sum, { value }) => sum + value.amount };

/** The ids make this safe to repeat. */
function openAccounts() {
  const opened = (stream) => ({ id: `${stream}:opened`, stream, type: 'opened', value: { amount: 100 } });
  return log.appendMany(ACCOUNTS.map(streamOf).map(opened), { w: 'majority' });
}

/** If another worker changes either account first, `decide` runs again with the new balances. */
async function transfer(id, [from, to], amount) {
  const { receipt, repeated, conflicts } = await log.update({
    id,
    streams: [streamOf(from), streamOf(to)],
    ...balance,
    decide: ([available]) => {
      if (available < amount) return [];
      return [
        { stream: streamOf(from), type: 'debited', value: { amount: -amount, from, to } },
        { stream: streamOf(to), type: 'credited', value: { amount, from, to } },
      ];
    },
  });
  if (!repeated) console.log(`${from} -> ${to}: ${amount} ${receipt ? 'paid' : 'declined'}, ${conflicts} conflicts`);
}

/** Both workers use the shop's accounts. Their own accounts never conflict. */
async function work(name) {
  const pairs = { shared: ['shop', 'supplier'], own: [name, `${name}-savings`] };
  for (let round = 0; round < Number(count); round += 1)
    for (const [kind, pair] of Object.entries(pairs))
      await transfer(`${bank}:${name}:${kind}:${round}`, round % 2 === 0 ? pair : pair.toReversed(), 60);
}

/** Appends exactly one statement line for each transfer. */
function project(from) {
  return log.consume(streamOf('projection'), { from }, (entries) =>
    entries
      .filter(({ stream, type }) => type === 'credited' && stream?.startsWith(`${bank}:`))
      .map(({ seq, value }) => ({ stream: streamOf('statement'), value: { seq, ...value } })),
  );
}

/** `decide` sees all streams at the same commit, so the total is always 600. */
function audit() {
  const decide = (balances) => console.log(`total: ${balances.reduce((sum, each) => sum + each)}`);
  return log.update({ streams: ACCOUNTS.map(streamOf), ...balance, decide });
}

async function main() {
  const { first } = await openAccounts();
  if (part === 'statement') return project(first).done;
  if (part !== undefined) return work(part);
  const projection = project(first);
  await Promise.all([work('ann'), work('bob')]);
  await projection.caughtUp();
  await projection.stop();
  for await (const { version, value } of log.read({ stream: streamOf('statement') }))
    console.log(`statement line ${version}: ${value.amount} from ${value.from} to ${value.to}`);
  await audit();
}

function exit(error) {
  console.error(error instanceof RlogError ? error.message : error);
  process.exit(1);
}

if ([undefined, 'ann', 'bob', 'statement'].includes(part) && count > 0) main().catch(exit);
else exit('Usage: node examples/accounts.mjs [BANK [ann|bob [COUNT] | statement]]');
