/**
 * Middleware for an `App`: authentication, sessions, compression, CORS, logging and validation.
 *
 * `@groundwork/std/web` has the same names; this entry loads less.
 *
 * @module
 */
export { cookies, type CookiesOptions } from "./cookies.ts";
export { basicAuth, type BasicAuthOptions } from "./basic_auth.ts";
export { bearerAuth, type BearerAuthOptions } from "./bearer_auth.ts";
export { bodyLimit, type BodyLimitOptions } from "./body_limit.ts";
export {
  every,
  except,
  type MiddlewareOrCondition,
  type RequestCondition,
  some,
} from "./combine.ts";
export { compress, type CompressEncoding, type CompressOptions } from "./compress.ts";
export { cors, type CorsOptions } from "./cors.ts";
export { csrf, type CsrfOptions } from "./csrf.ts";
export { etag, type EtagOptions } from "./etag.ts";
export { fromHono } from "./from_hono.ts";
export { ipRules, type IpRulesOptions } from "./ip_rules.ts";
export {
  type JwtAlgorithm,
  jwtAuth,
  type JwtAuthOptions,
  type JwtClaims,
  JwtError,
  type JwtErrorCode,
  type JwtKey,
  type JwtKeySet,
  remoteKeySet,
  type RemoteKeySetOptions,
  signJwt,
  verifyJwt,
  type VerifyJwtOptions,
} from "./jwt.ts";
export { language, type LanguageOptions } from "./language.ts";
export { type AccessLogEntry, formatAccessLog, logger, type LoggerOptions } from "./logger.ts";
export { methodOverride, type MethodOverrideOptions } from "./method_override.ts";
export { recovery } from "./recovery.ts";
export { redirectToHttps, type RedirectToHttpsOptions } from "./redirect_to_https.ts";
export { requestId, type RequestIdOptions } from "./request_id.ts";
export { DEFAULT_SECURE_HEADERS, secureHeaders } from "./secure_headers.ts";
export {
  type CustomSessionStore,
  MemorySessionStore,
  Session,
  session,
  type SessionCache,
  type SessionDatabase,
  type SessionOptions,
  type SessionRedisClient,
  type SessionStore,
} from "./session.ts";
export type { FormOptions } from "../forms/form_options.ts";
export {
  type FieldAttributes,
  type FieldError,
  FormState,
  type FormStateOptions,
  type InputAttributes,
} from "../forms/form_state.ts";
export { toHttpError } from "../to_http_error.ts";
export { timeout, type TimeoutOptions } from "./timeout.ts";
export { Timing, timing } from "./timing.ts";
export {
  type ClientInput,
  type SchemaIssue,
  type SchemaResult,
  type StandardSchema,
  validate,
  type ValidatedHandler,
  ValidationError,
  type ValidatorInput,
  type ValidatorOutput,
  type ValidInput,
} from "../validation/validate.ts";
export type {
  RequestValidators,
  RouteDescription,
  ValidationIssue,
  ValidationProblem,
  Validator,
} from "../validation/types.ts";

// Types that the signatures above name.
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { DenoKv } from "../../_internal/deno_kv/types.ts";
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type { AppRequest, ParseBodyOptions, ParsedBody } from "../request/app_request.ts";
export type { BodyWriter, StreamSource } from "../response/body_writer.ts";
export type {
  Context,
  HeaderMode,
  HeaderRecord,
  Middleware,
  MiddlewareResult,
  MiddlewareWith,
  Next,
  PlainResponse,
  ResponseHeaders,
  RouteHandler,
  StatusOrInit,
  StatusResponse,
} from "../context.ts";
export type { JsonResponse } from "../response/types.ts";
export type { CookieOptions } from "../cookies.ts";
export type {
  Bindings,
  ConnectionInfo,
  ExecutionContext,
  Handler,
  UpgradedConnection,
} from "../handler.ts";
export type { SafeContent, SafeKind } from "../template/safe_content.ts";
export type { HttpError } from "../http_error.ts";
export type { SseEvent, SseOptions, SseStream } from "../sse.ts";
export type { CacheRule, CacheRuleFile, ServeFileOptions } from "../static/types.ts";
