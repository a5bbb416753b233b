/** Schemas, and records that fit them. The Avro and Protobuf bytes are written out from the formats' specifications. */
import { startRegistry as startStandIn } from '../harness/registry.ts'
import { SHOP_ROUTES } from './shop.ts'

const AVRO =
  '{"type":"record","name":"A","fields":[{"name":"id","type":"long"},{"name":"item","type":["null","string"]}]}'
const PROTO =
  'syntax = "proto3"; package p; import "b.proto"; message A { int64 id = 1; } message Second { B b = 1; }'
const BILL = JSON.stringify({
  type: 'record',
  name: 'Bill',
  fields: [
    { name: 'sum', type: { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 } },
    { name: 'state', type: { type: 'enum', name: 'State', symbols: ['NEW', 'PAID'] } },
  ],
})
const SCHEMAS: Readonly<Record<string, object>> = {
  '/schemas/ids/1': { schema: AVRO },
  '/schemas/guids/11111111-1111-1111-1111-111111111111': { schema: AVRO },
  '/schemas/ids/2': {
    schemaType: 'PROTOBUF',
    schema: PROTO,
    references: [{ subject: 'b', version: 1 }],
  },
  '/schemas/ids/3': { schema: BILL },
  ...SHOP_ROUTES,
  '/subjects/b/versions/1': {
    schema: 'syntax = "proto3"; package p; message B { string item = 1; }',
  },
}
/** Both hold the id 2^53 + 1. */
export const AVRO_HEX = '828080808080802002046869'
export const PROTO_HEX = '088180808080808010'
export const AVRO_JSON = '{"id":9007199254740993,"item":{"string":"hi"}}'

export const REGISTRY_LOGIN = 'console:canary'

/** Returns the URL of a registry with the schemas above. */
export async function startRegistry(port = 0, login?: string): Promise<string> {
  return (await startStandIn(SCHEMAS, login && `Basic ${btoa(login)}`, port)).url
}
