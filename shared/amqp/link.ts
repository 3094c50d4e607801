/**
 * Keeps a session (session.ts) with one of several brokers, and replaces it whenever it ends. The link's
 * owner supplies the set-up of each session. This file calls that owner the *role* (`LinkRole`), which does
 * not mean master or secondary. Until `close` is called, the link loops through these states:
 *
 *     connecting   The link opens the session's connections.
 *     setting up   The role's `setUp` declares, binds and consumes.
 *     up           The role works until the session ends.
 *     waiting      After any failure or end, the link waits and then tries the next address. It keeps the
 *                  address if this side closed the session. The backoff is exponential, capped and jittered,
 *                  and grows with each round through the addresses.
 *
 * When any part of a session ends, the whole session is dropped and set up again. There are thus no
 * half-alive sessions, such as a dead channel on a live connection. amqplib's own recovery is not used,
 * because it restores only the connection, knows only one address, and can adopt a dead connection.
 *
 * A link may have another link as its *anchor*, such as the link of the node's control connection. Its
 * sessions then go to the anchor's broker, and end when the anchor's session ends. Their own failures do not
 * affect the anchor, unless the link has *borrowed* the anchor's session because it may open no connection of
 * its own.
 */
import type { LogEvent } from '#protocol/log-events';
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import type { BrokerAddresses } from './addresses';
import { Authorities } from './authorities';
import { AmqpConnection, closedHere } from './connection';
import { AmqpError, amqpErrorOf, describeUrl, isUnresolved } from './error';
import { LinkTrouble } from './link-trouble';
import { isConnectionLimit } from './refusal';
import { AmqpSession, pause } from './session';
import type { Trace } from './trace';

/** A session that is up, and the address of its broker. */
export interface AnchorSession {
  readonly url: string;
  readonly session: AmqpSession;
}

/** A link on which others depend. */
export interface Anchor {
  /** Resolves once the anchor's session is up, or with null if the signal aborts. */
  whenUp(signal: AbortSignal): Promise<AnchorSession | null>;
}

export interface LinkOptions {
  readonly brokers: BrokerAddresses;
  /** Without an anchor, the link chooses its broker itself. */
  readonly anchor?: Anchor | null;
  /**
   * The number of connections in a session. With 0, the link borrows the anchor's session. If the broker's
   * connection limit is reached, two connections fall back to one, and an anchored link falls back to
   * borrowing.
   */
  readonly connections: 0 | 1 | 2;
  /**
   * The name of the link in logs, and the name of its first connection. Without a purpose, the logs name no
   * link and the connection is called `publish`.
   */
  readonly purpose?: string;
  /** The AMQP heartbeat in seconds. */
  readonly heartbeatS: number;
  /** The file with the CA certificates for verifying the broker. Without it, Node's default CAs apply. */
  readonly caFile?: string | null;
  /** The node id, which appears in the names of the connections. */
  readonly node: string;
  readonly retry?: RetryPolicy;
  /** The timeout for opening each connection, in milliseconds. */
  readonly connectTimeoutMs?: number;
}

/**
 * The role-specific part of a session. A callback that throws is reported to `callbackThrew`, and
 * the loop continues.
 */
export interface LinkRole<Ready> {
  /**
   * Declares, binds and consumes. A rejection ends the session, and the next session tries again. Every wait
   * in `setUp` must end when the session ends, or the link would hang.
   */
  setUp(session: AmqpSession): Promise<Ready>;
  up(ready: Ready, session: AmqpSession): void;
  /** Called once after `up`, unless `close` was called. */
  down(error: AmqpError): void;
  /**
   * Called with the broker's reason when it blocks publishes, and with null when it unblocks them or the
   * connection ends.
   */
  blockedChanged(reason: string | null): void;
  /** Called when `LinkStatus.trouble` changes. */
  troubleChanged(reason: string | null): void;
  /**
   * Returns the longest delay between the first attempts, if the role must reconnect urgently. If the method
   * is absent or returns null, the normal backoff applies.
   */
  quickRetryMs?(): number | null;
  callbackThrew(error: unknown): void;
  trace: Trace;
}

