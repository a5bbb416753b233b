/**
 * Tries every combination of facts. The properties below come from the promises of the manual, and
 * not from the rows, so that a wrong row contradicts one of them.
 */
import { describe, expect, test } from 'vitest'
import type { DecisionTable } from './decision-table.ts'
import { recoveryTable } from './recovery-table.ts'

type Facts<Fact extends string> = Readonly<Record<Fact, boolean>>

function combinationsOf<Fact extends string>(facts: readonly Fact[]): Array<Facts<Fact>> {
  return Array.from({ length: 2 ** facts.length }, (_, bits) => {
    const entries = facts.map((fact, column) => [fact, ((bits >> column) & 1) === 1])
    return Object.fromEntries(entries) as Facts<Fact>
  })
}

/** Returns a function that declares a test: whenever `given` holds, the outcome is one of `allowed`. */
function propertiesOf<Fact extends string, Outcome extends string>(
  table: DecisionTable<Fact, Outcome>,
) {
  return (title: string, given: (facts: Facts<Fact>) => boolean, ...allowed: Outcome[]): void =>
    test(title, () => {
      const cases = combinationsOf(table.facts).filter(given)
      expect(cases).not.toEqual([])
      expect(cases.filter((facts) => !allowed.includes(table.decide(facts)))).toEqual([])
    })
}

const sections = Object.entries(recoveryTable) as Array<[string, DecisionTable<string, string>]>

describe.for(sections)('the section %s', ([, table]) => {
  test('has one cell for each fact in each row', () => {
    const pattern = new RegExp(`^[YN-]{${table.facts.length}}$`)
    expect(table.rows.filter(({ cells }) => !pattern.test(cells))).toEqual([])
  })

  test('has exactly one row for each combination of facts, and decides by that row', () => {
    for (const facts of combinationsOf(table.facts)) {
      const cells = table.facts.map((fact) => (facts[fact] ? 'Y' : 'N')).join('')
      const rows = table.rows.filter((row) => RegExp(row.cells.replaceAll('-', '.')).test(cells))
      expect(
        rows.map(({ outcome }) => outcome),
        cells,
      ).toEqual([table.decide(facts)])
    }
  })

  test('has no fact that never changes the outcome', () => {
    const matters = (fact: string): boolean =>
      combinationsOf(table.facts).some(
        (facts) => table.decide(facts) !== table.decide({ ...facts, [fact]: !facts[fact] }),
      )
    expect(table.facts.filter((fact) => !matters(fact))).toEqual([])
  })
})

describe('an embedded log', () => {
  const property = propertiesOf(recoveryTable.embeddedLogOpening)
  property(
    'that lacks confirmed records does not open without consent',
    (it) => it.hasLoss && !it.isLossAccepted && !it.ignoresLoss,
    'refuse',
  )
  property(
    'does not open with a state that it cannot build',
    (it) => it.hasLoss && !it.hasState && !it.ignoresLoss,
    'refuse',
  )
  property('that is whole opens untouched', (it) => !it.hasLoss, 'open')
  property(
    'keeps its records unless the caller has accepted a loss at their end',
    (it) => !it.isLossAccepted || it.isAtStart || it.ignoresLoss,
    'open',
    'refuse',
  )
  property(
    'ends at an accepted loss, so that no replay skips a change',
    (it) => it.hasLoss && it.isLossAccepted && it.hasState && !it.isAtStart && !it.ignoresLoss,
    'truncateAndOpen',
  )
})

describe('a controller without metadata records', () => {
  const property = propertiesOf(recoveryTable.metadataLogEmpty)
  property(
    'never begins a new cluster over the only copy of an old one',
    (it) => it.hasSignOfUse && it.isSignInOwnDir && it.isOnlyVoter,
    'refuseNewCluster',
  )
  property(
    'never votes under an identity whose log it has lost',
    (it) => it.hasSignOfUse && it.isSignInOwnDir && it.isSignInMetadataDir,
    'refuseNewCluster',
    'refuseNewVoter',
  )
  property(
    'never ignores a sign of use in silence',
    (it) => it.hasSignOfUse,
    'warnAndStart',
    'refuseNewCluster',
    'refuseNewVoter',
  )
  property('starts if it is new', (it) => !it.hasSignOfUse, 'start')
})

describe('a missing directory', () => {
  const property = propertiesOf(recoveryTable.directoryMissing)
  property(
    'of a replica is never forgotten',
    (it) => it.isAssigned && it.mayHaveHeld,
    'declareLost',
    'keepCheckpoints',
  )
  property(
    'of a replica is reported to a controller that understands the report',
    (it) => it.isAssigned && it.mayHaveHeld && it.canDeclareLost,
    'declareLost',
  )
  property(
    'of another topic or assignment costs no replica',
    (it) => !it.isAssigned || !it.mayHaveHeld,
    'forget',
  )
})

