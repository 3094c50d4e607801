/**
 * Tracks whether the broker knows of this log, which it does once the entries exchange exists. A broker
 * without that exchange is *fresh*, and bootstrap.ts takes a fresh broker as evidence that there is no log.
 *
 *     done ──a leadership begins with a bootstrap, or on a fresh broker──▶ due
 *     due ──the configuration is durable──▶ under way ──confirmed──▶ done
 *
 * A master declares the exchange once the first configuration of its leadership is durable. It announces and
 * publishes nothing before the broker has confirmed the declaration. Otherwise a master could acknowledge
 * entries, lose its disk, and restart to find the broker still fresh. It could then bootstrap a second log.
 */

/** The declaration of one log at the broker. */
export class LogDeclaration {
  /** The broker has no entries exchange for this log. */
  isBrokerFresh = false;
  /** False while a leader must stay silent because the declaration is due or unconfirmed. */
  isDone = true;
  private isDue = false;

  /**
   * Records the start of a session with the broker.
   * @param isConfigurationDurable whether this master leads with a durable configuration, in which case the
   * new session has declared the exchange itself
   */
  recordSession(isBrokerFresh: boolean, isConfigurationDurable: boolean): void {
    this.isBrokerFresh = isBrokerFresh;
    if (!isConfigurationDurable) return;
    this.recordConfirmed();
    this.isDue = false;
  }

  /** Records the start of a leadership. */
  recordLeadership(isBootstrap: boolean): void {
    this.isDue = isBootstrap || this.isBrokerFresh;
    this.isDone = !this.isDue;
  }

  /** Returns true, once, if the exchange is to be declared. Call it when the configuration is durable. */
  take(): boolean {
    const { isDue } = this;
    this.isDue = false;
    return isDue;
  }

  recordConfirmed(): void {
    this.isBrokerFresh = false;
    this.isDone = true;
  }
}
