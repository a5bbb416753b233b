/** The terms that the panels use, for a reader who does not know Kafka. */
import { useState } from 'preact/hooks'
import { Dialog } from '../parts/controls.tsx'
import { Table } from '../parts/table.tsx'

const TERMS = Object.entries({
  ack: 'The answer that tells a producer that its record was accepted. The setting acks says who must have the record first.',
  broker: 'A node that stores records.',
  committed: 'The leader knows that every replica in sync has the record. Consumers may read it.',
  controller:
    'A node that helps to choose leaders. More than half of the controllers, a quorum, must be up.',
  'dead letter': 'A job or record that a queue has given up. It is kept in a topic of its own.',
  'durable end': "The offset of the first record that is not on this node's disk yet.",
  epoch: 'A number that goes up each time a leader is chosen.',
  fenced: 'A fenced broker is down or not ready, and gets no work. An unfenced one serves.',
  flush: 'Writing records from the page cache to the disk, and waiting until they are there.',
  'high watermark': 'The offset of the first record that is not committed yet.',
  'in flight': 'In a queue, a record that a member has locked and not yet acknowledged.',
  'in sync': 'A replica that keeps up with the leader, and may take over from it.',
  leader: 'The replica that takes the writes. The others are followers, and copy it.',
  'log end': 'The offset that the next record on this node will have.',
  offset: "A record's number in its partition, counted from 0.",
  'page cache':
    "The operating system's memory for files. It survives a killed process, but not a power cut.",
  partition: 'One ordered log. A topic has one or more.',
  queue:
    'A share group. Its members take single records, also from the same partition, and acknowledge each. A job queue adds delays, retries and schedules.',
  rack: 'Nodes that can lose power together, as named by the setting broker.rack.',
  replica: "One node's copy of a partition.",
  segment: 'One of the files that hold a replica.',
  subject: 'The name under which a schema registry keeps the versions of a schema.',
})

export function Glossary() {
  const [isOpen, setOpen] = useState(false)
  return (
    <>
      <button class="link" onClick={() => setOpen(true)}>
        Glossary
      </button>
      {isOpen && (
        <Dialog title="Glossary" onClose={() => setOpen(false)}>
          <Table
            label="Terms"
            rows={TERMS}
            columns={[
              ['Term', ([term]) => <strong>{term}</strong>],
              ['Meaning', ([, meaning]) => meaning],
            ]}
          />
        </Dialog>
      )}
    </>
  )
}
