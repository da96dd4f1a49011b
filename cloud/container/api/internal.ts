/** The parts with which a second engine serves the Engine API. They load nothing of Linux, and run on Node.js. */
export { digestOf, randomId } from "../_ids.ts";
export { signalNumber } from "../_signals.ts";
export { decompressed } from "../_streams.ts";
export { ContainerError, unsupported } from "../container_error.ts";
export {
  checkHostConfig,
  checkLabels,
  checkName,
  checkRequest,
  commandOf,
  type Config,
  type HostConfig,
  invalid,
  mergeConfig,
} from "../engine/config.ts";
export type { Sink } from "../engine/container_process.ts";
export type { CreateRequest } from "../engine/engine.ts";
export { Events, filterBy, isTrue, nowText } from "../engine/events.ts";
export { type LogRecord, type Piece, piecesOf } from "../engine/log_records.ts";
export type { ExecConfig } from "../engine/managed_container.ts";
export { ANONYMOUS, checkVolumeName, readMounts, type Volume } from "../engine/mounts.ts";
export { type ContainerRecord, createdState, type MountPoint, NEVER } from "../engine/record.ts";
export { summarize } from "./describe.ts";
export { type Entry, pack, readEntries } from "../images/archive.ts";
export { splitPair } from "../images/dockerfile.ts";
export { matchesWildcards } from "../images/patterns.ts";
export { ARCHITECTURE, parseReference } from "../images/reference.ts";
export type { Endpoint, Network } from "../network/networks.ts";
export type {
  ApiContainer,
  ApiEngine,
  ApiFiles,
  ApiLog,
  ApiNetworks,
  ApiProcess,
  ApiVolumes,
  EngineFacts,
  LogOptions,
  ProcessInput,
} from "./api_engine.ts";
export { type Api, API_LIMITS, engineApi } from "./engine_api.ts";
export { bodyOf, json, messages, queryJson, queryList, queryOf } from "./http.ts";
