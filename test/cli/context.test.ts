import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { highwater } from '../harness/cli.ts'
import { temporaryFolder } from '../harness/processes.ts'

it.for(['text', 'json'])(
  'context list names a current context that does not exist, as %s',
  async (format) => {
    const home = temporaryFolder('contexts')
    const path = join(home, 'highwater', 'config.json')
    mkdirSync(join(home, 'highwater'))
    const listWith = (current: string | null) => {
      writeFileSync(
        path,
        JSON.stringify({ current, contexts: { prod: { bootstrap: '127.0.0.1:1' } } }),
      )
      return highwater(['context', 'list', '--format', format], { env: { XDG_CONFIG_HOME: home } })
    }
    expect(await listWith('prd')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('prod'),
      stderr: expect.stringContaining(`${path} makes 'prd' the current context, but there is none`),
    })
    for (const current of ['prod', null]) expect((await listWith(current)).stderr).toBe('')
  },
)
