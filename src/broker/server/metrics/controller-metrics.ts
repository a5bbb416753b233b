/**
 * The metrics of the cluster as a whole. Dashboards add them up over all nodes, so only the active
 * controller reports values, and all other nodes report 0.
 */
import type { Metrics, Samples } from '#foundation/io'
import type { MetadataImage } from '#kafka/metadata'
import type { Controller } from '#broker/controller'
import { countPartitions, singleSample } from './collecting.ts'

/** Runs `collect` on the active controller, and reports 0 on any other node. */
type IfActive = (collect: (image: MetadataImage) => Samples) => Samples

/** Registers the controller metrics. Call once. */
export function registerControllerMetrics(
  metrics: Metrics,
  controller: Controller,
  image: () => MetadataImage,
  { isController }: { readonly isController: boolean },
): void {
  const ifActive: IfActive = (collect) => (controller.isActive ? collect(image()) : singleSample(0))
  // Brokers export these three metrics too. Otherwise their sum would be absent once all
  // controllers are down, and an alert on `!= 1` would not fire.
  metrics.register({
    name: 'kafka_controller_kafkacontroller_activecontrollercount',
    help: '1 on the active controller',
    kind: 'gauge',
    collect: () => ifActive(() => singleSample(1)),
  })
  metrics.register({
    name: 'kafka_controller_kafkacontroller_globalpartitioncount',
    help: 'Partitions of the cluster',
    kind: 'gauge',
    collect: () => ifActive(({ topics }) => singleSample(topics.partitionCount)),
  })
  metrics.register({
    name: 'kafka_controller_kafkacontroller_offlinepartitionscount',
    help: 'Partitions without a leader',
    kind: 'gauge',
    collect: () =>
      ifActive((currentImage) => countPartitions(currentImage, ({ leader }) => leader < 0)),
  })
  if (isController) registerControllerOnlyMetrics(metrics, controller, ifActive)
}

function registerControllerOnlyMetrics(
  metrics: Metrics,
  controller: Controller,
  ifActive: IfActive,
): void {
  metrics.register({
    name: 'kafka_controller_kafkacontroller_globaltopiccount',
    help: 'Topics of the cluster',
    kind: 'gauge',
    collect: () => ifActive(({ topics }) => singleSample(topics.size)),
  })
  metrics.register({
    name: 'kafka_controller_kafkacontroller_preferredreplicaimbalancecount',
    help: 'Partitions whose leader is not the preferred replica',
    kind: 'gauge',
    collect: () =>
      ifActive((currentImage) =>
        countPartitions(currentImage, ({ leader, replicas }) => leader !== replicas[0]),
      ),
  })
  metrics.register({
    name: 'kafka_controller_kafkacontroller_activebrokercount',
    help: 'Registered brokers that are not fenced',
    kind: 'gauge',
    collect: () => ifActive(({ cluster }) => singleSample(cluster.aliveBrokers().length)),
  })
  metrics.register({
    name: 'kafka_controller_kafkacontroller_fencedbrokercount',
    help: 'Registered brokers that are fenced: stopped, unreachable, or still starting',
    kind: 'gauge',
    collect: () =>
      ifActive(({ cluster }) => singleSample(cluster.brokers.size - cluster.aliveBrokers().length)),
  })
  metrics.register({
    name: 'kafka_controller_controllerstats_uncleanleaderelections_total',
    help: 'Unclean leader elections by this node: the new leader may lack committed records',
    kind: 'counter',
    collect: () => singleSample(controller.uncleanElectionCount),
  })
}
