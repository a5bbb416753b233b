import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { nodeIo } from '#foundation/io'
import { resolveProviders } from './config-providers.ts'
import { JaasFile } from './sasl/index.ts'
import { readKeys } from './sasl/oauth/token-check.ts'
import { readTokenSource } from './sasl/oauth/token-source.ts'
import { StoreReader } from './tls/index.ts'

const io = nodeIo()
const folder = mkdtempSync(join(tmpdir(), 'named-file-'))
afterAll(() => rmSync(folder, { recursive: true }))
const large = join(folder, 'large')
writeFileSync(large, '')
truncateSync(large, 9 * 1024 * 1024)

function provide(path: string): void {
  const given = {
    'config.providers': 'file',
    'config.providers.file.class': 'org.apache.kafka.common.config.provider.FileConfigProvider',
    key: `\${file:${path}:key}`,
  }
  throw new Error(resolveProviders(new Map(Object.entries(given)), io).problems.get('key'))
}

test.each<[string, (path: string) => unknown]>([
  ['a trust store', (value) => new StoreReader(io.disk).trusted({ key: 'a.location', value }, '')],
  [
    'a key set',
    (path) => readKeys((key) => (key.endsWith('url') ? `file:${path}` : undefined), io),
  ],
  ['a token', (path) => readTokenSource(() => `file:${path}`, new Map(), io)()],
  ['a file of secrets', provide],
  [
    'a JAAS file',
    (path) =>
      new JaasFile(io.disk, new Map([['java.security.auth.login.config', path]])).entryOf('A'),
  ],
])('%s is not read if it is large, or no regular file', async (_what, read) => {
  await expect(async () => read(large)).rejects.toThrow('found 9437184 bytes, allowed are 8388608')
  await expect(async () => read(folder)).rejects.toThrow('not a regular file')
})
