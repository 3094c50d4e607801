/** Describes the entries that a consumer reads. */
import { type ConsumerInput, prefixesOf } from '#protocol/consumer-input';
import { linkTo } from '../messages/address';

export function inputText(input: ConsumerInput | null): string {
  if (input === null) return 'an unknown input';
  const { stream, prefix, types } = input;
  const parts = [stream, prefix && `streams ${prefixesOf(input).join('…, ')}…`, types && `types ${types.join(', ')}`];
  return parts.filter(Boolean).join('; ') || 'the whole log';
}

/**
 * Returns the link to the input's entries. Returns null for an input with several prefixes or types, because
 * the Messages view filters by only one of each.
 */
export function inputLink({ stream, prefix, prefixes, types = [] }: ConsumerInput): string | null {
  return prefixes !== undefined || types.length > 1 ? null : linkTo({ stream, prefix, type: types[0] });
}
