/** The installed tarball on every Node that it is made for. */
import { beforeAll, test } from 'vitest'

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

let installed: Project

beforeAll(async () => {
  installed = await bareProject()
})

for (const { version, tags } of VERSIONS) {
  const isOldest = version === NODES.oldest
  const checks: Record<string, (project: Project) => Promise<void>> = {
    'has all that is imported from it': importsExist,
    'the library': libraryWorks,
    'a node and clients with each codec': async (project) =>
      codecsWork(project, !isOldest, await required(installKcat())),
    'the thread pool, and rows with numeric keys': commandsWork,
    ...(isOldest && { 'Avro and Protobuf': schemasWork }),
    'a log dir has one user': locksWork,
  }
  for (const [what, check] of Object.entries(checks)) {
    test(`Node ${version}: ${what}`, { tags }, async () => {
      await check(installed.on(await pathWithNode(version)))
    })
  }
}
