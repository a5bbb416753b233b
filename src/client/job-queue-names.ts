/** The client id and the topic suffix by which tools recognize a job queue (`src/libraries/queue`). */

export const JOB_QUEUE_CLIENT_ID = 'highwater-queue'

export { DELAYED_SUFFIX } from '#foundation/base'
