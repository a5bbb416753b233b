/** StreamsSmokeTest: a driver writes for 90 seconds, then checks the application's aggregates and joins. */
import { expect } from '../../clients/records.ts'
import type { Cluster } from '../cluster/nodes.ts'
import type { Tools } from '../tools/tools.ts'
import { startApplication } from './applications.ts'
import { endOf, growth, killEachNode } from './common.ts'

const CLASS = 'org.apache.kafka.streams.tests.StreamsSmokeTest'
const TOPICS =
  'data echo max min min-suppressed min-raw dif sum sws-raw sws-suppressed cnt avg tagg fk'
/** The driver's timestamps are two days old and markers are not, so rolling by time would never stop. */
const A_WEEK = { 'segment.ms': '604800000' }

export async function checkStreams(tools: Tools, cluster: Cluster): Promise<void> {
  for (const topic of TOPICS.split(' ')) await tools.createTopic(topic, 2, A_WEEK)
  const settings = {
    'bootstrap.servers': tools.bootstrap,
    'processing.guarantee': 'exactly_once_v2',
    'commit.interval.ms': '1000',
    'session.timeout.ms': '10000',
  }
  let application = await startApplication(CLASS, settings, 'process')
  await application.waitForOutput(/SMOKE-TEST-CLIENT-STARTED/, 240_000)
  const driver = await startApplication(CLASS, settings, 'run')
  try {
    await killEachNode(tools, cluster, () => growth('results', 10, () => endOf(tools, 'echo')))
    expect(
      'the application survives',
      !application.stdout.includes('CLIENT-EXCEPTION'),
      application.lastWords(),
    )
    // The successor has an empty state directory, so it restores its stores from the changelogs.
    application.kill('SIGKILL')
    application = await startApplication(CLASS, settings, 'process')
    await driver.ended
    const isExact = /^SUCCESS$/m.test(driver.stdout) && !driver.stdout.includes('THAN-GENERATED')
    expect(`the driver ${driver.lastWords()}\nthe application ${application.lastWords()}`, isExact)
  } finally {
    await Promise.all([application.stop(), driver.stop()])
  }
}
