/** What the commands say of a backup that works, stops and goes on again. */
import assert from 'node:assert/strict'
import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { beforeAll, describe, test } from 'vitest'

import { FolderArchive } from '../harness/archive.ts'
import { highwater } from '../harness/cli.ts'
import { eventually } from '../harness/eventually.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { freePorts, temporaryFolder } from '../harness/processes.ts'

const PATIENCE_MS = 180_000

let folder: string
let node: HighwaterNode

beforeAll(async () => {
  folder = temporaryFolder('archive')
  const [httpPort] = await freePorts(1)
  const settings = {
    'backup.url': pathToFileURL(folder).href,
    'backup.interval.ms': '200',
    'http.listener': `127.0.0.1:${httpPort}`,
  }
  node = await HighwaterNode.create({ settings })
  await node.start()
  await hw('produce orders', 'a\nb\n')
  await new FolderArchive(folder).awaitEnd('orders', 2)
})

const hw = (line: string, stdin = '') =>
  highwater([...line.split(' '), '-b', node.bootstrap], { stdin })

/** Repeats the command until it prints what is wanted, and ends with this exit code. */
async function says(line: string, code: number, wanted: RegExp): Promise<void> {
  const ask = async (): Promise<true> => {
    const found = await hw(line)
    assert.match(found.stdout, wanted)
    assert.equal(found.code, code)
    return true
  }
  await eventually(line, ask, PATIENCE_MS)
}

test('status: a backup that has every record is up to date', async () => {
  await says('backup status', 0, /broker 1\n[^]*same disk[^]* 0 records would be lost/)
})

test('status: it is unknown if the archiver cannot be asked', async () => {
  const [closedPort] = await freePorts(1)
  await says(`backup status --json --http 127.0.0.1:${closedPort}`, 1, /"state":"unknown"/)
})

describe('after the loss of the folder', () => {
  let away: string

  beforeAll(async () => {
    away = join(temporaryFolder('unmounted'), 'archive')
    renameSync(folder, away)
    await hw('produce orders', 'c\nd\ne\n')
    await says('backup status', 1, /backup-broken/)
  })

  test('status: a backup whose folder is gone promises nothing, and shows the cause', async () => {
    await says('backup status', 1, /Everything would be lost: .*whole[^]*backup-broken.*\n.*folder/)
    await says('explain durability -t orders', 0, /all disks\n +lost: .*known to be whole/)
    await says('cluster exposure --format json', 0, /"verdict":"lost","records":null,/)
    await says('topic delete orders --dry-run', 0, /Do not count on a restore/)
  })

  test('status: the backup catches up when the store is back', async () => {
    renameSync(away, folder)
    await says('backup status --json', 0, /"unarchivedRecords":0,/)
    await says('doctor', 0, /backup-same-disk/)
    await says('topic delete orders --dry-run', 0, /The backup can bring it back/)
  })
})
