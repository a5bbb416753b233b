/**
 * A process that loads the batch in its argument as a log of groups. Prints their ids, and the files
 * of this folder that it has imported.
 */
import { registerHooks } from 'node:module'

const files: string[] = []
registerHooks({
  load(url, context, next) {
    files.push(...(/\/groups\/streams\/(.*)/.exec(url)?.slice(1) ?? []))
    return next(url, context)
  },
})
await import('../index.ts')
const { BrokerSettings, emptyImage } = await import('#kafka/metadata')
const { FakeClock, FakeLog, fakeTelemetry } = await import('../../runtime/fakes.fixture.ts')
const { Shard } = await import('../../runtime/shard-driver.ts')
const { groupConfig } = await import('../config.ts')
const { groupMachine } = await import('../machine.ts')

const config = groupConfig({ image: emptyImage, settings: new BrokerSettings(new Map()) })
const log = new FakeLog()
log.currentEpoch = 1
log.append(Buffer.from(process.argv[2] ?? '', 'hex'))
const shard = new Shard(groupMachine({ config, topics: () => emptyImage.topics }), log, {
  name: 'shard',
  epoch: 1,
  commitTimeoutMs: 5_000,
  codec: 'uncompressed',
  clock: new FakeClock(),
  telemetry: fakeTelemetry(),
})
await shard.load()
process.stdout.write(JSON.stringify({ ids: [...new Set(shard.state?.ids())], files }))
