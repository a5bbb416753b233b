/** What the simulator cannot show: the command, and delays on real sockets. */
import { connect } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { nodeClock } from '#foundation/io'
import { highwater } from '../harness/cli.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import { isAnswered } from '../harness/tls/ping.ts'
import { admits, startSsl } from '../security/tls/nodes.fixture.ts'

test('highwater quota sets, lists and deletes quotas', async () => {
  const node = await startInProcess({ listeners: 'PLAINTEXT://127.0.0.1:0' })
  onTestFinished(() => node.stop())
  const quota = (words: string) =>
    highwater(['quota', ...words.split(' '), '-b', `127.0.0.1:${node.port('PLAINTEXT')}`])
  const entity = '--user alice --default-client-id'
  const [set, dry, refused, wrong] = await Promise.all([
    quota(`set ${entity} producer_byte_rate=1MiB request_percentage=12.5`),
    quota('set --default-ip connection_creation_rate=1 --dry-run'),
    quota('set --ip nowhere connection_creation_rate=1'),
    quota('set --user alice producer_byte_rate=fast'),
  ])
  expect([set, dry, refused, wrong].map(({ code }) => code)).toEqual([0, 0, 1, 2])
  expect(refused.stderr).toContain('wanted an IP address')
  expect((await quota(`delete ${entity} request_percentage`)).stdout).toBe(
    "Removed request_percentage for user 'alice', default client-id\n",
  )
  expect(JSON.parse((await quota('list --format json')).stdout)).toEqual({
    quotas: [
      { entity: { user: 'alice', 'client-id': null }, key: 'producer_byte_rate', value: 2 ** 20 },
    ],
  })
})

test(
  'delayed connections are served with and without TLS, also beside one that was reset',
  { tags: 'ci' },
  async () => {
    // While the clock stands still, the limit earns no tokens, however slow this machine is.
    let frozenMs: number | null = null
    const node = await startSsl(
      {
        listeners: 'SSL://127.0.0.1:0,PLAINTEXT://127.0.0.1:0',
        'listener.name.ssl.max.connection.creation.rate': '5',
        'listener.name.plaintext.max.connection.creation.rate': '5',
        'quota.window.num': '2',
      },
      { ...nodeClock, monotonicMs: () => frozenMs ?? nodeClock.monotonicMs() },
    )
    frozenMs = nodeClock.monotonicMs()
    onTestFinished(() => void (frozenMs = null))
    const dial = (listener: string) =>
      connect(node.port(listener), '127.0.0.1').on('error', () => {})
    const listeners = ['SSL', 'PLAINTEXT']
    const sockets = listeners.flatMap((name) => Array.from({ length: 6 }, () => dial(name)))
    const delayed = () =>
      node.metric('highwater_connections_throttled_total', { outcome: 'delayed' })
    await expect.poll(delayed, { interval: 5 }).toBe(2)
    for (const socket of sockets) socket.resetAndDestroy()
    expect(await Promise.all([admits(node), isAnswered(dial('PLAINTEXT'))])).toEqual([true, true])
    expect(delayed()).toBe(4)
    await expect
      .poll(() => node.metric('kafka_server_socketservermetrics_connection_count', {}))
      .toBe(2)
  },
)
