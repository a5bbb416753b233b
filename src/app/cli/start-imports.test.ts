/** @module-tag ci */
import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'

const SOURCES = new URL('../../', import.meta.url).href
const PRINT_IMPORTS = `
  const urls = []
  require('node:module').registerHooks({ load: (url, context, next) => (urls.push(url), next(url, context)) })
  import(process.argv[1]).then(() => console.log(JSON.stringify(urls)))
`

// Every module that `start` imports costs each node start time and idle memory.
it('start imports neither the client, nor the durability checks, nor the backup, nor the registry', () => {
  const args = ['-e', PRINT_IMPORTS, `${SOURCES}app/cli/commands/start.ts`]
  const urls = JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' })) as string[]
  const files = urls.map((url) => url.replace(SOURCES, ''))
  expect(files).toContain('broker/server/index.ts')
  expect(
    files.filter((file) =>
      /^(client|operations\/(doctor|backup)|storage\/archive|broker\/registry)\//.test(file),
    ),
  ).toEqual([])
})
