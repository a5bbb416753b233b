/** Checks on the cluster as a whole: controllers, racks, clocks and configuration. Pure. */
import { BrokerSettings, OFFSETS_TOPIC, SCHEMAS_TOPIC } from '#kafka/metadata'
import { timingOf } from '#broker/liveness'
import type { BrokerFacts, ClusterFacts } from '../facts/cluster-facts.ts'
import { settingText } from '../facts/topic-facts.ts'
import { findingOf } from './finding.ts'
import type { Finding } from './finding.ts'

export function checkCluster(facts: ClusterFacts): Finding[] {
  return [
    ...whoIsThere(facts),
    ...uncreatableTopics(facts),
    ...quorum(facts),
    ...racks(facts),
    ...agreement(facts),
    ...withoutEffect(facts),
    ...failover(facts),
  ]
}

function whoIsThere({ health }: ClusterFacts): Finding[] {
  return [
    ...findingOf(health.hasController ? [] : ['no active controller can be reached'], {
      check: 'no-controller',
      severity: 'critical',
      problem: 'There is no controller: no leader is elected, no topic changed',
      advice: "Bring a majority of the quorum's voters back: 'highwater quorum describe'",
    }),
    ...findingOf(health.fenced.map(nameOf), {
      check: 'brokers-fenced',
      severity: 'critical',
      problem: 'These brokers are registered, but do not serve',
      advice: "Start them, or take them out: 'highwater broker unregister <id>'",
    }),
    ...findingOf(health.unreachable.map(nameOf), {
      check: 'brokers-unreachable',
      severity: 'critical',
      problem: 'These brokers do not answer where they tell clients that they listen',
      advice: 'Check that they run, their advertised.listeners, and the network',
    }),
    ...findingOf(
      health.silentVoters.map((id) => `voter ${id}`),
      {
        check: 'voters-silent',
        severity: 'critical',
        problem: 'These voters of the quorum no longer fetch the metadata log',
        advice: "Bring them back, or remove them: 'highwater quorum remove-voter'",
      },
    ),
  ]
}

function uncreatableTopics({ uncreatable = [] }: ClusterFacts): Finding[] {
  const unused = uncreatable.filter(({ isWanted }) => !isWanted)
  // Many clusters never use transactions or share groups. Nearly all use groups, and a registry is on by choice.
  const isNeeded = unused.some(({ topic }) => topic === OFFSETS_TOPIC || topic === SCHEMAS_TOPIC)
  return [
    ...findingOf(
      uncreatable.filter((it) => it.isWanted && it.lacksBrokers).map(({ reason }) => reason),
      {
        check: 'topics-not-created',
        severity: 'critical',
        problem:
          'In the last ten minutes the brokers needed these topics, and could not create them',
        advice: "Do what each line says. A setting in a node's file needs a restart of that node",
      },
    ),
    ...findingOf(
      uncreatable.filter(({ lacksBrokers }) => !lacksBrokers).map(({ reason }) => reason),
      {
        check: 'topics-refused-lately',
        severity: 'note',
        problem: 'These topics were refused in the last ten minutes, but the cause may be gone',
        advice: 'If a client still waits for one, do what its line says',
      },
    ),
    ...findingOf(
      unused.map(({ reason }) => reason),
      {
        check: 'internal-topics-need-brokers',
        severity: isNeeded ? 'warning' : 'note',
        problem: 'These internal topics cannot be created, so what needs them will not work',
        advice:
          "Start more brokers, or lower these settings in the brokers' files and restart them",
      },
    ),
  ]
}

function quorum({ voters, brokers }: ClusterFacts): Finding[] {
  if (voters === null || voters.length % 2 === 1) {
    return findingOf(voters?.length === 1 && brokers.length > 1 ? [`voter ${voters[0]}`] : [], {
      check: 'one-voter',
      severity: 'warning',
      problem: 'One controller: the loss of its disk is the loss of all metadata',
      advice: "Have three: 'highwater cluster grow', or 'highwater quorum add-voter'",
    })
  }
  return findingOf([`voters ${voters.join(', ')}`], {
    check: 'even-voters',
    severity: voters.length === 2 ? 'warning' : 'note',
    problem:
      voters.length === 2
        ? 'Two controllers: the loss of either stops the cluster'
        : `${voters.length} controllers bear the loss of no more than ${voters.length - 1} do`,
    advice: 'Have three or five',
  })
}

function racks({ brokers }: ClusterFacts): Finding[] {
  if (brokers.length < 2) return []
  const unnamed = brokers.filter(({ rack }) => rack === null)
  if (unnamed.length > 0) {
    return findingOf(
      unnamed.map(({ id }) => nameOf(id)),
      {
        check: 'racks-unnamed',
        severity: 'note',
        problem: 'These brokers name no rack, so the replicas of a partition may all be in one',
        advice: 'If they are in different racks, rooms or zones, name those in broker.rack',
      },
    )
  }
  const [rack] = new Set(brokers.map((broker) => broker.rack))
  const isOne = brokers.every((broker) => broker.rack === rack)
  return findingOf(isOne ? [`broker.rack=${rack}`] : [], {
    check: 'one-rack',
    severity: 'note',
    problem: 'All brokers stand in one rack: it can take them all at once',
    advice: 'Place brokers in three racks, or keep a backup elsewhere',
  })
}

