import type { FoundPartition } from '../../leading/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { isQuestion } from '../../replication/index.ts'
import type { FetchOutcome } from '../../replication/index.ts'
import type { ByteLimits } from './byte-limits.ts'
import { ConsumerReader } from './consumer-reader.ts'
import type { Read } from './reader.ts'

/**
 * Answers an elected replica that asks where this node's logs end, before it leads
 * (`replication/vetting/questions.ts`). Its request may also have partitions that it reads as a
 * consumer.
 */
export class VettingReader extends ConsumerReader {
  protected override readFrom(
    led: FoundPartition,
    read: Read,
    limits: ByteLimits,
    hasWaited: boolean,
  ): FetchOutcome | Promise<FetchOutcome> {
    const isAsked = led === errorCodes.NOT_LEADER_OR_FOLLOWER && isQuestion(read.target)
    if (isAsked) return this.broker.partitions.answer(read.target)
    return super.readFrom(led, read, limits, hasWaited)
  }
}
