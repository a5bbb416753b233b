/** What each log event means. It is kept here so that a node need not load it. */
import type { LogLevel } from '#foundation/io'
import type { FrameProblem } from '#kafka/rpc'
import type { ChangeKind } from '../../src/app/node/reports/changes.ts'
import type { BrokerChange } from '../../src/app/node/reports/cluster-events.ts'
import type { Role } from '../../src/broker/quorum/core/state.ts'
import type { IsrProposal } from '../../src/broker/replication/leader/isr.ts'

/** A warning or an error also says what an operator should do, if only that there is nothing. */
export type Meaning = readonly [meaning: string, action?: string]

const RECOVERY = '[recovery](../operations/recovery.md)'
const WHO_CHANGED = '[Who changed what](../operations/logs.md#who-changed-what) has the fields.'
const BUG = 'Report it as a bug, with the line.'
const CHECK_DISK = 'Check the disk for the error in the message.'
const FREE_SPACE = 'Free space on that disk.'
const WRONG_PORT = 'Find the sender by the address in the message.'

export const MEANINGS: Readonly<Record<string, Meaning>> = {
  'acl.useless': [
    'An ACL is stored but can never match, such as one for `user:bob` or the topic `orders*`.',
    'Delete it, and create the one that was meant.',
  ],
  'authorizer.missing': [
    'This node or the active controller has no authorizer, and allows everything, although the cluster uses ACLs.',
    'Set `authorizer.class.name` on every node.',
  ],
  'authorizer.muted': [
    'A principal was denied so often that its further denials in this minute are only counted. A minute later, `suppressed` gives their number.',
    'Read its `authorizer.denied` lines.',
  ],
  'authorizer.node': [
    "This node's own principal is no super user, so other nodes may refuse its requests.",
    'Add it to `super.users` on every node.',
  ],
  'backup.crashed': ["The archiver's thread has ended, and the broker starts a new one.", BUG],
  'backup.damaged': [
    'The check has found a damaged or missing object that the newest point needs. The archiver copies again what the cluster still has.',
    'Find out what harms the store. `highwater backup verify` names the earlier points that stay broken.',
  ],
  'backup.elected': ["This broker now archives the cluster's backup."],
  'backup.failing': [
    'The backup cannot write, has got no exact point for 30 s, or its newest one is broken, unconfirmed, or lacks damaged records. While that lasts, the line comes again every ten minutes, or after one with a new reason.',
    'If no `backup.recovered` follows, fix what the message names. Producers are not affected.',
  ],
  'backup.forked': [
    'The cluster does not descend from the newest point of its archive, and has begun another one beside it.',
    'Disks were lost, rolled back or cloned, or a partition has lost records. The older archive may have what the cluster lacks: see [lines](../operations/backup.md#lines).',
  ],
  'backup.gap': [
    'Retention removed records before they were archived, or no replica can read them. The newest point lacks them.',
    "Keep the topic's retention above the longest outage of the store that you expect. For damaged records, start a replica that has them.",
  ],
  'backup.recovered': ['The troubles of the backup are over.'],
  'backup.resigned': ['This broker was fenced, or one with an older registration is back.'],
  'backup.unmarked': [
    'The cluster could not store that it has begun an archive, or a stamp. The broker keeps trying.',
    "Check the quorum, and that the node's principal is a super user or has ALTER_CONFIGS on the cluster.",
  ],
  'backup.warning': [
    'The archiver has met something that it can work around, such as a damaged point or a cleaning that failed.',
    'Run `highwater backup verify`, and check that the key may delete objects.',
  ],
  'backup.working': ['The broker that has taken over has an exact point, and no troubles.'],
  'broker.lifecycle': [
    "The controller refused this broker's registration or heartbeat. An error that passes by itself, as after a change of controller, is a warning only after 10 s.",
    'If the broker does not become ready, look up the error in the message, and run `highwater quorum describe`.',
  ],
  'broker.shutdown': [
    'The broker stops before the controller has moved its leaderships. At level info no other broker was left.',
    'Check that the quorum has a leader before you stop another node.',
  ],
  'broker.unclean': ['The broker starts after a crash or a power cut, and recovers its logs.'],
  'config.failover': [
    'A timeout that is set turns off a part of the [failure detector](../operations/cluster.md#when-a-node-falls-silent). Logged at each start.',
  ],
  'config.ignored': [
    'A setting is unknown, has no effect here, or cannot take effect because of another. Logged at each start, and when the value is set.',
    'Correct or remove the setting.',
  ],
  'config.log_levels': [
    'Somebody has changed [log levels](../operations/logs.md#while-a-node-runs) of this node.',
    'Set them back when you have seen enough. A restart does that too.',
  ],
  'connection.other_user': [
    'An embedded node closed a connection to one of its default ports, because it came from another user of the machine, or its user could not be found.',
    'Run the client as the same user or as root, or [open the port](../guides/embedded-node.md#who-can-connect).',
  ],
  'connection.refused': [
    'The listener closed a new connection, because too many are open.',
    'Look for a client that leaks connections, or raise the limit that the message names.',
  ],
  'connection.throttled': [
    'The listener closed a new connection, because connections are opened too fast.',
    'Make the client keep its connections, or raise the rate that the message names.',
  ],
  'connection.too_slow': [
    'The listener closed a connection that sent a request too slowly, stood still while others waited for its memory, or was held too long by a quota.',
    'Check that client and its network.',
  ],
  'console.change': ['Somebody changed the cluster in the web console. The message says what.'],
  'controller.active': ['This node became the active controller.'],
  'controller.resigned': ['This node stopped being the active controller.'],
  'controller.wrote': [
    'The controller wrote metadata for a request. `name` is the API or the task, and `principal` who asked.',
  ],
  'connection.transaction_stalled': [
    'After a broker was fenced, a producer has added offsets to its transaction and then been silent for 3 s. The node closes its connection, which ends a hang of librdkafka. The transaction stays open.',
  ],
  'connection.leader_in_doubt': [
    "A write has timed out, or a client has asked for a group's coordinator, on a node that has lost contact with its followers and the controller. The node closes the client's connection, so that it asks the other nodes who leads.",
  ],
  'coordinator.append.failed': [
    'A coordinator could not write to its partition of an internal topic. Clients get an error. At level info another node leads now.',
    'If it repeats, check the in-sync replicas and the disk of that partition.',
  ],
  'coordinator.commit.failed': [
    "A coordinator's records were not committed. It drops its state, and loads it again if it still leads. At level info another node leads now.",
    'Check the replicas of that partition.',
  ],
  'coordinator.load.failed': [
    'A coordinator cannot read its partition, so those groups or transactions are not served. After an error of the log it tries again. At level info another node leads now.',
    'Look for `log.damaged` or `log.dir.failed`.',
  ],
  'coordinator.loaded': [
    'This node has read a partition of an internal topic, and coordinates its groups or transactions. At level debug if it was empty.',
  ],
  'envelope.failed': ['The controller could not encode its answer to a forwarded request.', BUG],
  'group.downgraded': [
    'A consumer group has only classic members left, and is a classic group again.',
  ],
  'group.empty': ['The last member has left a group.'],
  'group.empty.unwritten': [
    'The coordinator could not record that a group is empty. After a failover the former members time out.',
  ],
  'group.generation': ['The members of a group have joined its next generation.'],
  'group.leftovers.deleted': [
    'The coordinator deleted records that an earlier group of Apache Kafka had left under the same id.',
  ],
  'group.member.failed': [
    'A member was removed, because it sent no heartbeat, or did not do its part of a rebalance, in time; or because its group has read records that are lost.',
  ],
  'group.member.refused': [
    'A consumer shares no assignor with the members of its group. The message names those of both sides.',
    'Give all clients an assignor of one name, or stop the old members before you start the new ones.',
  ],
  'group.offsets.expired': ['The coordinator deleted expired offsets and empty groups.'],
  'group.rebalance': ['A group begins to rebalance. The message says why.'],
  'group.regex.refused': [
    'A regular expression of a consumer group matches too many topics. Its members keep the topics that they have.',
    'Narrow the expression.',
  ],
  'group.offset_rewound': [
    'Partitions have lost records that a group had read, in a power cut or an unclean election. Its consumers get the offsets of the cuts, and so read all records that were written since.',
    'Set `flush.before.ack=true` on the topic if it must not lose records.',
  ],
  'group.offset_unchecked': [
    'No leader has said whether some partitions still have the records that a group has read. Its consumers get the stored offsets, so that they can read their other partitions.',
    'Bring the leaders back. If the partitions return without their last records, restart the consumers before they commit a later offset.',
  ],
  'group.share.expired': [
    'The coordinator deleted a share group that has long had neither members nor offsets.',
  ],
  'group.share.not_initialized': [
    'The share coordinator has not made the state of a share group for some partitions, so nobody is assigned them yet. The group tries again.',
    'Check that `__share_group_state` has leaders. If it is missing, there may be fewer brokers than `share.coordinator.state.topic.replication.factor`.',
  ],
  'group.share.refused': [
    'A consumer used the id of a share group.',
    'Use another group id, or delete the group.',
  ],
  'group.share.rewound': [
    'A partition has lost records that a share group had got, in a power cut or an unclean election. The group goes back to the cut, and so gets all records that were written since.',
    'Set `flush.before.ack=true` on the topic if it must not lose records.',
  ],
  'group.share.state_lost': [
    '`__share_group_state` has nothing of partitions that a share group consumes. They go on from the last start that the coordinator of the group saw, or else as `share.auto.offset.reset` says.',
    'Find out whether that topic was deleted or lost records. If records were skipped, stop the members and reset the offsets.',
  ],
  'group.share.too_many': [
    'A new share group was refused, because its coordinator has `max.broker.share.groups`.',
    'Delete the groups that are no longer needed, or raise the setting.',
  ],
  'group.target': [
    'The coordinator has decided which member of a group shall have which partitions.',
  ],
  'group.upgraded': [
    'A member with `group.protocol=consumer` has joined a classic group, which is now a consumer group.',
  ],
  'http.login_busy': [
    "An HTTP login got 503: too many passwords wait to be checked, or the identity provider's keys are not loaded.",
    'Look for a flood of logins, or for `sasl.keys_unavailable`.',
  ],
  'http.login_failed': [
    'An HTTP request had a wrong password, token or certificate.',
    'Check the credentials that this host uses.',
  ],
  'isr.failed': [
    'The leader could not ask the controller to change in-sync sets, and tries again.',
  ],
  'isr.refused': ['The controller refused a change of an in-sync set.'],
  'listener.unnamed': [
    "The machine's name has no address, so the node advertises `localhost`.",
    'Set `advertised.listeners`.',
  ],
  'listener.unreachable': [
    'A listener is open on loopback only, but advertises another address.',
    'Set `listeners` as the message says, unless something forwards connections to it.',
  ],
  'log.checkpoint.failed': ['The node could not write a checkpoint file.', CHECK_DISK],
  'log.checkpoint.unreadable': [
    'A checkpoint file is damaged, and the node goes on without it.',
    'Check the directory with `highwater log verify`.',
  ],
  'log.compacted': ['The cleaner finished a round on a partition.'],
  'log.cut': [
    'After a crash, recovery cut off a torn or damaged end that was not known to be flushed.',
    'Nothing: a follower copies the records again. See [durability](../concepts/durability.md) for what a power cut can take.',
  ],
  'log.damaged': [
    'Flushed records are corrupt. They are not served; all others are.',
    `Wait for \`log.repaired\`, and check the disk. Without another replica, see ${RECOVERY}.`,
  ],
  'log.deleted': ['The node deletes the partitions of topics that were deleted while it was down.'],
  'log.dir.blocked': [
    'A write has waited for the disk on the event loop, for 2 s or more. The node was silent meanwhile.',
    'See [a slow or hanging disk](../operations/disks.md#a-slow-or-hanging-disk).',
  ],
  'log.dir.cordoned': [
    'These log directories take no new replicas, or none is cordoned any more. Logged at each start, and when `cordoned.log.dirs` changes.',
  ],
  'disk.aside': [
    'A log directory hangs, or is much slower than those of other nodes. The node hands over what the others can take.',
    'Check the volume. The node comes back by itself when the disk is well.',
  ],
  'disk.back': [
    'The log directory has been well for a while, so its replicas rejoin the in-sync sets.',
  ],
  'log.dir.failed': [
    'A write, a flush or an assertion failed. The log directory is offline until a restart, and nothing on it is acknowledged.',
    'Repair or replace the disk, or report the bug if the message names one. Then restart the node.',
  ],
  'log.dir.hanging': [
    'An operation has waited for the disk for 5 s in which no flush has ended, or for 30 s. Repeated each minute.',
    'See [a slow or hanging disk](../operations/disks.md#a-slow-or-hanging-disk).',
  ],
  'log.dir.recovered': ['The disk no longer hangs, and has no slow flushes.'],
  'log.dir.slow': [
    'Most flushes have taken 100 ms or more, for 5 s. An embedded log reports it at level info.',
    'See [a slow or hanging disk](../operations/disks.md#a-slow-or-hanging-disk).',
  ],
  'log.flush.weak': [
    "This runtime's flush leaves records in the drive's cache, as Bun's does on macOS without `bun:ffi`. A power cut can take flushed records.",
    'Use Node.js for data that must survive a power cut.',
  ],
  'log.erase.failed': [
    'Deleted records could not be removed from a file. Each retention check tries again.',
    CHECK_DISK,
  ],
  'log.housekeeping.failed': [
    'Retention or other background work failed on one log. The other logs go on.',
    CHECK_DISK,
  ],
  'log.journal.torn': [
    'Of the last two writes to the commit journal, which overlapped, the first is not whole. A power cut during them leaves that, and loses nothing acknowledged.',
    'Nothing, unless the disk reports errors: it may then have damaged an acknowledged write.',
  ],
  'log.journal.damaged': [
    'Flushed frames of the commit journal are damaged, so their records may be missing after this crash.',
    'Check the disk, and run `highwater log verify`. Followers copy what they lack.',
  ],
  'log.journal.discarded': [
    'A commit journal is older than the last clean stop, and is removed without a replay.',
    'Nothing: another broker, such as Apache Kafka, has used the directory since the crash.',
  ],
  'log.journal.foreign': [
    'Another broker has written to a segment since the crash, so the journal is not replayed from there on.',
    'Run `highwater log verify`.',
  ],
  'log.journal.gap': [
    "A segment is shorter than what was flushed, so the journal's records behind it cannot be restored.",
    'Check the disk, and run `highwater log verify`. Followers copy what they lack.',
  ],
  'log.journal.none': [
    'The node cannot create the commit journal. Partitions flush their own files, which is as safe but slower.',
    'Remove the cause, such as a full disk, and restart the node.',
  ],
  'log.journal.replayed': ['After a crash, the node restored records from the commit journal.'],
  'log.lost': [
    'A partition, the end of a log, or a part of the metadata is missing, although the node had it; or a follower must cut committed records, and keeps a copy.',
    `Put the directory or volume back, or accept the loss: see ${RECOVERY}.`,
  ],
  'log.rebuilt': [
    'Recovery or the scrub found an index or another derived file wrong, and rebuilt it.',
    'Nothing after a crash. Otherwise check the disk.',
  ],
  'log.remove.failed': [
    'The node could not remove the files of a deleted segment or partition.',
    'Check its permissions, and close programs that use it.',
  ],
  'log.repair.failed': [
    "No replica could supply damaged records. The message has each replica's answer. The node tries again.",
    `Start the other replicas. If none has the records, see ${RECOVERY}.`,
  ],
  'log.move.cancelled': [
    'A move between log dirs has ended early: it was cancelled, the replica was deleted, or the node stops.',
  ],
  'log.move.failed': [
    'A replica cannot move to another log dir. Unless its own log dir has failed, or a start could not finish the move, it serves on where it is.',
    'Remove the cause that the message names, and ask for the move again, or restart if the message says so.',
  ],
  'log.move.finished': ['A replica now lives in the log dir `to`.'],
  'log.move.slow': [
    'A replica has paused for the last bytes of its move, but a disk was too slow. It serves on, and the move tries again.',
    'If it repeats, check both disks, or cancel the move.',
  ],
  'log.move.started': ['A replica is being copied to the log dir `to`, or waits for its turn.'],
  'log.repaired': ['Damaged records were replaced by those of the broker `from`.'],
  'log.reserve.drawn': [
    'The disk is full. The node refuses records, and uses its reserve for everything else.',
    'Delete or trim a topic, lower its retention, or enlarge the disk.',
  ],
  'log.reserve.restored': ['The disk has room again, and the node takes records.'],
  'log.retention': ['Retention removed segments of a partition.'],
  'log.retention.future': [
    'A record with a timestamp in the future keeps `retention.ms` from removing its segment and all later ones.',
    "Correct the producer's clock. `highwater topic trim` or `retention.bytes` removes the records.",
  ],
  'log.scrub.failed': ['The scrub could not read a log.', CHECK_DISK],
  'log.stray': [
    'A directory is no replica of this node. The node neither reads nor removes its records.',
    '`highwater log strays` lists and deletes such directories. Move an unused metadata log away yourself.',
  ],
  'log.truncated': [
    'A follower cut off records that its leader does not have. It is a warning if they were below its high watermark.',
    'Committed records may be lost. Look for an unclean election or a power cut in `highwater cluster events`.',
  ],
  'log.uncleanable': [
    'Compaction of a partition failed. The partition keeps working, but grows.',
    'Remove the cause that the message names: see [compaction](../concepts/compaction.md).',
  ],
  'network.accept.failed': [
    'The node could not accept a connection, usually for lack of file descriptors. Open connections keep working.',
    'Raise `ulimit -n`.',
  ],
  'node.address.failed': [
    'The node cannot write or remove `highwater.address` in its first log directory. It serves, but `--data` and new processes with `shared` do not find it.',
    'Free some inodes or correct the permissions, and restart the node. Until then use `--bootstrap`.',
  ],
  'node.data.misplaced': [
    "A new node has found another node's data on a volume of its container. Or, in the image, a log directory is on no volume.",
    'Make `log.dirs` name the folder with your data, [on a volume](../operations/deploy.md#in-place-of-another-image).',
  ],
  'node.formatted': ['The node formatted its empty directories at its first start.'],
  'node.notify.failed': [
    '`NOTIFY_SOCKET` is set, but `systemd-notify` is missing or has failed. The node runs, but `systemctl start` does not return. Or a refused node cannot write `HIGHWATER_REFUSED_FILE`.',
    'Put `systemd-notify` on the PATH of the service, or set `Type=exec` in the unit. Stop the service of a refused node.',
  ],
  'node.shared.differs': [
    'A call of `startNode` with `shared` has other settings or another version than the node that runs.',
    'During a deploy, nothing. Otherwise give all processes the same settings.',
  ],
  'node.shared.hosting': ['This process has started a shared node, or taken it over.'],
  'node.shared.waiting': [
    'A shared directory is held by a process that this one cannot reach.',
    'Stop that process.',
  ],
  'node.task.failed': [
    'A bug failed work that no request waits for, and the node goes on. A coordinator loads that one partition again, and a leader that one share-partition. The controller leaves the decision out.',
    BUG,
  ],
  'node.thread.failed': [
    'A thread that decompresses produced batches could not start, or has ended. No request is lost: the event loop does its work, and the node tries again after a minute.',
    'Check the limits on memory, threads and open files.',
  ],
  'node.waiting': [
    'The node is not ready yet. Every ten seconds it says what it waits for, the first time at level info.',
    'Start a majority of the controllers, and check the addresses in the message.',
  ],
  'partition.leader': ['A partition has a new leader.'],
  'partition.leaders': [
    'More than 20 partitions changed their leader at once. It is a warning if some have none.',
    'As for `partition.offline`.',
  ],
  'partition.offline': [
    'A partition has no leader.',
    'Start one of its in-sync replicas. `highwater topic describe` names them.',
  ],
  'partition.shortened': [
    'A partition goes on without records that it once had, because no replica that answers has them.',
    `Check the disks, and restore the records from a backup: see ${RECOVERY}.`,
  ],
  'partition.stalled': [
    'Partitions that this node leads have uncommitted records, and have committed none for 5 s.',
    'See [the runbook](../operations/runbook.md#highwatercommitsstalled).',
  ],
  'partition.waiting': [
    'The replica that should lead knows that it lacks records, and waits for the replicas that may have them, or for an operator.',
    `Start the brokers that the message names, put the files back, or accept the loss: see ${RECOVERY}.`,
  ],
  'partition.yielded': [
    'An elected replica has found one with more records, and hands the partition over to it.',
    'Nothing after a power cut without `flush.before.ack`. Otherwise check the disk.',
  ],
  'quorum.disk.full': [
    'The disk of the metadata log is full, and the node waits for room.',
    FREE_SPACE,
  ],
  'quorum.election.failed': [
    'This voter asked for votes, and got no majority in time. It is a warning after three epochs without a leader. At most one line in 10 s.',
    'If it repeats, check that most voters run and reach each other, and how busy their CPUs and disks are.',
  ],
  'quorum.failed': [
    'The node cannot go on with its metadata log, and stops.',
    'Remove the cause that the message names, and start the node.',
  ],
  'quorum.fetch.refused': [
    "The node cannot append the metadata that the quorum's leader sent.",
    "If it repeats, run `highwater log verify` on the leader's metadata directory.",
  ],
  'quorum.snapshot.damaged': [
    'A metadata snapshot is damaged. The node uses an older one or the whole log, and does not start if it has neither.',
    'Check the disk.',
  ],
  'quorum.snapshot.delayed': [
    'The disk is too full for a metadata snapshot. The node tries again later.',
    FREE_SPACE,
  ],
  'quorum.snapshot.fetch.failed': [
    "The node could not copy the leader's metadata snapshot. It is an error if the disk is full.",
    'Free space. Otherwise nothing, unless it repeats.',
  ],
  'quorum.snapshot.installed': [
    "The node was too far behind, and went on from the leader's snapshot.",
  ],
  'quorum.snapshot.removed': [
    'The node removed an old snapshot, and the metadata log before the next one.',
  ],
  'quorum.snapshot.written': ['The node wrote a snapshot of the metadata.'],
  'quorum.truncated': [
    "The node cut its metadata log where it differs from the leader's. It is a warning if the log did not continue the node's own snapshot.",
    'Nothing if the node stopped while it installed a snapshot. Otherwise find out what removed the segments.',
  ],
  'quorum.unconfirmed': [
    'The only voter leads although machines of its `cluster.join` have not answered. That is normal before `cluster grow`. Afterwards it means that the disk is an old copy.',
  ],
  'registry.ids.unreserved': [
    'The controller refuses the setting in which the cluster remembers the schema ids. The registry works on, but would give them out again if `_schemas` were deleted.',
    'Give the brokers the permission ALTER_CONFIGS on the cluster.',
  ],
  'registry.login_failed': [
    'A request to the schema registry had a wrong password, token or certificate.',
    'Check the credentials that this host uses.',
  ],
  'registry.record.foreign': [
    'Another writer has put a record into `_schemas` that the registry cannot read, or that contradicts an earlier one.',
    'Stop that writer. If an id has two schemas, delete the later version permanently.',
  ],
  'registry.request.failed': [
    'A bug has ended one request to the schema registry.',
    'Please report it, with this line.',
  ],
  'registry.schemas.lost': [
    'The topic `_schemas` was deleted, and the registry has found or made an empty one. No old id is given out again.',
    'If you need the old schemas, delete the empty topic and restore `_schemas` from the backup.',
  ],
  'registry.store.failed': [
    'A request to the schema registry has failed, because `_schemas` could not be read or written in time.',
    'Check that this topic has a leader and enough replicas in sync.',
  ],
  'replica.directories.failed': [
    'The broker could not tell the controller which log directories hold its replicas, and tries again.',
  ],
  'replica.disk.full': [
    'A replica leaves its in-sync set, because its disk has no room for the next record. It joins again when it has caught up.',
  ],
  'replica.fetch.error': [
    'A leader answers a follower with an error that does not pass by itself, such as for records in tiered storage.',
    "Look up the error in the message, and read that leader's log.",
  ],
  'replica.fetch.failed': ['A follower cannot reach its leader, and tries again.'],
  'replica.fetch.refused': [
    'A follower cannot store what its leader sent, such as records in a format from before Kafka 0.11. It stays out of sync.',
    "Check the leader's copy with `highwater log verify`.",
  ],
  'replica.open.failed': [
    'The node cannot open the log of a replica.',
    'Remove the cause that the message names.',
  ],
  'replica.refused': [
    'A topic has a setting that this broker cannot honour, such as `remote.storage.enable=true`. The broker neither leads nor follows it.',
    "Change the setting, or move the topic's replicas to Apache Kafka's brokers.",
  ],
  'request.failed': ['A bug failed a request, and the listener closed that connection.', BUG],
  'request.unsupported': [
    'A client used an API, a version or a record format that the node does not serve.',
    'Find the [client](../operations/logs.md#refused-clients) by its id and address, and upgrade or configure it.',
  ],
  'request.write_refused': [
    "The node refused a client's write, or a request that a producer sends before it. An error that clients retry is logged only if it lasts.",
    'Remove the cause that the line names: see [refused clients](../operations/logs.md#refused-clients).',
  ],
  'sasl.keys_unavailable': [
    "The node cannot load the identity provider's keys. It is an error while it has none, because then no token is accepted.",
    'Check `sasl.oauthbearer.jwks.endpoint.url` and the provider.',
  ],
  'sasl.login_failed': [
    'This node could not log in to another node, or renew its own token.',
    "Check this node's credentials for that listener.",
  ],
  'sasl.refused': [
    'A SASL login failed.',
    "Check the client's user, password and `sasl.mechanism`.",
  ],
  'sasl.settings_refused': [
    'SASL settings in the metadata are invalid. The node keeps its previous ones, but would not start again.',
    'Correct them with `highwater config` before any restart.',
  ],
  'sasl.token_settings': [
    'An OAUTHBEARER listener checks tokens too loosely.',
    'Set the expected issuer and audience.',
  ],
  'security.risk': [
    'At its start the node found a risk that `highwater doctor` reports too.',
    'Follow the advice in the message.',
  ],
  'share.dead_letter_cut': [
    'A dead letter would exceed `max.message.bytes` of its topic, and was written without key and value.',
    'Read the record at the offset in the message. Raise the limit of the dead-letter topic.',
  ],
  'share.dead_letter_failed': [
    'A share group cannot write to its dead-letter topic, and tries again. The partition stops once its window of record locks is full.',
    "Fix what the message names, or delete the group's `errors.deadletterqueue.topic.name` to give up the letters.",
  ],
  'share.records_deleted': [
    'Records of a topic that a job queue reads were deleted before they had run.',
    'Nothing, after all jobs were cancelled. Otherwise keep the records for longer, or run more workers.',
  ],
  'share.start_beyond_end': [
    'The state of a share group reaches beyond the end of a partition: the offsets were reset that far, or the partition has lost records under a share coordinator of Apache Kafka.',
    "Unless that is wanted, stop the members, and reset the offsets to where the log was cut, or to the group's start if that is lower.",
  ],
  'share.state_unavailable': [
    "A partition's leader cannot read or store what a share group has done, and delivers nothing meanwhile.",
    'Check the leaders and in-sync replicas of `__share_group_state`. If the group has no state, its coordinator makes it again within a minute.',
  ],
  'tls.connect.failed': [
    'TLS to another node failed.',
    "Check that node's certificate, its names, and this node's trust store.",
  ],
  'tls.handshake.failed': [
    "A client's TLS handshake failed. At level info the client has only closed its connection, as a stopping process does. That is a warning if it happens again within a minute.",
    "Check the client's `security.protocol`, port, trusted CA and certificate.",
  ],
  'tls.reload.refused': [
    'New certificates or TLS settings are unusable, and the listener keeps the old ones.',
    'Correct them before the old ones expire or the node restarts.',
  ],
  'tls.reloaded': ['A listener uses new certificates or TLS settings for new connections.'],
  'topic.fewer_replicas': [
    'A topic is created with fewer replicas than `replication.factor`, because the cluster has too few brokers.',
    'Add brokers, and run `highwater cluster grow`.',
  ],
  'topic.not_created': [
    'The controller refuses an internal topic, or one that is created automatically. If too few brokers are the cause, `setting` names the replication factor.',
    'Start more brokers, or change what the message names. Clients go on by themselves then.',
  ],
  'transaction.ids.expired': [
    'The coordinator deleted transactional ids that were unused for `transactional.id.expiration.ms`.',
  ],
  'transaction.marker.fenced': [
    'A partition refused a transaction marker, because it knows a newer epoch of the producer or the coordinator.',
    'If consumers stop advancing, run `highwater txn hanging`.',
  ],
  'transaction.timed.out': ['The coordinator aborted a transaction that had exceeded its timeout.'],
}

