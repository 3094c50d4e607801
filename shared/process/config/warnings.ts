/** Finds settings that do not prevent startup, but probably do not mean what the operator intended. */
import { isPlaceholder, PLACEHOLDER_FAULT } from '../placeholder';
import type { Environment, SettingFault } from '../settings';

/** Logging libraries also read LOG_FORMAT, with values such as `json`. */
export function isLoggerFormat(text: string): boolean {
  return !/^[0-9]+$/.test(text.trim());
}

/** Warnings about those of `variables` that are set. */
export function settingWarnings(environment: Environment, variables: readonly string[]): readonly SettingFault[] {
  return variables.flatMap((variable) => {
    const text = environment[variable]?.trim();
    const message = text ? warningOf(variable, text) : null;
    return message === null ? [] : [{ variable, message }];
  });
}

function warningOf(variable: string, text: string): string | null {
  const count = Number.parseInt(text, 10);
  if (variable === 'LOG_FORMAT' && isLoggerFormat(text))
    return 'is ignored: it selects the format of the replicated log (2 or 3), not of logging';
  if (variable.endsWith('_TOKEN') && isPlaceholder(text)) return PLACEHOLDER_FAULT;
  if (variable.endsWith('_AGE') && /^[0-9]+ ?m$/.test(text))
    return `is ${count} minutes: write ${count}M for months, or ${count}min to confirm`;
  const plausibleBytesMin = variable === 'RETENTION_BYTES' ? 2 ** 20 : 1000;
  if (/_BYTES$|^DISK_FREE_MIN$/.test(variable) && /^[0-9]+$/.test(text) && count > 0 && count < plausibleBytesMin)
    return `is only ${count} bytes: add a unit, as in ${count}MB, or write ${count}B to confirm`;
  return null;
}