/** Retention and timestamps depend on the brokers' clocks. */
const CLOCKS_APART_MS_MAX = 2_000

function agreement({ brokers }: ClusterFacts): Finding[] {
  const nodes = brokers.flatMap(({ id, http }) => (http === null ? [] : [{ id, ...http }]))
  const ahead = nodes.map(({ clockAheadMs }) => clockAheadMs)
  const apartMs = nodes.length === 0 ? 0 : Math.max(...ahead) - Math.min(...ahead)
  const versions = new Set(nodes.map(({ report }) => report.version))
  return [
    ...findingOf(
      apartMs <= CLOCKS_APART_MS_MAX
        ? []
        : nodes.map(
            ({ id, clockAheadMs }) =>
              `${nameOf(id)}: ${Math.round(clockAheadMs)} ms from the clock here`,
          ),
      {
        check: 'clocks-apart',
        severity: 'warning',
        problem: `The clocks of the nodes are ${Math.round(apartMs)} ms apart: retention and LogAppendTime go by them`,
        advice: 'Run an NTP client on every host',
      },
    ),
    ...findingOf(
      versions.size < 2 ? [] : nodes.map(({ id, report }) => `${nameOf(id)}: ${report.version}`),
      {
        check: 'versions-differ',
        severity: 'note',
        problem: 'The nodes run different versions',
        advice: 'Finish the upgrade',
      },
    ),
    ...settingsThatDiffer(brokers),
    ...defaults(brokers),
  ]
}

/** Settings that a topic inherits from the broker that leads it. They should be equal on all brokers. */
export const SHARED_KEYS: readonly string[] = [
  'min.insync.replicas',
  'unclean.leader.election.enable',
  'log.flush.before.ack',
  'log.flush.interval.messages',
  'log.flush.interval.ms',
  'default.replication.factor',
  'auto.create.topics.enable',
]

function settingsThatDiffer(brokers: readonly BrokerFacts[]): Finding[] {
  const evidence = SHARED_KEYS.flatMap((key) => {
    const values = brokers.flatMap(({ id, settings }) =>
      settings === null ? [] : [{ id, value: settings.get(key)?.value ?? 'unset' }],
    )
    if (new Set(values.map(({ value }) => value)).size < 2) return []
    return [`${key}: ${values.map(({ id, value }) => `${value} on broker ${id}`).join(', ')}`]
  })
  return findingOf(evidence, {
    check: 'brokers-differ',
    severity: 'warning',
    problem: 'Topics without a value of their own promise something else on each broker',
    advice: "Set the value once for all: 'highwater config set broker default <key>=<value>'",
  })
}

function defaults(brokers: readonly BrokerFacts[]): Finding[] {
  if (brokers.length < 3) return []
  const evidence = brokers.flatMap(({ id, settings }) => {
    const factor = settings?.get('default.replication.factor')
    const isAutomatic = settings?.get('auto.create.topics.enable')?.value === 'true'
    if (!isAutomatic || factor?.value !== '1') return []
    return [`${nameOf(id)}: ${settingText(factor)}`]
  })
  return findingOf(evidence, {
    check: 'new-topics-have-one-replica',
    severity: 'note',
    problem: 'Topics that come into being by being used get one replica',
    advice: 'Set default.replication.factor=3, or auto.create.topics.enable=false',
  })
}

function withoutEffect({ ineffective = [] }: ClusterFacts): Finding[] {
  // Each broker reports the values that all brokers share.
  const evidence = new Set(
    ineffective.map(({ owner, key, reason }) => `${owner}: ${key} (${reason})`),
  )
  return findingOf([...evidence], {
    check: 'settings-without-effect',
    severity: 'note',
    problem: 'These settings are stored, but change nothing',
    advice:
      "Do not rely on them. Change the setting that a reason names, or remove them with 'highwater config delete'",
  })
}

function failover({ brokers }: ClusterFacts): Finding[] {
  if (brokers.length < 2) return []
  const evidence = brokers.flatMap(({ id, settings }) => {
    // Apache Kafka's brokers have no such detector.
    if (settings?.has('failure.detector.timeout.ms') !== true) return []
    const set = [...settings.values()].filter(({ origin }) => !origin.startsWith('default'))
    const { notes } = timingOf(new BrokerSettings(new Map(set.map((it) => [it.key, it.value]))))
    return notes.map((note) => `${nameOf(id)}: ${note}`)
  })
  return findingOf(evidence, {
    check: 'failover-by-timeouts',
    severity: 'note',
    problem: 'These settings turn off a part of the failure detector',
    advice:
      'Remove them. If nodes stand still for seconds, raise failure.detector.timeout.ms instead',
  })
}

function nameOf(id: number): string {
  return `broker ${id}`
}
