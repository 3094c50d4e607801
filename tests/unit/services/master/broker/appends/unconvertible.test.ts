import { message, types } from 'rhea';
import { unconvertibleAmong } from '#master/broker/appends/unconvertible';

/** Builds held messages from their ids. `new` marks a first delivery, and `uuid` a UUID property. */
function held(...ids: readonly string[]) {
  return ids.map((id) => {
    const application_properties = id.includes('uuid') ? { trace: types.wrap_uuid(Buffer.alloc(16)) } : {};
    const fields = { message_id: id, first_acquirer: id.includes('new'), application_properties, body: '' };
    return { bytes: message.encode(fields), accept: () => undefined };
  });
}

test.each([
  ['every message with a UUID', ['a', 'uuid', 'b', 'new uuid'], false, false, ['uuid', 'new uuid']],
  ['nothing else while the last get is not to blame', ['a', 'b'], true, false, []],
  ['the first message of a classic queue', ['a', 'b', 'new'], true, true, ['a']],
  ['the last returned message of a quorum queue', ['a', 'b', 'new'], false, true, ['b']],
  ['no message that no get has seen', ['new'], true, true, []],
  ['a message only once', ['a', 'uuid'], false, true, ['uuid']],
])('picks %s', (_, ids, isClassic, blamesLastGet, picked) => {
  const found = unconvertibleAmong(held(...ids), { isClassic, blamesLastGet });
  expect(found.map((each) => each.message.properties.messageId)).toEqual(picked);
});
