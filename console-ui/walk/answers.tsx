/** The four questions that people most often get wrong, and the words of this page. */
import { href } from '../state/route.ts'

export function Answers() {
  return (
    <div class="columns">
      <section>
        <h2>Does acks=all wait for the disk?</h2>
        <p>
          Only with <code>flush.before.ack</code>. Otherwise it waits until every replica in sync
          has the record in memory, as in Kafka. That is faster, and relies on racks that do not
          lose power together. So the setting is on by default, unless the nodes name three racks.
          Send a record each way to compare.
        </p>
      </section>
      <section>
        <h2>Is the page cache replicated?</h2>
        <p>
          No, the records are. The page cache is each machine's own memory for files. Each follower
          fetches the records and writes its own file, through its own page cache.
        </p>
      </section>
      <section>
        <h2>When may consumers read a record?</h2>
        <p>
          Once it is committed: every replica in sync has it, and the high watermark has passed it.
          That holds for every value of acks. Without <code>flush.before.ack</code>, it can be
          before any disk has it.
        </p>
      </section>
      <section>
        <h2>What if all nodes lose power?</h2>
        <p>
          Records that are only in memory are lost, even if they were acknowledged and read. With{' '}
          <code>flush.before.ack</code>, no committed record is lost.{' '}
          <a href={href('plug')}>See what would be lost now</a>.
        </p>
      </section>
    </div>
  )
}
