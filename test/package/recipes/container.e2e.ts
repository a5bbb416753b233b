/**
 * The recipe for a container. It is built and run as Highwater's own image is, without a container engine.
 *
 * @module-tag long
 */
import { cpSync, existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

import { buildProjectImage, replaceNode } from '../../deploy/image/build.ts'
import { installEngine, Project as Containers } from '../../deploy/image/engine.ts'
import { eventually } from '../../harness/eventually.ts'
import { installNode } from '../../harness/nodes.ts'
import { once } from '../../harness/once.ts'
import { temporaryFolder } from '../../harness/processes.ts'
import { pack, TARBALL } from '../project.ts'
import { recipeCommand } from './page.ts'
import { nodeVersions, PATIENCE_MS, Shop } from './shop.ts'
import { TOOLS } from './tools.ts'

const buildShopImage = once(async () => {
  await installEngine()
  const shop = await Shop.in(temporaryFolder('shop'), process.versions.node)
  for (const name of ['jobs.mjs', 'server.mjs', 'Dockerfile']) shop.save(name)
  shop.save('package.json', '{}')
  cpSync(await pack(), join(shop.folder, TARBALL))
  const flags = '--package-lock-only --prefer-offline --no-audit'
  await shop.run(`npm install ${flags} ./${TARBALL} ${TOOLS.fastify.join(' ')}`)
  return buildProjectImage(shop.folder)
})

for (const { version } of nodeVersions()) {
  test(`a container keeps its queue on the volume, and stops at SIGTERM, on Node ${version}`, async () => {
    const image = await buildShopImage()
    await replaceNode(image.root, join(await installNode(version), 'node'))
    const volumes = [{ type: 'volume', source: 'shop-data', target: '/data' }] as const
    await Containers.use(image, { shop: { volumes } }, async (containers) => {
      const curl = (host: string): string[] => {
        const command = recipeCommand('curl').replace('localhost', host)
        return ['bash', '-c', `${command} --fail --noproxy ${host}`]
      }
      for (let starts = 1; starts <= 2; starts++) {
        await containers.start('shop')
        const add = () => containers.fromOutside('shop', curl)
        await eventually('the server to add a job', add, PATIENCE_MS)
        await containers.waitForOutput('shop', /sent to ada/)
        expect(await containers.stop('shop')).toBe(0)
        expect(existsSync(join(containers.volume('shop-data'), '.kafka_cleanshutdown'))).toBe(true)
      }
    })
  })
}
