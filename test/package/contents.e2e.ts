/** What the tarball holds besides code: its manifest, its manual, and the list of its libraries. */
import { readFileSync, realpathSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { beforeAll, expect, test } from 'vitest'

import manifest from '../../package.json' with { type: 'json' }
import { typeErrorsOfExamples } from '../docs/type-check.ts'
import { installFromNpm } from '../harness/install.ts'
import { brokenLinks, brokenPointers, shippedPages } from '../harness/links.ts'
import { runOk, temporaryFolder } from '../harness/processes.ts'
import { START_TIMEOUT_MS } from './checks.ts'
import { bareProject } from './installed.ts'
import { pack, type Project } from './project.ts'

const LINTERS = ['publint@0.3.25', '@arethetypeswrong/cli@0.18.6']

let project: Project
let installed = ''

beforeAll(async () => {
  project = await bareProject()
  installed = join(project.folder, 'node_modules', 'highwater')
})

const read = (path: string): string => readFileSync(join(installed, path), 'utf8')

test('publint has no complaint', async () => {
  await runOk(join(await installFromNpm(LINTERS), 'publint'), ['run', await pack(), '--strict'])
})

test('attw finds the right types for each entry point, in every module resolution', async () => {
  await runOk(join(await installFromNpm(LINTERS), 'attw'), [await pack()])
})

test('every link of its pages, and every page that a message names, is in the package', () => {
  const pages = shippedPages(installed)
  expect(pages).toEqual(expect.arrayContaining(['README.md', 'docs/README.md']))
  expect(brokenLinks(installed, pages)).toEqual([])
  expect(brokenPointers(installed)).toEqual([])
})

test('a refusal after a loss of data gives the path of a page that is there', async () => {
  const data = temporaryFolder('data')
  const settings = ['listeners=PLAINTEXT://127.0.0.1:0', 'http.listener=', `log.dirs=${data}`]
  const start = ['start', ...settings.flatMap((setting) => ['--set', setting])]
  const node = project.startHighwater(start)
  try {
    await node.waitForOutput(/is ready/, START_TIMEOUT_MS)
  } finally {
    await node.stop()
  }
  rmSync(join(data, '__cluster_metadata-0'), { recursive: true })
  const { stderr } = await project.highwater(start)
  expect(stderr).toContain(` in ${realpathSync(join(installed, 'docs/operations/recovery.md'))}`)
})

test('the examples of the README and the manual pass as strict TypeScript', async () => {
  const pages = new Map(shippedPages(installed).map((page) => [page, read(page)]))
  expect(await typeErrorsOfExamples(pages)).toBe('')
})

test('the bill of materials and the licenses cover the server and the page of the console', () => {
  const { components } = JSON.parse(read('dist/sbom.cdx.json')) as {
    components: { name: string }[]
  }
  const names = components.map(({ name }) => name)
  const namesIn = (licenses: string): string[] => licenses.match(/(?<=^# ).*/gm) ?? []
  expect(namesIn(read('dist/licenses.txt'))).toEqual(names)
  const page = gunzipSync(readFileSync(join(installed, 'dist/console/page/licenses.txt.gz')))
  expect(names).toEqual(expect.arrayContaining([...namesIn(page.toString()), 'jsonc-parser']))
  expect(names).toEqual(expect.arrayContaining(['@bufbuild/protobuf', 'ajv', 'fast-uri']))
  expect(read('dist/licenses.txt')).toMatch(/# @bufbuild.protobuf\n[^#]*Google[^#]*Apache License/)
  const { preact } = manifest.devDependencies
  expect(components).toContainEqual({
    type: 'library',
    name: 'preact',
    version: preact,
    purl: `pkg:npm/preact@${preact}`,
    licenses: [{ expression: 'MIT' }],
  })
})
