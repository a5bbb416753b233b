/** The installations that several files share, and the versions of Node that they are used with. */
import manifest from '../../package.json' with { type: 'json' }
import { NODES, pathWithNode } from '../harness/nodes.ts'
import { Project } from './project.ts'

const JEST = 'jest@30.5.2'
const SINON = 'sinon@22.1.0'

export const VERSIONS: readonly string[] = Object.values(NODES)

/** The tarball alone, so that no other package can hide a missing dependency. The oldest Node installs it. */
export async function bareProject(): Promise<Project> {
  return Project.copyOf('bare', await pathWithNode(NODES.oldest))
}

/** The tarball with test runners and clients, on the Node that runs the tests. */
export async function projectWithRunners(): Promise<Project> {
  const names = ['kafkajs', 'vitest', '@types/node', '@platformatic/kafka'] as const
  const packages = names.map((name) => `${name}@${manifest.devDependencies[name]}`)
  const path = await pathWithNode(process.versions.node)
  return Project.copyOf('with-runners', path, JEST, SINON, ...packages)
}
