/** Emmett's command handler, on any of its event stores, and the store that Emmett has for PostgreSQL. */
import type { CommandHandler, Event, EventStore, ReadEvent } from '@event-driven-io/emmett';
import { EVENT } from '#bench/load/events';
import type { CommandClient } from '../peer';
import { loadOfficialClient } from './install';

type Noted = Event<'Noted', { readonly message: string }>;

interface EmmettOnPostgres {
  getPostgreSQLEventStore(url: string): EventStore & {
    readonly schema: { migrate(): Promise<unknown> };
    close(): Promise<void>;
  };
}

/** @param handlerOf from the copy of Emmett that the store uses, whose error classes it has to know */
export function commandsOf(handlerOf: typeof CommandHandler, store: EventStore): CommandClient {
  const noted = (message: string): Noted => ({ type: 'Noted', data: { message } });
  return {
    create: async (stream, events) => {
      const appended = Array.from({ length: events }, () => noted(EVENT));
      await store.appendToStream(stream, appended);
    },
    update: async (stream, evolve, decide) => {
      const handle = handlerOf<number, Noted>({
        initialState: () => 0,
        evolve: (state, event) => {
          const { data, metadata } = event as Noted & Partial<Pick<ReadEvent, 'metadata'>>;
          // The handler also folds the new event, which has no position yet.
          if (metadata === undefined) return state + 1;
          return evolve(state, { stream: metadata.streamName, version: Number(metadata.streamPosition), ...data });
        },
      });
      const { newState, nextExpectedStreamVersion } = await handle(store, stream, (state) => noted(decide(state)));
      if (Number(nextExpectedStreamVersion) !== newState)
        throw new Error(`a command made version ${nextExpectedStreamVersion} of ${stream}, not ${newState}`);
    },
  };
}

/** All callers share the store and its pool. */
export async function openEmmettOnPostgres(
  url: string,
): Promise<{ readonly commands: CommandClient; readonly close: () => Promise<void> }> {
  const emmett = loadOfficialClient<{ readonly CommandHandler: typeof CommandHandler }>('@event-driven-io/emmett');
  const store = loadOfficialClient<EmmettOnPostgres>('@event-driven-io/emmett-postgresql').getPostgreSQLEventStore(url);
  await store.schema.migrate();
  return { commands: commandsOf(emmett.CommandHandler, store), close: () => store.close() };
}
