import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { refuseAsyncLoop } from './async-loops.ts'

const check = (source: string) => () =>
  refuseAsyncLoop('transact', runInNewContext(`(${source})`) as object)
const inLoop = (body: string) => `(tx) => { ids.forEach(async (id) => { ${body} }) }`
const MISTAKE = 'ids.map(async () => { await a; tx.set() })'

test.for([
  '(tx) => { tx.set(); void Promise.all(ids.map(async (id) => { await mail(id) })); tx.set() }',
  '(tx) => { log(ids.map(async (id) => await mail(id)), tx); tx.set() }',
  '(tx) => { const send = async (id) => await mail(id)\n tx.set() }',
  '(tx) => { async function send() { await mail() } tx.set() }',
  '(tx) => { tx.set(a.await, { await: 1 }); tx.set() }',
  `(tx) => { /* ${MISTAKE} */ tx.set('${MISTAKE}') // ${MISTAKE}\n }`,
  `(tx) => { tx.set(/['"/]/.test(a), a / b, '${MISTAKE}', /await a; tx.set()/) }`,
  `(tx) => tx.set(\`\${ids.map((id) => \`\${{ id }.id} ${MISTAKE}\`)} ${MISTAKE}\`)`,
  'e=>{e.set(),t.map(async e=>{await n(e),e.set()})}',
  'e=>{t.map(async t=>{let e=await n(t);e.set()})}',
  'e=>{t.map(async t=>{t?await n(t):e.set()})}',
  'e=>{t.map(async t=>{t?await n(t)?a():b():e.set()})}',
  inLoop('tx.set(id)'),
  inLoop('tx.set(id); await mail(id)'),
  inLoop('await mail(tx.get(id)).catch(log)'),
  inLoop('await new Mail(tx).send(tx.get(id))'),
  inLoop('await tx.get(id).total'),
  inLoop('await mail(`${id} ${tx.get(id)}`)'),
  inLoop('await db.begin(); db.tx.set(id)'),
  inLoop('await a; await db.run(function (tx) { tx.set(id) })'),
  inLoop('if (id) await mail(id)\n else tx.set(id)'),
  inLoop('if (id) return await mail(id)\n tx.set(id)'),
  inLoop('if (id) { await mail(id); return } tx.set(id)'),
  inLoop('switch (id) { case 1: await mail(id); if (a) log(); break; default: tx.set(id) }'),
  inLoop('for (const it of id) { if (it) { tx.set(it) } } await mail(id)'),
])('%s may run', (source) => {
  expect(check(source)).not.toThrow()
})

test.for([
  `tx => ${MISTAKE}`,
  `function pay(tx, record) { ${MISTAKE} }`,
  `{ apply(tx) { ${MISTAKE} } }.apply`,
  `(tx) => { tx.set(/['"]/, \`\${a}'\`); ${MISTAKE} }`,
  '(tx) => { ids.forEach(async (id) => tx.set(id, await price(id))) }',
  '(tx) => { setTimeout(async () => { await a; tx.set() }) }',
  'e=>{t.forEach(async t=>{await n(t),e.set(t,1)})}',
  'e=>{t.forEach(async t=>(await n(t),e.set(t,1)))}',
  inLoop('tx.set(id, { cents: await price(id) })'),
  inLoop('await mail(id)\n tx.set(id)'),
  inLoop('if (!id) return\n const cents = await price(id)\n book(tx, { id, cents })'),
  inLoop('const row = { cents: await price(id), id: id }; tx.set(id, row)'),
  inLoop('await mail(id); log({ id: id }); if (id) log(); else tx.set(id)'),
  inLoop('try { await mail(id) } catch {} tx.set(id)'),
  inLoop('if (await isDue(id)) { tx.set(id) }'),
  inLoop('for await (const it of id) { tx.set(it) }'),
])('%s is refused', (source) => {
  expect(check(source)).toThrow('uses tx after an await')
})
