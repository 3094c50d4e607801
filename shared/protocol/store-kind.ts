/** Lists the storage back ends, and says which of them lose the log with the process. */

/** The back end for each value of LOG_STORE. `inMemory` means that the log is lost when the process exits. */
const STORES = {
  disk: { inMemory: false },
  memory: { inMemory: true },
} as const;

/** A storage back end, by its name in LOG_STORE. */
export type StoreKind = keyof typeof STORES;

/** All values of LOG_STORE. */
export const STORE_KINDS = Object.keys(STORES) as readonly StoreKind[];

/** Whether the log in such a store is lost when the process exits. A node reports this to the master. */
export function isInMemory(kind: StoreKind): boolean {
  return STORES[kind].inMemory;
}
