/** The conformance suite on the S3 store whose settings `TEST_S3_STORE` holds. */
import { randomUUID } from 'node:crypto'

import { storeConformance } from '../../src/io/conformance/object-store.suite.ts'
import { nodeIo, type StoreSettings } from '../../src/io/index.ts'
import { openStore } from '../../src/io/node/store/open-store.ts'

const settings = JSON.parse(process.env['TEST_S3_STORE'] ?? '') as StoreSettings
const io = nodeIo()

storeConformance('S3', () => ({ io, other: io, root: '', run: (body) => body(), close() {} }), {
  empty: () => openStore({ ...settings, url: `${settings.url}/${randomUUID()}` }),
  missing: () => openStore({ ...settings, url: 's3://no-such-bucket' }),
  manyObjects: Number(process.env['TEST_S3_OBJECTS']),
})
