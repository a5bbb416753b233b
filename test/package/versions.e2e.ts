/** The installed tarball on every Node that it is made for. */
import { beforeAll, expect, test } from 'vitest'

import { installKcat } from '../clients/install.ts'
import { required } from '../harness/install.ts'
import { NODES, pathWithNode } from '../harness/nodes.ts'
import {
  codecsWork,
  commandsWork,
  importsExist,
  libraryWorks,
  locksWork,
  schemasWork,
} from './checks.ts'
import { bareProject, VERSIONS } from './installed.ts'
import type { Project } from './project.ts'

/** The newest Node with long-term support that is too old. */
const REFUSED_NODE = '24.21.0'

let installed: Project

beforeAll(async () => {
  installed = await bareProject()
})

for (const version of VERSIONS) {
  const isOldest = version === NODES.oldest
  const checks: Record<string, (project: Project) => Promise<void>> = {
    'has all that is imported from it': importsExist,
    'the library': libraryWorks,
    'a node and clients with each codec': async (project) =>
      codecsWork(project, await required(installKcat())),
    'the thread pool, and rows with numeric keys': commandsWork,
    ...(isOldest && { 'Avro and Protobuf': schemasWork }),
    'a log dir has one user': locksWork,
  }
  for (const [what, check] of Object.entries(checks)) {
    test(`Node ${version}: ${what}`, async () => {
      await check(installed.on(await pathWithNode(version)))
    })
  }
}

test(`Node ${REFUSED_NODE}: the command refuses to run, and says what it needs`, async () => {
  const project = installed.on(await pathWithNode(REFUSED_NODE))
  expect(await project.highwater(['--version'])).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringContaining(`needs Node.js 26.14 or later; this is v${REFUSED_NODE}.`),
  })
})
