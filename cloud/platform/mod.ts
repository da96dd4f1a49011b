/**
 * An application platform: replicas run behind a proxy on one to ten machines, with rolling updates, rollbacks and
 * healing. {@linkcode Platform} starts a cluster for a test, and {@linkcode PlatformClient} connects to a real one.
 *
 * @module
 */
export type {
  AppMetrics,
  AppReport,
  LogOptions,
  NodeReport,
  PlatformApi,
  PlatformEvent,
  ProgressOptions,
  ReleaseReport,
  ReplicaReport,
  StatusReport,
  VolumeReport,
} from "./api.ts";
export type { ReplicaLine } from "./contract.ts";
export { PLATFORM_LIMITS } from "./limits.ts";
export { Platform, type PlatformOptions } from "./platform.ts";
export { PlatformClient, type PlatformDestination } from "./platform_client.ts";
export { PlatformError, type PlatformErrorCode } from "./platform_error.ts";
export type {
  Artifact,
  Autoscaling,
  ContainerSettings,
  Deployment,
  HealthCheck,
  Mount,
  Networks,
  PublishedPort,
  ReleaseSettings,
  Secret,
  Source,
  SourcedDeployment,
  VolumeMount,
} from "./spec.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { Log, LogEntry } from "../../_internal/log.ts";
