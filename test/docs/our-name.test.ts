/** The name `highwater` on npm is somebody else's: nothing here may tell anybody to download it. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

import { projectRoot } from '../harness/processes.ts'

const RUNS = /\b(?:npx|pnpx|bunx|npm (?:exec|x)|(?:pnpm|yarn) dlx|bun x)/
const INSTALLS = /\b(?:npm|pnpm|yarn(?: global)?|bun|deno) (?:install|i|add|update|upgrade|link)/
const OTHER_WORDS = /(?: +[\w@=./:-]+)*?/
/** The bare name or a version of it, but no path, tarball or `highwater@file:`. */
const NAME = / +(?:--package=)?highwater(?![\w/-]|\.\w|@file:)/
const DOWNLOADS = new RegExp(
  [
    `${RUNS.source}(?! --no-install )(?: +-[\\w=-]*)*${NAME.source}`,
    `${INSTALLS.source}${OTHER_WORDS.source}${NAME.source}`,
    `\\bnpm:highwater\\b`,
    `'npx', \\['highwater'`,
  ].join('|'),
)

test.for([
  'npx highwater start',
  'npx -y highwater@latest start',
  'npx --package=highwater sh',
  'npm exec -- highwater',
  'pnpm dlx highwater',
  'bunx highwater',
  'npm install -g highwater',
  'npm i kafkajs highwater@0.1.0',
  'yarn add --dev highwater.',
  'deno run -A npm:highwater',
])('%s could download it', (command) => {
  expect(command).toMatch(DOWNLOADS)
})

test('no page, message, example or script has such a command', () => {
  const directories = '{.github,bench,bin,console-ui,docs,examples,sim,src,test,tools}'
  const patterns = ['*.{md,json}', '.ci/*', `${directories}/**/*.{md,ts,tsx,js,cjs,html,yml}`]
  const exclude = ['**/node_modules', 'test/docs/our-name.test.ts']
  const files = globSync(patterns, { cwd: projectRoot, exclude })
  const found = files.flatMap((file) => {
    const command = DOWNLOADS.exec(readFileSync(join(projectRoot, file), 'utf8'))?.[0]
    return command === undefined ? [] : [`${file}: ${command}`]
  })
  expect(files).toContain('README.md')
  expect(found).toEqual([])
})
