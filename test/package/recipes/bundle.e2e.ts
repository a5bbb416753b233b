/** The recipe for a bundle, and what `@vercel/nft` finds of the package. */
import { expect, test } from 'vitest'

import { NODES } from '../../harness/nodes.ts'
import { once } from '../../harness/once.ts'
import { recipeCommand } from './page.ts'
import { nodeVersions, Shop } from './shop.ts'
import { expectCompleteCopy } from './traced-copy.ts'

const deployBundle = once(async () => {
  const tools = ['fastify', 'esbuild', 'nft'] as const
  const shop = await Shop.create(NODES.oldest, tools, ['jobs.mjs', 'server.mjs'])
  await shop.run(recipeCommand('esbuild server.mjs'))
  await shop.run(recipeCommand('nft build'))
  return shop.deploy('dist')
})

for (const { version, tags } of nodeVersions()) {
  test(`a traced bundle runs by itself, on Node ${version}`, { tags }, async () => {
    const deployed = await Shop.in(await deployBundle(), version)
    const server = deployed.start('node dist/bundle.mjs')
    await deployed.expectMailToBeSent(server)
    await deployed.expectCleanStop(server)
    await expectCompleteCopy(deployed, 'dist')
  })
}

/** Deploys what nft finds for a CommonJS program. */
async function traced(program: string): Promise<Shop> {
  const shop = await Shop.create(NODES.newest, ['nft'], [])
  shop.save('main.cjs', program)
  await shop.run('nft build main.cjs')
  return Shop.in(shop.deploy('dist'), NODES.newest)
}

test('nft finds all files of a node behind require', { tags: 'long' }, async () => {
  await expectCompleteCopy(await traced("require('highwater/node')"), 'dist', 'node.cjs')
})

test('nft finds the native codecs of the embedded log', { tags: 'long' }, async () => {
  const deployed = await traced(`
    for (const compression of ['snappy', 'lz4']) {
      require('highwater/log').openLog(compression, { compression }).then(async (log) => {
        await log.commit('x'.repeat(1000))
        for await (const { value } of log.iterate()) console.log(value.length)
        await log.close()
      })
    }`)
  expect(await deployed.run('node dist/main.cjs')).toBe('1000\n1000\n')
})
