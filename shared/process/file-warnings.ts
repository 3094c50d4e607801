/**
 * Defines the phrases with which `/health` warns about a credential file. Each warning begins with the name
 * of the file's variable and one of these phrases, by which `rlog doctor` recognises it.
 */
export const CANNOT_RELOAD = 'cannot be reloaded';
export const ADMITS_NOBODY = 'is empty or missing, so it admits nobody';
export const WAS_REPLACED = 'was replaced';
