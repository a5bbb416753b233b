/** The Fastify recipe in several processes: under pm2, and under `node:cluster`. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

import { recipeCommand } from './page.ts'
import { nodeVersions, PATIENCE_MS, Shop } from './shop.ts'

const FILES = ['jobs.mjs', 'server.mjs', 'ecosystem.config.cjs']

for (const { version, tags } of nodeVersions()) {
  test(`pm2 reload fails no request and loses no job, on Node ${version}`, { tags }, async () => {
    const shop = await Shop.create(version, ['fastify', 'pm2'], FILES)
    onTestFinished(async () => {
      await shop.run('pm2 kill')
    })
    const pids = async (): Promise<string[]> => (await shop.run('pm2 pid shop')).trim().split('\n')
    await shop.run(recipeCommand('pm2 start'))
    const before = await pids()

    const confirmed: string[] = []
    const add = async (): Promise<void> => {
      const { to, curl } = shop.nextMail()
      await shop.run(curl)
      confirmed.push(to)
    }
    const reload = shop.start(recipeCommand('pm2 reload'))
    while (reload.running) await add()
    expect(await reload.ended, reload.lastWords()).toMatchObject({ code: 0 })
    await add()

    expect(new Set([...before, ...(await pids())]).size, 'two old and two new processes').toBe(4)
    const unsent = (): string[] => {
      const output = logsOf(shop, 'out')
      return confirmed.filter((to) => !output.includes(`sent to ${to}`))
    }
    await expect.poll(unsent, { timeout: PATIENCE_MS }).toEqual([])
    expect(await shop.run(recipeCommand('--data /var/lib/shop'))).toMatch(/^mails /m)
    await shop.run('pm2 kill')
    const expected = /^.*(\[UNAVAILABLE\] QueueWarning|--trace-warnings).*\n/gm
    expect(logsOf(shop, 'error').replaceAll(expected, '')).toBe('')
    expect(shop.hasStoppedCleanly).toBe(true)
  })
}

function logsOf({ folder }: Shop, stream: 'out' | 'error'): string {
  const files = globSync(join(folder, `.pm2/logs/shop-${stream}*.log`))
  return files.map((file) => readFileSync(file, 'utf8')).join('')
}

/** The first worker runs the node. When both listen, a line on stdin has it killed. */
const PRIMARY = `
import cluster from 'node:cluster'
import { once } from 'node:events'
cluster.setupPrimary({ exec: 'server.mjs' })
const first = cluster.fork()
await once(first, 'listening')
await once(cluster.fork(), 'listening')
console.log('both listen')
await once(process.stdin, 'data')
first.process.kill('SIGKILL')
await once(first, 'exit')
console.log('killed')`

for (const { version, tags } of nodeVersions()) {
  test(`a worker of node:cluster takes the node over, on Node ${version}`, { tags }, async () => {
    const shop = await Shop.create(version, ['fastify'], FILES)
    shop.save('primary.mjs', PRIMARY)
    const primary = shop.start('node primary.mjs')
    await primary.waitForOutput(/both listen/, PATIENCE_MS)
    // The workers take turns with the connections.
    await shop.expectMailToBeSent(primary)
    await shop.expectMailToBeSent(primary)
    primary.write('\n')
    await primary.waitForOutput(/killed/, PATIENCE_MS)
    await shop.expectMailToBeSent(primary)
  })
}