type Family<Member extends string> = Readonly<
  Record<Member, readonly [levels: readonly LogLevel[], ...Meaning]>
>

/** The events whose last part is computed. The type of that part keeps each list complete. */
export const FAMILIES: Readonly<Record<string, Family<string>>> = {
  'authorizer.*': {
    allowed: [
      ['debug'],
      'The authorizer allowed a request. The message names the ACL that decided.',
    ],
    denied: [
      ['info'],
      'The authorizer denied a request. Compare its principal, operation and resource with `highwater acl list`.',
    ],
  },
  'broker.*': {
    registered: [['info'], 'A broker has started and registered.'],
    unfenced: [['info'], 'A broker has caught up, and may lead.'],
    leaving: [['info'], 'A broker is stopping, and hands over its leaderships.'],
    fenced: [
      ['warn', 'info'],
      'A broker has died or does not answer, and leads nothing. At level info it has stopped in order.',
      'Check that node and its network.',
    ],
    unregistered: [['info'], 'A broker was removed from the cluster.'],
  } satisfies Family<BrokerChange>,
  'change.*': {
    topic: [['info'], `A topic was created, deleted, grown or reassigned. ${WHO_CHANGED}`],
    config: [
      ['info'],
      'Settings of a topic, a group or a broker were changed. After AlterConfigs, it also names those that were dropped.',
    ],
    acl: [['info'], 'An ACL was created or deleted.'],
    user: [['info'], "A user's SCRAM password was set or deleted."],
    quota: [['info'], 'The quotas of a user, a client id or an address were changed.'],
  } satisfies Family<ChangeKind>,
  'connection.bad_input.*': {
    http: [['warn'], 'Somebody sent HTTP to a Kafka port.', 'Point it at the HTTP port.'],
    tls: [
      ['warn'],
      'A client began TLS on a listener without TLS.',
      "Correct the client's `security.protocol` or port.",
    ],
    ssh: [['warn'], 'Somebody sent SSH to a Kafka port.', WRONG_PORT],
    length: [
      ['warn'],
      'A request had an impossible or too large length, or a client queued too many requests.',
      'For a real client, compare its request size with `socket.request.max.bytes`.',
    ],
    WireError: [
      ['warn'],
      'A request could not be decoded, or is not allowed at this point.',
      WRONG_PORT,
    ],
  } satisfies Family<FrameProblem['kind'] | 'WireError'>,
  'isr.*': {
    expand: [['info'], 'A replica has caught up, and joined the in-sync set.'],
    shrink: [
      ['info'],
      'The leader took a replica that is silent or behind out of the in-sync set.',
    ],
    handover: [
      ['info'],
      'The leader left the in-sync set, because its disk is full or its followers cannot reach it. Another replica leads.',
    ],
  } satisfies Family<IsrProposal['kind']>,
  'quorum.*': {
    leader: [['info', 'debug'], 'This node leads the metadata quorum.'],
    follower: [
      ['info', 'debug'],
      "This node follows the quorum's leader. At level info once for each leader and epoch.",
    ],
    unattached: [['debug'], 'This node does not know who leads.'],
    prospective: [['debug'], 'This voter asks whether the others would vote for it.'],
    candidate: [['debug'], 'This voter asks for votes.'],
    resigned: [['debug'], 'This node has given up leading the quorum.'],
  } satisfies Family<Exclude<Role['name'], 'failed'>>,
}
