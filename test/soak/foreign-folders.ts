/**
 * Folders that a node did not write, as people bring them: backups, what another cluster left, half of a copy. After starts and topics of the same names all their
 * bytes must still be there; the folder itself may have been renamed.
 *
 *     node test/soak/foreign-folders.ts [--folders 1000] [--starts 10]
 */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'

import { uuidFromBytes } from '#foundation/base'
import { buildBatch, stampBatch } from '#kafka/records'
import { checkError } from '#client'
import { createTopics } from '#client/admin'
import { connectTo, produce } from '../harness/client.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { countOf, numberFlag } from './flags.ts'

type Files = Readonly<Record<string, string | Buffer>>

/** Whoever takes these records for his own drops them soon: they are from 1970, and there are two segments. */
function segment(name: string, first: number): Buffer {
  const batches = [0, 1, 2].map((index) => {
    const value = Buffer.from(`${name} ${first + index}`)
    const batch = buildBatch([{ key: null, value, timestampMs: 1000 + first + index }])
    stampBatch(batch, 0, first + index, 4)
    return batch
  })
  return Buffer.concat(batches)
}

function metadata(name: string): string {
  const id = uuidFromBytes(createHash('md5').update(name).digest())
  return `version: 0\ntopic_id: ${id}`
}

/** What may lie in a folder that has the name of a partition. */
const STATES: Readonly<Record<string, (name: string) => Files>> = {
  'without an id': (name) => log(name),
  'with the id of another topic': (name) => ({
    ...log(name),
    'partition.metadata': metadata(name),
  }),
  'of another cluster': (name) => ({
    ...log(name),
    'partition.metadata': metadata(name),
    'leader-epoch-checkpoint': '0\n1\n4 0\n',
    '00000000000000000006.snapshot': 'of producers there',
  }),
  'half copied, without an id': (name) => ({
    '00000000000000000000.log': segment(name, 0).subarray(0, 100),
    '00000000000000000003.index': '',
    '00000000000000000003.timeindex': 'half',
    'partition.metadata': 'version: 0\ntopic_',
  }),
  'half copied, with an id': (name) => ({
    '00000000000000000003.log': segment(name, 3).subarray(0, 150),
    '00000000000000000009.log': segment(name, 9),
    '00000000000000000000.index': 'no log',
    'partition.metadata': metadata(name),
  }),
  empty: () => ({}),
  'with foreign files in it': (name) => ({
    ...log(name),
    'notes.txt': name,
    'restore.sh.tmp': name,
    'orders.sql.deleted': name,
    'inner/00000000000000000000.log': segment(name, 0),
  }),
  'with foreign files alone': (name) => ({ PG_VERSION: name, 'base/1/2619': name }),
}

function log(name: string): Files {
  return {
    '00000000000000000000.log': segment(name, 0),
    '00000000000000000003.log': segment(name, 3),
  }
}

/** Every file of a folder by its place in it. */
function hashesOf(path: string): string {
  const entries = readdirSync(path, { recursive: true, withFileTypes: true })
  const files = entries.filter((entry) => entry.isFile()).map((f) => join(f.parentPath, f.name))
  const hash = createHash('sha256')
  for (const file of files.sort()) {
    hash.update(`${file.slice(path.length)}\0`)
    hash.update(createHash('sha256').update(readFileSync(file)).digest())
  }
  return hash.digest('hex')
}

export class ForeignFolders {
  readonly #logDir: string
  /** By the name that the folder had: its hash. */
  readonly #hashes = new Map<string, string>()
  /** Topics to be made, one for each folder. */
  readonly topics: readonly string[]

  /** Writes `count` folders in every state in turn; the names of some are as long as can be. */
  constructor(logDir: string, count: number) {
    this.#logDir = logDir
    const states = Object.entries(STATES)
    const names = Array.from({ length: count }, (_, index) => {
      const [state, filesOf] = states[index % states.length]!
      const plain = `${state.replaceAll(/\W+/g, '-')}.${index}`
      const name = index % 5 === 0 ? plain.padEnd(249, 'x') : plain
      this.#write(`${name}-0`, filesOf(name))
      return name
    })
    this.topics = names
    for (const name of [
      'with a space-0',
      'old-0.backup-delete',
      `moved-0.${'0'.repeat(32)}-stray`,
    ]) {
      this.#write(name, log(name))
    }
  }

  #write(name: string, files: Files): void {
    const path = join(this.#logDir, name)
    mkdirSync(path)
    for (const [file, content] of Object.entries(files)) {
      mkdirSync(join(path, file, '..'), { recursive: true })
      writeFileSync(join(path, file), content)
    }
    // An empty folder goes when a partition needs its name.
    if (Object.keys(files).length > 0) this.#hashes.set(name, hashesOf(path))
  }

  /** Names of the folders that are not there any more as they were. */
  missing(): string[] {
    const entries = readdirSync(this.#logDir, { withFileTypes: true })
    const folders = entries.filter((entry) => entry.isDirectory())
    const found = new Set(folders.map(({ name }) => hashesOf(join(this.#logDir, name))))
    return [...this.#hashes].filter(([, hash]) => !found.has(hash)).map(([name]) => name)
  }
}

/** A node that looks after its logs all the time, and keeps nothing for long. */
const EAGER = {
  'log.retention.ms': '1',
  'log.retention.check.interval.ms': '50',
  'log.segment.delete.delay.ms': '0',
  'log.scrub.interval.ms': '100',
}

/** Starts a node on the folders again and again, with new topics of their names each time. Returns what is missing in the end. */
export async function bringFolders(count: number, starts: number): Promise<string[]> {
  const logDir = join(temporaryFolder('foreign'), 'data')
  const node = await HighwaterNode.create({ logDir, settings: EAGER })
  await node.start()
  await node.stop()
  const folders = new ForeignFolders(logDir, count)
  const share = Math.ceil(count / Math.max(1, starts - 2))
  for (let start = 0; start < starts; start++) {
    await node.start()
    // The first start finds no topic, the last one all.
    const from = (start - 1) * share
    if (start > 0) await makeTopics(node, folders.topics.slice(from, from + share))
    await sleep(200)
    // Every other one crashes.
    if (start % 2 === 0) await node.stop()
    else await node.kill()
  }
  return folders.missing()
}

/** Writes into every other topic: the logs of the others are first looked at by a later start. */
async function makeTopics(node: HighwaterNode, names: readonly string[]): Promise<void> {
  if (names.length === 0) return
  const client = await connectTo(node.bootstrap)
  const topics = await createTopics(
    client,
    names.map((name) => ({ name })),
  )
  for (const { name, errorCode, errorMessage } of topics) {
    checkError(errorCode, `create ${name}`, errorMessage)
  }
  for (const topic of topics.filter((_, index) => index % 2 === 0)) {
    checkError(await produce(client, topic, 'new'), `produce to ${topic.name}`)
  }
  client.close()
}

if (import.meta.main) {
  const { values } = parseArgs({ options: { folders: numberFlag(1000), starts: numberFlag(10) } })
  const [count, starts] = [countOf(values, 'folders'), countOf(values, 'starts')]
  const missing = await bringFolders(count, starts)
  const some = missing.slice(0, 20).join(', ')
  assert.equal(missing.length, 0, `${missing.length} are gone or changed: ${some}`)
  console.log(`${count} folders keep their bytes over ${starts} starts`)
}