describe('at the start of a broker, an electable replica', () => {
  const property = propertiesOf(recoveryTable.brokerStarted)
  property('that had withdrawn stays so', (it) => it.isElectable && it.wasWithdrawn, 'withdraw')
  property(
    'with peers is trusted only with its log, its log dir and a clean shutdown',
    (it) =>
      it.isElectable && it.hasPeers && !(it.hasLog && it.isDirectoryOnline && it.wasCleanShutdown),
    'markUnverified',
    'withdraw',
  )
  property(
    'that has lost its log dir does not stand for election',
    (it) => it.isElectable && it.hasPeers && !it.hasLog && !it.isDirectoryOnline,
    'withdraw',
  )
  property(
    'is not delayed after an ordinary restart',
    (it) => !it.wasWithdrawn && it.hasLog && it.isDirectoryOnline && it.wasCleanShutdown,
    'skipVerification',
  )
})

describe('when a peer leads, an unverified replica', () => {
  const property = propertiesOf(recoveryTable.peerElected)
  property(
    'stays unverified as long as it could be elected next',
    (it) => it.isElectable && !it.isUncleanElection,
    'stayUnverified',
  )
})

describe('an elected replica', () => {
  const property = propertiesOf(recoveryTable.elected)
  property(
    'that may lack records never leads before it has asked its peers',
    (it) => !it.isRestoring && it.hasPeers && (it.isUnverified || it.isUncleanElection),
    'verify',
  )
  property(
    'that lacks flushed and committed records never leads at once',
    (it) => !it.isRestoring && it.lacksDurableRecords,
    'verify',
    'verifyOnlyCopy',
  )
  property(
    "that had the only copy of such records does not take the controller's word for consent",
    (it) => !it.isRestoring && it.lacksDurableRecords && !it.hasPeers,
    'verifyOnlyCopy',
  )
  property(
    'that is short does not go on in the epoch of the lost records',
    (it) => !it.isRestoring && it.isUnverified && it.wasCleanShutdown && !it.isUncleanElection,
    'verify',
    'verifyOnlyCopy',
  )
  property(
    'that is alone after a crash tells its coordinators of a possible loss',
    (it) => !it.hasPeers && !it.wasCleanShutdown && it.isFirstRole,
    'leadAfterCrash',
    'leadWithoutVerification',
    'verifyOnlyCopy',
  )
  property(
    'leads at once after an ordinary failover',
    (it) => it.hasPeers && !it.isUnverified && !it.isUncleanElection && !it.lacksDurableRecords,
    'lead',
  )
  property(
    'never holds up a restore',
    (it) => it.isRestoring,
    'lead',
    'leadAfterCrash',
    'leadWithoutVerification',
  )
})

describe('after probing its peers, a replica', () => {
  const property = propertiesOf(recoveryTable.peersProbed)
  property('does nothing while a response may come', (it) => it.isResponsePending, 'probeAgain')
  property(
    'gives up flushed and committed records only with consent',
    (it) => !it.isResponsePending && it.lacksDurableRecords && !it.isLossAccepted,
    'awaitPeers',
    'awaitOperator',
  )
  property(
    'waits for a silent peer that may have the missing records',
    (it) => !it.isResponsePending && it.lacksRecords && it.hasSilentPeer && !it.isLossAccepted,
    'awaitPeers',
  )
  property(
    'never leads while a peer has a better log',
    (it) => it.hasBetterPeer,
    'probeAgain',
    'awaitPeers',
    'awaitOperator',
    'renewEpoch',
    'handOver',
  )
  property(
    'hands over only to a better log',
    (it) => !it.hasBetterPeer,
    'probeAgain',
    'awaitPeers',
    'awaitOperator',
    'renewEpoch',
    'lead',
  )
  property(
    'never lets new records have both the offsets and the epoch of lost ones',
    (it) => !it.isResponsePending && it.lacksRecords && it.mayReuseEpoch,
    'awaitPeers',
    'awaitOperator',
    'renewEpoch',
  )
  property(
    'gives the partition a leader if nothing is missing, or the loss is accepted',
    (it) =>
      !it.isResponsePending &&
      (it.isLossAccepted ? !it.mayReuseEpoch : !it.lacksRecords && !it.lacksDurableRecords),
    'handOver',
    'lead',
  )
  property(
    'needs no operator after a power cut that took only unflushed records',
    (it) => !it.isResponsePending && !it.lacksDurableRecords && !it.hasSilentPeer,
    'renewEpoch',
    'handOver',
    'lead',
  )
})

describe('in a partition without a leader, a replica', () => {
  const property = propertiesOf(recoveryTable.leaderless)
  property(
    'without a log waits unless each committed record has a second copy that is online',
    (it) => !it.hasLog && !(it.requiresSecondCopy && it.isReplicated && it.arePeersOnline),
    'wait',
  )
  property(
    'without a log waits while a failed log dir may hold that log',
    (it) => !it.hasLog && it.hasFailedLogDir,
    'wait',
  )
  property(
    'that has withdrawn does not cause elections in a loop',
    (it) => it.hasLog && it.isWithdrawn && !it.isRetryDue && !it.isLossAccepted,
    'wait',
  )
  property(
    'that has withdrawn comes back when the next election can end differently',
    (it) => it.hasLog && it.isWithdrawn && (it.isRetryDue || it.isLossAccepted),
    'standForElection',
  )
})
