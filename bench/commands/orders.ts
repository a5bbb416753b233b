/** Orders of a web shop as JSON of about 180 bytes, and their schema in each format. */
import { Prng } from '#foundation/base'

const STATES = ['NEW', 'PAID', 'SENT']
const CITIES = ['Graz', 'Lagos', 'Lyon', 'Osaka', 'Pune', 'Recife', 'Zürich', 'Denver']
const WORDS = 'red blue small large cotton steel shirt lamp table shoe kettle cable'.split(' ')

/** One order in a thousand has it. */
export const RARE_WORD = 'umbrella'

/** Each is written as `consume` shows it. */
export function orders(count: number): string[] {
  const prng = new Prng(1)
  return Array.from({ length: count }, (_, id) =>
    JSON.stringify({
      id,
      customer: `customer-${prng.int(0, 99_999)}`,
      state: prng.pick(STATES),
      price: prng.int(1, 20_000) / 100,
      gift: prng.chance(0.1),
      address: { city: prng.pick(CITIES), zip: prng.int(1000, 99_999) },
      tags: [prng.pick(WORDS), id % 1000 === 0 ? RARE_WORD : prng.pick(WORDS)],
      note: Array.from({ length: 4 }, () => prng.pick(WORDS)).join(' '),
    }),
  )
}

const record = (name: string, types: Record<string, unknown>) => ({
  type: 'record',
  name,
  fields: Object.entries(types).map(([field, type]) => ({ name: field, type })),
})

/** By the name of their file. */
export const SCHEMAS = {
  'order.avsc': JSON.stringify(
    record('Order', {
      id: 'long',
      customer: 'string',
      state: { type: 'enum', name: 'State', symbols: STATES },
      price: 'double',
      gift: 'boolean',
      address: record('Address', { city: 'string', zip: 'int' }),
      tags: { type: 'array', items: 'string' },
      note: 'string',
    }),
  ),
  'order.proto': `syntax = "proto3";
    message Order {
      enum State { NEW = 0; PAID = 1; SENT = 2; }
      message Address { string city = 1; int32 zip = 2; }
      int32 id = 1; string customer = 2; State state = 3; double price = 4; bool gift = 5;
      Address address = 6; repeated string tags = 7; string note = 8;
    }`,
  'order.json': '{"$schema":"http://json-schema.org/draft-07/schema#","type":"object"}',
}
