/**
 * The recipe for Next.js.
 *
 * @module-tag long
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'

import { NODES } from '../../harness/nodes.ts'
import { once } from '../../harness/once.ts'
import { recipeCommand, recipeFile } from './page.ts'
import { nodeVersions, PATIENCE_MS, Shop } from './shop.ts'
import { expectCompleteCopy } from './traced-copy.ts'

const FILES = ['jobs.mjs', 'get-jobs.js', 'instrumentation.js', 'app/mails/route.js']
const STANDALONE = '.next/standalone'
const LOOPBACK = { HOSTNAME: '127.0.0.1' }

/** The added key keeps Next.js from looking for updates. */
const CONFIG = recipeFile('next.config.mjs').replace(
  '{',
  '{ experimental: { agentUpgrade: false },',
)

/** Unlike the recipe, this route starts a node each time that its module is loaded. */
const reloadedRoute = (edition: number): string => `
import { startNode } from 'highwater/node'
const node = await startNode({ data: './data', shared: true })
export const GET = () => new Response('edition ${edition} at ' + node.httpUrl)`

let project: Shop

beforeAll(async () => {
  project = await Shop.create(NODES.oldest, ['next'], FILES)
})

const deployStandalone = once(async () => {
  project.save('next.config.mjs', CONFIG)
  rmSync(join(project.folder, 'app/reloaded'), { recursive: true, force: true })
  expect(await project.run(recipeCommand('next build'))).not.toContain('the console is at')
  return project.deploy(STANDALONE)
})

for (const { version } of nodeVersions()) {
  test(`the standalone server of Next.js runs by itself, on Node ${version}`, async () => {
    const deployed = await Shop.in(await deployStandalone(), version)
    const server = deployed.start(recipeCommand(STANDALONE), LOOPBACK)
    await server.waitForOutput(/the console is at/, PATIENCE_MS)
    await deployed.expectMailToBeSent(server)
    await deployed.expectCleanStop(server)
    await expectCompleteCopy(deployed, STANDALONE)
  })

  test(`next dev keeps its node through hot reloads, on Node ${version}`, async () => {
    const shop = await Shop.in(project.folder, version)
    shop.save('next.config.mjs', CONFIG)
    shop.save('app/reloaded/route.js', reloadedRoute(0))
    const server = shop.start(`${recipeCommand('next dev')} --hostname 127.0.0.1`)
    await shop.expectMailToBeSent(server)
    const httpUrl = /the console is at (\S+)/.exec(server.stdout)?.[1]
    const get = async () => (await fetch(`http://127.0.0.1:${shop.port}/reloaded`)).text()
    for (const edition of [1, 2]) {
      shop.save('app/reloaded/route.js', reloadedRoute(edition))
      await expect.poll(get, { timeout: PATIENCE_MS }).toBe(`edition ${edition} at ${httpUrl}`)
    }
    await shop.expectMailToBeSent(server)
  })
}

test('the standalone server refuses to keep its data inside the build', async () => {
  const deployed = await Shop.in(await deployStandalone(), NODES.newest)
  const server = deployed.start(`node ${STANDALONE}/server.js`, LOOPBACK)
  await server.waitForOutput(/Set DATA_DIR to an absolute path/, PATIENCE_MS)
})

test('Next.js can bundle Highwater, and a node then says how to leave it out', async () => {
  await deployStandalone()
  project.save('next.config.mjs', CONFIG.replace(/serverExternalPackages.*/, ''))
  await project.run(recipeCommand('next build'))
  const deployed = await Shop.in(project.deploy(STANDALONE), NODES.newest)
  const server = deployed.start(recipeCommand(STANDALONE), LOOPBACK)
  await server.waitForOutput(/Cannot start a node: .*serverExternalPackages/, PATIENCE_MS)
})
