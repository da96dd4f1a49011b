/** Where and how each signal is sent, from an exporter's options or else the environment. */
import { type Log, logEntry } from "../../_internal/log.ts";
import { optionalVariable } from "../../_internal/permissions.ts";
import { IGNORED_VARIABLES, OTLP_LIMITS, type Signal, SIGNALS, VARIABLES } from "./otlp_rules.ts";

const PREFIX = "OTEL_EXPORTER_OTLP_";
const SIGNAL_PATH = new RegExp(`(?:/v1/(?:${SIGNALS.join("|")}))?/?$`);

/** The destination of one signal. */
export interface Target {
  readonly url: URL;
  readonly headers: Headers;
  readonly timeoutMs: number;
  readonly isCompressed: boolean;
}

interface TargetOptions {
  url?: string | URL;
  tracesUrl?: string | URL;
  metricsUrl?: string | URL;
  headers?: HeadersInit;
  timeoutMs?: number;
  compression?: "gzip" | "none";
}

/** A base that already ends with a signal's path is taken without it. */
function urlBelow(base: string | URL, signal: Signal): URL {
  const url = new URL(base);
  url.pathname = url.pathname.replace(SIGNAL_PATH, `/v1/${signal}`);
  return url;
}

/** Reads a list such as `api-key=secret,team=a%20b`, in which a bare percent sign stays. */
function parseHeaders(list = ""): [string, string][] {
  return list.split(",").filter((pair) => pair.includes("=")).map((pair) => {
    const equals = pair.indexOf("=");
    const value = pair.slice(equals + 1).trim()
      .replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
    return [pair.slice(0, equals).trim(), value];
  });
}

/** An empty variable counts as unset. */
function general(name: string): string | undefined {
  return optionalVariable(PREFIX + name)?.trim() || undefined;
}

function warnOfIgnored(signal: Signal, name: string, log: Log): void {
  log(logEntry("warn", "OTLP variable ignored", { kind: signal, variable: PREFIX + name }));
}

/** Whether the environment turns all telemetry off. */
export function isSdkDisabled(): boolean {
  return optionalVariable("OTEL_SDK_DISABLED")?.trim().toLowerCase() === "true";
}

/** Returns the options that the variables give for a signal. */
function readVariables(signal: Signal, hasAddress: boolean, log: Log): TargetOptions {
  const specific = (name: string) => general(`${signal.toUpperCase()}_${name}`);
  const read = (name: string) => specific(name) ?? general(name);
  if (hasAddress) {
    if (read(VARIABLES.headers) !== undefined) warnOfIgnored(signal, VARIABLES.headers, log);
    return {};
  }

  const base = general(VARIABLES.url);
  const url = specific(VARIABLES.url) ?? (base && urlBelow(base, signal));
  if (url === undefined) return {};
  if (read(VARIABLES.protocol) === "grpc") {
    throw new TypeError(
      `Cannot use OtlpExporter: ${PREFIX}${VARIABLES.protocol} is grpc, but it sends only by HTTP`,
    );
  }
  if ((read(VARIABLES.protocol) ?? "http/json") !== "http/json") {
    warnOfIgnored(signal, VARIABLES.protocol, log);
  }
  for (const name of IGNORED_VARIABLES.filter(read)) warnOfIgnored(signal, name, log);

  const headers = new Headers(parseHeaders(general(VARIABLES.headers)));
  for (const [name, value] of parseHeaders(specific(VARIABLES.headers))) headers.set(name, value);
  const timeoutMs = Number(read(VARIABLES.timeoutMs));
  return {
    [`${signal}Url`]: url,
    headers,
    ...(timeoutMs > 0 && { timeoutMs }),
    compression: read(VARIABLES.compression) === "gzip" ? "gzip" : "none",
  };
}

/**
 * Returns a signal's target, if it has an address. The variables count only if the options have no
 * address at all, so that the headers of one collector never go to another.
 */
export function targetOf(signal: Signal, options: TargetOptions, log: Log): Target | undefined {
  const hasAddress = (options.url ?? options.tracesUrl ?? options.metricsUrl) !== undefined;
  const variables = hasAddress && options.headers !== undefined
    ? {}
    : readVariables(signal, hasAddress, log);
  const url = options[`${signal}Url`] ?? variables[`${signal}Url`] ??
    (options.url === undefined ? undefined : urlBelow(options.url, signal));
  if (url === undefined) return undefined;

  const isCompressed = (options.compression ?? variables.compression) === "gzip";
  const headers = new Headers(variables.headers);
  for (const [name, value] of new Headers(options.headers)) headers.set(name, value);
  headers.set("content-type", "application/json");
  if (isCompressed) headers.set("content-encoding", "gzip");

  const timeoutMs = options.timeoutMs ?? variables.timeoutMs ?? OTLP_LIMITS.timeoutMs;
  return { url: new URL(url), headers, timeoutMs, isCompressed };
}
