/**
 * The recipe for three machines, here three folders with their own ports.
 *
 * @module-tag long
 */
import { rmSync } from 'node:fs'
import { expect, test } from 'vitest'

import { freePortRange } from '../../harness/processes.ts'
import { recipeCommand } from './page.ts'
import { nodeVersions, PATIENCE_MS, Shop } from './shop.ts'

for (const { version } of nodeVersions()) {
  test(`a service grows to three machines, and outlives the first, on Node ${version}`, async () => {
    const newShop = () => Shop.create(version, ['fastify'], ['jobs.mjs', 'server.mjs'])
    const [first, second, third] = [await newShop(), await newShop(), await newShop()]
    // The workers start at SIGUSR2, so the first job has to wait in the log until then.
    for (const shop of [first, second, third]) {
      shop.edit('jobs.mjs', (code) =>
        code.replace(/mails\.work\(.*/, "process.once('SIGUSR2', () => $&)"),
      )
    }
    const alone = first.start('node server.mjs')
    await alone.waitForOutput(/listening at/, PATIENCE_MS)
    const early = first.nextMail()
    await first.run(early.curl)
    await first.expectCleanStop(alone)

    const firstPort = await freePortRange(6)
    const onLoopback = (words: string): string =>
      recipeCommand(words).replaceAll(
        /host-(\d)(:9092)?/g,
        (_, id: string) => `127.0.0.1:${firstPort + 2 * (Number(id) - 1)}`,
      )
    const [one, two, three] = [
      first.start(onLoopback('NODE_ID=1')),
      second.start(onLoopback('NODE_ID=2')),
      third.start(onLoopback('NODE_ID=3')),
    ]
    for (const server of [one, two, three]) await server.waitForOutput(/listening at/, PATIENCE_MS)
    expect(await first.run(onLoopback('cluster grow'))).toContain('survives the loss of any one')

    one.kill('SIGKILL')
    await one.ended
    rmSync(first.data, { recursive: true })
    process.kill(two.pid, 'SIGUSR2')
    await two.waitForOutput(new RegExp(`sent to ${early.to}`), PATIENCE_MS)
    await second.expectMailToBeSent(two)
    for (const server of [two, three]) server.kill('SIGKILL')
  })
}
