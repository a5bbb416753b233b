/** What the commands say of a backup that works, stops and goes on again. */
import assert from 'node:assert/strict'
import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

import { MAIN } from '../harness/command.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { freePorts, run, temporaryFolder } from '../harness/processes.ts'
import { type Suite } from '../harness/suite.ts'
import { eventually } from '../harness/eventually.ts'

const PATIENCE_MS = 90_000

export async function status(suite: Suite): Promise<void> {
  const folder = temporaryFolder('archive')
  const away = join(temporaryFolder('unmounted'), 'archive')
  const [httpPort, closedPort] = await freePorts(2)
  const settings = {
    'backup.url': pathToFileURL(folder).href,
    'backup.interval.ms': '200',
    'http.listener': `127.0.0.1:${httpPort}`,
  }
  const node = await HighwaterNode.create({ settings })
  const hw = (line: string, stdin = '') =>
    run(process.execPath, [MAIN, ...line.split(' '), '-b', node.bootstrap], { stdin })
  const says = (line: string, code: number, wanted: RegExp) =>
    eventually(
      line,
      async () => {
        const found = await hw(line)
        assert.match(found.stdout, wanted)
        assert.equal(found.code, code)
        return true
      },
      PATIENCE_MS,
    )
  await node.start()
  try {
    await suite.check('status: a backup that has every record is up to date', async () => {
      await hw('produce orders', 'a\nb\n')
      await says('backup status', 0, /broker 1\n[^]*same disk[^]* 0 records would be lost/)
    })
    await suite.check(
      'status: a backup whose folder is gone promises nothing, and shows the cause',
      async () => {
        renameSync(folder, away)
        await hw('produce orders', 'c\nd\ne\n')
        await says(
          'backup status',
          1,
          /Everything would be lost: .*whole[^]*backup-broken.*\n.*folder/,
        )
        await says('explain durability -t orders', 0, /all disks\n +lost: .*known to be whole/)
        await says('cluster exposure --format json', 0, /"verdict":"lost","records":null,/)
        await says('topic delete orders --dry-run', 0, /Do not count on a restore/)
      },
    )
    await suite.check('status: it is unknown if the archiver cannot be asked', async () => {
      await says(`backup status --json --http 127.0.0.1:${closedPort}`, 1, /"state":"unknown"/)
    })
    await suite.check('status: the backup catches up when the store is back', async () => {
      renameSync(away, folder)
      await says('backup status --json', 0, /"unarchivedRecords":0,/)
      await says('doctor', 0, /backup-same-disk/)
      await says('topic delete orders --dry-run', 0, /The backup can bring it back/)
    })
  } finally {
    await node.kill()
  }
}
