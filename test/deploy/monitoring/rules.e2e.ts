/** What can be checked of the alert rules without a cluster. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, test } from 'vitest'

import { metricsIn } from '../../../tools/reference/pages/metrics.ts'
import { productSources } from '../../../tools/reference/sources.ts'
import { projectRoot, runOk } from '../../harness/processes.ts'
import { makeCa } from '../../harness/tls/pki.ts'
import { Prometheus, SHIPPED } from './prometheus.ts'
import type { Rule } from './prometheus.ts'

let rules: readonly Rule[]

beforeAll(async () => {
  const prometheus = await Prometheus.start([], makeCa('ca').certificate)
  rules = await prometheus.rules()
  await prometheus.stop()
  assert.ok(rules.length > 0)
})

test('monitoring: promtool tests all alerts', async () => {
  await runOk('promtool', ['check', 'rules', '--lint-fatal', 'alerts.yaml'], { cwd: SHIPPED })
  await runOk('promtool', ['test', 'rules', 'alerts.test.yaml'], { cwd: SHIPPED })
  const tests = readFileSync(join(SHIPPED, 'alerts.test.yaml'), 'utf8')
  for (const { name } of rules) {
    const expects = `alertname: ${name},?\\s+eval_time: \\w+,?\\s+exp_alerts:\\s+`
    assert.ok(new RegExp(`${expects}\\[\\]`).test(tests), `no test in which ${name} is quiet`)
    assert.ok(new RegExp(`${expects}- `).test(tests), `no test in which ${name} fires`)
  }
})

test('monitoring: each alert links to its entry in the runbook', () => {
  const page = 'docs/operations/runbook.md'
  const entries = readFileSync(join(projectRoot, page), 'utf8').match(/(?<=^### ).*/gm) ?? []
  assert.deepEqual(entries.toSorted(), rules.map(({ name }) => name).toSorted())
  for (const { name, annotations } of rules) {
    assert.equal(annotations['runbook_url'], `${page}#${name.toLowerCase()}`)
  }
})

test('monitoring: alerts name only metrics and labels that exist', () => {
  const labelsOf = new Map(metricsIn(productSources()).map(({ name, labels }) => [name, labels]))
  labelsOf.set('up', [])
  for (const { name, query, annotations } of rules) {
    const metrics = query.match(/\w+(?=\{job="highwater")/g) ?? []
    assert.ok(metrics.length > 0, `${name} selects no metric of the job`)
    const known = metrics.flatMap((it) => labelsOf.get(it) ?? assert.fail(`${name}: no ${it}`))
    for (const label of annotations['summary']?.match(/(?<=\$labels\.)\w+/g) ?? []) {
      assert.ok(label === 'instance' || known.includes(label), `${name}: no label ${label}`)
    }
  }
})
