/** Options, checked and with their defaults: a mistake shows at the start or at a reload, never later. */
import { resolve } from "../../_internal/disk/file_names.ts";
import { requireBuiltIn } from "../../_internal/built_in.ts";
import { defined } from "../../_internal/defined.ts";
import { CLIENT_TLS_RULES } from "../../_internal/net/dial.ts";
import { LIMITS, whole } from "../internal.ts";
import {
  checkLimits,
  checkOptions,
  checkValue,
  either,
  oneOf,
  type OptionRules,
} from "../../_internal/options.ts";
import {
  DEFAULT_HTTP_CLIENT_LIMITS,
  type HttpClientLimits,
  TOKEN,
} from "../http_client/internal.ts";
import { STRATEGIES } from "./_balancer.ts";
import { FieldChanges, withRemovals } from "./_fields.ts";
import type {
  CircuitBreakerOptions,
  ForwardOptions,
  HealthCheckOptions,
  ProxyCacheRules,
  ProxyRoute,
  ReverseProxyOptions,
  UpstreamOptions,
} from "./options.ts";

/** An upstream as it was configured. */
export interface Target extends Required<UpstreamOptions> {
  readonly origin: URL;
  readonly socketPath: string | undefined;
  readonly isHttp2: boolean;
}

type HealthCheckSettings = Required<Omit<HealthCheckOptions, "host">> & {
  host: string | undefined;
};

/** The options that `_layers.ts` and `_local.ts` check as they use them. */
type Layered = Pick<ProxyRoute, "compress" | "rateLimit" | "basicAuth" | typeof LOCAL[number]>;

export interface RouteSettings
  extends Required<Pick<ForwardOptions, keyof typeof DEFAULTS>>, Layered {
  /** The first host and the path. */
  readonly name: string;
  /** An empty one stands for any. */
  readonly hosts: readonly string[];
  /** Without a slash at its end, as is a `rewrite`. */
  readonly path: string;
  readonly rewrite: ProxyRoute["rewrite"];
  readonly targets: readonly Target[];
  readonly cache: ProxyCacheRules | undefined;
  readonly healthCheck: HealthCheckSettings | undefined;
  readonly circuitBreaker: Required<CircuitBreakerOptions>;
  readonly limits: HttpClientLimits;
  readonly requestHeaders: FieldChanges;
  readonly responseHeaders: FieldChanges;
}

const OWNER = "the proxy";
/** The options by which a route responds itself. */
export const LOCAL = ["files", "redirect", "respond"] as const;
/** An unset variable must not remove a login. */
export const ROUTE_POLICY = { guards: ["basicAuth"] };
const DEFAULTS = {
  balance: "round-robin",
  hashKey: "address",
  stickyCookie: "upstream",
  failureStatuses: [],
  retries: 2,
  replayBytes: 65_536,
  resolveIntervalMs: 10_000,
  preserveHost: true,
  preservePath: false,
  tls: {},
} as const;
const FORWARD_RULES: OptionRules<ForwardOptions> = {
  upstreams: "array",
  balance: oneOf(...Object.keys(STRATEGIES)),
  hashKey: "string",
  stickyCookie: "string",
  healthCheck: either("object", oneOf(false)),
  circuitBreaker: "object",
  failureStatuses: "array",
  retries: whole(0),
  replayBytes: whole(0),
  resolveIntervalMs: whole(1),
  preserveHost: "boolean",
  preservePath: "boolean",
  requestHeaders: "object",
  responseHeaders: "object",
  limits: "object",
  tls: "object",
  compress: either("boolean", "object"),
  rateLimit: either("object", oneOf(false)),
  basicAuth: either("object", oneOf(false)),
};
export const PROXY_RULES: OptionRules<ReverseProxyOptions> = {
  ...FORWARD_RULES,
  routes: "array",
  trustedProxies: "array",
  cache: either("boolean", "object"),
  log: "log",
  metrics: "object",
  clock: "clock",
  resolve: "function",
  dial: "function",
  onActive: "function",
};
export const ROUTE_RULES: OptionRules<ProxyRoute> = {
  ...FORWARD_RULES,
  host: either("string", "strings"),
  path: "string",
  rewrite: either("string", "function"),
  cache: either("boolean", "object"),
  files: either("string", "object"),
  redirect: "string",
  respond: "object",
};
const CACHE_RULES: OptionRules<ProxyCacheRules> = { ttlMs: "positive", bypassCookies: "strings" };
const UPSTREAM_RULES: OptionRules<UpstreamOptions> = {
  url: "string",
  weight: whole(1),
  backup: "boolean",
};

/** Checks the top level of the options, and returns them. {@linkcode routesOf} checks the rest. */
export function checkProxyOptions(options: ReverseProxyOptions): ReverseProxyOptions {
  return checkOptions(OWNER, options, PROXY_RULES, ROUTE_POLICY);
}

