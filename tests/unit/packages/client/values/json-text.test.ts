import { runInNewContext } from 'node:vm';
import { jsonText } from '#client/values/json-text';

class Point {
  x = 1;
  get double() {
    return this.x * 2;
  }
}
class Closed {
  describe() {
    return 'closed';
  }
}
class Secret {
  #amount = 1;
  amount() {
    return this.#amount;
  }
}
class Money {
  #cents = 5;
  currency = 'EUR';
  get cents() {
    return this.#cents;
  }
}
class Tagged extends Point {
  get [Symbol.toStringTag]() {
    return 'Tagged';
  }
}
const cycle = { next: {} };
cycle.next = cycle;
const shared = { a: 1 };

test.each([
  ['an object of type Error', Object.assign(new Error('x'), { code: 1 })],
  ['an object of type TypeError', runInNewContext('new TypeError("x")')],
  ['an object of type DOMException', new DOMException('x')],
  ['an object of type RegExp', /x/],
  ['an object of type Map', runInNewContext('new Map()')],
  ['an object of type Set', Object.assign(new Set(), { a: 1 })],
  ['an object of type WeakMap', new WeakMap()],
  ['an object of type Promise', Promise.resolve()],
  ['an object of type Uint8Array', new Uint8Array(1)],
  ['an object of type ArrayBuffer', new ArrayBuffer(1)],
  ['an object of type URLSearchParams', new URLSearchParams('a=1')],
  ['an object of type Number', Object(1)],
  ['an object of type String', Object('a')],
  ['an object of type Symbol', Object(Symbol('a'))],
  ['an object of type Secret', new Secret()],
  ['an object of type Object', Object.create({ inherited: 1 })],
  ['an object of type Money', new Money()],
  ['an object of type Object', Object.assign(Object.create({ inherited: 1 }), { own: 1 })],
  ['an object of type Object', { [Symbol('a')]: 1 }],
  ['an object of type Object', Object.defineProperty({}, 'hidden', { value: 1 })],
  ['an array with named members', Object.assign([1], { total: 1 })],
  ['a function', () => 1],
  ['a symbol', Symbol('a')],
  ['a BigInt', 1n],
  ['an invalid Date', new Date(Number.NaN)],
  ['-Infinity', Number.NEGATIVE_INFINITY],
  ['NaN', { toJSON: () => Number.NaN }],
])('%s is refused, with its path (%#)', (loss, value) => {
  expect(() => jsonText(value)).toThrow(new TypeError(`JSON cannot represent ${loss}`));
  const nested = { before: { a: [] }, list: [{}, { value }] };
  expect(() => jsonText(nested)).toThrow(new TypeError(`JSON cannot represent ${loss} in "list[1].value"`));
});

test.each([
  ['JSON cannot represent undefined in "[1]"', [1, undefined]],
  ['JSON cannot represent undefined in "holes[0]"', { holes: Array(1) }],
  ['JSON cannot represent a circular reference in "a.next"', { a: cycle }],
  ['an entry needs a JSON value, not undefined', undefined],
])('%s', (message, value) => {
  expect(() => jsonText(value)).toThrow(new TypeError(message));
});

test.each([
  ['instances', [new Point(), new Closed(), new Tagged()]],
  [
    'toJSON',
    [new Date(0), new URL('http://a/'), Buffer.from('a'), Object.assign(new Error('x'), { toJSON: () => 'x' })],
  ],
  ['undefined members', { a: undefined, b: { c: undefined } }],
  ['another realm', runInNewContext('({ a: [{}], at: new Date(0) })')],
  ['no prototype', Object.create(null)],
  ['an object that occurs twice', [shared, { shared }]],
  ['empty values', [null, '', 0, false, {}, [], { '': null }]],
])('%s: written as JSON.stringify does', (_, value) => {
  expect(jsonText(value)).toBe(JSON.stringify(value));
});
