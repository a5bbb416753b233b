/** Group members with @platformatic/kafka. test/clients/groups/program.ts drives it. */
import { createInterface } from 'node:readline'
import { Consumer, type MessagesStream } from '@platformatic/kafka'

import { describeError } from '../../harness/eventually.ts'

const leaves = new Map<string, () => void>()

createInterface(process.stdin)
  .on('line', (line) => {
    const [order, member = '', , bootstrap = '', group = '', topic = ''] = line.split(' ')
    if (order === 'leave') return leaves.get(member)?.()
    const say = (event: string, items: readonly string[] = []): void =>
      console.log(member, event, items.join(' '))
    const { promise: leaving, resolve } = Promise.withResolvers<void>()
    leaves.set(member, resolve)
    consume(say, { bootstrap, group, topic }, leaving).then(
      () => say('left'),
      (error: unknown) => say('failed', describeError(error).split(/\s+/)),
    )
  })
  .on('close', () => process.exit())

async function consume(
  say: (event: string, items: readonly string[]) => void,
  { bootstrap, group, topic }: Record<'bootstrap' | 'group' | 'topic', string>,
  leaving: Promise<void>,
): Promise<void> {
  const consumer = new Consumer({
    clientId: 'platformatic-members',
    bootstrapBrokers: bootstrap.split(','),
    groupId: group,
    groupProtocol: 'consumer',
  })
  let owned: readonly string[] = []
  const report = (now: readonly string[]): void => {
    const revoked = owned.filter((partition) => !now.includes(partition))
    const assigned = now.filter((partition) => !owned.includes(partition))
    if (revoked.length > 0) say('revoked', revoked)
    if (assigned.length > 0) say('assigned', assigned)
    owned = now
  }
  // No event names partitions. The library confirms each change with a heartbeat at once.
  consumer.on('consumer:heartbeat:start', () => {
    const partitions = consumer.assignments?.flatMap((it) => it.partitions) ?? []
    report(partitions.map((partition) => `${topic}:${partition}`))
  })
  const open = async (): Promise<MessagesStream<Buffer, Buffer, Buffer, Buffer>> => {
    const opened = await consumer.consume({
      topics: [topic],
      mode: 'committed',
      fallbackMode: 'earliest',
    })
    opened.on('data', ({ partition, offset }) => say('read', [`${topic}:${partition}@${offset}`]))
    // When the partitions of one fetch get different leaders, the library keeps asking the old one,
    // and then ends the stream. A stream that opens before that one has closed keeps the membership.
    return opened.on('error', (error) => {
      console.error(error.message)
      if (!error.message.startsWith('fetch failed')) failure.reject(error)
      else (stream = open()).catch(failure.reject)
    })
  }
  const failure = Promise.withResolvers<never>()
  let stream = open()
  await stream
  await Promise.race([leaving, failure.promise])
  const last = await stream
  // While one of its commits is under way, `close` waits for that one and drops the newer offsets.
  const offsets = [...last.offsetsToCommit.values()]
  if (offsets.length > 0) await consumer.commit({ offsets })
  await last.close()
  consumer.removeAllListeners('consumer:heartbeat:start')
  report([])
  await consumer.close()
}
