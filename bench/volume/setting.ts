/** What the parts of the case `volume` share. */
import { runOk, temporaryFolder } from '../../test/harness/processes.ts'
import { CLOUD_LIMITS, Volume } from '../../test/harness/volume.ts'
import type { BenchOptions } from '../lib/options.ts'

/** A built checkout, and the name of its column. */
export interface Checkout {
  readonly name: string
  readonly folder: string
}

/** By the label of the row, and then by the name of the column. */
export type Figures = Record<string, Record<string, number>>

/**
 * Runs `work` under the volume's limits. Starts and warm-ups are quicker without them.
 * Throws if nothing has reached the volume, unless `flushes` is false.
 */
export type Limited = <T>(work: () => Promise<T>, flushes?: boolean) => Promise<T>

const SIZE_MIB = 4096
/** What retention leaves of the batches on one node, with room to spare. */
const NODE_MIB = 3072

/** Runs `work` on the disk that `--disk` names. All servers share it, each with so many nodes. */
export function onDisk(
  { disk, against }: BenchOptions,
  nodes: number,
  work: (limited: Limited) => Promise<void>,
): Promise<void> {
  if (disk === 'local') return work((measure) => measure())
  return onVolume(work, (2 + against.length) * nodes * NODE_MIB)
}

/** While `work` runs, the temporary directory is a new volume, so every server keeps its data there. */
export async function onVolume<T>(
  work: (limited: Limited) => Promise<T>,
  sizeMib = SIZE_MIB,
): Promise<T> {
  const volume = await Volume.mount(temporaryFolder('mounted'), sizeMib)
  const before = process.env['TMPDIR']
  process.env['TMPDIR'] = volume.path
  try {
    return await work(async (measure, flushes = true) => {
      await runOk('sync', ['--file-system', volume.path])
      const { operations } = volume.counts()
      volume.limit(CLOUD_LIMITS)
      const result = await measure().finally(() => volume.limit({}))
      if (flushes && volume.counts().operations === operations)
        throw new Error('The measured program has not used the volume')
      return result
    })
  } finally {
    if (before === undefined) delete process.env['TMPDIR']
    else process.env['TMPDIR'] = before
    await volume.close()
  }
}