/** The state of the link, for /health. */
export interface LinkStatus {
  /** All connections of the session are open. */
  readonly connected: boolean;
  readonly blocked: boolean;
  /** The role's `setUp` has succeeded. */
  readonly up: boolean;
  /** The reason why there is no lasting session, in the broker's words, or null if no problem is known. */
  readonly trouble: string | null;
}

interface SessionEnd {
  readonly phase: 'connecting' | 'setting up' | 'up';
  readonly error: AmqpError;
}

const EVENT_OF_END: Readonly<Record<SessionEnd['phase'], LogEvent>> = {
  connecting: 'broker.unreachable',
  'setting up': 'broker.session-failed',
  up: 'broker.session-ended',
};

const RETRY: RetryPolicy = { delayMsMin: 100, delayMsMax: 5000 };
/** The most quick retries (`LinkRole.quickRetryMs`) in a row. A stable session resets the count. */
export const QUICK_RETRIES = 32;
const CONNECT_TIMEOUT_MS = 5000;
/**
 * A session that was up for a shorter time counts as a failed attempt, so that a broker that closes
 * every session at once is not flooded with connections.
 */
const STABLE_AFTER_MS = 2000;
const CLOSE_TIMEOUT_MS = 2000;
/** The errors that the broker's settings cause, and that the next session is thus likely to meet again. */
const SETTINGS_CODES: ReadonlySet<string> = new Set<AmqpError['code']>(['denied', 'mismatch', 'too-large']);

/** The session loop of one link. A node may have several links. */
export class AmqpLink<Ready> implements Anchor {
  private readonly stop = new AbortController();
  private readonly authorities: Authorities;
  private session: AmqpSession | null = null;
  private running: Promise<void> | null = null;
  private closing: Promise<void> | null = null;
  private isUp = false;
  private url = '';
  /**
   * Makes `runSession` stop waiting for the end of the session, so that `leave` need not close a borrowed
   * session.
   */
  private stopWaiting: () => void = () => undefined;
  /** The anchor's session at the last attempt to connect, or null without an anchor. */
  private anchorSession: AmqpSession | null = null;
  private readonly waitingForUp = new Set<() => void>();
  private readonly reasons = new LinkTrouble();
  /** The number of failed attempts since the last stable session. */
  private failures = 0;
  /** The number of those failures that were retried without backoff. */
  private quickRetries = 0;
  /**
   * The phase and error code of the last failure, or null once it is resolved. A repeat is logged at debug
   * level.
   */
  private lastFailure: { readonly phase: SessionEnd['phase']; readonly code: AmqpError['code'] } | null = null;
  /** The reason that was last passed to the role's `troubleChanged`. */
  private toldTrouble: string | null = null;
  private stableTimer: NodeJS.Timeout | null = null;
  /** The time at which the link last came up or went down, in milliseconds of the monotonic clock. */
  private changedAtMs = performance.now();

  constructor(
    private readonly options: LinkOptions,
    private readonly role: LinkRole<Ready>,
  ) {
    this.authorities = new Authorities(options.caFile ?? null, role.trace);
  }

  /** Starts the loop; returns at once. */
  start(): void {
    this.running ??= this.run();
  }

  /**
   * Closes the session gracefully, and starts no other. May be called in any state, and resolves within two
   * seconds. A connection that is still opening, or that the broker has blocked, is dropped instead. RabbitMQ
   * logs that as an unexpected close, which is harmless.
   */
  close(): Promise<void> {
    this.closing ??= this.shutDown();
    return this.closing;
  }

  /**
   * Closes the link, but leaves a borrowed session open for the anchor. The role must have closed its
   * channels.
   */
  leave(): Promise<void> {
    if (!this.isBorrowing) return this.close();
    this.stop.abort();
    this.stopWaiting();
    this.closing ??= Promise.resolve(this.running).then(() => undefined);
    return this.closing;
  }

