/**
 * The log agent: follows files through rotation, and sends their lines to a log server or to Loki.
 * It does not load the server's code.
 *
 * @module
 */
export { LogsError, type LogsErrorCode } from "../errors.ts";
export {
  type AggregatorStats,
  LogAgent,
  type LogAgentOptions,
  type LogAgentStats,
  type LogSourceStatus,
} from "./log_agent.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../../_internal/coded_error.ts";
export type { Log, LogEntry } from "../../../_internal/log.ts";
export type { Clock, Timer } from "../../../_internal/time.ts";
