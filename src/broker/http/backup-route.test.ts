import { expect, test } from 'vitest'
import type { ArchiverReport } from '#kafka/http-reports'
import { emptyImage } from '#kafka/metadata'
import type { HttpCaller } from './access.ts'
import { backupReport } from './backup-route.ts'
import { servedNode } from './served-node.fixture.ts'

test('the backup is off if no broker has it', async () => {
  const node = servedNode({ image: () => emptyImage })
  expect(await backupReport(node, null, false)).toEqual({ role: 'off' })
})

test('the report names no topic that the visitor may not describe', async () => {
  const [topics, topicId] = [['mine', 'secret-2.x'], 'A'.repeat(22)]
  const report = {
    point: { id: 'p', topics: topics.map((topic) => ({ topic, topicId, ends: [1] })) },
    gaps: topics.map((topic) => ({ topic, partition: 0 })),
    troubles: topics.flatMap((topic) => [`Lost ${topic}-0: why`, `Lost ${topic}/${topicId}/12.`]),
  } as unknown as ArchiverReport
  const access = { isAuthorizedUnaudited: (...permission: string[]) => permission[2] === 'mine' }
  const node = servedNode({ archiverReport: async () => report })
  const text = JSON.stringify(await backupReport(node, { access } as unknown as HttpCaller, true))
  expect(text).not.toContain('secret')
  expect(text.match(/mine/g)).toHaveLength(4)
})