  status(): LinkStatus {
    const session = this.session;
    const connected = session?.isOpen ?? false;
    return {
      connected,
      blocked: connected && (session?.publish.isBlocked ?? false),
      up: this.isUp,
      trouble: this.toldTrouble,
    };
  }

  /** Whether the session is the anchor's. In that case, `close` ends the anchor's session too. */
  get isBorrowing(): boolean {
    return this.session !== null && this.session === this.anchorSession;
  }

  async whenUp(signal: AbortSignal): Promise<AnchorSession | null> {
    while (!signal.aborted) {
      const { url, session } = this;
      if (this.isUp && session?.isOpen === true && !this.stop.signal.aborted) return { url, session };
      await new Promise<void>((resolve) => {
        const wake = (): void => {
          this.waitingForUp.delete(wake);
          signal.removeEventListener('abort', wake);
          resolve();
        };
        this.waitingForUp.add(wake);
        signal.addEventListener('abort', wake);
      });
    }
    return null;
  }

  /** Opens a connection that is no part of a session. Rejects with an `AmqpError`. */
  dial(url: string, purpose: string, onBlocked?: (reason: string | null) => void): Promise<AmqpConnection> {
    const { node, heartbeatS, connectTimeoutMs: timeoutMs = CONNECT_TIMEOUT_MS } = this.options;
    const options = { url, ca: this.authorities.read(), heartbeatS, timeoutMs, name: `${node} ${purpose}` };
    return AmqpConnection.open({ ...options, signal: this.stop.signal }, onBlocked);
  }

  /**
   * Sets the reason that `status` reports, and notifies the role if it has changed. Null clears the reason.
   */
  tellTrouble(reason: string | null): void {
    if (this.toldTrouble === reason) return;
    this.toldTrouble = reason;
    this.call(() => this.role.troubleChanged(reason));
  }

  private async run(): Promise<void> {
    while (!this.stop.signal.aborted) await this.runAttempt();
  }

  /**
   * Runs one session, and waits out the backoff after it.
   *
   * This code must not be inlined into the loop of `run`. The loop would retain the session's error
   * throughout the next session, and the error's stack would keep the role that ended the session in memory.
   */
  private async runAttempt(): Promise<void> {
    const { brokers, anchor = null } = this.options;
    const anchorUp = anchor === null ? null : await anchor.whenUp(this.stop.signal);
    if (this.stop.signal.aborted) return;
    brokers.reload(this.role.trace);
    const url = anchorUp === null ? brokers.current : brokers.withCurrentCredentials(anchorUp.url);
    const end = await this.runSession(url, anchorUp?.session ?? null);
    if (this.stop.signal.aborted) return;
    // The anchor reports its own end, and has its own backoff.
    if (anchorUp?.session.isOpen === false) return;
    const mayRetryQuickly = this.quickRetries < QUICK_RETRIES && !SETTINGS_CODES.has(end.error.code);
    const quickMs = mayRetryQuickly ? (this.role.quickRetryMs?.() ?? null) : null;
    if (quickMs !== null) this.quickRetries += 1;
    this.failures += 1;
    this.reportEnd(url, end);
    // A session that this side has closed is no reason to leave the broker.
    if (end.error.code !== 'closed' && anchorUp === null) brokers.turn();
    // A role may derive `quickMs` from a long timeout, so it can exceed the first delays of the normal
    // backoff. Quick retries therefore start with short delays, which grow up to `quickMs`.
    const delayMs = quickMs === null ? this.retryDelayMs() : Math.min(quickMs, RETRY.delayMsMin * this.failures);
    await pause(delayMs, this.stop.signal);
  }

  /**
   * Returns the delay before the next attempt. The backoff grows with each full round through the addresses,
   * but within a round the next address is tried almost at once. Otherwise, each dead address would add a
   * full backoff before the node finds the one broker that is back.
   */
  private retryDelayMs(): number {
    const rounds = this.roundsOf(this.failures - this.quickRetries);
    const isRoundComplete = Number.isInteger(rounds);
    return retryDelayMs(this.options.retry ?? RETRY, isRoundComplete ? rounds : 1, Math.random());
  }

