/** The names by which tools recognize the parts of a job queue (`src/libraries/queue`). */

export const JOB_QUEUE_CLIENT_ID = 'highwater-queue'

export { DELAYED_SUFFIX } from '#foundation/base'
