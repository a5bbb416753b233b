/**
 * Request and response schemas of UpdateFeatures, which raises and lowers the finalized levels of
 * features (KIP-584).
 *
 * - Version 1 adds safe and unsafe downgrades, and can validate without changing anything
 *   (KIP-778).
 * - Version 2 has only a top-level error, because either every feature is changed or none.
 */
import {
  array,
  bool,
  field,
  int16,
  int32,
  int8,
  message,
  nullable,
  string,
  text,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

export const UpdateFeaturesRequest = message(
  { name: 'UpdateFeaturesRequest', key: 57, versions: [0, 2], flexibleSince: 0 },
  {
    timeoutMs: field(int32, { default: 60000 }),
    featureUpdates: array({
      feature: string,
      maxVersionLevel: int16,
      allowDowngrade: field(bool, { until: 0 }),
      /** 1: upgrade, 2: safe downgrade, 3: unsafe downgrade. */
      upgradeType: field(int8, { since: 1, default: 1 }),
    }),
    validateOnly: field(bool, { since: 1 }),
  },
)

export const UpdateFeaturesResponse = message(
  { name: 'UpdateFeaturesResponse', key: 57, versions: [0, 2], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
    errorMessage: nullable(text),
    results: field(
      array({
        feature: string,
        errorCode: int16,
        errorMessage: nullable(text),
      }),
      { until: 1 },
    ),
  },
)

export const UpdateFeaturesApi = defineApi(UpdateFeaturesRequest, UpdateFeaturesResponse, {
  listeners: ['broker', 'controller'],
  refuse: (_request, errorCode, errorMessage) => ({ errorCode, errorMessage, results: [] }),
})
