/** Checks that a file tracer has copied all that a node can need. */
import { readdirSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'

import { THREAD_ENTRIES } from '../../../src/foundation/base/package-files.ts'
import { LAZY_PACKAGES } from '../../../src/foundation/base/packages.ts'
import type { Shop } from './shop.ts'

/** The AWS SDK is not installed, and of the lock's package only the addon is loaded. */
const PACKAGES = LAZY_PACKAGES.filter((it) => !/^@aws-sdk|^fs-native/.test(it))

/** It loads each package and each thread's entry, and then uses the console and the registry of a node. */
const probeOf = (dist: string): string => `
import { createRequire } from 'node:module'
const require = createRequire('${dist}/')
for (const name of ${JSON.stringify(PACKAGES)}) require(name)
const build = 'prebuilds/linux-' + process.arch + '/fs-native-extensions.node'
require(require.resolve('fs-native-extensions/package').replace('package.json', build))
for (const name of ${JSON.stringify(Object.keys(THREAD_ENTRIES))}) {
  await import('${dist}/' + name + '.js').catch((error) => {
    if (!error.message.includes('this is no worker thread')) throw error
  })
}

const { startNode } = await import('${dist}/' + process.argv[2])
const node = await startNode({ data: 'probed', settings: { 'schema.registry.listener': '127.0.0.1:0' } })
const post = (url, body) => fetch(url, {
  method: 'POST',
  headers: { ...(url.startsWith(node.httpUrl + '/') && { origin: node.httpUrl }), 'content-type': 'application/json' },
  body: JSON.stringify(body),
})
console.log('page', (await (await fetch(node.httpUrl)).text()).includes('<title>'))
console.log('console', (await post(node.httpUrl + '/console/ask/doctor', {})).status)
// On a busy machine, the start of the registry's thread may use up the time of a request.
const register = () => post(node.schemaRegistryUrl + '/subjects/a/versions', { schema: '"int"' })
let response = await register()
for (let tries = 0; tries < 10 && !response.ok; tries++) response = await register()
console.log('registry', await response.text())
await node.close()`

/**
 * @param root the folder of the copy's `node_modules`, inside the folder of `deployed`
 * @param entry the file of `highwater/node` that the traced program loads
 */
export async function expectCompleteCopy(deployed: Shop, root: string, entry = 'node.js') {
  const dist = realpathSync(join(deployed.folder, root, 'node_modules/highwater/dist'))
  expect(readdirSync(dist), 'a copy of only what is needed').not.toContain('testing.js')
  deployed.save('probe.mjs', probeOf(dist))
  expect(await deployed.run(`node probe.mjs ${entry}`)).toMatch(
    /^page true\nconsole 200\nregistry {.*"id":1\b/,
  )
}
