/**
 * Writes and parses a lab *address*, the part of a link after `#lab`. The simulation is deterministic, so a
 * few parameters reproduce a cluster with all its acts, a scene, or a run of `npm run sim`.
 *
 *     ?nodes=5&leaders=any&seed=7    a new cluster (../cluster/setup.ts)
 *     … &acts=W1sxMjAwLHs…&at=5200   with these acts (base64url of JSON), at this time in milliseconds
 *     ?scene=rejoin&step=2           a scene, starting at this step (counted from 1)
 *     … &without=order               a cluster or a scene, with a rule removed (../cluster/rules.ts)
 *     ?run=4711&schedule=random      a run of `npm run sim` with these options
 */
import { z } from 'zod';
import { SCHEDULES } from '#simulator/nemesis/profile';
import type { SimulationOptions } from '#simulator/simulation';
import { actSchema, type TimedAct } from '../cluster/acts';
import type { RuleId } from '../cluster/rules';
import { FIRST_SETUP, type Setup, setupSchema } from '../cluster/setup';

/** The options of `npm run sim` that determine a run. */
export type RunWish = Pick<SimulationOptions, 'seed' | 'schedule' | 'wild' | 'promotable'>;

export type Address =
  | { readonly what: 'play'; readonly setup: Setup; readonly acts: readonly TimedAct[]; readonly atMs: number }
  /** `step` counts from 0 here, and from 1 in the link. */
  | { readonly what: 'scene'; readonly id: string; readonly step: number; readonly without?: RuleId | undefined }
  | { readonly what: 'run'; readonly wish: RunWish; readonly atMs: number };

export const FIRST_ADDRESS: Address = { what: 'play', setup: FIRST_SETUP, acts: [], atMs: 0 };

/** The error for a link that the lab cannot open. The page shows its message to the user. */
export class AddressError extends Error {
  override readonly name = 'AddressError';
}

/** The simulated time at which the lab stops, in milliseconds. Replaying that hour takes a few seconds. */
export const TIME_MS_MAX = 3_600_000;
const ACTS_MAX = 10_000;

const whole = (max: number) => z.coerce.number().int().min(0).max(max);
const flag = z.enum(['true', 'false']).transform((text) => text === 'true');
const at = whole(TIME_MS_MAX).default(0);
const { without } = setupSchema.shape;

const sceneSchema = z.strictObject({
  scene: z.string().max(64),
  step: z.coerce.number().int().min(1).default(1),
  without,
});
const runSchema = z.strictObject({
  run: whole(Number.MAX_SAFE_INTEGER),
  schedule: z.enum(SCHEDULES).optional(),
  wild: flag.optional(),
  promotable: flag.optional(),
  at,
});
const playSchema = z.strictObject({
  nodes: z.coerce.number().default(FIRST_SETUP.nodes),
  leaders: z.string().default(FIRST_SETUP.leaders),
  seed: z.coerce.number().default(FIRST_SETUP.seed),
  without,
  acts: z.string().optional(),
  at,
});
const actsSchema = z.array(z.tuple([z.number().int().min(0).max(TIME_MS_MAX), actSchema])).max(ACTS_MAX);

/** Returns the part of the link that follows `#lab`. */
export function writeAddress(address: Address): string {
  switch (address.what) {
    case 'scene':
      return query({ scene: address.id, step: address.step + 1, without: address.without });
    case 'run': {
      const { seed, ...wish } = address.wish;
      return query({ run: seed, ...wish, at: address.atMs || undefined });
    }
    case 'play': {
      const { setup, acts, atMs } = address;
      const pairs = acts.map((each) => [each.atMs, each.act]);
      return query({ ...setup, acts: pairs.length === 0 ? undefined : pack(pairs), at: atMs || undefined });
    }
  }
}

/**
 * Parses the part of a link that follows `#lab`, and throws an `AddressError` if it is invalid. An empty text
 * returns the object `FIRST_ADDRESS` itself, which `Session.isUntouched` compares by identity.
 */
export function readAddress(text: string): Address {
  const fields = Object.fromEntries(new URLSearchParams(text));
  if (Object.keys(fields).length === 0) return FIRST_ADDRESS;
  if ('scene' in fields) {
    const { scene, step, ...rule } = check(sceneSchema, fields);
    return { what: 'scene', id: scene, step: step - 1, ...rule };
  }
  if ('run' in fields) {
    const { at: atMs, run: seed, ...wish } = check(runSchema, fields);
    return { what: 'run', wish: { seed, ...withoutUndefined(wish) }, atMs };
  }
  const { at: atMs, acts, ...setup } = check(playSchema, fields);
  const pairs = acts === undefined ? [] : check(actsSchema, unpack(acts));
  return {
    what: 'play',
    setup: check(setupSchema, setup),
    acts: pairs.map(([actAtMs, act]) => ({ atMs: actAtMs, act })),
    atMs,
  };
}

function check<T>(schema: z.ZodType<T>, value: unknown): T {
  const parsed = schema.safeParse(value);
  if (parsed.success) return parsed.data;
  throw new AddressError(
    `This link to the lab is damaged: ${z.prettifyError(parsed.error).replaceAll('✖ ', '').replaceAll('\n', ' ')}`,
  );
}

/** Returns a copy without the fields whose value is undefined. */
function withoutUndefined<T extends object>(fields: T): { [Name in keyof T]: Exclude<T[Name], undefined> } {
  const entries = Object.entries(fields).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as { [Name in keyof T]: Exclude<T[Name], undefined> };
}

function query(fields: Readonly<Record<string, unknown>>): string {
  const entries = Object.entries(withoutUndefined(fields)).map(([name, value]) => [name, `${value}`]);
  return `?${new URLSearchParams(Object.fromEntries(entries))}`;
}

function pack(value: unknown): string {
  const bytes = new TextEncoder().encode(JSON.stringify(value));
  const text = Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
  return btoa(text).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

function unpack(text: string): unknown {
  try {
    const bytes = Uint8Array.from(atob(text.replaceAll('-', '+').replaceAll('_', '/')), (char) => char.charCodeAt(0));
    return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes));
  } catch (cause) {
    throw new AddressError('This link to the lab is truncated or damaged.', { cause });
  }
}
