/**
 * Guards the identity of the log that a store holds. An open reads the identity from the records, and
 * compares it with the node's settings. A force may extend the identity, but nothing may replace it with that
 * of another log.
 */
import { EXIT } from '#process/exit-codes';
import { type Identity, isPrefixOf } from '#protocol/identity';
import type { LogOutline } from '#protocol/log/outline';

/**
 * Returns the identity according to the records. Returns null if there are no records, or if the first record
 * is not the control record of its epoch.
 */
export function identityOfRecords(outline: LogOutline): Identity | null {
  return outline.identity === '' ? null : outline.identity;
}

/** Throws a plain `Error` unless `next` is the same log as `known` or a later branch of it. */
export function checkExtends(known: Identity | null, next: Identity | null): void {
  if (!isPrefixOf(known, next)) {
    throw new Error(`a store of log ${known} cannot become one of log ${next}: an identity is only ever extended`);
  }
}

/**
 * The folder holds a different log than the node's settings name. The store in the folder was not changed.
 */
export class ForeignStoreError extends Error {
  readonly exitCode = EXIT.config;

  constructor(facts: {
    readonly directory: string;
    readonly setting: 'LOG_NAME' | 'LOG_ID';
    /** The value that the store has saved. */
    readonly found: string;
    /** The value in the node's settings. */
    readonly configured: string;
  }) {
    const { directory, setting, found, configured } = facts;
    super(
      `${directory} holds the log with ${setting} ${found}, but ${setting} is set to ${configured}. Nothing was changed. ` +
        `To keep the log in this folder, set ${setting}=${found}; to join the other log, set DATA_DIR to another folder.`,
    );
    this.name = 'ForeignStoreError';
  }
}
