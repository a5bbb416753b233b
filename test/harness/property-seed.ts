/**
 * Property tests draw new examples in every run. With PROPERTY_SEED they repeat the examples of that
 * seed: set it to the seed that a failure printed. CI sets it, so that its verdict on a commit repeats.
 */
import { configureGlobal } from 'fast-check'

const seed = process.env['PROPERTY_SEED']
if (seed !== undefined) configureGlobal({ seed: Number(seed) })
