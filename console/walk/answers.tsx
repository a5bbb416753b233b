/** The four questions that people most often get wrong, and the words of this page. */
import { href } from '../state/route.ts'

export function Answers() {
  return (
    <div class="columns">
      <section>
        <h2>Does acks=all wait for the disk?</h2>
        <p>
          Not by itself. It waits until every replica in sync has the record in memory. It waits for
          their disks only if <code>flush.before.ack</code> is on. That is slower, so it is on by
          default only with one replica or one rack. Replicas in several racks rarely lose power
          together.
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
