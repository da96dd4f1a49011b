/** Requests as Prometheus reads them, which Loki does too: forms, Snappy and protobuf. */
export { badData, badParameter } from "./bad_data.ts";
export { Call, JSON_TYPE, TEXT_TYPE } from "./call.ts";
export { Endpoint, ENDPOINT_KEYS, readUrl, textOrFile, tlsOf, urlOf } from "./endpoint.ts";
export * as otlp from "./otlp.ts";
export { clampTime, type Parameters, parseTime } from "./parameters.ts";
export {
  compress,
  enter,
  PROTOBUF_TYPE,
  readerOf,
  readFields,
  readInt64,
  readMessage,
  snappyLength,
  uncompress,
} from "./protobuf.ts";
