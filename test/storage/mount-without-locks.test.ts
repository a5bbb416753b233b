/** Two programs write one embedded log, one of them through bindfs, which passes no file lock on. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { openLog } from '#libraries/embedded-log'
import { installFromDebian, required } from '../harness/install.ts'
import { onEnd, runOk, temporaryFolder } from '../harness/processes.ts'

const UNMOUNT = 'umount'

/** The second opens when the first has made 50 commits. Each prints what it was told. */
const PROGRAM = `
  import { existsSync, writeFileSync } from 'node:fs'
  import { setTimeout as sleep } from 'node:timers/promises'
  import { openLog } from '${new URL('../../src/libraries/embedded-log/index.ts', import.meta.url).href}'
  const [name, path, signal] = process.argv.slice(2)
  while (name === 'second' && !existsSync(signal) && process.uptime() < 60) await sleep(5)
  const log = await openLog(path, { onEvent() {} })
  const commits = []
  try {
    while (commits.length < (name === 'first' ? 20_000 : 50)) {
      const value = name + commits.length
      if (commits.push([await log.commit(value), value]) === 50) writeFileSync(signal, '')
    }
    await log.close()
  } catch {}
  console.log(JSON.stringify({ commits, failure: log.failure?.message ?? null }))`

interface Report {
  readonly commits: Array<[offset: number, value: string]>
  readonly failure: string | null
}

test.for([
  ['disk', 'mount'],
  ['mount', 'disk'],
])(
  'a writer on the %s gives way to one on the %s, and no commit is lost',
  { tags: 'long' },
  async (folders) => {
    await required(installFromDebian('bindfs', ['bindfs']))
    const root = temporaryFolder('bindfs')
    for (const name of folders) mkdirSync(`${root}/${name}`)
    writeFileSync(`${root}/program.mjs`, PROGRAM)
    await runOk('bindfs', [`${root}/disk`, `${root}/mount`])
    const unmount = (): void => void spawnSync(UNMOUNT, ['-l', `${root}/mount`])
    onTestFinished(onEnd(unmount))
    onTestFinished(unmount)
    for (let round = 0; round < 5; round++) {
      const reports = await Promise.all(
        ['first', 'second'].map(async (name, index) => {
          const paths = [`${root}/${folders[index]}/${round}`, `${root}/signal-${round}`]
          const { stdout } = await runOk(process.execPath, [`${root}/program.mjs`, name, ...paths])
          return JSON.parse(stdout) as Report
        }),
      )
      await using log = await openLog(`${root}/disk/${round}`)
      const stored: string[] = []
      for await (const { value } of log.iterate()) stored.push(String(value))
      const commits = reports.flatMap((report) => report.commits)
      expect(commits.filter(([offset, value]) => stored[offset] !== value)).toEqual([])
      expect(reports.map(({ failure }) => failure)).toEqual([
        expect.stringContaining('highwater.holder'),
        null,
      ])
    }
  },
)
