/**
 * Containers as an import: OCI images under limits, without a daemon to install. Linux only.
 *
 * @module
 */
export {
  Container,
  type ContainerExit,
  type ContainerMount,
  type ContainerOptions,
  type ContainerStats,
  type ExecOptions,
  type ExecResult,
  type Readiness,
} from "./container.ts";
export { ContainerError, type ContainerErrorCode } from "./container_error.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
