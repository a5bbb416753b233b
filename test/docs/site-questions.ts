/** What newcomers type into the site's search, and the places that answer them. */
export const QUESTIONS: ReadonlyArray<{ readonly answers: RegExp; readonly typed: string[] }> = [
  {
    answers:
      /replicated-logs.html#on-a-full-disk|limits.html#a-full-disk|runbook.html#highwaterdisk(almostfull|spacelow)|troubleshooting.html#row-(no_space|.*disk.*full)/,
    typed: [
      'full disk',
      'disk is full',
      'ENOSPC',
      'NO_SPACE',
      'no space left on device',
      'out of disk space',
      'my disk filled up',
      'free disk space',
    ],
  },
  {
    answers: /snapshots.html#a-nan-in-the-state|troubleshooting.html#row-.*cannot-encode/,
    typed: [
      'NaN',
      'NaN in the state',
      'state contains nan',
      'Cannot encode the state',
      'snapshot fails NaN',
      'not a number',
      'fix NaN in state machine',
    ],
  },
  {
    answers: /once.html#a-request-that-is-sent-twice/,
    typed: [
      'repeated payment',
      'duplicate payment',
      'double charge',
      'customer charged twice',
      'idempotency key',
      'payment retry',
      'deduplicate payments',
      'duplicate requests',
      'how do I prevent a payment from being applied twice',
    ],
  },
  { answers: /job-queue.html#a-job-can-run-twice/, typed: ['job ran twice'] },
  {
    answers: /roles.html#a-job-queue/,
    typed: [
      'ACLs of a worker',
      'worker acl',
      'worker permissions',
      'queue ACLs',
      'which rights does a worker need',
      'job queue permissions',
      'worker not authorized',
      'worker access denied',
    ],
  },
  {
    answers: /operations\/backup.html#(backup-and-restore|restore-a-)/,
    typed: [
      'restore',
      'restore a backup',
      'restoring from backup',
      'how to restore',
      'restore deleted topic',
      'recover from a backup',
      'restore from S3',
      'disaster recovery',
      'point in time restore',
    ],
  },
]
