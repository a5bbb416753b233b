/**
 * Why a group lags, and the commands that get it going, on a cluster with ACLs.
 *
 * @module-tag ci
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { operations, patternTypes, permissionTypes, resourceTypes } from '#kafka/security/acls'
import { committedOffsets, findGroup, setGroupOffsets } from '#client/admin'
import { observeGroup, planSkip, skipRecord } from '#client/groups'
import type { Diagnosis } from '#client/groups'
import { createAcls } from '#client/security'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'
import { commitInTransaction, joinIdly } from '../harness/groups.ts'
import { freePorts, temporaryFolder } from '../harness/processes.ts'
import { startTeams } from '../harness/teams.ts'
import type { Commands, Teams } from '../harness/teams.ts'
import { ManualProducer, withoutVerification } from '../harness/transactions.ts'

let teams: Teams
let client: TestClient
let bootstrap: string

beforeAll(async () => {
  const [port, saslPort] = await freePorts(2)
  bootstrap = `127.0.0.1:${port}`
  // The test's own client comes in through a listener without a login.
  const settings = {
    listeners: `SASL_PLAINTEXT://127.0.0.1:${saslPort},PLAINTEXT://${bootstrap}`,
    'super.users': 'User:admin;User:ANONYMOUS',
    ...withoutVerification,
    'transaction.state.log.num.partitions': '1',
    'share.coordinator.state.topic.num.partitions': '1',
    'group.consumer.assignment.interval.ms': '0',
    // The idle members send no heartbeats.
    'group.consumer.session.timeout.ms': '600000',
    'group.consumer.max.session.timeout.ms': '600000',
  }
  teams = await startTeams(settings, saslPort)
  client = new TestClient(bootstrap)
})

afterAll(async () => {
  await client.close()
  await teams.stop()
})

async function ok(line: string, stdin?: string): Promise<string> {
  const { code, stdout, stderr } = await teams.admin(line, stdin)
  expect(code, `${line}: ${stderr}`).toBe(0)
  return stdout
}

async function diagnosisOf(user: Commands, line: string): Promise<Diagnosis | undefined> {
  const { stdout } = await user(`group describe ${line} --format json`)
  return (JSON.parse(stdout) as { groups: { diagnosis: Diagnosis }[] }).groups[0]?.diagnosis
}

/** A topic and a group of the same name. Partition 0 has `a`, `b` and a marker, and the group is at `offset`. */
async function prepare(name: string, offset: number): Promise<ManualProducer> {
  await client.createTopic(name, { partitions: 2 })
  const writer = await ManualProducer.start(client, `${name}-writer`, name)
  await writer.send('a:1', 'b:2')
  await writer.end('commit')
  const places = [offset, 0].map((it, partition) => ({ topic: name, partition, offset: it }))
  await setGroupOffsets(client, { group: name, kind: 'classic' }, places)
  return writer
}

async function offsetsOf(group: string): Promise<number[]> {
  return (await committedOffsets(client, group, null)).map(({ offset }) => offset)
}

/** Runs a command that the diagnosis has offered. */
const follow = (command = ''): Promise<string> => ok(command.replace('highwater ', ''))

