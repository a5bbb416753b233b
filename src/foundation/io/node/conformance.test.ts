import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { clockConformance } from '../conformance/clock.suite.ts'
import { diskConformance } from '../conformance/disk.suite.ts'
import { entropyConformance } from '../conformance/entropy.suite.ts'
import type { Harness } from '../conformance/harness.fixture.ts'
import { networkConformance } from '../conformance/network.suite.ts'
import { storeConformance } from '../conformance/object-store.suite.ts'
import { telemetryConformance } from '../conformance/telemetry.suite.ts'
import { usageConformance } from '../conformance/usage.suite.ts'
import { nodeIo } from './index.ts'
import { openObjectStore } from './store/open-store.ts'

function make(): Harness {
  const root = mkdtempSync(join(tmpdir(), 'highwater-io-'))
  const telemetry = { write: () => {} }
  return {
    io: nodeIo({ telemetry }),
    other: nodeIo({ telemetry }),
    root,
    run: (body) => body(),
    close: () => rmSync(root, { recursive: true, force: true }),
  }
}

clockConformance('Node', make)
diskConformance('Node', make)
entropyConformance('Node', make)
networkConformance('Node', make)
telemetryConformance('Node', make)
usageConformance('Node', make)
storeConformance('A folder', make, {
  empty: ({ root }) => openObjectStore({ url: pathToFileURL(root).href }),
  missing: ({ root }) => openObjectStore({ url: pathToFileURL(join(root, 'missing')).href }),
})
