/** Each rule of the guard. `test/cli/owners.test.ts` shows that the commands ask it. */
import { expect, test } from 'vitest'
import { ReplicatedLog } from '#libraries/replicated-log'
import { checkOwners } from '../../../src/client/admin/owner-guard.ts'
import type { PlannedChange } from '../../../src/client/admin/owner-guard.ts'
import { inWorld } from '../../queue/queue-world.fixture.ts'

const STATE = 'q.queue-state'
const set = (name: string, value: string | null) =>
  ({ action: 'configure', changes: [{ name, value }] }) as const
const offsetsIn = (topic: string) =>
  ({ action: 'change the offsets of', group: 'q', places: [{ topic }] }) as const
const deletion = (...topics: string[]) =>
  topics.map((topic) => ({ action: 'delete', topic }) as const)

/** The words of the refusal, or null if the change is harmless. */
const CASES: ReadonlyArray<readonly [PlannedChange | PlannedChange[], string | null]> = [
  [{ action: 'add partitions to', topic: 'q' }, null],
  [{ action: 'add partitions to', topic: STATE }, 'To spread the jobs'],
  [{ action: 'add partitions to', topic: 'log' }, 'open several logs'],
  [{ action: 'produce to', topic: 'q' }, null],
  [{ action: 'produce to', topic: STATE }, 'reads only its own records'],
  [{ action: 'produce to', topic: 'log' }, 'a foreign record'],
  [{ action: 'move', topic: 'log' }, null],
  [{ action: 'move', topic: STATE }, 'lose their shared state'],
  [{ action: 'trim', topic: 'log', refusal: null }, null],
  [{ action: 'trim', topic: 'log', refusal: 'no snapshot' }, 'no snapshot'],
  [{ action: 'trim', topic: 'log.meta' }, "call the log's erase()"],
  [{ action: 'trim', topic: 'dlq.q' }, null],
  [{ action: 'trim', topic: 'q' }, 'would still list those jobs'],
  [deletion('log'), 'highwater log delete log'],
  [deletion('log', 'log.meta'), null],
  [deletion(STATE), 'highwater queue delete q'],
  [deletion(STATE, `${STATE}.meta`), null],
  [{ topic: 'q', ...set('retention.ms', '5') }, 'needs retention.ms=-1'],
  [{ topic: 'q', ...set('retention.ms', '-1') }, null],
  [{ topic: 'q', ...set('flush.before.ack', 'false') }, 'a power cut'],
  [{ topic: 'log.meta', ...set('max.message.bytes', '1048575') }, '1048576 or more'],
  [{ topic: 'log.meta', ...set('max.message.bytes', null) }, null],
  [{ group: 'q', ...set('share.auto.offset.reset', 'latest') }, 'workers can skip jobs'],
  [{ action: 'join', group: 'q' }, 'would never get the jobs'],
  [{ action: 'delete', group: 'q' }, 'would run again'],
  [{ action: 'delete', group: 'other' }, null],
  [offsetsIn('q'), 'would be lost or run again'],
  [offsetsIn('orders'), null],
  [{ action: 'delete', group: 'log:outbox:mails' }, 'published twice'],
  [{ action: 'join', group: 'log:outbox:mails' }, 'published twice'],
  [{ ...offsetsIn('log'), group: 'log:outbox:mails' }, 'published twice'],
  [{ action: 'delete', group: 'deleted:outbox:mails' }, null],
]

test(
  'a change to the topics or groups of a queue or a log is refused exactly if it harms them',
  inWorld(async (world) => {
    await (await world.open('q')).pause()
    await ReplicatedLog.open(world.client(), 'log')
    const client = world.client()
    for (const [changes, words] of CASES) {
      const refusal = await checkOwners(client, [changes].flat()).then(
        () => null,
        (error: Error) => error.message,
      )
      expect(refusal, JSON.stringify(changes)).toEqual(words && expect.stringContaining(words))
    }
  }),
)
