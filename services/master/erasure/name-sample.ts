/**
 * Chooses the few stream names that the preview of an erasure shows. The first names that a scan meets would
 * often all belong to one tenant. So the sample prefers names that continue their prefix differently, and
 * `clinic-70.a` shows beside a thousand streams of `clinic-7.`.
 */

const NAMES_MAX = 6;
const WORD = /^[A-Za-z0-9]*/;

export class NameSample {
  /** One name for each longer word that begins with a prefix, such as `clinic-70` for `clinic-7`. */
  private readonly byLongerWord = new Map<string, string>();
  /** One name for each other character that follows a prefix, and each name that matches no prefix. */
  private readonly byNextCharacter = new Map<string, string>();
  private readonly firstNames: string[] = [];

  constructor(private readonly prefixes: readonly string[]) {}

  /** Offers a name that has not been offered before. */
  add(name: string): void {
    if (this.firstNames.length < NAMES_MAX) this.firstNames.push(name);
    const matching = this.prefixes.filter((each) => name.startsWith(each));
    const prefix = matching.reduce((longest, each) => (each.length > longest.length ? each : longest), '') || name;
    const endsInWord = /[A-Za-z0-9]$/.test(prefix);
    const restOfWord = endsInWord ? (WORD.exec(name.slice(prefix.length))?.[0] ?? '') : '';
    const group = restOfWord === '' ? this.byNextCharacter : this.byLongerWord;
    const key = name.slice(0, prefix.length + Math.max(1, restOfWord.length));
    if (group.size < NAMES_MAX) group.getOrInsert(key, name);
  }

  get names(): string[] {
    const [plain, ...others] = this.byNextCharacter.values();
    const ranked = [...(plain === undefined ? [] : [plain]), ...this.byLongerWord.values(), ...others];
    return [...new Set([...ranked, ...this.firstNames])].slice(0, NAMES_MAX).sort();
  }
}
