/**
 * `npm run test:package`: the package as its users get it, from a tarball and from a git URL, in an empty project, on every Node it is made for.
 *
 * The git URL is this checkout's, at its last commit. `--only TEXT` runs the checks with TEXT in their name.
 * `--testing short` checks only `highwater/testing`. `--testing long` does that with every client, runner and Node, and needs g++ and make.
 */
import { parseArgs } from 'node:util'

import { installKcat } from '../clients/install.ts'
import { installOrReport } from '../harness/install.ts'
import { installNode, installNpm, NODES, userPath, whyNoOtherNodes } from '../harness/nodes.ts'
import { projectRoot, runOk } from '../harness/processes.ts'
import { runSuite, type Suite } from '../harness/suite.ts'
import { checkArm } from './arm.ts'
import { checkBuildTools } from './build-tools.ts'
import { checkoutIsPrepared } from './checkout.ts'
import {
  codecsWork,
  commandsWork,
  importsExist,
  libraryWorks,
  locksWork,
  schemasWork,
} from './checks.ts'
import { pack, Project } from './project.ts'
import { checkRuntimes } from './runtimes.ts'
import { checkTesting } from './testing.ts'
import { checkWine } from './wine.ts'

/** Comes with Node 20.19; the machine's own installs the tarball. */
const OLD_NPM = '10.8.2'

const { values: options } = parseArgs({
  options: { only: { type: 'string' }, testing: { type: 'string' } },
})

async function fromTarball(suite: Suite, node: string): Promise<Project | undefined> {
  let project: Project | undefined
  await suite.attempt('install the tarball', async () => {
    project = await Project.install(await pack(), userPath(node))
  })
  return project
}

async function fromGit(suite: Suite, node: string): Promise<Project | undefined> {
  let project: Project | undefined
  await suite.attempt('install from git', async () => {
    const { stdout } = await runOk('git', ['rev-parse', 'HEAD'])
    const path = userPath(await installNpm(OLD_NPM), node)
    project = await Project.install(`git+file://${projectRoot}#${stdout.trim()}`, path)
  })
  return project
}

await runSuite('the package, installed', options, async (suite) => {
  const objection = whyNoOtherNodes()
  if (objection !== null) return suite.skip('other versions of Node', objection)
  const oldest = await installNode(NODES.oldest)
  if (options.testing !== undefined) {
    if (!/^(short|long)$/.test(options.testing)) throw new Error('--testing takes short or long')
    const project = await fromTarball(suite, oldest)
    return project && checkTesting(suite, project, options.testing === 'long')
  }
  await suite.check('a checkout builds nothing, and drops a Node that does not run', () =>
    checkoutIsPrepared(userPath(oldest)),
  )
  const tarball = await fromTarball(suite, oldest)
  const git = await fromGit(suite, oldest)
  const kcat = await installOrReport(suite, 'kcat', installKcat)
  for (const version of Object.values(NODES)) {
    const path = userPath(await installNode(version))
    const hasZstd = version !== NODES.oldest
    const check = (what: string, body: () => Promise<void>): Promise<boolean> =>
      suite.check(`Node ${version}: ${what}`, body)
    if (git !== undefined) {
      await check('the library from git', () => libraryWorks(git.on(path)))
      await check('a node from git and a client', () =>
        codecsWork(git.on(path), hasZstd, undefined),
      )
    }
    if (tarball === undefined) continue
    await check('has all that is imported from it', () => importsExist(tarball.on(path)))
    await check('the library', () => libraryWorks(tarball.on(path)))
    await check('a node and clients with each codec', () =>
      codecsWork(tarball.on(path), hasZstd, kcat),
    )
    await check('the thread pool, and rows with numeric keys', () => commandsWork(tarball.on(path)))
    if (version === NODES.oldest)
      await check('Avro and Protobuf', () => schemasWork(tarball.on(path)))
    await check('a log dir has one user', () => locksWork(tarball.on(path)))
  }
  await checkArm(suite, kcat)
  await checkWine(suite)
  await suite.attempt('install Bun and Deno', () => checkRuntimes(suite, kcat))
  await suite.attempt('install the build tools', () => checkBuildTools(suite))
  // Last, because it adds packages that could hide a missing dependency from the other checks.
  if (tarball !== undefined) await checkTesting(suite, tarball, false)
})
