/**
 * Where a node can be reached, on a machine of its own: a network namespace with a hosts file, a name and an address 10.77.7.7 beside loopback. Clients run on the same
 * machine, and use that address as those of other machines would.
 *
 * @module-tag ci
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { MAIN } from '../harness/command.ts'
import { run, temporaryFolder } from '../harness/processes.ts'

const ADDRESS = '10.77.7.7'
const HOSTS = `127.0.0.1 localhost
::1 localhost ip6-localhost
${ADDRESS} kafka-1.example.org kafka-1
`

/** $1: the hosts file, $2: its folder, $3: what to ask, then the options of the node. Prints the answer. */
const ON_THE_MACHINE = `
mount --bind "$1" /etc/hosts && hostname kafka-1 && ip link set lo up && ip addr add ${ADDRESS}/32 dev lo || exit 77
data=$2 question=$3; shift 3
"$NODE" "$MAIN" start --log-format json --data "$data/data" --set http.listener= "$@" >"$data/out" 2>"$data/err" &
node=$!
for _ in $(seq 1200); do grep -q 'is ready' "$data/out" && break; kill -0 $node || break; sleep 0.1; done
eval "$question"
kill $node; wait $node
cat "$data/err" >&2; exit 0
`

function onMachine(
  question: string,
  { env = {}, options = [] }: { env?: Record<string, string>; options?: readonly string[] },
) {
  const folder = temporaryFolder('addresses')
  const hosts = join(folder, 'hosts')
  writeFileSync(hosts, HOSTS)
  const args = ['-rnmu', 'bash', '-c', ON_THE_MACHINE, 'bash', hosts, folder, question]
  return run('unshare', [...args, ...options], {
    env: { NODE: process.execPath, MAIN, NODE_OPTIONS: undefined, ...env },
  })
}

/** Prints those of the addresses that take a connection at port 9092. */
const WHO_ANSWERS = (addresses: string): string =>
  `for a in ${addresses}; do "$NODE" -e 'require("net").connect(9092, process.argv[1], () => process.exit(0)).on("error", () => process.exit(1))' $a && echo $a; done`

/** Prints the brokers as clients are told. */
const WHO_IS_TOLD = `HIGHWATER_BOOTSTRAP=${ADDRESS}:9092 "$NODE" "$MAIN" broker list --format json`

let obstacle = ''
beforeAll(async () => {
  const { code, stderr } = await run('unshare', ['-rnmu', 'hostname', 'kafka-1']).catch(
    (error: Error) => ({ code: 1, stderr: error.message }),
  )
  if (code !== 0) obstacle = `no machine of its own can be made here: ${stderr.trim()}`
})

test('a listener on localhost answers at 127.0.0.1 and ::1, and nowhere else', async (context) => {
  if (obstacle !== '') context.skip(obstacle)
  const options = ['--set', 'listeners=PLAINTEXT://localhost:9092']
  const { stdout } = await onMachine(WHO_ANSWERS(`127.0.0.1 ::1 ${ADDRESS}`), { options })
  expect(stdout).toBe('127.0.0.1\n::1\n')
})

test('KAFKA_ADVERTISED_LISTENERS alone makes a node that others can reach', async (context) => {
  if (obstacle !== '') context.skip(obstacle)
  const env = { KAFKA_ADVERTISED_LISTENERS: `PLAINTEXT://${ADDRESS}:9092` }
  const { stdout } = await onMachine(WHO_IS_TOLD, { env })
  expect(JSON.parse(stdout)).toMatchObject({ brokers: [{ host: ADDRESS, port: 9092 }] })
})

test('a node on all interfaces is known by the name of its machine', async (context) => {
  if (obstacle !== '') context.skip(obstacle)
  const options = ['--set', 'listeners=PLAINTEXT://:9092']
  const { stdout } = await onMachine(WHO_IS_TOLD, { options })
  expect(JSON.parse(stdout)).toMatchObject({
    brokers: [{ host: 'kafka-1.example.org', port: 9092 }],
  })
})

test('a node that only its own machine reaches says so when others are told another address', async (context) => {
  if (obstacle !== '') context.skip(obstacle)
  const options = ['--set', 'listeners=PLAINTEXT://localhost:9092']
  const advertised = ['--set', 'advertised.listeners=PLAINTEXT://kafka-1.example.org:9092']
  const { stderr } = await onMachine('true', { options: [...options, ...advertised] })
  expect(stderr).toContain('Clients on other machines cannot connect to listener PLAINTEXT')
})
