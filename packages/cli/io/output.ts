/**
 * Formats the results of a command: as JSON lines with `--json`, as aligned columns at a terminal, and
 * otherwise as tab-separated columns for other programs.
 */
import { escapeLineBreaks } from '#http/line-breaks';
import { showInvisible } from '#protocol/names';
import type { Host } from './host';

/** The width of the first column of rows that are written one by one. That column usually holds a seq. */
const SEQ_WIDTH = 6;
const GREEN = '\u001b[32m';
const YELLOW = '\u001b[33m';
const RED = '\u001b[31m';
const PLAIN = '\u001b[0m';
/**
 * At a terminal, a table cell that equals one of these states is green (good), yellow (doubtful) or red
 * (bad).
 */
const GOOD = ['ok', 'Healthy', 'complete'];
const DOUBTFUL = ['degraded', 'Suspected', 'warning'];
const BAD = ['unreachable', 'Unhealthy', 'recovering', 'read-only', 'full', 'fault'];

export class Output {
  constructor(
    private readonly host: Host,
    readonly isJson: boolean,
  ) {}

  /**
   * Writes a single row.
   * @param value the value that is printed with `--json`
   * @param sentence replaces the cells at a terminal, for a row whose cells would be unclear without titles
   */
  row(value: unknown, cells: readonly (string | number)[], sentence?: string): Promise<void> {
    return this.host.write(this.rowText(value, cells, sentence));
  }

  /** Returns the text that `row` would write, for a caller that writes many rows at once. */
  rowText(value: unknown, cells: readonly (string | number)[], sentence?: string): string {
    if (this.isJson) return jsonLines(`${JSON.stringify(value)}\n`);
    const texts = cells.map((cell) => inOneLine(String(cell)));
    if (!this.host.isTerminal) return `${texts.join('\t')}\n`;
    if (sentence !== undefined) return `${showInvisible(inOneLine(sentence))}\n`;
    const [first = '', ...others] = texts;
    return `${[first.padStart(SEQ_WIDTH), ...others].join('  ')}\n`;
  }

  /**
   * Writes a whole table, or `value` with `--json`. The titles are shown only at a terminal, and only if some
   * title is not empty.
   */
  table(value: unknown, titles: readonly string[], rows: readonly (readonly (string | number)[])[]): Promise<void> {
    if (this.isJson) return this.host.write(this.rowText(value, []));
    const texts = rows.map((row) => row.map((cell) => inOneLine(String(cell))));
    if (!this.host.isTerminal) return this.host.write(texts.map((row) => `${row.join('\t')}\n`).join(''));
    const hasTitles = titles.some((title) => title !== '');
    const all = [...(hasTitles ? [titles.map((title) => title.toUpperCase())] : []), ...texts];
    const widths = titles.map((_, at) => Math.max(...all.map((row) => row[at]?.length ?? 0)));
    const lines = all.map((row) => row.map((cell, at) => this.tinted(cell, cell.padEnd(widths[at] ?? 0))).join('  '));
    return this.host.write(lines.map((line) => `${line.trimEnd()}\n`).join(''));
  }

  /** Writes a sentence for a human reader. With `--json` it writes nothing. */
  async say(text: string): Promise<void> {
    if (!this.isJson) await this.host.write(`${showInvisible(text)}\n`);
  }

  private tinted(cell: string, padded: string): string {
    const severity = [GOOD, DOUBTFUL, BAD].findIndex((states) => states.includes(cell));
    const hasColors = (this.host.environment.NO_COLOR ?? '') === '';
    return severity < 0 || !hasColors ? padded : `${[GREEN, YELLOW, RED][severity]}${padded}${PLAIN}`;
  }
}

/** Writes a notice to standard error that explains a result, such as why the result is empty. */
export function notify({ host, output }: { readonly host: Host; readonly output: Output }, notice: string): void {
  host.printToStderr(output.isJson ? JSON.stringify({ notice: showInvisible(notice) }) : `rlog: ${notice}`);
}

/** Writes to standard error what the command is waiting for. */
export function notifyOfWait(
  { host, output }: { readonly host: Host; readonly output: Output },
  waiting: string,
): void {
  host.printToStderr(
    output.isJson ? JSON.stringify({ waiting: showInvisible(waiting) }) : `rlog: still waiting: ${waiting}`,
  );
}

/** Returns lines of JSON without the further characters at which some programs end a line. */
export function jsonLines(text: string): string {
  return escapeLineBreaks(Buffer.from(text)).toString();
}

/**
 * Escapes control characters and Unicode's line and paragraph separators, so that a message cannot break the
 * line or send commands to the terminal.
 */
export function inOneLine(text: string): string {
  return text.replace(/[\p{Cc}\p{Zl}\p{Zp}]/gu, escapeControl);
}

function escapeControl(character: string): string {
  const jsonEscape = JSON.stringify(character).slice(1, -1);
  if (jsonEscape !== character) return jsonEscape;
  // `JSON.stringify` does not escape these characters from U+007F on.
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

export function entryCount(count: number): string {
  return count === 1 ? '1 entry' : `${count} entries`;
}

/** Formats a number of bytes in KiB, MiB or GiB. */
export function sizeOf(bytes: number): string {
  if (bytes >= 2 ** 30) return `${(bytes / 2 ** 30).toFixed(1)} GiB`;
  return bytes >= 2 ** 20 ? `${Math.floor(bytes / 2 ** 20)} MiB` : `${Math.ceil(bytes / 2 ** 10)} KiB`;
}