  /** Converts failures to rounds through the addresses. The result is a fraction in the middle of a round. */
  private roundsOf(failures: number): number {
    const { brokers, anchor = null } = this.options;
    return failures / (anchor === null ? brokers.count : 1);
  }

  /**
   * Connects, sets up a session and waits for its end. Returns the phase and reason of the end, and never
   * rejects.
   */
  private async runSession(url: string, anchorSession: AmqpSession | null): Promise<SessionEnd> {
    let session: AmqpSession;
    try {
      session = await this.connect(url, anchorSession);
    } catch (error) {
      return { phase: 'connecting', error: amqpErrorOf(error, { what: 'connecting', on: 'connecting' }) };
    }
    this.session = session;
    this.url = url;
    const end = (): void => session.end(closedHere());
    anchorSession?.signal.addEventListener('abort', end);
    if (this.stop.signal.aborted || anchorSession?.isOpen === false) end();
    else this.reportConnected(url, session);
    const leaving = new AbortController();
    this.stopWaiting = () => leaving.abort();
    await this.setUp(session);
    const phase = this.isUp ? 'up' : 'setting up';
    // The anchor's session outlives this link. A leftover listener on that session, or a wait for its
    // `ended`, would keep the link's role in memory.
    await eitherAborts(session.signal, leaving.signal);
    anchorSession?.signal.removeEventListener('abort', end);
    const error = session.signal.aborted ? await session.ended : closedHere();
    this.session = null;
    this.becomeDown(error);
    return { phase, error };
  }

  private async connect(url: string, anchorSession: AmqpSession | null): Promise<AmqpSession> {
    const { connections, purpose = 'publish' } = this.options;
    this.anchorSession = anchorSession;
    if (connections === 0 && anchorSession !== null) return anchorSession;
    const first = this.dial(url, purpose, (reason) => this.call(() => this.reportBlocked(reason)));
    const publish = await first.catch((error: unknown) => this.fallBackTo(error, anchorSession));
    if (publish instanceof AmqpSession) return publish;
    if (connections === 1) return new AmqpSession(publish, publish);
    try {
      const consume = await this.dial(url, 'consume').catch((error: unknown) => this.fallBackTo(error, publish));
      return new AmqpSession(publish, consume);
    } catch (error) {
      publish.destroy(closedHere());
      throw error;
    }
  }

  /** Returns `spare` if the error is the broker's connection limit, and throws it otherwise. */
  private fallBackTo<Spare extends { readonly isOpen: boolean }>(error: unknown, spare: Spare | null): Spare {
    if (!(error instanceof AmqpError) || !isConnectionLimit(error.message) || spare?.isOpen !== true) throw error;
    this.role.trace('warn', 'broker.one-connection', { reason: error.message });
    return spare;
  }

  private async setUp(session: AmqpSession): Promise<void> {
    try {
      const ready = await this.role.setUp(session);
      if (session.isOpen) this.becomeUp(ready, session);
    } catch (error) {
      // The AMQP adapter throws only AmqpErrors: any other error is a bug of the role.
      if (!(error instanceof AmqpError)) this.role.callbackThrew(error);
      session.end(amqpErrorOf(error, { what: 'set-up', on: 'channel' }));
    }
  }

  private becomeUp(ready: Ready, session: AmqpSession): void {
    this.isUp = true;
    const facts = {
      ...this.named,
      elapsedMs: Math.round(performance.now() - this.changedAtMs),
      attempts: this.failures + 1,
    };
    this.role.trace('info', 'broker.session-up', facts);
    this.changedAtMs = performance.now();
    this.clearTroubleWhenStable();
    this.call(() => this.role.up(ready, session));
    for (const wake of [...this.waitingForUp]) wake();
  }

  /**
   * Clears the reported trouble now that a session is up. If the broker's settings caused the trouble, the
   * session must first last for a while, because a missing permission shows only when it is used.
   */
  private clearTroubleWhenStable(): void {
    const isResolved = this.toldTrouble === null || !this.wasFailureOfSettings;
    const clearTrouble = () => {
      this.lastFailure = null;
      this.reasons.clear();
      this.tellTrouble(null);
    };
    if (isResolved) clearTrouble();
    else this.stableTimer = setTimeout(clearTrouble, STABLE_AFTER_MS);
  }

