import type { Backoff } from "../../_internal/backoff.ts";
import {
  checkOptions,
  type CustomRule,
  either,
  type OptionRules,
  type Rule,
} from "../../_internal/options.ts";
import { TYPE_ERRORS } from "./_options.ts";
import type { CallOptions } from "./client_call.ts";
import type { GrpcLimits } from "./limits.ts";
import { status, type StatusCode } from "./status.ts";

/** A status code, or its name. */
export type StatusName = StatusCode | keyof typeof status;

/** When a call is sent again after it failed. Times are texts such as `"0.25s"`. */
export interface RetryPolicy {
  /** Calls in all, the first one included; more than 5 count as 5. */
  maxAttempts: number;
  /** The longest wait before the first retry. */
  initialBackoff: string;
  /** The longest wait of all. */
  maxBackoff: string;
  /** How much longer each wait may be than the last one. */
  backoffMultiplier: number;
  /** The statuses after which a call may be sent again. */
  retryableStatusCodes: readonly StatusName[];
}

/** When a call is sent again because the first one is late; the first response counts. */
export interface HedgingPolicy {
  /** Calls in all, the first one included; more than 5 count as 5. */
  maxAttempts: number;
  /** How long to wait for each before the next. @default {"0s"} */
  hedgingDelay?: string;
  /** The statuses that don't end the others. */
  nonFatalStatusCodes?: readonly StatusName[];
}

/** The settings of a group of methods. */
export interface MethodConfig {
  /** The methods: all of a service where `method` is missing or empty, all of all services for `{}`. */
  name: readonly { service?: string; method?: string }[];
  /** Waits for a server that can't be reached. */
  waitForReady?: boolean;
  /** Time for each call. */
  timeout?: string;
  /** The longest request, in bytes; it can only lower the client's limit. */
  maxRequestMessageBytes?: number;
  /** The longest response, in bytes; it can only lower the client's limit. */
  maxResponseMessageBytes?: number;
  /** Retries, until the response begins or a stream has sent more than 256 KiB. */
  retryPolicy?: RetryPolicy;
  /** Hedging, for unary calls; not together with retries. */
  hedgingPolicy?: HedgingPolicy;
}

/** How clients call a service, as gRPC's service configs have it. */
export interface ServiceConfig {
  /** Policies by preference. The channel does the balancing, so `pick_first` alone is refused with a `BalancedChannel`. */
  loadBalancingConfig?: readonly Readonly<Record<string, unknown>>[];
  /** The older form of `loadBalancingConfig`. */
  loadBalancingPolicy?: string;
  /** Has no effect with one server, as in gRPC, and is refused with a `BalancedChannel`. */
  healthCheckConfig?: { serviceName?: string };
  /** Settings by method; the closest match applies. */
  methodConfig?: readonly MethodConfig[];
  /** Keeps retries from burdening a service in trouble. */
  retryThrottling?: {
    /** Failures that may come close together, times two. */
    maxTokens: number;
    /** The tokens that a success adds; a failure takes one. */
    tokenRatio: number;
  };
}

/** The policy of one method, checked. */
export interface MethodPolicy {
  readonly defaults: CallOptions;
  readonly limits: GrpcLimits;
  readonly retry: CheckedRetry | undefined;
  readonly hedging: CheckedHedging | undefined;
}

interface CheckedRetry {
  readonly attempts: number;
  readonly backoff: Backoff;
  readonly codes: ReadonlySet<number>;
}

interface CheckedHedging {
  readonly attempts: number;
  readonly delayMs: number;
  readonly codes: ReadonlySet<number>;
}

const MOST_ATTEMPTS = 5;

const CONFIG_RULES = {
  methodConfig: "array",
  retryThrottling: "object",
  loadBalancingConfig: "array",
  loadBalancingPolicy: "string",
  healthCheckConfig: "object",
} as const;

/** A config is JSON of Protocol Buffers, in which a number may be written as a string. */
function jsonNumber(rule: Rule): CustomRule {
  const isDecimal = (value: unknown) => typeof value === "string" && /^\d+(?:\.\d+)?$/.test(value);
  return { ...either(rule), convert: (value) => isDecimal(value) ? Number(value) : value };
}

const POSITIVE = /* @__PURE__ */ jsonNumber("positive");
const NON_NEGATIVE = /* @__PURE__ */ jsonNumber("nonNegative");
const THROTTLING_RULES = { maxTokens: POSITIVE, tokenRatio: NON_NEGATIVE };
const METHOD_RULES = {
  name: "array",
  waitForReady: "boolean",
  timeout: "string",
  maxRequestMessageBytes: NON_NEGATIVE,
  maxResponseMessageBytes: NON_NEGATIVE,
  retryPolicy: "object",
  hedgingPolicy: "object",
} as const;
const NAME_RULES = { service: "string", method: "string" } as const;
const RETRY_RULES = {
  maxAttempts: "number",
  initialBackoff: "string",
  maxBackoff: "string",
  backoffMultiplier: POSITIVE,
  retryableStatusCodes: "array",
} as const;
const HEDGING_RULES = {
  maxAttempts: "number",
  hedgingDelay: "string",
  nonFatalStatusCodes: "array",
} as const;

