import { choice, int, long, password, text } from '../definition.ts'

const OWN = { origin: 'Highwater' } as const

/** Continuous backup: where to, how often, and for how long. */
export const backupConfigs = {
  'backup.url': text('', {
    ...OWN,
    pattern: /^(s3:\/\/[^\s/@?#:]+(\/[^\s@?#]*)?|file:\/\/[^\s/@?#]*\/[^?#]*)?$/,
    wanted: 's3://bucket/prefix or file:///path, or nothing',
    importance: 'HIGH',
    doc: 'Turns continuous backup on, to a bucket (s3://bucket/prefix) or a folder (file:///path) that exists. Give every broker the same value: one of them archives, and another takes over if it dies.',
  }),
  'backup.interval.ms': int(10_000, {
    ...OWN,
    min: 100,
    doc: 'Time between two points of the backup, and so about the greatest age of the newest one. No point is written while nothing changes.',
  }),
  'backup.retention.ms': long(604_800_000, {
    ...OWN,
    min: 1000,
    or: -1,
    doc: 'How far back in time the cluster can be restored; -1 keeps every point. The newest exact point always stays. The longest value among the registered brokers with backup.url counts, even if that broker is down.',
  }),
  'backup.check.interval.ms': long(604_800_000, {
    ...OWN,
    min: 100,
    or: -1,
    doc: 'The archiver reads all that the newest point needs once in this time, and copies damaged records again. A store may charge for those reads. With -1 it only lists the objects, which finds those that are missing or cut short.',
  }),
  'backup.encryption.key': {
    ...password({
      ...OWN,
      doc: 'Encrypts the backup, which holds all records and the credentials of users. Make one with openssl rand -base64 32, and keep a copy away from the cluster: nothing can be restored without it.',
    }),
    wanted: '32 bytes as base64 or hex',
    allows: (key: string) => /^([\da-f]{64}|[\w+/-]{43}=?)$/i.test(key.trim()),
  },
  'backup.s3.endpoint': text('', {
    ...OWN,
    pattern: /^(https?:\/\/[^\s@?#]+)?$/,
    wanted: 'an http or https URL without credentials, or nothing',
    doc: "Address of a store other than Amazon's. Default: the variable AWS_ENDPOINT_URL.",
  }),
  'backup.s3.region': text('', {
    ...OWN,
    doc: 'Region of the bucket. Default: the variable AWS_REGION.',
  }),
  'backup.s3.access.key.id': password({
    ...OWN,
    doc: 'Id of the access key for the bucket. Default: the variable AWS_ACCESS_KEY_ID.',
  }),
  'backup.s3.secret.access.key': password({
    ...OWN,
    doc: 'Secret of the access key. Default: the variable AWS_SECRET_ACCESS_KEY.',
  }),
  'backup.s3.session.token': password({
    ...OWN,
    doc: 'Token of temporary credentials. Default: the variable AWS_SESSION_TOKEN.',
  }),
  'backup.s3.addressing': choice('auto', ['auto', 'path', 'host'], {
    ...OWN,
    doc: 'Whether requests name the bucket in the path or in the host name. The value auto means path if there is an endpoint.',
  }),
  'backup.s3.credentials': choice('keys', ['keys', 'aws'], {
    ...OWN,
    doc: "With keys, credentials come only from these settings and their variables. With aws, the package @aws-sdk/credential-provider-node finds them, which may ask the cloud's metadata service.",
  }),
  'backup.s3.credentials.file': text('', {
    ...OWN,
    doc: 'A file like ~/.aws/credentials, in place of the keys. It is read for each request, so its keys may change while the node runs. The profile is default, or the variable AWS_PROFILE.',
  }),
  'backup.s3.server.side.encryption': choice(
    'none',
    ['none', 'AES256', 'aws:kms', 'aws:kms:dsse'],
    {
      ...OWN,
      doc: "Asks the store to encrypt each object, with the header x-amz-server-side-encryption that a bucket's policy may demand. With none, the bucket's default applies.",
    },
  ),
  'backup.s3.kms.key.id': text('', {
    ...OWN,
    doc: "Id, alias or ARN of the key for server-side encryption with aws:kms or aws:kms:dsse. Default: the account's own key for S3.",
  }),
  'backup.restored.at.ms': long(0, {
    ...OWN,
    min: 0,
    update: 'cluster-wide',
    importance: 'LOW',
    doc: 'A restore sets this to its time, in milliseconds since 1970. No group offset expires within offsets.retention.minutes of it.',
  }),
  'backup.archive.begun': text('', {
    ...OWN,
    update: 'cluster-wide',
    importance: 'LOW',
    doc: 'The cluster sets this when it has begun an archive, so that an empty store counts as a failure, such as a folder that is not mounted. Delete it to let the cluster begin a new archive there.',
  }),
  'backup.archive.erasures': text('', {
    ...OWN,
    update: 'per-broker',
    importance: 'LOW',
    doc: 'A broker sets this when it has erased a compacted topic, so that the backup copies that topic anew. Do not change it.',
  }),
  'backup.archive.stamps': text('', {
    ...OWN,
    update: 'per-broker',
    importance: 'LOW',
    doc: 'The broker that archives sets this, so that the cluster can prove that it descends from the newest point of its archive. Without that proof it begins a new archive. Do not change it.',
  }),
}
