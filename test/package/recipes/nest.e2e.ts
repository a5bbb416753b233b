/**
 * The recipe for NestJS.
 *
 * @module-tag long
 */
import { join } from 'node:path'
import { test } from 'vitest'

import { NODES } from '../../harness/nodes.ts'
import { once } from '../../harness/once.ts'
import { projectRoot } from '../../harness/processes.ts'
import { nodeVersions, Shop } from './shop.ts'

const compilerOptions = {
  strict: true,
  module: 'nodenext',
  target: 'es2023',
  experimentalDecorators: true,
  emitDecoratorMetadata: true,
  skipLibCheck: true,
  types: ['node'],
  typeRoots: [join(projectRoot, 'node_modules/@types')],
}

const compile = once(async () => {
  const shop = await Shop.create(NODES.newest, ['nest'], ['mails.service.ts', 'main.ts'])
  shop.save('package.json', '{ "type": "module" }')
  shop.save('tsconfig.json', JSON.stringify({ compilerOptions, files: ['main.ts'] }))
  await shop.run(join(projectRoot, 'node_modules/.bin/tsc'))
  return shop.folder
})

for (const { version } of nodeVersions()) {
  test(`NestJS runs jobs, and stops the node at SIGTERM, on Node ${version}`, async () => {
    const shop = await Shop.in(await compile(), version)
    const server = shop.start('node main.js')
    await shop.expectMailToBeSent(server)
    await shop.expectCleanStop(server)
  })
}
