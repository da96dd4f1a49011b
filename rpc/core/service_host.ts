import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { type LogEntry, logEntry } from "../../_internal/log.ts";
import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import { Secrets } from "../../_internal/net/secret.ts";
import { checkOptions } from "../../_internal/options.ts";
import { type Clock, systemClock } from "../../_internal/time.ts";
import type { BoundMethod, ServerHost } from "../calls/call_runner.ts";
import type { DeadlineKeeper } from "../calls/deadlines.ts";
import { Latencies, type MethodStats, type RpcServerStats } from "../calls/latencies.ts";
import {
  checkRegisterOptions,
  type Offer,
  offerOf,
  type RegisterOptions,
  schemaOf,
} from "../calls/methods.ts";
import { limitsOf } from "../_options.ts";
import { offeredCodecs } from "../codec.ts";
import { intercept } from "../calls/intercept.ts";
import type { RpcServerInterceptor } from "../interceptors.ts";
import { DEFAULT_RPC_SERVER_LIMITS } from "../limits.ts";
import { RpcError } from "../rpc_error.ts";
import { POLICY, type RpcServerOptions, SERVER_RULES } from "./server_options.ts";

function requirePassword(secrets: Secrets): RpcServerInterceptor {
  return ({ metadata }, next) => {
    if (secrets.authenticate(metadata.authorization) !== undefined) return next();
    throw Object.assign(new Error("The password is missing or wrong"), {
      code: "unauthenticated",
      expose: true,
    });
  };
}

interface Service extends Offer {
  target: object;
}

function chain(interceptors: readonly RpcServerInterceptor[]): ServerHost["intercept"] {
  if (interceptors.length === 0) return undefined;
  return (context, run) =>
    interceptors.reduceRight<() => unknown>(
      (next, interceptor) => () => intercept(interceptor, context, next),
      run,
    )();
}

/** A server's services and settings, without any transport. */
export class ServiceHost implements ServerHost {
  readonly codecs: ServerHost["codecs"];
  readonly limits: ServerHost["limits"];
  readonly clock: Clock;
  readonly tracer: ServerHost["tracer"];
  readonly deadlines: DeadlineKeeper;
  readonly intercept: ServerHost["intercept"];
  readonly mapError: ServerHost["mapError"];
  readonly errorFields: ServerHost["errorFields"];
  readonly endStreamsOnClose: boolean;
  readonly secrets: Secrets;
  readonly #services = new Map<string, Service>();
  readonly #latencies = new Map<string, Latencies>();
  readonly #log: RpcServerOptions["log"];

  /** Checks the options in the name of `owner`, which then registers their services. */
  constructor(
    owner: string,
    given: RpcServerOptions,
    Keeper: new (clock: Clock) => DeadlineKeeper,
  ) {
    const options = checkOptions(owner, given, SERVER_RULES, POLICY);
    this.codecs = offeredCodecs(options.codecs);
    this.limits = limitsOf(owner, DEFAULT_RPC_SERVER_LIMITS, options.limits);
    this.clock = options.clock ?? systemClock;
    this.tracer = options.tracer;
    this.deadlines = new Keeper(this.clock);
    this.mapError = options.mapError;
    this.errorFields = options.errorFields ?? [];
    this.endStreamsOnClose = options.endStreamsOnClose ?? false;
    this.#log = options.log;

    refuseLiteralSecrets("the RPC server", { password: options.password });
    this.secrets = new Secrets(options.password);
    const guards = this.secrets.isRequired ? [requirePassword(this.secrets)] : [];
    this.intercept = chain([...guards, ...options.interceptors ?? []]);
  }

  register(name: string, service: object, options: RegisterOptions): void {
    if (typeof service !== "object" || service === null) {
      throw new RpcError(
        "invalid_argument",
        `Cannot register ${name}: the service is not an object`,
      );
    }
    if (!/^[\w$-]+(\.[\w$-]+)*$/.test(name)) {
      throw new RpcError("invalid_argument", `Cannot register '${name}': it is not a name`);
    }
    const offer = offerOf(name, service, checkRegisterOptions("register()", options));
    if (offer.methods.size === 0) {
      throw new RpcError("not_found", `Cannot register ${name}: it has no methods`);
    }
    this.#services.set(name, { target: service, ...offer });
  }

  /** Returns the names of all methods, by service. */
  names(): Record<string, string[]> {
    return Object.fromEntries(
      [...this.#services].map(([name, { methods }]) => [name, [...methods.keys()]]),
    );
  }

  find(name: string, method: string): BoundMethod | undefined {
    const service = this.#services.get(name);
    const run = service?.methods.get(method);
    if (run === undefined) return undefined;
    return {
      target: service!.target,
      run,
      schema: schemaOf(service!, method),
      latencies: this.latencies(name, method),
    };
  }

  latencies(service: string, method: string): Latencies {
    return getOrInsert(this.#latencies, `${service}.${method}`, () => new Latencies());
  }

  /** Counts the calls that have ended. */
  counts(): Pick<RpcServerStats, "calls" | "methods"> {
    const methods: Record<string, MethodStats> = {};
    let calls = 0;
    for (const [name, latencies] of this.#latencies) {
      methods[name] = latencies.stats();
      calls += latencies.calls;
    }
    return { calls, methods };
  }

  reportHidden(message: string, error: unknown): void {
    if (this.#log === undefined) console.error(`${message}:`, error);
  }

  logError(message: string, details: object): void {
    const entry: Pick<LogEntry, "time" | "message"> = logEntry(
      "error",
      message,
      details,
      this.clock,
    );
    this.#log?.({ ...entry, level: "error" });
  }
}
