/** Tiered storage for a broker of Apache Kafka, with a folder as its remote storage. */
import type { Settings } from '../../harness/broker.ts'
import { temporaryFolder } from '../../harness/processes.ts'

export const TASK_INTERVAL_MS = 300

/** Lets Apache Kafka use a folder as remote storage, and upload and delete segments at once. */
export function tieringSettings(): Settings {
  return {
    'remote.log.storage.system.enable': 'true',
    'remote.log.storage.manager.class.name':
      'org.apache.kafka.server.log.remote.storage.LocalTieredStorage',
    'rsm.config.dir': temporaryFolder('remote-storage'),
    'remote.log.metadata.manager.listener.name': 'PLAINTEXT',
    'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
    'rlmm.config.remote.log.metadata.topic.replication.factor': '1',
    'rlmm.config.remote.log.metadata.topic.min.isr': '1',
    'remote.log.manager.task.interval.ms': String(TASK_INTERVAL_MS),
    'log.retention.check.interval.ms': String(TASK_INTERVAL_MS),
    'log.initial.task.delay.ms': '0',
  }
}
