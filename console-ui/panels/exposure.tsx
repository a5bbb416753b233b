/** Committed records that are on no disk, or on too few. */
import { FlushButton } from '../parts/actions.tsx'
import { AllDisksLost } from '../parts/all-disks.tsx'
import { Chart } from '../parts/chart.tsx'
import { IfNumbers, ParamInput, Search } from '../parts/controls.tsx'
import { More, Table } from '../parts/table.tsx'
import { Current, Lead, Loaded, Unknown } from '../parts/text.tsx'
import { TopicLink } from '../parts/topic-frame.tsx'
import type { Exposure } from '../state/contract.ts'
import { count, domainName, loss, number } from '../state/format.ts'
import { useHistory } from '../state/history.ts'
import { useLive } from '../state/live.ts'
import { href, useListQuery, useNumberParam } from '../state/route.ts'

export function ExposurePanel() {
  const live = useLive('exposure', { ...useListQuery(), disks: useNumberParam('disks') || null })
  return (
    <Loaded live={live} title="Exposure" keepsFrame>
      {(exposure) => (
        <>
          <Lead title={exposureSentence(exposure)}>
            <ExposureMeaning />
            <Unknown
              reasons={exposure.unknown.map(
                (it) => `${it}. Its disk counts only for topics that flush before they acknowledge`,
              )}
            />
            <FlushButton />
          </Lead>
          <div class="columns">
            <ExposureChart exposure={exposure} />
            <ByRack {...exposure} />
          </div>
          <AllDisksLost />
          <ByPartition {...exposure} />
        </>
      )}
    </Loaded>
  )
}

export function exposureSentence(exposure: Exposure | undefined): string {
  if (exposure === undefined) return ''
  const { onNoDisk, uncounted } = exposure
  const scope =
    uncounted === 0
      ? ''
      : `, not counting ${count(uncounted, 'partition')} whose leader cannot be asked`
  const atRisk = Math.max(0, ...exposure.lostWith.map(({ atWorst }) => atWorst))
  if (onNoDisk === 0 && atRisk === 0) return `Right now, every committed record is on disk${scope}.`
  if (onNoDisk === 0) {
    return `${count(atRisk, 'committed record is', 'committed records are')} on a disk, but not yet known to be on the disk of every replica${scope}.`
  }
  return `${count(onNoDisk, 'committed record is', 'committed records are')} only in memory${scope}.`
}

export function ExposureMeaning() {
  return (
    <p>
      A record is committed when the leader knows that every copy (replica) that is in sync has it.
      It may still be only in memory: until a flush puts it on disk, usually within seconds, a power
      cut of all its nodes loses it.
    </p>
  )
}

export function ExposureChart({ exposure }: { exposure: Exposure }) {
  return <Chart title="Committed records on no disk" samples={useHistory(exposure.onNoDisk)} />
}

function ByRack({ lostWith, uncounted }: Exposure) {
  return (
    <section>
      <h2>If the power failed now</h2>
      <Table
        label="Loss by rack"
        rows={lostWith}
        orderParam="racks"
        columns={[
          [
            'Power cut of',
            (it) => <a href={href('plug', { nodes: it.nodes.join() })}>{domainName(it.domain)}</a>,
            undefined,
            (it) => it.domain,
          ],
          [
            'Committed records lost',
            (it) => (uncounted > 0 && it.atWorst === 0 ? 'unknown' : loss(it)),
            'number',
            (it) => (uncounted > 0 && it.atWorst === 0 ? null : it.atWorst),
          ],
        ]}
      />
      {lostWith.length > 1 && <RackMeaning />}
      {lostWith.some((it) => it.atWorst > it.records) && <RangeMeaning />}
    </section>
  )
}

function ByPartition({ partitions, onFewerDisks }: Exposure) {
  return (
    <>
      <h2>On too few disks: {count(onFewerDisks, 'record')}</h2>
      <div class="controls">
        <Search label="Search topics" />
        <ParamInput
          name="disks"
          type="number"
          label="Disks wanted (default: min.insync.replicas)"
        />
      </div>
      <IfNumbers names={['disks']}>
        <Current>
          <Table
            label="Exposed partitions"
            rows={partitions.rows}
            keyOf={(it) => `${it.topic} ${it.partition}`}
            empty="No partition found with records on too few disks."
            columns={[
              ['Topic', (it) => <TopicLink topic={it.topic} />, undefined, 'topic'],
              ['Partition', (it) => it.partition, 'number', 'partition'],
              ['High watermark', (it) => number(it.highWatermark), 'number', 'watermark'],
              ['On no disk', (it) => number(it.onNoDisk), 'number', 'no-disk'],
              ['Disks wanted', (it) => it.disks, 'number', 'disks'],
              ['On too few disks', (it) => number(it.onFewerDisks), 'number', 'few-disks'],
            ]}
          />
          <More total={partitions.total} />
        </Current>
      </IfNumbers>
    </>
  )
}

export function RackMeaning() {
  return (
    <p class="soft">
      A rack is a group of nodes that can lose power together. The racks of{' '}
      <code>start --nodes</code> are only names: on one machine, a real power cut hits all nodes.
    </p>
  )
}

export function RangeMeaning() {
  return (
    <p class="soft">
      Two figures mean that some replicas have the records and others do not. If one without them
      becomes the leader, the others delete them to match it, even from their disks.
    </p>
  )
}
