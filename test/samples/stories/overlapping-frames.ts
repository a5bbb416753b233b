/** A commit journal whose frames overlap. The power cut has torn the last but one, and left the last. */
import assert from 'node:assert/strict'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { present } from '#foundation/base'
import { ForwardingDisk, ForwardingFile } from '#foundation/io'
import type { DirectFile, Disk, DiskFile, OpenMode } from '#foundation/io'
import { readJournal } from '#storage/log'
import { filePositionOf, PAGE_BYTES } from '../../../src/storage/log/journal/format.ts'
import { TestClient } from '../../harness/client.ts'
import { leaveToJournal, pack, unpack } from '../files.ts'
import { withNode } from '../node.ts'
import type { SampleNode } from '../node.ts'
import type { Story } from '../release.ts'

const JOURNAL = 'highwater.journal'
const JOURNALED = { 'log.flush.journal.bytes': '1048576' }
const TOPICS = ['early', 'late']
const FRAME_MS = 100
const ROUNDS_MAX = 100

/** Frames overlap only if they are slow direct writes, which not every file system has. */
class SlowJournal extends ForwardingFile {
  override openDirect(): Promise<DirectFile> {
    const write = (bytes: Uint8Array, position: number): void => void this.write([bytes], position)
    const writeAsync = async (bytes: Uint8Array, position: number): Promise<void> => {
      write(bytes, position)
      await sleep(FRAME_MS)
    }
    return Promise.resolve({ write, writeAsync, close() {} })
  }
}

class DiskWithSlowJournal extends ForwardingDisk {
  override open(path: string, mode: OpenMode): DiskFile {
    const file = super.open(path, mode)
    return path.endsWith(JOURNAL) ? new SlowJournal(file) : file
  }
}

/** An earlier pair stays whole. */
function endsWithSecondOverlap(path: string): boolean {
  const frames = existsSync(path) ? readJournal(readFileSync(path)).frames : []
  const overlapping = frames.filter((it) => it.isNeeded && it.overlapsPrevious)
  return overlapping.length >= 2 && overlapping.at(-1) === frames.at(-1)
}

async function writeInPairs({ brokers, client }: SampleNode, journal: string): Promise<void> {
  for (const topic of TOPICS) await client.createTopic(topic)
  // A connection's requests are answered in turn.
  const second = new TestClient(brokers)
  try {
    for (let round = 0; !endsWithSecondOverlap(journal); round++) {
      assert(round < ROUNDS_MAX, 'Frames of the journal overlap')
      await Promise.all([
        client.mustWrite('early', `${round}`),
        sleep(FRAME_MS / 3).then(() => second.mustWrite('late', `${round}`)),
      ])
    }
  } finally {
    await second.close()
  }
}

function tearLastButOne(path: string): void {
  const file = readFileSync(path)
  const { header, frames } = readJournal(file)
  const { logicalPosition } = present(frames.at(-2), 'The last frame overlaps another')
  const position = filePositionOf(logicalPosition, present(header, 'It is a journal').ringBytes)
  writeFileSync(path, file.fill(0, position, position + PAGE_BYTES))
}

export const overlappingFrames: Story = {
  since: 9,
  async write(scene) {
    const data = join(scene.folder, 'data')
    const work = async (node: SampleNode) => {
      await writeInPairs(node, join(data, JOURNAL))
      return pack(data)
    }
    const wrapDisk = (disk: Disk): Disk => new DiskWithSlowJournal(disk)
    const files = await withNode(scene, JOURNALED, work, { wrapDisk })
    rmSync(data, { recursive: true })
    unpack(files, data)
    for (const topic of TOPICS) leaveToJournal(data, `${topic}-0`)
    tearLastButOne(join(data, JOURNAL))
  },
  ask: (scene) =>
    withNode(scene, JOURNALED, async ({ client, events }) => {
      for (const topic of TOPICS) await client.mustWrite(topic, 'new')
      return {
        early: (await client.read('early')).join(' '),
        late: (await client.read('late')).join(' '),
        complaints: events.filter((it) => /^log\.journal\.(torn|damaged|gap|foreign)$/.test(it)),
      }
    }),
}
