import type { CredentialFile } from '#process/credential-file';
import { describeUrl } from './error';
import type { Trace } from './trace';

/**
 * Holds the URLs of the brokers that a node may use, and remembers which is current. The object belongs to
 * the process, so a node that changes its role stays with its broker.
 */
export class BrokerAddresses {
  private at = 0;

  /** @param urls the AMQP URLs, which are tried in turn. The constructor throws if there is none. */
  constructor(
    private urls: readonly string[],
    private readonly file: CredentialFile<readonly string[]> | null = null,
  ) {
    if (urls.length === 0) throw new Error('a link needs an address');
  }

  get count(): number {
    return this.urls.length;
  }

  get current(): string {
    return this.urls[this.at] ?? '';
  }

  /** Reads the URLs again if they come from a file, whose credentials may have been rotated. */
  reload(trace: Trace): void {
    this.urls = this.file?.current((facts) => trace('warn', 'settings.file-unusable', facts)) ?? this.urls;
    this.at %= this.urls.length;
  }

  get all(): readonly string[] {
    return this.urls;
  }

  /**
   * Returns the URL of the same broker with the credentials that were read last, or `url` if it is no longer
   * listed.
   */
  withCurrentCredentials(url: string): string {
    const isSame = (each: string): boolean => describeUrl(each) === describeUrl(url);
    return this.urls.includes(url) ? url : (this.urls.find(isSame) ?? url);
  }

  /** Makes this URL the current one, if it is still listed. */
  turnTo(url: string): void {
    if (this.urls.includes(url)) this.at = this.urls.indexOf(url);
  }

  /** Makes the next URL the current one. */
  turn(): void {
    this.at = (this.at + 1) % this.urls.length;
  }
}
