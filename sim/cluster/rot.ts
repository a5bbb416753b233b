/** Bit rot in the flushed batches of a stopped node. It never hits the last good copy. */
import type { Prng } from '#foundation/base'
import type { Disk } from '#foundation/io'
import type { Machine } from '#foundation/simulated'
import { LOG_DIR } from './profile.ts'
import { batchesIn } from './replicas.ts'
import type { StoredBatch } from './replicas.ts'

const CHECKPOINT = `${LOG_DIR}/recovery-point-offset-checkpoint`

interface Placed extends StoredBatch {
  readonly partition: string
  readonly path: string
}

/** Flips bits on `machine`, in batches that one of `others` has on its disk. */
export function rot(machine: Machine, others: readonly Machine[], prng: Prng): void {
  if (!machine.isOn) return
  const disk = machine.process('rot').io.disk
  const safe = new Set(others.flatMap((other) => (other.isOn ? durableBatches(other) : [])))
  const batches = flushedBatches(disk).filter((batch) => safe.has(keyOf(batch)))
  if (batches.length === 0) return
  for (let flips = prng.int(1, 5); flips > 0; flips--) {
    const { path, position, bytes } = prng.pick(batches)
    machine.volume.flipBit(path, position + prng.int(0, bytes.length - 1), prng.int(0, 7))
  }
}

function keyOf({ partition, bytes }: Placed): string {
  return `${partition} ${bytes.toString('latin1')}`
}

/** The batches below the recovery point. Recovery treats damage above it as a torn tail. */
function flushedBatches(disk: Disk): Placed[] {
  if (!disk.exists(CHECKPOINT)) return []
  const lines = disk.readFile(CHECKPOINT).toString().split('\n').slice(2)
  return lines.flatMap((line) => {
    const [topic = '', index = '', recoveryPoint = ''] = line.split(' ')
    const partition = `${topic}-${index}`
    if (topic === '' || topic.startsWith('__') || !disk.exists(`${LOG_DIR}/${partition}`)) return []
    const read = (path: string): Buffer => disk.readFile(path)
    return batchesOf(disk, partition, read).filter(
      ({ offsetEnd }) => offsetEnd <= Number(recoveryPoint),
    )
  })
}

function durableBatches(machine: Machine): string[] {
  const disk = machine.process('witness').io.disk
  const partitions = disk.list(LOG_DIR).filter(({ name }) => /^(apples|pears)-\d+$/.test(name))
  return partitions.flatMap(({ name }) =>
    batchesOf(disk, name, (path) => machine.volume.durableBytes(path)).map(keyOf),
  )
}

function batchesOf(disk: Disk, partition: string, read: (path: string) => Buffer): Placed[] {
  const files = disk.list(`${LOG_DIR}/${partition}`).filter(({ name }) => name.endsWith('.log'))
  return files.flatMap(({ name }) => {
    const path = `${LOG_DIR}/${partition}/${name}`
    return [...batchesIn(read(path))].map((batch) => ({ ...batch, partition, path }))
  })
}
