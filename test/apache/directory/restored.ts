/** Apache Kafka starts on a directory that `highwater backup restore` has made. */
import { join } from 'node:path'

import { checkError } from '#client'
import { askCoordinator, committedOffsets } from '#client/admin'
import { commitOffsets, outsider } from '#client/offsets'
import { expectEqual } from '../../clients/records.ts'
import { ApacheNode } from '../../harness/apache.ts'
import { FolderArchive } from '../../harness/archive.ts'
import { TestClient } from '../../harness/client.ts'
import { MAIN } from '../../harness/command.ts'
import { HighwaterNode } from '../../harness/highwater.ts'
import { runOk, temporaryFolder } from '../../harness/processes.ts'
import { fewCoordinators, ManualProducer } from '../../harness/transactions.ts'
import { readCommitted } from '../exactly-once/common.ts'
import { Tools } from '../tools/tools.ts'

const TOPIC = 'orders'
const DAMAGED = 'damaged'
const GROUP = 'readers'

export async function checkRestored(): Promise<void> {
  const folder = temporaryFolder('backups')
  const url = `file://${folder}`
  const highwater = await HighwaterNode.create({
    settings: { ...fewCoordinators, 'backup.url': url, 'backup.interval.ms': '200' },
  })
  const client = new TestClient(highwater.bootstrap)
  await highwater.start()
  const archive = new FolderArchive(folder)
  await writeAroundMarker(client, archive)
  const producer = await writeHistory(client)
  // A clean stop writes a last point.
  await highwater.stop()
  await archive.damage(DAMAGED, 1)

  const logDir = join(temporaryFolder('apache'), 'data')
  const apache = await ApacheNode.adopt(logDir, highwater.bootstrap, '1', fewCoordinators)
  await runOk(process.execPath, [
    MAIN,
    'backup',
    'restore',
    '--from',
    url,
    '--config',
    apache.configFile,
    '--skip-damaged',
  ])
  await apache.start()
  await producer.send('d:ended by Apache Kafka')
  await producer.end('commit')
  const wanted = ['committed', 'open at the point', 'ended by Apache Kafka']
  expectEqual(
    'records',
    await readCommitted(new Tools(apache.bootstrap), TOPIC, wanted.length),
    wanted,
  )
  expectEqual(
    'records around a hole',
    await readCommitted(new Tools(apache.bootstrap), DAMAGED, 1),
    ['after the hole'],
  )
  const offsets = await committedOffsets(client, GROUP, null)
  expectEqual(
    "the group's offsets",
    offsets.map(({ offset }) => offset),
    [3],
  )
  await client.close()
  await apache.kill()
}

/** The marker at offset 1 aborts the first record, and lies in another extent than that and the last. */
async function writeAroundMarker(client: TestClient, archive: FolderArchive): Promise<void> {
  await client.createTopic(DAMAGED)
  const producer = await ManualProducer.start(client, 'unlucky', DAMAGED)
  await producer.send('a:aborted')
  await archive.awaitEnd(DAMAGED, 1)
  await producer.end('abort')
  await producer.send('b:aborted too')
  await producer.end('abort')
  await archive.awaitEnd(DAMAGED, 4)
  await producer.send('c:after the hole')
  await producer.end('commit')
  await archive.awaitEnd(DAMAGED, 6)
}

/** Returns a producer whose transaction is open. */
async function writeHistory(client: TestClient): Promise<ManualProducer> {
  await client.createTopic(TOPIC)
  const producer = await ManualProducer.start(client, 'writer', TOPIC)
  await producer.send('a:aborted')
  await producer.end('abort')
  await producer.send('b:committed')
  await producer.end('commit')
  await producer.send('c:open at the point')
  await askCoordinator(client, GROUP, async (node) => {
    const results = await commitOffsets(node, outsider(GROUP), [
      { topic: TOPIC, partition: 0, offset: 3 },
    ])
    for (const { errorCode } of results) checkError(errorCode, 'commit an offset')
  })
  return producer
}