function check<Part extends object>(
  name: string,
  part: Part,
  rules: NoInfer<OptionRules<Part>>,
  ...required: string[]
): Part {
  return checkOptions(name, part, rules, { ...TYPE_ERRORS, required });
}

function checkMethodConfig(given: MethodConfig): MethodConfig {
  const config = check("methodConfig", given, METHOD_RULES, "name");
  const { name, retryPolicy: retry, hedgingPolicy: hedging } = config;
  return {
    ...config,
    name: name.map((each) => check("the name in methodConfig", each, NAME_RULES)),
    ...retry && { retryPolicy: check("retryPolicy", retry, RETRY_RULES, "retryableStatusCodes") },
    ...hedging && { hedgingPolicy: check("hedgingPolicy", hedging, HEDGING_RULES) },
  };
}

function parseConfig(text: string): ServiceConfig {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new TypeError(`Cannot use serviceConfig: ${(cause as Error).message}`, { cause });
  }
}

/** With one server, every policy chooses it. Among several, the config must not ask for what the channel does not do. */
function checkBalancing(config: ServiceConfig): void {
  const { loadBalancingConfig = [], loadBalancingPolicy = "", healthCheckConfig } = config;
  const policies = loadBalancingConfig.flatMap((entry) => Object.keys(entry));
  if (policies.length === 0) policies.push(loadBalancingPolicy.toLowerCase());
  if (policies.every((name) => name === "pick_first")) {
    throw new TypeError("Cannot use pick_first with a BalancedChannel: give the channel a policy");
  }
  if (healthCheckConfig !== undefined) {
    throw new TypeError(
      "Cannot use healthCheckConfig with a BalancedChannel: use its circuitBreaker",
    );
  }
}

/**
 * Checks the names and types in a service config, which may be JSON text.
 *
 * @throws {TypeError} If it is not valid.
 */
export function checkServiceConfig(
  given: ServiceConfig | string,
  isBalanced: boolean,
): ServiceConfig {
  const config = check(
    "serviceConfig",
    typeof given === "string" ? parseConfig(given) : given,
    CONFIG_RULES,
  );
  if (isBalanced) checkBalancing(config);
  const { methodConfig = [], retryThrottling } = config;
  return {
    methodConfig: methodConfig.map(checkMethodConfig),
    ...retryThrottling &&
      { retryThrottling: check("retryThrottling", retryThrottling, THROTTLING_RULES) },
  };
}

function readMs(name: string, text: string): number {
  const match = /^(\d+(?:\.\d{1,9})?)s$/.exec(text);
  if (match === null) throw new TypeError(`${name} must be a time such as "0.5s", not ${text}`);
  return Number(match[1]) * 1_000;
}

function readAttempts(count: number): number {
  if (Number.isInteger(count) && count > 1) return Math.min(count, MOST_ATTEMPTS);
  throw new TypeError(`maxAttempts must be 2 or more, not ${count}`);
}

function readCodes(codes: readonly StatusName[]): Set<number> {
  return new Set(codes.map((code) => {
    const number = typeof code === "number" ? code : status[code];
    if (Object.values(status).includes(number as StatusCode)) return number;
    throw new TypeError(`There is no status ${code}`);
  }));
}

/**
 * Finds the policy of a method.
 *
 * @throws {TypeError} If the config is not valid.
 */
export function policyOf(
  config: ServiceConfig | undefined,
  path: string,
  limits: GrpcLimits,
): MethodPolicy {
  const [, service, method] = path.split("/");
  let found: MethodConfig | undefined;
  let closeness = 0;
  for (const each of config?.methodConfig ?? []) {
    for (const name of each.name) {
      const isMatch = (name.service || service) === service && (name.method || method) === method;
      const close = name.method ? 3 : name.service ? 2 : 1;
      if (isMatch && close > closeness) [found, closeness] = [each, close];
    }
  }
  const { retryPolicy, hedgingPolicy, timeout, waitForReady } = found ?? {};
  if (retryPolicy !== undefined && hedgingPolicy !== undefined) {
    throw new TypeError(`${path} has a retryPolicy and a hedgingPolicy: it can have one of them`);
  }
  const { maxRequestMessageBytes = Infinity, maxResponseMessageBytes = Infinity } = found ?? {};
  return {
    limits: {
      sendMessageBytes: Math.min(limits.sendMessageBytes, maxRequestMessageBytes),
      receiveMessageBytes: Math.min(limits.receiveMessageBytes, maxResponseMessageBytes),
    },
    defaults: {
      ...(timeout === undefined ? {} : { timeoutMs: readMs("timeout", timeout) }),
      ...(waitForReady === undefined ? {} : { waitForReady }),
    },
    retry: retryPolicy && {
      attempts: readAttempts(retryPolicy.maxAttempts),
      backoff: {
        baseMs: readMs("initialBackoff", retryPolicy.initialBackoff),
        maxMs: readMs("maxBackoff", retryPolicy.maxBackoff),
        multiplier: retryPolicy.backoffMultiplier,
      },
      codes: readCodes(retryPolicy.retryableStatusCodes),
    },
    hedging: hedgingPolicy && {
      attempts: readAttempts(hedgingPolicy.maxAttempts),
      delayMs: readMs("hedgingDelay", hedgingPolicy.hedgingDelay ?? "0s"),
      codes: readCodes(hedgingPolicy.nonFatalStatusCodes ?? []),
    },
  };
}