  private becomeDown(error: AmqpError): void {
    if (!this.isUp) return;
    this.isUp = false;
    if (this.stableTimer !== null) clearTimeout(this.stableTimer);
    if (performance.now() - this.changedAtMs >= STABLE_AFTER_MS) {
      this.failures = 0;
      this.quickRetries = 0;
    }
    this.changedAtMs = performance.now();
    if (!this.stop.signal.aborted) this.call(() => this.role.down(error));
  }

  private async shutDown(): Promise<void> {
    this.stop.abort();
    await this.session?.close(CLOSE_TIMEOUT_MS);
    await this.running;
  }

  /** The log field that tells the links of a node apart. */
  private get named(): { readonly link?: string } {
    return this.options.purpose === undefined ? {} : { link: this.options.purpose };
  }

  /** Whether the broker's settings caused the last failure. */
  private get wasFailureOfSettings(): boolean {
    return this.lastFailure !== null && SETTINGS_CODES.has(this.lastFailure.code);
  }

  private reportConnected(url: string, session: AmqpSession): void {
    // Connecting does not prove that a problem with the broker's settings is solved, so such a reason is
    // kept.
    if (!this.wasFailureOfSettings) this.reasons.recordConnected(url);
    this.tellTrouble(this.reasons.text);
    if (!this.isBorrowing) session.consume.onSlowRequest = (what) => this.reportSlow(url, what);
    const facts = {
      ...this.named,
      url: describeUrl(url),
      elapsedMs: Math.round(performance.now() - this.changedAtMs),
      attempts: this.failures + 1,
    };
    const repeated = this.lastFailure?.phase === 'setting up';
    this.role.trace(repeated ? 'debug' : 'info', 'broker.connected', facts);
  }

  /**
   * Reports a slow request of the set-up as the link's trouble. `what` describes the request, and is null
   * once the broker has answered it.
   */
  private reportSlow(url: string, what: string | null): void {
    if (this.isUp) return;
    if (what === null) this.reasons.clear();
    else this.reasons.recordSlow(url, what, this.status().blocked);
    this.tellTrouble(this.reasons.text);
  }

  private reportEnd(url: string, { phase, error }: SessionEnd): void {
    const isRepeat = this.lastFailure?.phase === phase && this.lastFailure.code === error.code;
    // The list may name brokers that are not deployed, as in compose.yaml. A host name that does not resolve
    // therefore causes a warning only if it completes a round of failures.
    const isSkipped = isUnresolved(error) && !Number.isInteger(this.roundsOf(this.failures));
    const level = isSkipped || isRepeat ? 'debug' : 'warn';
    if (!isSkipped) this.lastFailure = { phase, code: error.code };
    if (error.code !== 'closed') {
      this.reasons.recordFailure(url, { text: error.message, wasConnected: phase !== 'connecting' });
      this.tellTrouble(this.reasons.text);
    }
    const facts = {
      ...this.named,
      url: describeUrl(url),
      code: error.code,
      reason: error.message,
      attempts: this.failures,
    };
    this.role.trace(level, EVENT_OF_END[phase], facts);
  }

  private reportBlocked(reason: string | null): void {
    if (reason === null) this.role.trace('info', 'broker.unblocked', {});
    else this.role.trace('warn', 'broker.blocked', { reason });
    this.role.blockedChanged(reason);
  }

  private call(callback: () => void): void {
    try {
      callback();
    } catch (error) {
      this.role.callbackThrew(error);
    }
  }
}

/** Resolves when one of the signals has aborted, and leaves no listener on either. */
function eitherAborts(...signals: readonly AbortSignal[]): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      for (const signal of signals) signal.removeEventListener('abort', done);
      resolve();
    };
    for (const signal of signals) signal.addEventListener('abort', done);
    if (signals.some(({ aborted }) => aborted)) done();
  });
}
