/** Erasure of a partition whose topic id a power cut has torn, and which nobody has used since. */
import { expect, test } from 'vitest'
import { errorName } from '#kafka/protocol'
import { EraseRecordsApi } from '#kafka/protocol/extensions'
import { standalone } from './nodes.fixture.ts'

test.for([
  { content: '', outcome: 'NONE' },
  { content: 'records', outcome: 'POLICY_VIOLATION' },
])('a folder without a topic id and with "$content" gives $outcome', async (row) => {
  const node = standalone()
  await node.start()
  await node.create('t', [1])
  node.kill()
  node.disk.makeDirectory('/a/t-0')
  node.disk.writeFile('/a/t-0/partition.metadata', Buffer.alloc(0))
  node.disk.writeFile('/a/t-0/00000000000000000000.log', Buffer.from(row.content))
  await node.start()
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, start: 0, end: 0 }] }]
  const { errorCode } = await node.ask((to) =>
    to.send(EraseRecordsApi.request, EraseRecordsApi.response, { topics }),
  )
  expect(errorName(errorCode)).toBe(row.outcome)
})
