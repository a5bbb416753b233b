/** A directory that the newest Apache Kafka has formatted with its default feature levels. */
import { expect, expectEqual } from '../../clients/records.ts'
import type { Suite } from '../../harness/suite.ts'
import type { ToolHost } from '../tools/tool-host.ts'
import { columns, type Tools } from '../tools/tools.ts'
import { sharedDirectory } from './shared-directory.ts'

const TOPIC = 'levels'

/** Runs the check. */
export async function defaultLevelsCheck(suite: Suite, host: ToolHost): Promise<void> {
  await suite.check('newest: a directory with default levels, there and back', async () => {
    const { apache, highwater, tools } = await sharedDirectory(host)
    // Highwater begins the cluster, with the records that Apache Kafka's formatting has left.
    await highwater.start()
    await tools.createTopic(TOPIC)
    await tools.produce(TOPIC, ['key:from Highwater'])
    const records = await tools.consume(TOPIC, 1)
    expectEqual('how many records Highwater serves', records.length, 1)
    await expectRefusedConsumers(tools)
    await highwater.stop()

    await apache.start()
    expectEqual('what Apache Kafka serves', await tools.consume(TOPIC, 1), records)
    const features = await tools.run('features', ['describe'])
    const levels = ['group', 'share', 'streams'].map(
      (name) =>
        /FinalizedVersionLevel: (\d)/.exec(
          columns(features, RegExp(`${name}.version`)).join(' '),
        )?.[1],
    )
    expectEqual('the levels that Highwater only tolerates', levels, ['1', '2', '1'])
    await apache.stop()
  })
}

/** The Java consumers of the tolerated features end with an error that names the cause. */
async function expectRefusedConsumers(tools: Tools): Promise<void> {
  const read = ['--topic', TOPIC, '--max-messages', '1', '--timeout-ms', '20000']
  const consumers = [
    ['consoleConsumer', ['--command-property', 'group.protocol=consumer']],
    ['shareConsumer', []],
  ] as const
  for (const [tool, flags] of consumers) {
    const { stderr } = await tools.attempt(tool, [...read, ...flags])
    expect(`${tool} learns why`, stderr.includes('UnsupportedVersionException'), stderr)
  }
}
