/** Serves the HTTP adapter of a master, at a real listening server. */
import pino, { type Logger } from 'pino';
import { createMasterApp } from '#master/http/app';
import type { MasterPort } from '#master/ports';
import type { AccessToken } from '#process/access-tokens';
import type { GrantsFile } from '#process/grants/file';
import type { WriteConcern } from '#protocol/write-concern';
import { HttpService } from './http-service';

interface AdapterLimits {
  readonly defaultWriteConcern: WriteConcern;
  readonly messageBytesMax: number;
  readonly bodyBytesMax: number;
  /** Left out: everybody is served. */
  readonly tokens?: readonly AccessToken[];
  readonly grants?: GrantsFile;
}

/** @param logger left out: nothing is logged */
export function serveMaster(
  master: MasterPort,
  { defaultWriteConcern, messageBytesMax, bodyBytesMax, tokens = [], ...more }: AdapterLimits,
  logger: Logger = pino({ level: 'silent' }),
): Promise<HttpService> {
  const http = { bodyBytesMax, tokens, ...more };
  const settings = { defaultWriteConcern, messageBytesMax, logName: 'rlog', http };
  return HttpService.start(({ stopping }) => createMasterApp({ master, logger, stopping, settings }));
}
