/** The Fastify recipe under the tools that restart a program when its files change. */
import { expect, test } from 'vitest'

import { NODES } from '../../harness/nodes.ts'
import { recipeCommand } from './page.ts'
import { nodeVersions, PATIENCE_MS, Shop } from './shop.ts'

const WATCHERS = [
  { name: 'node --watch', tools: [], inCi: NODES.newest },
  { name: 'tsx watch', tools: ['tsx'], inCi: undefined },
  { name: 'nodemon', tools: ['nodemon'], inCi: undefined },
] as const

const REPORT_EXIT = `
import { existsSync } from 'node:fs'
process.on('exit', () => console.log('clean stop:', existsSync('data/.kafka_cleanshutdown')))`

for (const { name, tools, inCi } of WATCHERS) {
  for (const { version, tags } of nodeVersions(inCi)) {
    test(`${name} restarts the server after a change, on Node ${version}`, { tags }, async () => {
      const shop = await Shop.create(version, ['fastify', ...tools], ['jobs.mjs', 'server.mjs'])
      shop.edit('server.mjs', (code) => code + REPORT_EXIT)
      const watcher = shop.start(recipeCommand(name))
      await watcher.waitForOutput(/listening at|Error/, PATIENCE_MS)
      expect(watcher.stderr).not.toContain('Error')
      await shop.expectMailToBeSent(watcher)

      shop.edit('jobs.mjs', (code) => code.replace('sent to', 'mailed to'))
      await watcher.waitForOutput(/listening at[^]*listening at/, PATIENCE_MS)
      // tsx gives the old process five seconds, which a busy machine may need.
      expect(watcher.stdout).toMatch(/clean stop: true|Force killing/)
      await shop.expectMailToBeSent(watcher, 'mailed to')
      expect(await shop.run(recipeCommand('--data ./data'))).toMatch(/^mails /m)
    })
  }
}
