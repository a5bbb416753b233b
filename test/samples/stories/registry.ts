/** The topic `_schemas`. */
import assert from 'node:assert/strict'

import { withNode } from '../node.ts'
import type { Scene, Story } from '../release.ts'

type Call = (method: string, path: string, body?: object) => Promise<unknown>

const record = (name: string, ...fields: object[]) => ({
  schema: JSON.stringify({ type: 'record', name, fields }),
})
const ITEM = record('Item', { name: 'sku', type: 'string' })

function withRegistry<T>(scene: Scene, work: (call: Call) => Promise<T>): Promise<T> {
  return withNode(scene, { 'schema.registry.listener': '127.0.0.1:0' }, ({ schemaRegistryUrl }) =>
    work(async (method, path, body) => {
      const headers = { 'content-type': 'application/json' }
      const answer = await fetch(`${schemaRegistryUrl}${path}`, {
        method,
        headers,
        ...(body && { body: JSON.stringify(body) }),
      })
      const text = await answer.text()
      assert(answer.ok, `${method} ${path}: ${text}`)
      return JSON.parse(text)
    }),
  )
}

export const schemaRegistry: Story = {
  since: 4,
  write: (scene) =>
    withRegistry(scene, async (call) => {
      const references = [{ name: 'Item', subject: 'item', version: 1 }]
      const schemas = {
        item: ITEM,
        order: { ...record('Order', { name: 'item', type: 'Item' }), references },
        proto: { schemaType: 'PROTOBUF', schema: 'syntax = "proto3"; message A { int32 b = 1; }' },
        json: { schemaType: 'JSON', schema: '{"type":"string"}' },
        hidden: record('Hidden'),
        purged: record('Purged'),
      }
      for (const [subject, schema] of Object.entries(schemas))
        await call('POST', `/subjects/${subject}/versions`, schema)
      for (const path of ['hidden', 'purged', 'purged?permanent=true'])
        await call('DELETE', `/subjects/${path}`)
      await call('PUT', '/config/item', { compatibility: 'NONE' })
      await call('PUT', '/mode/json', { mode: 'READONLY' })
    }),
  ask: (scene) =>
    withRegistry(scene, async (call) => {
      const register = async (schema: object) =>
        ((await call('POST', '/subjects/item/versions', schema)) as { id: number }).id
      return {
        schemas: await call('GET', '/schemas'),
        withDeleted: await call('GET', '/subjects?deleted=true'),
        config: await call('GET', '/config/item'),
        mode: await call('GET', '/mode/json'),
        knownId: await register(ITEM),
        newId: await register(record('New')),
      }
    }),
}
