/** The schemas and values that the clients exchange. */

interface Reference {
  /** Also its subject, in which it is version 1. */
  readonly name: string
  readonly schema: string
}

export interface Sample {
  readonly name: string
  readonly schemaType: 'AVRO' | 'JSON' | 'PROTOBUF'
  /** As a person writes it: with white space and comments, and not in the registry's order. */
  readonly schema: string
  readonly references: readonly Reference[]
  /** As JSON. */
  readonly value: object
  /** For Protobuf: the file, the full name of the message, and its position in the file. */
  readonly file?: string
  readonly message?: string
  readonly index?: readonly number[]
  /** A header names the schema by its GUID, and the record's value has no prefix. */
  readonly hasGuid?: boolean
}

/** No schema of one `space` equals one of another, so none can stand in for it. */
export function samplesIn(space: string): Sample[] {
  const samples = [...avro(space), ...json(space), ...protobuf(space)]
  const withGuid = samples.filter(({ name }) => ['avro', 'json', 'proto-nested'].includes(name))
  return [...samples, ...withGuid.map((it) => ({ ...it, name: `${it.name}-guid`, hasGuid: true }))]
}

const ORDER = { item: 'thé', count: 2, state: 'PAID', tags: ['green', 'loose'] }
const BILL = { item: 'tea', price: { cents: 350 } }

const spaced = (schema: object): string => JSON.stringify(schema, null, 2)

function avro(space: string): Sample[] {
  const record = (name: string, ...fields: object[]): string =>
    spaced({ fields, doc: 'For sale', name: `${space}.${name}`, type: 'record' })
  const item = { type: { type: 'string' }, name: 'item' }
  const order = record(
    'Order',
    item,
    { default: 1, name: 'count', type: 'int' },
    { name: 'state', type: { symbols: ['OPEN', 'PAID'], type: 'enum', name: 'State' } },
    { name: 'tags', type: { items: 'string', type: 'array' } },
  )
  const money = { name: `${space}.Money`, schema: record('Money', { name: 'cents', type: 'int' }) }
  const bill = record('Bill', item, { name: 'price', type: money.name })
  return [
    { name: 'avro', schemaType: 'AVRO', schema: order, references: [], value: ORDER },
    { name: 'avro-reference', schemaType: 'AVRO', schema: bill, references: [money], value: BILL },
  ]
}

function json(space: string): Sample[] {
  const object = (name: string, properties: object): string =>
    spaced({
      $schema: 'http://json-schema.org/draft-07/schema#',
      $id: `urn:example:${space}:${name}`,
      title: name,
      type: 'object',
      properties,
      required: Object.keys(properties),
    })
  const item = { type: 'string' }
  const order = object('Order', {
    item,
    count: { type: 'integer', minimum: 1 },
    state: { enum: ['OPEN', 'PAID'] },
    tags: { type: 'array', items: item },
  })
  const cents = { type: 'integer' }
  const money = { name: `urn:example:${space}:Money`, schema: object('Money', { cents }) }
  const bill = object('Bill', { item, price: { $ref: money.name } })
  return [
    { name: 'json', schemaType: 'JSON', schema: order, references: [], value: ORDER },
    { name: 'json-reference', schemaType: 'JSON', schema: bill, references: [money], value: BILL },
  ]
}

function protobuf(space: string): Sample[] {
  const head = `syntax = "proto3";\npackage ${space};\n`
  const inFile = (name: string, body: string, references: readonly Reference[] = []) =>
    ({ schemaType: 'PROTOBUF', file: `${space}/${name}`, schema: head + body, references }) as const
  // The messages are not in the order of the alphabet, and the map's entry has a position of its own.
  const order = inFile(
    'order.proto',
    `option go_package = "shop/orders";
    // What a customer wants.
    message Order {
      string item = 1;
      repeated string tags = 4;
      optional int32 count = 2;
      State state = 3;
      oneof payment { string card = 5; string iban = 6 [deprecated = true]; }
    }
    enum State { OPEN = 0; PAID = 1; }
    message Delivery {
      message Truck { string plate = 1; }
      message Address { string street = 1; int32 house_number = 2; }
      map<string, int32> boxes = 1;
      message Driver { string name = 1; }
      Address to = 2;
      reserved 3, 7 to 9;
    }`,
  )
  const money = {
    name: `${space}/money.proto`,
    schema: `${head}message Money { int32 cents = 1; }`,
  }
  const bill = inFile(
    'bill.proto',
    `import "${money.name}"; message Bill { string item = 1; Money price = 2; }`,
    [money],
  )
  const visit = inFile(
    'visit.proto',
    `import "google/protobuf/timestamp.proto";
    import "google/protobuf/duration.proto";
    message Visit { google.protobuf.Timestamp at = 1; google.protobuf.Duration stay = 2; }`,
  )
  const address = { street: 'Quay', houseNumber: 7 }
  const rows = [
    ['proto', order, 'Order', [0], ORDER],
    ['proto-second', order, 'Delivery', [1], { boxes: { tea: 3 }, to: address }],
    ['proto-nested', order, 'Delivery.Address', [1, 1], address],
    ['proto-after-map', order, 'Delivery.Driver', [1, 3], { name: 'Ada' }],
    ['proto-reference', bill, 'Bill', [0], BILL],
    ['proto-well-known', visit, 'Visit', [0], { at: '2026-01-02T03:04:05Z', stay: '90s' }],
  ] as const
  return rows.map(([name, file, message, index, value]) => ({
    ...file,
    name,
    message: `${space}.${message}`,
    index,
    value,
  }))
}
