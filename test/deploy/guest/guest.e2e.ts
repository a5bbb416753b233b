/**
 * Follows `docs/operations/deploy.md` under real systemd and real Docker, in a virtual machine.
 * Emulation is slow, so nothing here judges a time.
 *
 * @module-tag long
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, test } from 'vitest'

import { stepsOfPage } from '../../docs/pages.ts'
import { once } from '../../harness/once.ts'
import { projectRoot } from '../../harness/processes.ts'
import { addCheckout, INPUT, prepareDisks, whyNoGuest } from './disks.ts'
import { Guest } from './guest.ts'
import { Load } from './load.ts'
import type { Target } from './load.ts'

const INSTALLED = '/opt/highwater/current'
const UNIT = `${INSTALLED}/node_modules/highwater/deploy/systemd/highwater.service`
const SINGLE_NODE = 'log.dirs=/var/lib/highwater'
const SERVICE: Target = {
  highwater: 'highwater',
  bootstrap: '127.0.0.1:9092',
  brokers: '127.0.0.1:9092',
}

const started = once(async () =>
  Guest.start(await prepareDisks(addCheckout, process.env['TEST_GUEST_DISK'])),
)
let guest: Guest

beforeEach(async ({ skip }) => {
  const reason = whyNoGuest()
  if (reason !== null) skip(reason)
  guest = await started()
  await guest.runOk(`
    systemctl stop 'writer-*' 'highwater*'
    systemctl reset-failed
    rm -rf /etc/systemd/system/{,*.wants/}highwater* /var/lib/highwater
    docker ps -aq | xargs -r docker rm -f
    docker volume prune -af`)
})

/** As in "On a server" of `docs/start/install.md`, for a host without a registry. */
const installPackage = once(() =>
  guest.runOk(`
    rm -rf /opt/highwater
    mkdir /opt/highwater
    cp ${INPUT}/node /usr/local/bin/
    cp -a ${INPUT}/installed ${INSTALLED}
    ln -sfn ${INSTALLED}/node_modules/.bin/highwater /usr/local/bin/highwater
    id highwater || useradd --system --user-group --home-dir /var/lib/highwater --shell /usr/sbin/nologin highwater
    install -d -o root -g highwater -m 750 /etc/highwater
    runuser -u highwater -- highwater --version`),
)

async function installService(properties: string): Promise<void> {
  await installPackage()
  await guest.runOk(`
    install -d -o highwater -g highwater -m 750 /var/lib/highwater
    echo '${properties}' > /etc/highwater/server.properties
    cp ${UNIT} /etc/systemd/system/highwater.service
    systemctl daemon-reload
    sync`)
}

function show(property: string): Promise<string> {
  return guest.runOk(`systemctl show --value -p ${property} highwater`)
}

async function waitUntilReady(): Promise<void> {
  await guest.runOk(
    `timeout 20m sh -c 'until curl -sf 127.0.0.1:9644/health/ready; do sleep 3; done'`,
  )
}

test('guest, systemd: an invalid configuration fails the start, and is tried again', async () => {
  await installService(`${SINGLE_NODE}\nnum.partitions=many`)
  assert.notEqual((await guest.run('systemctl start highwater')).code, 0)
  assert.match(
    await guest.runOk('journalctl --sync; journalctl -b -u highwater'),
    /num\.partitions[^]*status=2/,
  )
  await guest.runOk('sed -i /num.partitions/d /etc/highwater/server.properties')
  await waitUntilReady()
})

test('guest, systemd: with the advice on a late disk, the node waits for it and formats nothing else', async () => {
  const manual = readFileSync(join(projectRoot, 'docs/operations/deploy.md'), 'utf8')
  const advice = /`(ExecStartPre=.*?)`/.exec(manual)?.[1] ?? assert.fail('The advice is gone')
  await installService('log.dirs=/mnt/disk-1')
  await guest.runOk(`
    install -d -o highwater /mnt/disk-1
    mkdir /etc/systemd/system/highwater.service.d
    printf '%s\\n' '[Service]' ReadWritePaths=/mnt/disk-1 '${advice}' \\
      > /etc/systemd/system/highwater.service.d/disk.conf
    systemctl daemon-reload`)
  assert.notEqual((await guest.run('systemctl start highwater')).code, 0)
  await guest.runOk('mount -t tmpfs -o uid=$(id -u highwater) disk /mnt/disk-1')
  await waitUntilReady()
  await guest.runOk(
    'systemctl stop highwater; test -e /mnt/disk-1/meta.properties; umount /mnt/disk-1',
  )
  assert.equal(await guest.runOk('ls -A /mnt/disk-1'), '')
})

test('guest, systemd: the file of a refused node ends the restarts, until the next start', async () => {
  await installService(SINGLE_NODE)
  // A script stands in for the node, whose part `systemd.e2e.ts` tests.
  await guest.runOk(`
    sed -i 's|^ExecStart=.*|ExecStart=sh /etc/highwater/refused|' /etc/systemd/system/highwater.service
    echo 'echo >> starts; touch $HIGHWATER_REFUSED_FILE; exit 2' > /etc/highwater/refused
    systemctl daemon-reload`)
  for (const count of ['1', '2']) {
    assert.notEqual((await guest.run('systemctl start highwater')).code, 0)
    await guest.runOk(`timeout 5m sh -c 'while test -e /run/highwater; do sleep 1; done'`)
    assert.equal(await show('ActiveState'), 'inactive')
    assert.equal(await guest.runOk('wc -l < /var/lib/highwater/starts'), count)
  }
})

