/** One server behind the proxy: its connections, its load and its health. */
import { requireBuiltIn } from "../../_internal/built_in.ts";
import { callSafely } from "../../_internal/call_safely.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import type { Timer } from "../../_internal/time.ts";
import {
  Connector,
  type DialOptions,
  discard,
  type Field,
  fieldValue,
  Http2Pool,
  HttpClientError,
  type IncomingResponse,
  type OutgoingRequest,
  Pool,
  sendTraced,
  type Transport,
} from "../http_client/internal.ts";
import { TakenStream } from "../server/internal.ts";
import type { Candidate } from "./_balancer.ts";
import type { Environment } from "./_environment.ts";
import { endToEnd } from "./_fields.ts";
import { Health } from "./_health.ts";
import type { RouteSettings, Target } from "./_settings.ts";
import { WatchedBody } from "./_watched_body.ts";
import type { UpstreamStats } from "./stats.ts";

/** Failures that are the proxy's own. */
export const OVERLOAD_CODES: readonly string[] = ["queue_full", "queue_timeout", "closed"];

function isDialledAlike(a: RouteSettings, b: RouteSettings): boolean {
  return JSON.stringify([a.limits, a.tls]) === JSON.stringify([b.limits, b.tls]);
}

export class Upstream implements Candidate {
  readonly name: string;
  readonly id: string;
  readonly weight: number;
  readonly target: Target;
  /** The address that the target's name led to. */
  readonly address: string | undefined;
  health: Health;
  credit = 0;
  readonly #settings: RouteSettings;
  readonly #environment: Environment;
  readonly #transport: Transport;
  readonly #origin: string;
  #counts = { active: 0, requests: 0, failures: 0 };
  #loggedState: UpstreamStats["state"] = "up";
  #timer: Timer | undefined;
  #checking: AbortController | undefined;
  #isRetired = false;
  #hasHeir = false;