/** A valid target of a request line. */
export const TARGET = /^\/[!-~]*$/;
const AUTHORITY = /^(?:[\w.-]+|\[[\da-f:.]+\])(?::\d+)?$/i;
const HOST = /^(?:(?:\*\.)?[\w.-]+|\[[\da-f:]+\])$/i;
const PREFIX = /^\/[\w.~%!$&'()+,;=:@/-]*$/;

export function check(isValid: boolean, name: string, value: unknown, expected: string): void {
  if (isValid) return;
  throw new TypeError(
    `Cannot use ${OWNER}: ${name} must be ${expected}, not ${JSON.stringify(value)}`,
  );
}

/** The routes as they were given, once the names and types of their options are checked. */
export function checkedRoutesOf(options: ReverseProxyOptions): ProxyRoute[] {
  // A route's `healthCheck: null` turns off the top level's.
  return (options.routes ?? []).map((route) => ({
    ...checkOptions("a route", route, ROUTE_RULES, ROUTE_POLICY),
    ...route?.healthCheck === null && { healthCheck: route.healthCheck },
  }));
}

/**
 * The settings of routes that {@linkcode checkedRoutesOf} has returned, the most specific first.
 *
 * @throws {TypeError | RangeError} For the first option that is invalid.
 */
export function routesOf(options: ReverseProxyOptions): RouteSettings[] {
  const { upstreams, routes = [] } = options;
  const hasRoot = routes.some((route) => nameOf(route) === "/");
  const isComplete = hasRoot || (upstreams === undefined && routes.length > 0);
  const given = isComplete ? routes : [...routes, {}];
  const all = given.map((route) => inRoute(nameOf(route), () => settingsOf(options, route)));
  const names = all.flatMap(({ hosts, path }) => hosts.map((host) => host + (path || "/")));
  const repeated = names.filter((name, index) => names.indexOf(name) < index);
  check(repeated.length === 0, "routes", repeated, "distinct");
  return all.sort((a, b) => bySpecificity([a.hosts[0]!, a.path], [b.hosts[0]!, b.path]));
}

type Place = readonly [host: string, path: string];

/** Orders by host, then by path. */
export function bySpecificity(a: Place, b: Place): number {
  const rank = ([host]: Place) => host.replace("*", "").length;
  return rank(b) - rank(a) || b[1].length - a[1].length;
}

/** Whether a host name is a route's: the same, or below a wildcard. An empty one takes all. */
export function takesHost(pattern: string, hostname: string): boolean {
  return pattern[0] === "*"
    ? hostname.endsWith(pattern.slice(1))
    : pattern === "" || pattern === hostname;
}

/** Whether a route responds to every request with an error. */
export function refuses({ respond }: Pick<ProxyRoute, "respond">): boolean {
  return respond !== undefined && respond.status >= 400;
}

/** A configured host as clients send it: in lower case and Punycode, without a final dot. */
export function normalHost(host: string): string {
  return host.toLowerCase().replace(/(?<=[^.])\.$/, "")
    .replace(
      /[\p{L}\p{M}\p{N}-]+/gu,
      (label) =>
        /^[a-z\d-]+$/.test(label)
          ? label
          : requireBuiltIn("node:url", "read a host name").domainToASCII(label) || label,
    );
}

function nameOf({ host = "", path = "" }: ProxyRoute): string {
  return normalHost([host].flat()[0] ?? "") + (path.replace(/\/$/, "") || "/");
}

/** Adds a route's name to the error that a function throws. */
export function inRoute<Result>(name: string, run: () => Result): Result {
  try {
    return run();
  } catch (error) {
    if (error instanceof Error && name !== "/") error.message += ` (in the route ${name})`;
    throw error;
  }
}

function inherited(top: ReverseProxyOptions, route: ProxyRoute): ProxyRoute {
  check(!route.cache || !!top.cache, "a route's cache", true, "false while the proxy has none");
  return {
    ...defined(top),
    ...defined(route),
    cache: route.cache ?? !!top.cache,
    requestHeaders: withRemovals(top.requestHeaders, route.requestHeaders),
    responseHeaders: withRemovals(top.responseHeaders, route.responseHeaders),
  };
}

function settingsOf(top: ReverseProxyOptions, own: ProxyRoute): RouteSettings {
  const actions = ["upstreams" as const, ...LOCAL].filter((name) => own[name] !== undefined);
  check(actions.length <= 1, "a route's action", actions, "only one");
  const isLocal = LOCAL.some((name) => own[name] !== undefined);
  const route = inherited(top, own);
  const { host = "", path = "/", rewrite, upstreams = [], cache } = route;
  const hosts = [host].flat().map(normalHost);
  const isNamed = host === "" || (hosts.length > 0 && hosts.every((each) => HOST.test(each)));
  check(isNamed, "host", host, "a name without a port");
  check(
    !isLocal || rewrite === undefined,
    "rewrite",
    rewrite,
    "left out where nothing is forwarded",
  );
  check(PREFIX.test(path), "path", path, "a prefix such as /api");
  check(typeof rewrite === "function" || PREFIX.test(rewrite ?? "/"), "rewrite", rewrite, "a path");
  check(
    isLocal || (Array.isArray(upstreams) && upstreams.length > 0),
    "upstreams",
    upstreams,
    route.upstreams || path === "/"
      ? "a list of servers"
      : "a list of servers, unless the route has its own files, redirect or respond",
  );
  return checkValues({
    ...DEFAULTS,
    ...route,
    name: nameOf(own),
    hosts,
    path: path.replace(/\/$/, ""),
    rewrite: typeof rewrite === "string" ? rewrite.replace(/\/$/, "") : rewrite,
    targets: (isLocal ? [] : upstreams)
      .map((each) => targetOf(typeof each === "string" ? { url: each } : each)),
    cache: cache
      ? checkOptions("a route's cache", cache === true ? {} : cache, CACHE_RULES)
      : undefined,
    healthCheck: route.healthCheck ? healthCheckOf(route.healthCheck) : undefined,
    circuitBreaker: circuitBreakerOf(route.circuitBreaker ?? {}),
    limits: checkLimits("limits", DEFAULT_HTTP_CLIENT_LIMITS, route.limits, LIMITS),
    requestHeaders: new FieldChanges("request", route.requestHeaders),
    responseHeaders: new FieldChanges("response", route.responseHeaders),
  });
}

function checkValues(settings: RouteSettings): RouteSettings {
  const { hashKey, stickyCookie, failureStatuses: statuses } = settings;
  checkHost("the Host in requestHeaders", settings.requestHeaders.host);
  checkKey("hashKey", hashKey);
  check(TOKEN.test(stickyCookie), "stickyCookie", stickyCookie, "a cookie's name");
  check(
    Array.isArray(statuses) && statuses.every(Number.isInteger),
    "failureStatuses",
    statuses,
    "a list of numbers",
  );
  return { ...settings, tls: checkOptions("tls", settings.tls, CLIENT_TLS_RULES) };
}

/** Checks the name of a part of a request, as `Call.key()` takes it. */
export function checkKey(name: string, key: string): void {
  const isKey = /^(?:address|path|(?:header|cookie|query):.+)$/.test(key);
  check(isKey, name, key, "address, path, header:NAME, cookie:NAME or query:NAME");
}

function checkHost(name: string, host: unknown): void {
  const isValid = host === undefined || (typeof host === "string" && AUTHORITY.test(host));
  check(isValid, name, host, "a host name with an optional port");
}

function healthCheckOf({ path, host, ...numbers }: HealthCheckOptions): HealthCheckSettings {
  checkHost("healthCheck.host", host);
  check(TARGET.test(path), "healthCheck.path", path, "a path");
  const defaults = { intervalMs: 5_000, timeoutMs: 2_000, rise: 2, fall: 3 };
  return { path, host, ...checkLimits("healthCheck", defaults, numbers, LIMITS) };
}

function circuitBreakerOf(options: CircuitBreakerOptions): Required<CircuitBreakerOptions> {
  const { failFast, ...numbers } = options;
  const defaults = { failures: 5, successes: 2, openMs: 1_000, maxOpenMs: 30_000 };
  return {
    failFast: checkValue("circuitBreaker", "failFast", failFast ?? false, "boolean"),
    ...checkLimits("circuitBreaker", defaults, numbers, LIMITS),
  };
}

function targetOf(options: UpstreamOptions): Target {
  options = checkOptions("an upstream", options, UPSTREAM_RULES);
  const { url = "", weight = 1, backup } = options;
  const socketPath = /^(?:h2c\+)?unix:(.+)$/.exec(url)?.[1];
  const [, scheme, authority = ""] = /^(?:(https?|h2c?):\/\/)?(?!\d+$)([^/?#@]+)\/?$/.exec(url) ??
    [];
  const protocol = scheme === "https" || scheme === "h2" ? "https" : "http";
  const origin = `${protocol}://${socketPath === undefined ? authority : "localhost"}`;
  check(URL.canParse(origin), "an upstream", url, "host:port, a URL without a path, or unix:PATH");
  return {
    url,
    weight: weight,
    backup: backup === true,
    origin: new URL(origin),
    socketPath: socketPath && resolve(socketPath),
    isHttp2: /^h2c?(?::\/|\+unix)/.test(url),
  };
}
