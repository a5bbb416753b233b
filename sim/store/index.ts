import { describeCluster } from '../cluster/profile.ts'
import { describeEmbedded } from '../embedded/profile.ts'
import type { Simulation } from '../seeds.ts'
import { runEmbeddedStore } from './embedded-run.ts'
import { PipelineScenario } from './pipeline/replicated-run.ts'
import { drawEmbeddedStore, drawReplicatedStore } from './profile.ts'
import type { EmbeddedStoreProfile, ReplicatedStoreProfile } from './profile.ts'
import { ReplicatedStoreScenario } from './replicated-run.ts'

/** A program with a store of `highwater/log`. */
export const embeddedStore: Simulation<EmbeddedStoreProfile> = {
  name: 'embedded-store',
  draw: drawEmbeddedStore,
  describe: (profile) => `${JSON.stringify(profile.store)} ${describeEmbedded(profile)}`,
  run: (profile, { trace }) => runEmbeddedStore(profile, trace),
}

/** Programs that share a store of `highwater/log/replicated`. */
export const replicatedStore: Simulation<ReplicatedStoreProfile> = {
  name: 'replicated-store',
  draw: drawReplicatedStore,
  describe: (profile) =>
    `${JSON.stringify({ ...profile.store, kafkaFrom: profile.kafkaFrom })} timeoutMs=${profile.log.timeoutMs} ${describeCluster(profile)}`,
  run: (profile, { trace }) => {
    const { pipeline } = profile.store
    return pipeline === null
      ? new ReplicatedStoreScenario(profile, trace).run()
      : new PipelineScenario(profile, pipeline, trace).run()
  },
}

/** The same, but all seeds lack conditional appends, as on Apache Kafka. */
export const storeOnKafka: Simulation<ReplicatedStoreProfile> = {
  ...replicatedStore,
  name: 'store-on-kafka',
  draw: (seed, bounds) => ({ ...drawReplicatedStore(seed, bounds), kafkaFrom: 0 }),
}
