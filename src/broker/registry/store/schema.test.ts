import { expect, test } from 'vitest'
import { withGuid } from './schema.ts'
import type { Content } from './schema.ts'

const plain: Content = { type: 'AVRO', text: '"é"', references: [], metadata: null, ruleSet: null }

// The answer of a real server, published on ssup2.github.io ("Kafka Schema Registry").
test("a GUID equals that of Confluent's registry", () => {
  const fields = [
    { name: 'id', type: 'int' },
    { name: 'name', type: 'string' },
    { name: 'email', type: 'string' },
  ]
  const text = JSON.stringify({ type: 'record', name: 'User', namespace: 'ssup2.com', fields })
  expect(withGuid({ ...plain, text }).guid).toBe('e06655b8-8d49-9800-f924-ea691503f834')
})

// printf '"é"Ns\0\0\1\2\1pABa1b2a' | md5sum
test('a GUID covers the references as they are, and the metadata in sorted order', () => {
  const references = [{ name: 'N', subject: 's', version: 258 }]
  const metadata = {
    sensitive: ['a'],
    properties: { b: '2', a: '1' },
    tags: { p: ['B', 'A', 'B'] },
  }
  const { guid } = withGuid({ ...plain, references, metadata })
  expect(guid.replaceAll('-', '')).toBe('2ca766d0866e07e2e8f929f993bf2c53')
})
