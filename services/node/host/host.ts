/**
 * Runs one role at a time in a process. The HTTP server, the metrics page and the lock on the data folder
 * outlive the roles.
 *
 *     running ──role change, or the store needs repair──▶ closing ──▶ opening ──▶ running
 *     closing ──timeout──▶ exit 74           opening ──the store cannot be opened──▶ exit 74
 *
 * A role change and a repair both stop the role and start a new instance within the process. Waiting clients
 * are answered, and the role's broker session is closed. A repair also closes and reopens the store, which
 * installs a snapshot, renews the store's id or repairs corruption. The next instance starts only from what
 * is durable in the store, so it has the same guarantees as a restarted process.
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
 * The time limits of a reopen, by its reason:
 *
 * - `holdMs` is the time for which requests wait for the next role before they get 503.
 * - `closeMs` is the time for which the closing role may go without a completed sync. A disk that completes
 *   none in 5 s needs a new process. A repair allows more, because it stops a master as a graceful shutdown
 *   does: the master first goes on replicating for up to 5 s.
 */
const LIMITS = {
  change: { holdMs: 5_000, closeMs: 5_000 },
  repair: { holdMs: 1_000, closeMs: 10_000 },
} as const;

/**
 * The count of corruptions is reset if a role instance has run for this time before it asks for a repair.
 * Corruption that keeps returning sooner means that the disk is failing.
 */
const STABLE_MS = 10 * 60_000;
const CORRUPTIONS_MAX = 5;

type Reason = keyof typeof LIMITS;

/** A role from its start to its stop. Each role change and each repair creates a new instance. */
export interface RoleInstance {
  readonly node: MeasuredNode;
  readonly app: ServedApp;
}

export interface RoleInstancePlan<T extends RoleInstance> {
  readonly logger: Logger;
  /**
   * Builds a role instance, at the start and after each role change or repair. `ending` aborts when that
   * instance ends.
   */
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
  /**
   * The number of repairs for corruption since the last reset (`STABLE_MS`). A role change does not reset it.
   */
  private corruptions = 0;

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

  /** The running role instance. It is null during a role change, a repair and the shutdown. */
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

  /** Shuts the node down. The server closes first, so that every client is answered before the role stops. */
  async stop(): Promise<void> {
    this.stopping.abort();
    // An open that repairs the store may take minutes. Revoking the lock interrupts it, and the next start
    // resumes it.
    if (this.reopening?.reason === 'repair' && this.current === null) this.stores.lock.revoke();
    await this.reopening?.done;
    await this.server.close({ answerBlocked: () => this.release() });
    await this.current?.instance.node.stop();
    await this.stores.lock.release();
  }

  /**
   * Replaces the running role instance, and resolves with whether the next one has started. A failure ends
   * the process.
   * @param isDiskStalled if true, requests are refused at once instead of held, because the change may take
   * long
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
    // At a role change, the store stays open when the old role stops, and the next role gets it.
    this.stores.isPassedOn = reason === 'change';
    if (this.current !== null) await stopWithin(LIMITS[reason].closeMs, this.current.instance.node, this.stores);
    this.current = null;
    // A shutdown skips the open of a repair, which may take minutes. After a role change, the store may still
    // be open. The next instance is then built but not started, and `stop` closes the store through it.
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
    // This callback restarts the role within the process, unlike `handle.restart`, which exits.
    const restart = (error: unknown) => void this.repair(plan, ending.signal, error).catch(fail);
    const store = await this.stores.open(logger, (error) => (isDamage(error) ? restart(error) : this.exit(error)));
    const instance = plan.create({ store, logger, brokers, metrics, fail, restart }, ending.signal);
    this.current = { instance, ending, since: performance.now() };
    metrics.show({ settings, store, node: instance.node });
    this.adapter.serve(instance.app);
    return instance;
  }

  /**
   * Reopens the store at the request of the role instance whose `ending` signal is given. Ends the process
   * instead if corruption keeps returning.
   */
  private async repair(plan: RoleInstancePlan<T>, ending: AbortSignal, cause: unknown): Promise<void> {
    // A store is repaired only while it is being opened, so it must not be passed on to the next role. That
    // also applies if a role change has just ended the calling instance. This method then returns early, and
    // leaves the open to that role change.
    if (!ending.aborted || this.reopening?.reason === 'change') this.stores.needsOpen = true;
    // This `await` also yields if no reopen is running, which matters because the caller may be inside a step
    // of the core.
    await this.reopening?.done;
    if (ending.aborted || this.isStopping || this.current === null) return;
    const startedAt = performance.now();
    if (startedAt - this.current.since >= STABLE_MS) this.corruptions = 0;
    // Snapshots and renewals are not counted, because each follows a peer's message and makes progress.
    if (isDamage(cause)) this.corruptions += 1;
    if (this.corruptions > CORRUPTIONS_MAX) {
      const what = `the store is corrupt again after ${CORRUPTIONS_MAX} repairs: replace the disk`;
      return this.exit(new StorageError(what, { cause, code: 'damaged', fatal: true }));
    }
    const reason = cause instanceof Error ? cause.message : String(cause);
    logEvent(plan.logger, isDamage(cause) ? 'error' : 'info', 'store.reopening', { reason });
    if (await this.reopen(plan, 'repair'))
      logEvent(plan.logger, 'info', 'store.reopened', { elapsedMs: Math.round(performance.now() - startedAt) });
  }

  /** Answers every waiting client, and ends the event streams. */
  private release(why?: 'deposed'): void {
    this.current?.ending.abort();
    this.current?.instance.node.release?.(why);
  }

  private refuseRequests(): void {
    this.reopeningApp ??= createReopeningApp(this.logger, this.settings.http, this.server.stopping);
    this.adapter.serve(this.reopeningApp);
  }

  /** Ends the process. After a `StorageError` it exits with 74, and leaves the restart to its supervisor. */
  private exit(error: unknown): void {
    this.stopping.abort();
    if (error instanceof StorageError) this.handle.restart(error);
    else this.handle.fail(error);
  }
}

/**
 * Stops the node. Rejects with a fatal `StorageError` if a period of `ms` passes in which the store completes
 * no sync.
 */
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