  constructor(
    target: Target,
    address: string | undefined,
    settings: RouteSettings,
    environment: Environment,
    /** The same server before a reload. */
    before: Upstream | undefined,
  ) {
    const { url, origin, socketPath, isHttp2 } = target;
    this.name = address === undefined ? url : `${url} (${address})`;
    const { createHash } = requireBuiltIn("node:crypto", "run a proxy");
    this.id = createHash("sha256").update(this.name).digest("hex").slice(0, 16);
    this.weight = target.weight;
    this.health = new Health(() => environment.clock.monotonic());
    this.target = target;
    this.address = address;
    this.#settings = settings;
    this.#environment = environment;
    this.#origin = origin.origin;
    const dialing: DialOptions = { ...environment.options, tls: settings.tls };
    if (socketPath !== undefined) dialing.socketPath = socketPath;
    if (address !== undefined) dialing.resolve = () => [address];
    const connector = new Connector(origin, dialing, isHttp2 ? "h2" : "http/1.1");
    if (before !== undefined && isDialledAlike(before.#settings, settings)) {
      // Otherwise each reload would leave a pool of idle connections behind.
      before.#hasHeir = true;
      this.#transport = before.#transport;
    } else this.#transport = new (isHttp2 ? Http2Pool : Pool)(connector, settings.limits);
    if (before !== undefined) this.#inherit(before);
    if (settings.healthCheck !== undefined) outsideTrace(() => this.#check(settings.healthCheck!));
  }

  get active(): number {
    return this.#counts.active;
  }

  stats(): UpstreamStats {
    const { name, weight, health: { state, ejections } } = this;
    return { name, state, weight, ...this.#counts, ejections };
  }

  #inherit(before: Upstream): void {
    this.#counts = before.#counts;
    // Without checks, nothing would bring back one that is down.
    if (this.#settings.healthCheck || before.health.state !== "down") this.health = before.health;
    this.#loggedState = this.health.state;
  }

  /** Sends a request. It counts as active until its body or its tunnel has ended. */
  async send(request: OutgoingRequest): Promise<IncomingResponse> {
    const { preserveHost, failureStatuses, requestHeaders } = this.#settings;
    this.#counts.requests++;
    this.#counts.active++;
    callSafely(() => this.#environment.options.onActive?.(this.target.url, 1));
    this.health.started();
    try {
      const host = requestHeaders.host ?? (preserveHost ? request.host : this.target.origin.host);
      const own = host === request.host ? request : { ...request, host };
      const response = await sendTraced(this.#transport, this.#origin, own);
      const { status } = response;
      if (status > 599) {
        discard(response);
        throw new HttpClientError("invalid_response", `${this.name} sent the status ${status}`);
      }
      this.#record(failureStatuses.includes(status) ? `status ${status}` : undefined);
      return this.#track(response);
    } catch (error) {
      this.#ended(error);
      throw error;
    }
  }

  #track({ status, statusText, fields: all, body, upgraded }: IncomingResponse): IncomingResponse {
    // `Alt-Svc` names ports of the upstream, which clients would look for on the proxy.
    const fields = endToEnd(all, (name) => name !== "alt-svc");
    for (let index = 0; index < fields.length; index++) {
      if (fields[index]![0] === "location") fields[index] = this.#relative(fields[index]!);
    }
    if (upgraded !== undefined) {
      fields.push(["upgrade", fieldValue(all, "upgrade") ?? ""]);
      let isOpen = true;
      const close = (): void => {
        if (isOpen) this.#ended();
        isOpen = false;
        upgraded.close();
      };
      return {
        status,
        statusText,
        fields,
        body,
        upgraded: new TakenStream(upgraded, undefined, close),
      };
    }
    if (body instanceof Uint8Array) this.#ended();
    else body = new WatchedBody(body, { end: (_, error) => this.#ended(error) });
    return { status, statusText, fields, body };
  }

  /** A redirect to the upstream's own address would lead the client past the proxy. */
  #relative(field: Field): Field {
    const rest = field[1].slice(this.#origin.length);
    return field[1].startsWith(this.#origin) && /^\/(?![/\\\t])/.test(rest)
      ? [field[0], rest]
      : field;
  }

  #ended(error?: unknown): void {
    this.#counts.active--;
    callSafely(() => this.#environment.options.onActive?.(this.target.url, -1));
    // A client that leaves, or sends a broken body, says nothing about the upstream.
    if (error instanceof HttpClientError && !OVERLOAD_CODES.includes(error.code)) {
      this.#record(error.message);
    }
  }

  #record(failure: string | undefined): void {
    if (failure === undefined) this.health.succeeded(this.#settings.circuitBreaker);
    else {
      this.#counts.failures++;
      this.health.failed(this.#settings.circuitBreaker);
    }
    this.#logChange(failure);
  }

  #logChange(reason: string | undefined): void {
    const { state } = this.health;
    if (state === this.#loggedState) return;
    this.#loggedState = state;
    this.#environment.log(reason ? "warn" : "info", `upstream is ${state}`, {
      upstream: this.name,
      reason,
    });
  }

  async #check(options: NonNullable<RouteSettings["healthCheck"]>): Promise<void> {
    const { path, timeoutMs, intervalMs } = options;
    const checking = this.#checking = new AbortController();
    this.#timer = this.#environment.clock.after(
      timeoutMs,
      () => checking.abort(new Error(`no response in ${timeoutMs} ms`)),
    );
    const failure = await this.#probe(path, checking.signal).catch(messageOf);
    this.#timer?.cancel();
    if (this.#isRetired) return;
    this.health.checked(failure === undefined, options);
    this.#logChange(failure && `health check: ${failure}`);
    this.#timer = this.#environment.clock.after(intervalMs, () => this.#check(options));
  }

  /** Returns why a check failed. */
  async #probe(target: string, signal: AbortSignal): Promise<string | undefined> {
    const { healthCheck, requestHeaders } = this.#settings;
    const response = await this.#transport.send({
      method: "GET",
      target,
      host: healthCheck?.host ?? requestHeaders.host ?? this.target.origin.host,
      fields: requestHeaders.apply([["user-agent", "groundwork-health-check"]]),
      body: undefined,
      contentLength: -1,
      upgrade: undefined,
      signal,
      onInterim: undefined,
    });
    discard(response);
    return response.status < 400 ? undefined : `status ${response.status}`;
  }

  /** Ends the health checks. Requests that run go on. */
  retire(): void {
    this.#isRetired = true;
    this.#timer?.cancel();
    this.#checking?.abort();
    if (!this.#hasHeir) this.#environment.drain(this.#transport);
  }
}
