/**
 * `npm run test:docs [-- PAGE ...]`: follows the README and the guides as a reader would. README.md in this folder has the rules.
 * `--tarball FILE` uses a package that is already built.
 */
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { parseArgs } from 'node:util'

import manifest from '../../package.json' with { type: 'json' }
import { userPath } from '../harness/nodes.ts'
import { projectRoot, runOk, temporaryFolder } from '../harness/processes.ts'
import { runSuite, type Suite } from '../harness/suite.ts'
import { pack, Project } from '../package/project.ts'
import { PrivateNetwork } from './network.ts'
import { Reader, type Desk } from './reader.ts'
import { stepsOf, type Step } from './steps.ts'

const PAGES = ['README.md', 'docs/{start/*,guides/*,concepts/how-it-works,operations/backup}.md']
const INSTALL_PAGE = 'docs/start/install.md'
const TARBALL = `highwater-${manifest.version}.tgz`
const PATH = userPath(dirname(process.execPath))

const { values: options, positionals } = parseArgs({
  options: { tarball: { type: 'string' } },
  allowPositionals: true,
})

type Place = Omit<Desk, 'network'>

/** A clone of the working tree after `npm ci`. */
async function freshClone(): Promise<Place> {
  const folder = join(temporaryFolder('clone'), 'highwater')
  const { stdout } = await runOk('git', ['ls-files', '-z', '-co', '--exclude-standard'])
  for (const file of stdout.split('\0')) {
    const source = join(projectRoot, file)
    if (file !== '' && existsSync(source)) cpSync(source, join(folder, file))
  }
  symlinkSync(join(projectRoot, 'node_modules'), join(folder, 'node_modules'))
  return { folder, path: PATH }
}

/** An empty folder, on a machine that has pnpm and Yarn. */
async function emptyFolder(): Promise<Place> {
  const tools = await Project.install('pnpm@10.18.0', PATH)
  await tools.add('yarn@1.22.22')
  const folder = join(temporaryFolder('empty'), 'shop')
  mkdirSync(folder)
  return { folder, path: `${join(tools.folder, 'node_modules/.bin')}:${PATH}` }
}

let installed: Project | undefined
/** A project with Highwater and kafkajs, whose commands are on the PATH. A copy is faster than an install. */
async function installedProject(): Promise<Place> {
  if (installed === undefined) {
    installed = await Project.install(await tarball(), PATH)
    await installed.add(`kafkajs@${manifest.devDependencies.kafkajs}`)
  }
  const folder = temporaryFolder('shop')
  cpSync(installed.folder, folder, { recursive: true, verbatimSymlinks: true })
  return { folder, path: `${join(folder, 'node_modules/.bin')}:${PATH}` }
}

/** Leaves no new `dist` behind, which the command would prefer to the sources. */
async function buildTarball(): Promise<string> {
  const dist = join(projectRoot, 'dist')
  const wasBuilt = existsSync(dist)
  const tarball = await pack()
  if (!wasBuilt) rmSync(dist, { recursive: true, force: true })
  return tarball
}

let built = options.tarball === undefined ? undefined : resolve(options.tarball)
async function tarball(): Promise<string> {
  built ??= await buildTarball()
  return built
}

async function placeFor(page: string): Promise<Place> {
  if (page === 'README.md') return freshClone()
  return page === INSTALL_PAGE ? emptyFolder() : installedProject()
}

/** Fills in the placeholder for the tarball. The clone has been through `npm ci` already. */
async function asTyped(code: string): Promise<string> {
  const placeholder = `/PATH/TO/${TARBALL}`
  const filled = code.includes(placeholder) ? code.replaceAll(placeholder, await tarball()) : code
  return filled.replace(/^npm ci && /, '')
}

/** Stops at the first step that fails, because the later ones build on it. */
async function follow(suite: Suite, page: string, steps: Step[], reader: Reader): Promise<void> {
  for (const step of steps) {
    const name = `${page}:${step.line} ${summary(step)}`
    if (step.kind === 'skip') {
      suite.skip(name, step.reason)
      continue
    }
    const typed = { ...step, code: await asTyped(step.code) }
    if (!(await suite.check(name, () => reader.take(typed)))) return
  }
}

function summary(step: Step): string {
  if (step.kind === 'save') return `save ${step.file}`
  return step.kind === 'program' ? 'JavaScript' : step.code.split(/\s+#|\n/, 1).join('')
}

async function checkPage(suite: Suite, page: string): Promise<void> {
  const steps = stepsOf(readFileSync(join(projectRoot, page), 'utf8'))
  if (steps.length === 0) return
  if (page === 'README.md') await checkExamplesInClone(suite, steps)
  const place = await placeFor(page)
  const network = await PrivateNetwork.create()
  const reader = new Reader({ ...place, network })
  try {
    await follow(suite, page, steps, reader)
  } finally {
    await reader.leave()
    await network.close()
  }
  // The README's reader builds the package, which spares the other pages a build.
  if (page === 'README.md') built ??= globSync(join(place.folder, '../*', TARBALL))[0]
}

/** The README offers this way to run its examples, where nothing is built or installed. */
async function checkExamplesInClone(suite: Suite, steps: Step[]): Promise<void> {
  const { folder } = await freshClone()
  for (const { file, code } of steps.filter((step) => step.kind === 'save')) {
    await suite.check(`README.md: npm run example ${file}`, async () => {
      writeFileSync(join(folder, file), code)
      await runOk('npm', ['run', 'example', file], { cwd: folder })
    })
  }
}

await runSuite('the manual, followed step by step', {}, async (suite) => {
  const obstacle = await PrivateNetwork.prepare()
  if (obstacle !== null) return suite.skip('all pages', obstacle)
  const named = positionals.map((page) => relative(projectRoot, resolve(page)))
  const pages = named.length > 0 ? named : globSync(PAGES, { cwd: projectRoot }).toSorted()
  for (const page of pages) await suite.attempt(page, () => checkPage(suite, page))
})
