/** A directory that the newest Apache Kafka has formatted with its default feature levels. */
import { expectEqual } from '../../clients/records.ts'
import type { Suite } from '../../harness/suite.ts'
import type { ToolHost } from '../tools/tool-host.ts'
import { sharedDirectory } from './shared-directory.ts'

const TOPIC = 'levels'

/** Runs the check. */
export async function defaultLevelsCheck(suite: Suite, host: ToolHost): Promise<void> {
  await suite.check('newest: a directory with default levels, there and back', async () => {
    const { apache, highwater, tools } = await sharedDirectory(host)
    await apache.start()
    await tools.createTopic(TOPIC)
    await tools.produce(TOPIC, ['first:from Apache Kafka'])
    await apache.stop()

    await highwater.start()
    await tools.produce(TOPIC, ['second:from Highwater'])
    const records = await tools.consume(TOPIC, 2)
    expectEqual('how many records Highwater serves', records.length, 2)
    await highwater.stop()

    await apache.start()
    expectEqual('what Apache Kafka serves', await tools.consume(TOPIC, 2), records)
    await apache.stop()
  })
}
