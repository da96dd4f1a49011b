/** The parts of `web/http_client` that other units of the package use. Users cannot import this file. */
export {
  checkDialOptions,
  type ClientTlsOptions,
  Connector,
  DIAL_RULES,
  type Dialer,
  type DialOptions,
  resolveBySystem,
  type Resolver,
} from "./dial.ts";
export { HttpClientError } from "./error.ts";
export { Http2Pool } from "./_http2.ts";
export { DEFAULT_HTTP_CLIENT_LIMITS } from "./_limits.ts";
export type { HttpClientLimits } from "./types.ts";
export {
  type BodySource,
  discard,
  type Field,
  fieldValue,
  type IncomingResponse,
  isRepeatable,
  NO_BYTES,
  type OutgoingRequest,
  sourceOf,
  TOKEN,
} from "./message.ts";
export { Pool, type Transport } from "./_pool.ts";
export { CONNECTION_WRITES } from "./_request.ts";
export { headersOf, type HttpClientResponse } from "./response.ts";
export { sendTraced } from "./_trace.ts";
