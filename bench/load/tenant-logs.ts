/** Defines two logs of many tenants, and the queries by filter that are timed on them. */
import { hash } from 'node:crypto';
import { EVENT } from './events';

export interface TenantEntry {
  readonly stream: string;
  readonly type: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly message: string;
}

/** A query has one of the three filters. A list of streams has a prefix. */
export interface Query {
  readonly prefix?: string;
  readonly types?: readonly [string];
  readonly headers?: Readonly<Record<string, string>>;
  readonly isList?: true;
}

export interface QueryKind {
  readonly id: string;
  readonly title: string;
  /** Whether the size of its result is independent of the log's length. */
  readonly isRare: boolean;
  /** Each call of a run asks for another key, if the kind has more than one. */
  readonly queryOf: (call: number) => Query;
}

export interface TenantLog {
  readonly id: string;
  readonly title: string;
  readonly entryOf: (at: number) => TenantEntry;
  readonly kinds: readonly QueryKind[];
}

const STREAM_EVENTS = 20;
/** The number of different rare prefixes and of rare types. Each type has `RARE_TYPE_EVENTS` entries. */
const RARE_KEYS = 50;
const RARE_TYPE_EVENTS = 50;
const TENANT_STREAMS = 250;

/**
 * Returns the logs with this many entries. A stream has 20 events, which lie far apart. A tenant has 250
 * streams, so a million entries have 200 tenants.
 */
export function tenantLogs(entries: number): readonly [TenantLog, TenantLog] {
  const streams = entries / STREAM_EVENTS;
  const tenants = streams / TENANT_STREAMS;
  // The factor is a prime, so consecutive calls are far apart, and repeat only after all keys.
  const keyOf = (call: number, keys: number): number => (call * 7_919) % keys;
  const rareGap = entries / (RARE_KEYS * RARE_TYPE_EVENTS);
  const rareTypeOf = (at: number): string | null =>
    at % rareGap === 3 ? `Rare${Math.floor(at / rareGap) % RARE_KEYS}` : null;
  const rareType: QueryKind = {
    id: 'rare-type',
    title: 'a rare type',
    isRare: true,
    queryOf: (call) => ({ types: [`Rare${call % RARE_KEYS}`] }),
  };
  const tenantKinds = (prefixOf: (tenant: number) => string): QueryKind[] => [
    {
      id: 'tenant',
      title: 'one tenant',
      isRare: false,
      queryOf: (call) => ({ prefix: prefixOf(keyOf(call, tenants)) }),
    },
    {
      id: 'streams',
      title: "a tenant's list of streams",
      isRare: true,
      queryOf: (call) => ({ prefix: prefixOf(keyOf(call, tenants)), isList: true }),
    },
  ];
  const short: TenantLog = {
    id: 'short',
    title: 'short names',
    entryOf: (at) => {
      const stream = at % streams;
      const name =
        stream < RARE_KEYS ? `audit${stream}.log` : `t${stream % tenants}.pet-${Math.floor(stream / tenants)}`;
      const type = rareTypeOf(at) ?? `Type${(at + Math.floor(at / streams)) % 5}`;
      return { stream: name, type, headers: { customer: `c${stream}` }, message: EVENT };
    },
    kinds: [
      ...tenantKinds((tenant) => `t${tenant}.`),
      {
        id: 'common-type',
        title: 'a type of every fifth entry',
        isRare: false,
        queryOf: (call) => ({ types: [`Type${call % 5}`] }),
      },
      {
        id: 'rare-prefix',
        title: 'a rare prefix',
        isRare: true,
        queryOf: (call) => ({ prefix: `audit${call % RARE_KEYS}.` }),
      },
      rareType,
      {
        id: 'header',
        title: "one customer's header",
        isRare: true,
        queryOf: (call) => ({ headers: { customer: `c${keyOf(call, streams)}` } }),
      },
    ],
  };
  const tenantOf = (tenant: number): string => `${uuidOf(`tenant ${tenant}`)}:`;
  const names = new Map<number, string>();
  const nameOf = (stream: number): string =>
    names.getOrInsertComputed(stream, () => `${tenantOf(stream % tenants)}patient-${uuidOf(`stream ${stream}`)}`);
  const traceOf = (at: number): string => `00-${hash('md5', String(at))}-${at.toString(16).padStart(16, '0')}-01`;
  const long: TenantLog = {
    id: 'uuid',
    title: 'UUIDs and a traceparent',
    entryOf: (at) => ({
      stream: nameOf(at % streams),
      type: rareTypeOf(at) ?? `com.example.clinic.Event${at % 37}`,
      headers: { traceparent: traceOf(at), source: 'front-desk' },
      message: EVENT,
    }),
    kinds: [
      ...tenantKinds(tenantOf),
      {
        id: 'common-type',
        title: 'a type of every 37th entry',
        isRare: false,
        queryOf: (call) => ({ types: [`com.example.clinic.Event${call % 37}`] }),
      },
      {
        id: 'rare-prefix',
        title: 'a prefix that ends inside a UUID',
        isRare: true,
        queryOf: (call) => ({ prefix: nameOf(keyOf(call, streams)).slice(0, -29) }),
      },
      rareType,
      {
        id: 'header',
        title: 'one traceparent',
        isRare: true,
        queryOf: (call) => ({ headers: { traceparent: traceOf(keyOf(call, entries)) } }),
      },
    ],
  };
  return [short, long];
}

function uuidOf(seed: string): string {
  return hash('md5', seed).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
