/** An empty project with highwater installed, used with one Node after the other. */
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import manifest from '../../package.json' with { type: 'json' }
import { INSTALL_TIMEOUT_MS } from '../harness/install.ts'
import { Child, run, runOk, temporaryFolder, type Finished } from '../harness/processes.ts'
import { folderOfRun } from '../harness/shared-folders.ts'
import { copyWorkingTree } from './working-tree.ts'

export const TARBALL = `${manifest.name}-${manifest.version}.tgz`

/**
 * Returns the path of the package's tarball, which is built once for each test run. The build runs
 * in a copy, because the checkout's command would prefer a `dist` folder to the sources.
 */
export async function pack(): Promise<string> {
  const built = await folderOfRun('tarball', async (folder) => {
    const cwd = join(folder, 'clone')
    await copyWorkingTree(cwd)
    await runOk('npm', ['pack', '--pack-destination', folder], {
      cwd,
      timeoutMs: INSTALL_TIMEOUT_MS,
    })
  })
  return join(built, TARBALL)
}

/** The copy in which {@link pack} has built the package. Change nothing in it. */
export async function builtCheckout(): Promise<string> {
  return join(await pack(), '..', 'clone')
}

export class Project {
  readonly folder: string
  readonly #path: string

  private constructor(folder: string, path: string) {
    this.folder = folder
    this.#path = path
  }

  /** Makes a project in which `npm install` gets these arguments, with the npm and the Node of `path`. */
  static install(source: string, path: string, ...more: readonly string[]): Promise<Project> {
    return new Project(temporaryFolder('project'), path).#begin([source, ...more])
  }

  /**
   * A project with the tarball and `packages`. A test run installs it once under `name`, and each
   * caller gets a copy of its own.
   */
  static async copyOf(
    name: string,
    path: string,
    ...packages: readonly string[]
  ): Promise<Project> {
    const original = await folderOfRun(`project-${name}`, async (folder) => {
      mkdirSync(folder)
      await new Project(folder, path).#begin([await pack(), ...packages])
    })
    const copy = temporaryFolder('project')
    cpSync(original, copy, { recursive: true, verbatimSymlinks: true })
    return new Project(copy, path)
  }

  async #begin(sources: readonly string[]): Promise<Project> {
    this.write('package.json', '{ "name": "empty", "private": true }')
    await this.add(...sources)
    return this
  }

  /** No package may ask for a newer Node than this project has. */
  async add(...sources: readonly string[]): Promise<void> {
    const args = [
      'install',
      '--engine-strict',
      '--prefer-offline',
      '--no-audit',
      '--no-fund',
      ...sources,
    ]
    await runOk('npm', args, { ...this.#options, timeoutMs: INSTALL_TIMEOUT_MS })
  }

  /** The same project for another PATH. */
  on(path: string): Project {
    return new Project(this.folder, path)
  }

  write(name: string, content: string | Buffer): void {
    writeFileSync(join(this.folder, name), content)
  }

  /** What a program of the project printed; a word on stderr is a failure. */
  async node(...args: readonly string[]): Promise<string> {
    const { stdout, stderr } = await runOk('node', args, this.#options)
    if (stderr !== '') throw new Error(`run ${args.join(' ')}: it complained: ${stderr}`)
    return stdout
  }

  /** Runs a test runner, which must succeed. Returns all that it printed. */
  async test(args: readonly string[], bootstrap = ''): Promise<string> {
    const env = { ...this.#options.env, NO_COLOR: '1', HIGHWATER_TEST_BOOTSTRAP: bootstrap }
    const options = { cwd: this.folder, env, timeoutMs: INSTALL_TIMEOUT_MS }
    const { stdout, stderr } = await runOk('node', args, options)
    return stdout + stderr
  }

  /** Runs the command as `npx` does. */
  highwater(args: readonly string[], stdin = ''): Promise<Finished> {
    return run(this.#command, args, { ...this.#options, stdin })
  }

  startHighwater(args: readonly string[]): Child {
    return new Child(this.#command, args, this.#options)
  }

  get #command(): string {
    return join(this.folder, 'node_modules', '.bin', 'highwater')
  }

  get #options(): { cwd: string; env: Record<string, string | undefined> } {
    return { cwd: this.folder, env: { PATH: this.#path, NODE_OPTIONS: undefined } }
  }
}
