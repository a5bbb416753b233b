import { expect, test } from 'vitest'
import { nodeDisk } from '#foundation/io'
import { startInProcess } from '../harness/in-process-node.ts'

test('a node warns at its start if a flush may not survive a power cut', async () => {
  const disk = { ...nodeDisk, flushWarning: 'the cache stays' }
  const node = await startInProcess({ listeners: 'PLAINTEXT://127.0.0.1:0' }, { seams: { disk } })
  await node.stop()
  expect(node.log).toContain('warn log.flush.weak: the cache stays')
})
