/** Metrics of the metadata quorum, under the names of Kafka's JMX exporter where Kafka has them. */
import type { Io, Metrics } from '#foundation/io'
import type { Quorum } from '#broker/quorum'
import { MS_PER_SECOND, singleSample } from './collecting.ts'
import { WindowedRatio } from './stateful-values.ts'

/** Kafka's value for an id or an offset that is not known. */
const UNKNOWN = -1

/** Registers the quorum metrics. Call once. */
export function registerQuorumMetrics(io: Io, quorum: Quorum): void {
  const { metrics } = io.telemetry
  registerElection(metrics, quorum)
  registerProgress(metrics, quorum)
  registerRates(io, quorum)
  registerTraffic(metrics, quorum)
}

function registerElection(metrics: Metrics, quorum: Quorum): void {
  metrics.register({
    name: 'kafka_server_raftmetrics_current_state',
    help: "1, with this node's role in the quorum as a label",
    kind: 'gauge',
    labels: ['current_state'],
    collect: () => [{ labels: { current_state: quorum.stats.role }, value: 1 }],
  })
  metrics.register({
    name: 'kafka_server_raftmetrics_current_leader',
    help: "Node id of the quorum's leader; -1 if unknown to this node",
    kind: 'gauge',
    collect: () => singleSample(quorum.leaderId ?? UNKNOWN),
  })
  metrics.register({
    name: 'kafka_server_raftmetrics_current_epoch',
    help: 'Epoch of the quorum, which grows with each election',
    kind: 'gauge',
    collect: () => singleSample(quorum.epoch),
  })
  metrics.register({
    name: 'kafka_server_raftmetrics_current_vote',
    help: 'Node id for which this node has voted in this epoch; -1 for none',
    kind: 'gauge',
    collect: () => singleSample(quorum.stats.votedId ?? UNKNOWN),
  })
  metrics.register({
    name: 'kafka_server_raftmetrics_number_of_voters',
    help: 'Voters of the quorum, alive or not',
    kind: 'gauge',
    collect: () => singleSample(quorum.voters.length),
  })
}

function registerProgress(metrics: Metrics, quorum: Quorum): void {
  metrics.register({
    name: 'kafka_server_raftmetrics_high_watermark',
    help: 'High watermark of the metadata log; -1 if unknown to this node',
    kind: 'gauge',
    collect: () => singleSample(quorum.stats.highWatermark ?? UNKNOWN),
  })
  metrics.register({
    name: 'kafka_server_raftmetrics_log_end_offset',
    help: "End offset of this node's metadata log",
    kind: 'gauge',
    collect: () => singleSample(quorum.nextOffset),
  })
  metrics.register({
    name: 'highwater_quorum_voter_lag',
    help: "Lag of a voter in metadata records; only the quorum's leader reports it",
    kind: 'gauge',
    labels: ['voter'],
    collect: () =>
      Array.from(quorum.stats.voterLags, ([id, value]) => ({
        labels: { voter: String(id) },
        value,
      })),
  })
}

function registerRates({ clock, telemetry: { metrics } }: Io, quorum: Quorum): void {
  const { records } = quorum.stats
  const nowSeconds = (): number => clock.monotonicMs() / MS_PER_SECOND
  const appendRate = new WindowedRatio(clock, () => [records.appended, nowSeconds()])
  const fetchRate = new WindowedRatio(clock, () => [records.fetched, nowSeconds()])
  const commitLatencyMs = new WindowedRatio(clock, () => [records.commitMs, records.commits])
  metrics.register({
    name: 'kafka_server_raftmetrics_append_records_rate',
    help: 'Metadata records per second that this node has recently appended as leader',
    kind: 'gauge',
    collect: () => singleSample(appendRate.value()),
  })
  metrics.register({
    name: 'kafka_server_raftmetrics_fetch_records_rate',
    help: 'Metadata records per second that this node has recently fetched from the leader',
    kind: 'gauge',
    collect: () => singleSample(fetchRate.value()),
  })
  metrics.register({
    name: 'kafka_server_raftmetrics_commit_latency_avg',
    help: "Milliseconds from append to commit, averaged over this leader's recent batches; NaN if there are none",
    kind: 'gauge',
    collect: () => singleSample(commitLatencyMs.value()),
  })
}

function registerTraffic(metrics: Metrics, quorum: Quorum): void {
  const { traffic } = quorum.stats
  metrics.register({
    name: 'kafka_server_raftchannelmetrics_request_total',
    help: 'Requests that this node has sent to voters',
    kind: 'counter',
    collect: () => singleSample(traffic.requests),
  })
  metrics.register({
    name: 'kafka_server_raftchannelmetrics_response_total',
    help: 'Responses that this node has received from voters',
    kind: 'counter',
    collect: () => singleSample(traffic.responses),
  })
  metrics.register({
    name: 'kafka_server_raftchannelmetrics_outgoing_byte_total',
    help: 'Bytes of the requests that this node has sent to voters',
    kind: 'counter',
    collect: () => singleSample(traffic.bytesOut),
  })
  metrics.register({
    name: 'kafka_server_raftchannelmetrics_incoming_byte_total',
    help: 'Bytes of the responses that this node has received from voters',
    kind: 'counter',
    collect: () => singleSample(traffic.bytesIn),
  })
}