test('guest, systemd: a service that is ordered after the node finds it ready, however long the start takes', async () => {
  await installService(SINGLE_NODE)
  await guest.runOk(`systemd-run --wait -p Requires=highwater.service -p After=highwater.service \\
    sh -c 'nc -z 127.0.0.1 9092 && curl -f 127.0.0.1:9644/health/ready'`)
  assert.equal(await show('TimeoutStartUSec'), 'infinity')
})

test('guest, systemd: a killed node is restarted with its records, and a stop is clean', async () => {
  await installService(SINGLE_NODE)
  await guest.runOk('systemctl start highwater')
  const load = await Load.start(guest, SERVICE)
  const acknowledged = await load.stop()
  await guest.runOk('systemctl kill --signal KILL highwater')
  await waitUntilReady()
  assert.equal(await show('NRestarts'), '1')
  await load.check(acknowledged)
  await guest.runOk('systemctl stop highwater; test -e /var/lib/highwater/.kafka_cleanshutdown')
  assert.equal(await show('Result'), 'success')
})

test('guest, systemd: the first of three nodes starts without its quorum', async () => {
  await installService(`${SINGLE_NODE}
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:9093,2@127.0.0.1:9193,3@127.0.0.1:9293
http.listener=127.0.0.1:9644`)
  const health = await guest.runOk(`
    runuser -u highwater -- highwater format --cluster-id guest --config /etc/highwater/server.properties
    timeout 20m systemctl start highwater
    nc -z 127.0.0.1 9092
    nc -z 127.0.0.1 9093
    curl -s 127.0.0.1:9644/health/ready`)
  assert.match(health, /needs 2 of its 3 voters/)
})

test('guest, systemd: after a power cut under load the node comes back with every acknowledged record', async ({
  annotate,
}) => {
  await installService(SINGLE_NODE)
  await guest.runOk('systemctl enable --now highwater; sync')
  const load = await Load.start(guest, SERVICE)
  const acknowledged = await load.cutPower()
  await guest.boot()
  await waitUntilReady()
  await annotate(await load.check(acknowledged))
})

/** The first block of the page that has these words. */
function manualBlock(words: string): string {
  const step = stepsOfPage('docs/operations/deploy.md').find(({ code }) => code.includes(words))
  return step?.code ?? assert.fail(`The manual has no command with ${words}`)
}

function manualLine(words: string): string {
  const lines = manualBlock(words).split('\n')
  return lines.filter((line) => line.includes(words)).join('\n')
}

/** The console gets the output too, because a build takes many minutes. */
function inCheckout(script: string): Promise<string> {
  return guest.runOk(`cd ${INPUT}/checkout; {\n${script}\n} 2>&1 | tee /dev/ttyS0`)
}

/** The local base has the name of the Dockerfile's, so the manual's commands need no change. */
const buildImage = once(() =>
  inCheckout(`
    base=$(sed -n 's/^ARG BASE=//p' deploy/image/Dockerfile)
    docker image inspect $base > /dev/null || docker import ${INPUT}/base.tar $base
    ${manualLine('docker build')}
    sync`),
)

function inContainer(name: string, bootstrap: string, brokers = '127.0.0.1:9092'): Target {
  return { highwater: `docker exec ${name} highwater`, bootstrap, brokers }
}

/** By Docker's own verdict, so with the health checks as they are shipped. */
async function waitForHealthy(count: number): Promise<void> {
  await guest.runOk(`timeout 20m sh -c '
    until [ $(docker ps -q -f health=healthy | wc -l) = ${count} ]; do sleep 5; done'`)
}

test('guest, Docker: the image builds, stops cleanly, and a new container finds the records in its volume', async () => {
  await buildImage()
  const run = manualLine('docker run').replace('docker run', '$& -d --name node --stop-timeout 120')
  await guest.runOk(run)
  await waitForHealthy(1)
  const load = await Load.start(guest, inContainer('node', 'localhost:9092'))
  const acknowledged = await load.stop()
  await guest.runOk('docker stop node')
  assert.equal(await guest.runOk('docker wait node'), '0')
  await guest.runOk(`docker rm -v node; ${run}`)
  await waitUntilReady()
  assert.match(await guest.runOk('curl -sf --compressed 127.0.0.1:9644/'), /<title>Highwater/)
  await load.check(acknowledged)
})

test('guest, Docker: one node of Compose comes back from a power cut under load with every acknowledged record', async ({
  annotate,
}) => {
  await buildImage()
  await inCheckout(`${manualLine('one-node.yaml up')}; sync`)
  assert.equal(await guest.runOk('curl -sf 127.0.0.1:8081/subjects'), '[]')
  const load = await Load.start(guest, inContainer('highwater-highwater-1', 'highwater:19092'))
  const acknowledged = await load.cutPower()
  await guest.boot()
  await waitForHealthy(1)
  await annotate(await load.check(acknowledged))
})

test('guest, Docker: three nodes of Compose fail no write in a rolling update, and lose none in a power cut', async ({
  annotate,
}) => {
  await buildImage()
  // No registry is there to give Prometheus and Grafana.
  await inCheckout(`${manualLine('three-nodes.yaml up --wait')} highwater-{1,2,3}`)
  const brokers = '127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094'
  const target = inContainer('highwater-cluster-highwater-1-1', 'highwater-1:19092', brokers)
  const load = await Load.start(guest, target)

  const old = await guest.runOk('docker ps -q')
  const output = await inCheckout(`${manualBlock('--force-recreate')}sync`)
  // The manual's loop exits with 0 even if it breaks off.
  const healthy = (await guest.runOk('docker ps -q -f health=healthy')).split('\n')
  assert.equal(healthy.filter((id) => !old.includes(id)).length, 3, output.slice(-4000))

  const acknowledged = await load.cutPower()
  await guest.boot()
  await waitForHealthy(3)
  await annotate(await load.check(acknowledged))
})
