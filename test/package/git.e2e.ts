/**
 * The package from a git URL: that of this checkout, at its last commit. npm builds it during the install.
 *
 * @module-tag long
 */
import { beforeAll, test } from 'vitest'

import { NODES, pathWithNode } from '../harness/nodes.ts'
import { projectRoot, runOk } from '../harness/processes.ts'
import { codecsWork, libraryWorks } from './checks.ts'
import { Project } from './project.ts'

let installed: Project

beforeAll(async () => {
  const { stdout } = await runOk('git', ['rev-parse', 'HEAD'])
  const path = await pathWithNode(NODES.oldest)
  installed = await Project.install(`git+file://${projectRoot}#${stdout.trim()}`, path)
})

for (const version of Object.values(NODES)) {
  test(`Node ${version}: the library from git`, async () => {
    await libraryWorks(installed.on(await pathWithNode(version)))
  })

  test(`Node ${version}: a node from git and a client`, async () => {
    await codecsWork(installed.on(await pathWithNode(version)))
  })
}
