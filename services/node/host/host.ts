/**
 * Runs one role at a time over the HTTP server, metrics page and folder lock of a process.
 *
 *     running ──role change, or the store needs repair──▶ closing ──▶ opening ──▶ running
 *     closing ──timeout──▶ exit 74           opening ──the store cannot be opened──▶ exit 74
 *
 * A role change and a repair are a stop and a start within the process: waiting clients are answered,
 * and the role's broker session is closed. A repair also closes and reopens the store, which installs a
 * snapshot, renews its id or salvages it. The next role starts from what is durable in the store alone,
 * so everything that is proven of a restart holds here too.
 */
import { setMaxListeners } from 'node:events';
import type { Logger } from 'pino';
import { BrokerAddresses } from '#amqp/addresses';
import { HttpServer, type ServedApp } from '#http/server';
import { announcedUrl } from '#node/announced-url';
import { MetricsPage } from '#node/metrics/page';
import type { HttpAdapterContext, MeasuredNode } from '#node/role';
import type { ProcessHandle } from '#process/lifecycle';
import { logEvent } from '#process/logger';
import type { NodeSettings } from '#process/node-settings';
import { StorageError } from '#storage/log-store';
import { isDamage } from '#storage/storage-fault';
import { createReopeningApp } from './reopening-app';
import { RoleAdapter } from './role-adapter';
import { StoreOpener } from './store-opener';

/**
 * `holdMs`: how long requests wait for the next role before they get 503. `closeMs`: a disk that
 * completes no sync in 5 s needs a new process; before a repair, a master also drains for up to 5 s.
 */
const LIMITS = {
  change: { holdMs: 5_000, closeMs: 5_000 },
  repair: { holdMs: 1_000, closeMs: 10_000 },
} as const;

/** Corruption that keeps returning within this time of an open means that the disk is failing. */
const STABLE_MS = 10 * 60_000;
const SALVAGES_MAX = 5;

type Reason = keyof typeof LIMITS;

/** A role, from one open of the store to its close. */
export interface RoleInstance {
  readonly node: MeasuredNode;
  readonly app: ServedApp;
}

export interface RoleInstancePlan<T extends RoleInstance> {
  readonly logger: Logger;
  /** Called after each open of the store. `ending` aborts when the role instance ends. */
  create(context: Omit<HttpAdapterContext<NodeSettings>, 'settings'>, ending: AbortSignal): T;
}

export class NodeHost<T extends RoleInstance> {
  readonly brokers: BrokerAddresses;
  private readonly adapter = new RoleAdapter();
  private readonly stopping = new AbortController();
  private readonly server: HttpServer;
  private readonly metrics: MetricsPage;
  private readonly stores: StoreOpener;
  private current: { readonly instance: T; readonly ending: AbortController; readonly since: number } | null = null;
  private reopening: { readonly reason: Reason; readonly done: Promise<unknown> } | null = null;
  private reopeningApp: ServedApp | null = null;
  private httpUrl = '';
  /** The number of consecutive role instances that ended in corruption. */
  private salvages = 0;

  constructor(
    private readonly settings: NodeSettings,
    private readonly handle: ProcessHandle,
    private readonly logger: Logger,
  ) {
    this.server = new HttpServer(logger, undefined, settings.http.certificate);
    this.metrics = new MetricsPage(settings);
    this.brokers = new BrokerAddresses(settings.broker.urls, settings.broker.urlsFile);
    this.stores = new StoreOpener(settings, this.stopping.signal, (error) => handle.fail(error));
  }

  /** Null while the store is being reopened, and during shutdown. */
  get instance(): T | null {
    return this.reopening !== null || this.isStopping ? null : (this.current?.instance ?? null);
  }

  get isStopping(): boolean {
    return this.stopping.signal.aborted;
  }

  /** Opens the store, listens and connects to the broker. Rejects if the store or the port fails. */
  async start(plan: RoleInstancePlan<T>): Promise<void> {
    const { settings, logger } = this;
    const { node } = await this.open(plan).catch(async (error: unknown) => {
      await this.stores.lock.release().catch(() => undefined);
      throw error;
    });
    const { url } = await this.server.listen(this.adapter, settings.http);
    logEvent(logger, 'info', 'http.listening', { url });
    this.httpUrl = announcedUrl(settings.http, url, logger);
    node.start(this.httpUrl);
  }

  /** Closes the server first, so that every client is answered before the node stops. */
  async stop(): Promise<void> {
    this.stopping.abort();
    // A salvage may take minutes.
    if (this.reopening?.reason === 'repair' && this.current === null) this.stores.lock.revoke();
    await this.reopening?.done;
    await this.server.close({ answerBlocked: () => this.release() });
    await this.current?.instance.node.stop();
    await this.stores.lock.release();
  }

