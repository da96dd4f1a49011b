/**
 * Stream processing from topic to topic, exactly once.
 *
 * @module
 */
export type { Windowed } from "./_operators.ts";
export { StreamJob, type StreamJobOptions, type StreamJobStats } from "./stream_job.ts";
export {
  type JoinOptions,
  type LatenessOptions,
  type SourceOptions,
  type Stream,
  Topology,
  type WindowOptions,
} from "./topology.ts";
