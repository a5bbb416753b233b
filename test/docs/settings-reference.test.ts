/** manual.test.ts finds a stale page. These tests find a generator that leaves something out. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

import { brokerConfigNames, topicConfigNames } from '#kafka/metadata'
import { fromEnvironment } from '#app/node'
import { refusedKeys } from '../../src/kafka/metadata/configs/checks/foreign-keys.ts'
import { variablesInSources } from '../../tools/reference/settings/environment.ts'
import { projectRoot } from '../harness/processes.ts'

const page = readFileSync(join(projectRoot, 'docs/reference/settings.md'), 'utf8')
const firstCells = Array.from(page.matchAll(/^\| (.+?) \|/gm), ([, cell = '']) => cell).join()

test('the reference of settings has a row for every key', () => {
  const keys = [...brokerConfigNames, ...topicConfigNames, ...Object.keys(refusedKeys)]
  expect(keys.filter((key) => !firstCells.includes(`\`${key}\``))).toEqual([])
})

test('a node takes no variable for a key that has another meaning', () => {
  const names = [...variablesInSources()]
  expect(names).toContain('HIGHWATER_CONTEXT')
  const { variables } = fromEnvironment(Object.fromEntries(names.map((name) => [name, 'x'])))
  expect(variables).toEqual(new Map())
})