describe.concurrent('group', () => {
  it('names the transaction that holds a group, but only to those who may know it', async () => {
    const writer = await prepare('held', 2)
    await writer.send('c:3')
    const allowed = { principal: 'User:alice', host: '*', permissionType: permissionTypes.ALLOW }
    const permission = {
      operation: operations.READ,
      resourceName: 'held',
      patternType: patternTypes.LITERAL,
    }
    const types = [resourceTypes.TOPIC, resourceTypes.GROUP]
    await createAcls(
      client,
      types.map((resourceType) => ({ ...allowed, ...permission, resourceType })),
    )
    await joinIdly(client, 'held', 'held')
    const { stdout, stderr } = await teams.admin('group describe held')
    expect(stdout).not.toContain('transaction')
    expect(stderr).toMatch(
      /an open transaction of 'held-writer' \(producer \d+\) holds read_committed consumers in held-0 at offset 3\.\n.*open since 2[^]*txn abort held-writer\n/,
    )
    const hidden = await diagnosisOf(teams.alice, 'held --commit-interval 20ms')
    expect(hidden?.sentence).toContain('an open transaction of producer')
    expect(JSON.stringify(hidden)).not.toContain('held-writer')
  })

  it('names a hanging transaction and pending offsets, and its command ends the first', async () => {
    const writer = await prepare('hung', 3)
    await writer.sendUnannounced('c:3')
    const other = await ManualProducer.start(client, 'copier', 'hung')
    await commitInTransaction(client, other, 'hung', { topic: 'hung', partition: 0, offset: 4 })
    const { findings = [] } = (await diagnosisOf(teams.admin, 'hung')) ?? {}
    expect(findings).toMatchObject([
      { cause: 'no-members' },
      {
        cause: 'open-transaction',
        transaction: { transactionalId: 'hung-writer', isHanging: true },
      },
      { cause: 'pending-offsets', transaction: { transactionalId: 'copier', isHanging: false } },
    ])
    expect(await follow(findings[1]?.commands?.[0])).toContain('Aborted')
  })

  it('finds the record at which a group stands, and skips it once the member has stopped', async () => {
    await prepare('stuck', 1)
    const leave = await joinIdly(client, 'stuck', 'stuck')
    expect((await teams.admin('group describe stuck')).stderr).toMatch(
      /One look cannot tell[^]*consume stuck -p 0 -o 1 /,
    )
    const found = await diagnosisOf(teams.admin, 'stuck --commit-interval 20ms')
    expect(found?.sentence).toContain('stuck-0 has stood still at offset 1')
    const [read, ...others] = found?.findings[0]?.commands ?? []
    expect(others).toEqual([])
    const skip = 'highwater group skip stuck --topic=stuck:0 --offset 1'
    expect((await teams.admin('doctor --commit-interval 20ms')).stdout).toMatch(
      /groups-stalled[^]*stuck-0 has stood still at offset 1/,
    )
    expect(JSON.parse(await follow(read))).toMatchObject({ key: 'b' })
    const refused = await teams.admin(skip.replace('highwater ', ''))
    expect(refused.stderr).toMatch(/offset 1 of stuck-0 \(key 'b'.*stop its members first/)
    await leave()
    expect(await ok('group skip stuck -t stuck:0 --dry-run')).toContain('would skip')
    expect(await follow(skip)).toContain('has skipped the record at offset 1')
    expect((await teams.admin(skip.replace('highwater ', ''))).stderr).toContain(
      'stands at offset 2',
    )
    expect(await offsetsOf('stuck')).toEqual([2, 0])
    const cured = await teams.admin('group describe stuck')
    expect(cured.stderr).toContain('Group stuck has read all committed records: its lag of 1')
    expect(cured.stderr).not.toContain('highwater')
  })

  it('skips one record beyond a marker, also an uncommitted one, and never by an old plan', async () => {
    const writer = await prepare('gap', 2)
    await writer.send('c:3', 'd:4')
    const old = await planSkip(client, 'gap', { topic: 'gap', partition: 0 }, null)
    expect(await ok('group skip gap -t gap:0')).toContain("offset 3 of gap-0 (key 'c'")
    expect(await offsetsOf('gap')).toEqual([4, 0])
    await expect(skipRecord(client, old)).rejects.toThrow('no longer stands at offset 2')
    // A group that stands inside a transaction does not wait for it.
    await joinIdly(client, 'gap', 'gap')
    const { stderr } = await teams.admin('group describe gap --commit-interval 20ms')
    expect(stderr).toContain('gap-0 has stood still at offset 4')
    expect(stderr).not.toContain('open transaction')
  })

  it('skips the first record for a group that has never committed', async () => {
    await client.createTopic('first', { partitions: 1 })
    await ok('produce first', 'broken\nfine\n')
    const leave = await joinIdly(client, 'first', 'first')
    const before = await observeGroup(client, 'first', null)
    await leave()
    expect((await observeGroup(client, 'first', before)).oldest).toMatchObject({ offset: 0 })
    expect((await teams.admin('group describe first')).stderr).toContain('no committed offset')
    const later = await teams.admin('group skip first -t first:0 --offset 1')
    expect(later.stderr).toContain('the log begins at 0, not at 1')
    expect(await ok('group skip first -t first:0 --offset 0')).toContain('has skipped')
    expect(await offsetsOf('first')).toEqual([1])
  })

  it('names the oldest unread record of a group without members, not the longest backlog', async () => {
    await prepare('crashed', 0)
    await ok('produce crashed -p 1 -T yesterday', 'broken\n')
    const { stderr } = await teams.admin('group describe crashed')
    expect(stderr).toMatch(/no members\.\n.*If they crash.*offset 0 of crashed-1.*\n.* -p 1 -o 0 /)
    expect(stderr).toContain('group skip crashed --topic=crashed:1 --offset 0 --dry-run')
    expect(stderr).not.toContain('crashed-0')
  })

  it('names the member that holds up a rebalance', async () => {
    await prepare('moving', 0)
    await joinIdly(client, 'moving', 'moving', 'sleeper')
    await joinIdly(client, 'moving', 'moving', 'newcomer')
    const { stderr } = await teams.admin('group describe moving --commit-interval 20ms')
    expect(stderr).toMatch(/rebalance has not ended.* to give up moving-\d\.\n.*member sleeper:/)
  })

  it('calls a group too slow that finishes one record while twenty arrive', async () => {
    const writer = await prepare('slow', 0)
    const seen = new AbortController()
    const work = async (): Promise<void> => {
      for (let offset = 1; !seen.signal.aborted; offset++) {
        await writer.send(...Array.from({ length: 20 }, () => 'a:1'))
        await writer.end('commit')
        const place = { topic: 'slow', partition: 0, offset }
        await setGroupOffsets(client, { group: 'slow', kind: 'classic' }, [place])
        await client.sleep(20)
      }
    }
    const watch = eventually('the verdict', async () => {
      const { stderr } = await teams.admin('group describe slow --commit-interval 500ms')
      expect(stderr).toMatch(/it is too slow, as [\d,.]+ records a second arrive/)
      return true
    })
    await Promise.all([work(), watch.finally(() => seen.abort())])
  })

  it('blames a transaction for the backlog of a queue only if that reads committed records', async () => {
    const writer = await prepare('jobs', 0)
    await writer.send('c:3')
    const starts = [3, 0].map((offset, partition) => ({ topic: 'jobs', partition, offset }))
    await setGroupOffsets(client, { group: 'workers', kind: 'share' }, starts)
    expect(await diagnosisOf(teams.admin, 'workers')).toMatchObject({
      sentence: 'Queue workers has a backlog of 1 record: it has no members.',
      findings: [{ cause: 'no-members' }],
    })
    await ok('config set group workers share.isolation.level=read_committed')
    expect((await diagnosisOf(teams.admin, 'workers'))?.findings).toMatchObject([
      { cause: 'no-members' },
      { cause: 'open-transaction', transaction: { transactionalId: 'jobs-writer' } },
    ])
  })

  it('exports and imports both forms of CSV, and a bad file changes nothing', async () => {
    await prepare('csv', 1)
    expect(await ok('group export-offsets csv')).toBe('csv,0,1\ncsv,1,0\n')
    for (const bad of ['csv,csv,0,x', 'b,csv,2,0']) {
      expect((await teams.admin('group import-offsets -', `csv,csv,0,2\n${bad}`)).code).toBe(2)
    }
    const file = join(temporaryFolder('offsets'), 'a.csv')
    writeFileSync(file, '\uFEFFcsv,csv,0,2\r\n"a,b",csv,0,99\r\n', 'utf16le')
    const script = `kafka-script kafka-consumer-groups --bootstrap-server ${bootstrap} --reset-offsets`
    const asScript = async (line: string): Promise<string> =>
      (await highwater(`${script} ${line}`.split(' '))).stdout
    expect(await asScript(`--all-groups --from-file ${file}`)).toMatch(/^csv +csv +0 +1 +2 /m)
    expect(await offsetsOf('csv')).toEqual([1, 0])
    expect((await teams.admin(`group import-offsets ${file}`)).stderr).toContain(
      '99 lies outside csv-0',
    )
    expect(await asScript('--group csv --group a,b --all-topics --to-current --export')).toBe(
      'csv,csv,0,2\ncsv,csv,1,0\n"a,b",csv,0,3\n\n',
    )
    expect(await ok('group list -t csv')).toMatch(/LAG.*\na,b .* 0 +0\ncsv .* 1 +0\n$/)
  })

  it('changes nothing in a dry run', async () => {
    await prepare('dry', 1)
    expect(await ok('group delete dry --dry-run')).toContain("group 'dry' and its offsets in dry")
    expect(await ok('group delete-offsets dry -t dry:0 --dry-run')).toContain('offset 1 of dry-0')
    await ok('group reset-offsets dry -t dry:0 --to end --execute --dry-run')
    expect(await findGroup(client, 'dry')).not.toBeNull()
    expect(await offsetsOf('dry')).toEqual([1, 0])
  })
})
