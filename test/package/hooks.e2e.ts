/** The private hooks are safe on each Node that may use them, and so is a node on Bun and Deno. */
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'

import { flagsFor } from '../../src/foundation/io/node/process/idle-memory.ts'
import { byDepth } from '../harness/depth.ts'
import { alertForStranger, checkLongBatches, CODECS, startOn } from '../harness/hooked-node.ts'
import { installNode, installOtherRuntime, OTHER_RUNTIMES } from '../harness/nodes.ts'
import { runOk } from '../harness/processes.ts'
import { VERSIONS } from './installed.ts'
import { checkResets } from './resets.ts'

const RESETS = byDepth(200, 200, 10_000)
const RESETS_ON_OTHER_NODES = byDepth(100, 100, 1_000)
const NO_STRAY_BYTES = 'resets in mid-response send no byte to another connection or to a file'

for (const version of new Set([process.versions.node, ...VERSIONS])) {
  describe(`Node ${version}`, () => {
    const program = async (): Promise<string> =>
      version === process.versions.node
        ? process.execPath
        : join(await installNode(version), 'node')

    test('long and compressed batches pass, and a refused certificate gets an alert', async () => {
      const node = await startOn(await program())
      await checkLongBatches(node, 'long', CODECS)
      expect(await alertForStranger(node, 'TLSv1.2')).toBe('unknown ca')
      expect(await alertForStranger(node, 'TLSv1.3')).toBe('unknown ca')
      expect(await node.process.stop()).toMatchObject({ code: 0 })
    })

    test('V8 knows the flags of an idle node', async () => {
      const flags = [0, 1].map((utilization) =>
        flagsFor({
          quietMs: 6_000,
          utilization,
          heapUsedBytes: Infinity,
          heldBytes: Infinity,
          grownBytes: Infinity,
        }),
      )
      const script = `${JSON.stringify(flags)}.forEach((it) => v8.setFlagsFromString(it))`
      expect(await runOk(await program(), ['-e', script])).toMatchObject({ stdout: '', stderr: '' })
    })

    const resets = version === process.versions.node ? RESETS : RESETS_ON_OTHER_NODES
    test(NO_STRAY_BYTES, async () => checkResets(await program(), resets))
  })
}

for (const runtime of OTHER_RUNTIMES) {
  describe(`${runtime.name} ${runtime.version}`, { tags: 'long' }, () => {
    const program = async (): Promise<string> => join(await installOtherRuntime(runtime), 'node')

    test(NO_STRAY_BYTES, async () => checkResets(await program(), RESETS))
  })
}
