/** Follows a page of the manual as its reader would. README.md in this folder has the rules. */
import { mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'vitest'

import manifest from '../../package.json' with { type: 'json' }
import { isLong } from '../harness/depth.ts'
import { userPath } from '../harness/nodes.ts'
import { linkOpenTelemetry } from '../harness/opentelemetry.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { pack, Project, TARBALL } from '../package/project.ts'
import { copyWorkingTree } from '../package/working-tree.ts'
import { PrivateNetwork } from './network.ts'
import { stepsOfPage, summaryOf } from './pages.ts'
import { Reader, type Desk } from './reader.ts'
import type { RunStep } from './steps.ts'

const PATH = userPath(dirname(process.execPath))

/** Other tests cover most of what these pages do, so they wait for the depth `long`. */
const LONG_PAGES = new Set([
  'docs/guides/clients.md',
  'docs/guides/command-line.md',
  'docs/guides/console.md',
  'docs/guides/consumer-groups.md',
  'docs/guides/kafka-streams.md',
  'docs/guides/queues.md',
  'docs/guides/testing.md',
  'docs/guides/topics.md',
  'docs/operations/backup.md',
  'docs/start/install.md',
])

type Place = Omit<Desk, 'network'>

/** Defines one test for each of the pages that has something to run. */
export function testPages(pages: readonly string[]): void {
  for (const page of pages) {
    const steps = stepsOfPage(page).filter((step) => step.kind !== 'skip')
    if (steps.length === 0) continue
    test(page, { tags: LONG_PAGES.has(page) ? ['long'] : [] }, () => follow(page, steps))
  }
}

/** Stops at the first step that fails, because the later ones build on it. */
export async function follow(
  page: string,
  steps: readonly RunStep[],
  afterStep?: (step: RunStep, folder: string) => void,
): Promise<void> {
  const place = await placeFor(page)
  if (page === 'docs/guides/opentelemetry.md') await linkOpenTelemetry(place.folder)
  const network = await PrivateNetwork.create()
  const reader = new Reader({ ...place, network })
  try {
    for (const step of steps) {
      await reader.take({ ...step, code: await asTyped(step.code) }).catch((cause: unknown) => {
        throw new Error(`Cannot follow ${page}:${step.line}: ${summaryOf(step)}`, { cause })
      })
      afterStep?.(step, place.folder)
    }
  } finally {
    await reader.leave()
    await network.close()
  }
}

/**
 * Fills in the placeholder for the tarball. The clone has been through `npm ci` already, and only
 * a long run repeats the `npm pack` that made this run's tarball.
 */
async function asTyped(code: string): Promise<string> {
  const tarball = await pack()
  const typed = code.replaceAll(`/PATH/TO/${TARBALL}`, tarball).replace(/^npm ci && /, '')
  return isLong ? typed : typed.replace(/^npm pack --pack-destination /m, `cp '${tarball}' `)
}

function placeFor(page: string): Promise<Place> {
  if (page === 'README.md') return freshClone()
  return page === 'docs/start/install.md' ? emptyFolder() : installedProject()
}

/** A clone of the working tree after `npm ci`. */
export async function freshClone(): Promise<Place> {
  const folder = join(temporaryFolder('clone'), 'highwater')
  await copyWorkingTree(folder)
  return { folder, path: PATH }
}

/** An empty folder, on a machine that has pnpm and Yarn. */
async function emptyFolder(): Promise<Place> {
  const tools = await Project.install('pnpm@12.31.0', PATH, 'yarn@1.22.22', '--ignore-scripts')
  const folder = join(temporaryFolder('empty'), 'shop')
  mkdirSync(folder)
  return { folder, path: `${join(tools.folder, 'node_modules/.bin')}:${PATH}` }
}

/** A project with Highwater and the manual's Kafka client, whose commands are on the PATH. */
async function installedProject(): Promise<Place> {
  const client = `@platformatic/kafka@${manifest.devDependencies['@platformatic/kafka']}`
  const { folder } = await Project.copyOf('with-client', PATH, client)
  return { folder, path: `${join(folder, 'node_modules/.bin')}:${PATH}` }
}
