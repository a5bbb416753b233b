import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { refuseAsyncLoop } from './async-loops.ts'

const check = (source: string) => () =>
  refuseAsyncLoop('transact', runInNewContext(`(${source})`) as object)
const inLoop = (body: string) => `(tx) => { ids.forEach(async (id) => { ${body} }) }`

test.for([
  inLoop('tx.set(id)'),
  `(tx) => tx.set('orders', id, { state: 'await payment' })`,
  `(tx) => { tx.set(a.await); tx.set(a.async) }`,
  `(tx) => { tx.set('asynchronous', 'await'); tx.set('async', 'awaiting') }`,
])('the function %s may run', (source) => {
  expect(check(source)).not.toThrow()
})

test.for([
  inLoop('await mail(id)\n tx.set(id)'),
  inLoop('if (id) { await mail(id) } tx.set(id)'),
  inLoop('for (const it of id) { await mail(it) } tx.set(id)'),
  inLoop('for await (const it of id) { tx.set(it) }'),
  inLoop('tx.set(id); await mail(id)'),
  '({ set }) => { ids.forEach(async (id) => { await a; set(id) }) }',
  '(tx) => { const { set } = tx; ids.forEach(async (id) => { await a; set(id) }) }',
  '{ apply(tx) { setTimeout(async function () { await a; tx.set() }) } }.apply',
  'e=>{t.forEach(async t=>{await n(t),e.set(t,1)})}',
])('the function %s is rejected', (source) => {
  expect(check(source)).toThrow("the word 'async' and, after it, 'await'")
})