  /**
   * Replaces the running role instance. Resolves with whether the next one started; a failure exits.
   * @param isDiskStalled the next role may be far off, so requests are refused instead of held
   */
  async reopen(plan: RoleInstancePlan<T>, reason: Reason, isDiskStalled = false): Promise<boolean> {
    if (this.instance === null) return false;
    this.adapter.pause();
    const hold = setTimeout(() => this.refuseRequests(), isDiskStalled ? 0 : LIMITS[reason].holdMs);
    const done = this.replace(plan, reason)
      .catch((error: unknown) => {
        this.exit(error);
        return false;
      })
      .finally(() => {
        clearTimeout(hold);
        if (this.adapter.isPaused) this.refuseRequests();
        this.reopening = null;
      });
    this.reopening = { reason, done };
    return done;
  }

  private async replace(plan: RoleInstancePlan<T>, reason: Reason): Promise<boolean> {
    this.release(reason === 'change' ? 'deposed' : undefined);
    this.stores.isPassedOn = reason === 'change';
    if (this.current !== null) await stopWithin(LIMITS[reason].closeMs, this.current.instance.node, this.stores);
    this.current = null;
    if (this.isStopping && reason === 'repair') return false;
    const { node } = await this.open(plan);
    if (this.isStopping) return false;
    node.start(this.httpUrl);
    return true;
  }

  private async open(plan: RoleInstancePlan<T>): Promise<T> {
    const { settings, metrics, brokers } = this;
    const { logger } = plan;
    const ending = new AbortController();
    setMaxListeners(0, ending.signal);
    const fail = (error: unknown) => this.handle.fail(error);
    const restart = (error: unknown) => void this.repair(plan, ending.signal, error).catch(fail);
    const store = await this.stores.open(logger, (error) => (isDamage(error) ? restart(error) : this.exit(error)));
    const instance = plan.create({ store, logger, brokers, metrics, fail, restart }, ending.signal);
    this.current = { instance, ending, since: performance.now() };
    metrics.show({ settings, store, node: instance.node });
    this.adapter.serve(instance.app);
    return instance;
  }

  private async repair(plan: RoleInstancePlan<T>, ending: AbortSignal, cause: unknown): Promise<void> {
    if (!ending.aborted || this.reopening?.reason === 'change') this.stores.needsOpen = true;
    // Always yields, because the caller may be inside a step of the core.
    await this.reopening?.done;
    if (ending.aborted || this.isStopping || this.current === null) return;
    const startedAt = performance.now();
    if (startedAt - this.current.since >= STABLE_MS) this.salvages = 0;
    // Snapshots and renewals are not counted: each follows a peer's message, and makes progress.
    if (isDamage(cause)) this.salvages += 1;
    if (this.salvages > SALVAGES_MAX) {
      const what = `the store is corrupt again after ${SALVAGES_MAX} repairs: replace the disk`;
      return this.exit(new StorageError(what, { cause, code: 'damaged', fatal: true }));
    }
    const reason = cause instanceof Error ? cause.message : String(cause);
    logEvent(plan.logger, isDamage(cause) ? 'error' : 'info', 'store.reopening', { reason });
    if (await this.reopen(plan, 'repair'))
      logEvent(plan.logger, 'info', 'store.reopened', { elapsedMs: Math.round(performance.now() - startedAt) });
  }

  /** Answers every waiting client, and ends the tails. */
  private release(why?: 'deposed'): void {
    this.current?.ending.abort();
    this.current?.instance.node.release?.(why);
  }

  private refuseRequests(): void {
    this.reopeningApp ??= createReopeningApp(this.logger, this.settings.http, this.server.stopping);
    this.adapter.serve(this.reopeningApp);
  }

  private exit(error: unknown): void {
    this.stopping.abort();
    if (error instanceof StorageError) this.handle.restart(error);
    else this.handle.fail(error);
  }
}

/** Waits for as long as the disk completes a sync in each period of `ms`. */
async function stopWithin(ms: number, node: MeasuredNode, store: { readonly syncCount: number }): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    const what = `the role did not shut down within ${ms} ms`;
    let { syncCount } = store;
    timer = setInterval(() => {
      if (store.syncCount === syncCount) reject(new StorageError(what, { code: 'failed', fatal: true }));
      syncCount = store.syncCount;
    }, ms);
  });
  await Promise.race([node.stop(), late]).finally(() => clearInterval(timer));
}
