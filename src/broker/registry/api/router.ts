/** Finds the route of a request. Pure. */
import manifest from '../../../../package.json' with { type: 'json' }
import { notImplemented, RegistryRefusal } from '../errors.ts'
import type { Routes } from './call.ts'
import { schemaRoutes } from './schema-routes.ts'
import { settingRoutes } from './setting-routes.ts'
import { subjectRoutes } from './subject-routes.ts'

const otherRoutes: Routes = {
  'GET /': () => ({}),
  'GET /contexts': () => ['.'],
  'GET /v1/metadata/id': ({ clusterId }) => ({
    scope: {
      path: [],
      clusters: { 'kafka-cluster': clusterId, 'schema-registry-cluster': 'schema-registry' },
    },
  }),
  'GET /v1/metadata/version': () => ({ version: manifest.version, commitId: 'unknown' }),
  // Serializers ask this before their first record. Without an association they use `TOPIC-value`.
  'GET /associations/resources/:id': () => [],
  'GET /associations/resources/:namespace/:name': () => [],
  'GET /associations/subjects/:subject': () => [],
}

/** What Confluent's registry has under these paths. */
const MISSING_FEATURES: ReadonlyArray<readonly [RegExp, string]> = [
  [/^\/contexts\//, 'contexts'],
  [/^\/exporters/, "exporters: use 'highwater schema copy'"],
  [/^\/dek-registry/, 'encryption keys (dek-registry)'],
  [/^\/associations/, 'associations'],
  [/^\/subjects\/[^/]+\/versions\/[^/]+\/tags$/, 'changes of schema tags'],
]

const TABLE = Object.entries({
  ...schemaRoutes,
  ...subjectRoutes,
  ...settingRoutes,
  ...otherRoutes,
}).map(([route, answer]) => {
  const [method = '', path = ''] = route.split(' ')
  return { method, steps: stepsOf(path), answer }
})

/** Throws Refusal. The path is split before it is decoded, so a subject may contain a slash. */
export function findRoute(method: string, path: string) {
  const given = stepsOf(path.replace(/^\/contexts\/(\.|:\.:)(?=\/)/, ''))
  const fitting = TABLE.filter(
    ({ steps }) =>
      steps.length === given.length &&
      steps.every((step, index) => step === given[index] || step.startsWith(':')),
  )
  const route = fitting.find((it) => it.method === (method === 'HEAD' ? 'GET' : method))
  if (route !== undefined) {
    const param = (name: string): string => decode(given[route.steps.indexOf(`:${name}`)] ?? '')
    return { answer: route.answer, param }
  }
  const [, feature] = MISSING_FEATURES.find(([pattern]) => pattern.test(path)) ?? []
  if (feature !== undefined) throw notImplemented(feature)
  if (fitting.length === 0)
    throw new RegistryRefusal('noRoute', `The registry has no route ${path}`)
  const allowed = fitting.map((it) => it.method).join(', ')
  throw new RegistryRefusal('wrongMethod', `Cannot ${method} ${path}: allowed are ${allowed}`)
}

function stepsOf(path: string): string[] {
  return path.replace(/\/$/, '').split('/').slice(1)
}

function decode(step: string): string {
  try {
    return decodeURIComponent(step)
  } catch {
    throw new RegistryRefusal('badRequest', `Cannot read '${step}' in the path: write % as %25`)
  }
}
