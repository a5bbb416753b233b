import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'

import { present } from '#foundation/base'
import { callHere } from '../harness/cli.ts'
import { byDepth } from '../harness/depth.ts'
import { projectRoot, temporaryFolder } from '../harness/processes.ts'
import { listReleases, readSamples, unpack } from './files.ts'
import { OPENED_MS, setClock } from './release.ts'
import { STORIES } from './stories/index.ts'

beforeAll(() => setClock(OPENED_MS))

async function command(...args: string[]): Promise<string> {
  const { stdout, stderr } = await callHere(args, {})
  if (stdout === '') throw new Error(stderr)
  return stdout
}

/** The size of a store is not stored. Up to format 8, each of its ids counted 115 bytes more. */
function withTodaysSize(answers: object, format: number): object {
  const { stats } = answers as { stats?: { sizeBytes: number; idCount?: number } }
  if (format > 8 || stats?.idCount === undefined) return answers
  return { ...answers, stats: { ...stats, sizeBytes: stats.sizeBytes - 115 * stats.idCount } }
}

/** The story of a new format gets its first sample with the next release. */
const released = Object.entries(STORIES).filter(([, { since }]) =>
  listReleases().some(({ format }) => format >= since),
)

describe.each(released)('%s', (title, story) => {
  const releases = listReleases().filter(({ format }) => format >= story.since)
  const newest = releases.toSorted((a, b) => a.format - b.format).slice(-1)

  test.concurrent.for(byDepth(newest, releases, releases))(
    'of $name gives the answers that it gave then',
    async ({ name, format }) => {
      const { files, answers } = readSamples(name)
      const folder = temporaryFolder('sample')
      unpack(present(files[title], 'The release has this sample'), folder)
      const given = await story.ask({ format, folder, sources: join(projectRoot, 'src'), command })
      // An answer may have gained fields since.
      expect(JSON.parse(JSON.stringify(given))).toMatchObject(
        withTodaysSize(present(answers[title], 'It has answers'), format),
      )
    },
  )
})
