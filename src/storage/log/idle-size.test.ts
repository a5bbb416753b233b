import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

const url = (path: string): string => JSON.stringify(new URL(path, import.meta.url).href)

/**
 * Prints the live bytes that each further log adds, on the heap and in buffers. The first round
 * pays for the code and for all that a log dir has only once.
 */
const PROGRAM = `
  import { applyRetention } from ${url('maintenance.ts')}
  import { LOG_CONFIG_DEFAULTS } from ${url('config.ts')}
  import * as support from ${url('logs.fixture.ts')}
  const COUNT = 256
  const alive = setInterval(() => {}, 1000)
  const config = { ...LOG_CONFIG_DEFAULTS, flushBeforeAck: true, flushMs: 1 }
  const clock = new support.MovableClock()
  const dir = support.temporaryDirectory()
  const options = { config, clock, openFilesMax: 16, journalBytes: 1024 * 1024 }
  const { manager } = await support.openManager(dir, options)

  async function liveBytes() {
    // V8 frees the buffers that one collection has found only in the background.
    for (let i = 0; i < 3; i++) await gc({ type: 'major', execution: 'async' })
    const { heapUsed, arrayBuffers } = process.memoryUsage()
    return heapUsed + arrayBuffers
  }

  function areAllFullyFlushed() {
    const path = dir + '/recovery-point-offset-checkpoint'
    const text = support.realDisk.exists(path) ? support.realDisk.readFile(path).toString() : ''
    return text.match(/ 1$/gm)?.length === [...manager.list()].length
  }

  async function round(topic) {
    const topicId = support.freshUuid()
    const before = await liveBytes()
    const logs = []
    for (let partition = 0; partition < COUNT; partition++) {
      logs.push(await manager.openOrCreate(topic, partition, topicId, config))
      logs[partition].assignEpoch(0)
      await applyRetention(logs[partition], 0)
    }
    const empty = await liveBytes()
    await Promise.all(logs.map(async (log) => {
      log.append(support.numbered(7, 0), support.EPOCH)
      await log.flush()
      await support.readAll(log)
    }))
    while (!areAllFullyFlushed()) await clock.advance(1000)
    return { empty: (empty - before) / COUNT, rested: ((await liveBytes()) - before) / COUNT }
  }

  await round('first')
  console.log(JSON.stringify(await round('second')))
  await manager.close()
  support.realDisk.removeTree(dir)
  clearInterval(alive)
`

test(
  'an open log uses little memory while it is empty, and when it is idle after a record',
  { tags: 'long' },
  () => {
    // Compiled code would count as memory, and V8 makes and drops it at varying times.
    const flags = [
      '--expose-gc',
      '--max-optimized-bytecode-size=0',
      '--no-maglev',
      '--no-sparkplug',
    ]
    const args = [...flags, '--no-flush-bytecode', '--input-type=module', '--eval', PROGRAM]
    const output = execFileSync(process.execPath, args, { timeout: 600_000 }).toString()
    const { empty, rested } = JSON.parse(output)
    expect(empty).toBeLessThan(2100)
    expect(rested).toBeLessThan(4300)
  },
)
