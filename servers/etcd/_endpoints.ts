/** Calls to whichever server answers. */
import { sleep, systemClock } from "../../_internal/time.ts";
import {
  type CallOptions,
  GrpcChannel,
  type GrpcChannelOptions,
  grpcClient,
  GrpcError,
  status,
} from "../../rpc/grpc/mod.ts";
import { isFromEtcd, recoveryOf } from "./_errors.ts";
import { type EtcdApi, etcdApi } from "./_etcd_api.ts";
import { RaftError } from "../../raft/internal.ts";

/** Bounds the time of a call. */
export interface CallBounds {
  signal?: AbortSignal | undefined;
  timeoutMs?: number | undefined;
}

const DEFAULT_TIMEOUT_MS = 5000;
const PAUSE_MS = 25;

/** A server that is frozen or cut off is left after this time. etcd refuses pings more often than every 5 s. */
const KEEPALIVE = { keepaliveMs: 10_000, keepaliveTimeoutMs: 5000 };
/** A listing is one message, however many keys it has. */
const LIMITS = { receiveMessageBytes: 2 ** 31 - 1 };
/** The servers' messages for an expired token. */
export const STALE_TOKEN = /invalid auth token|revision (?:of auth store|in header) is old/;
/** The new tokens that one call may ask for. Each change of a user or role outdates the last. */
const MAX_RENEWALS = 5;
/** A read that any member answers by itself, and that changes nothing. */
const PROBE = { key: Uint8Array.of(0), serializable: true, countOnly: true };
const LEADERLESS_METHODS = new Set(["status", "memberList"]);

// deno-lint-ignore no-explicit-any -- messages get their types at run time
export type AnyMessage = any;

const encoder = new TextEncoder();

/** Keys and values as they are sent. */
export function toBytes(value: string | Uint8Array): Uint8Array {
  if (typeof value === "string") return encoder.encode(value);
  if (value instanceof Uint8Array) return value;
  throw new RaftError("invalid_argument", "Keys and values are texts or a Uint8Array");
}

/** Whether an error says that the server was lost, rather than that it refuses the request. */
export function isLost(error: unknown): boolean {
  if (error instanceof RaftError) return error.code === "no_leader" || error.code === "timeout";
  const codes: number[] = [status.UNAVAILABLE, status.DEADLINE_EXCEEDED, status.CANCELLED];
  return error instanceof GrpcError && codes.includes(error.code);
}

/** Whether a call ended without the server's verdict, as when a proxy resets its stream. */
function wasCutShort(error: GrpcError): boolean {
  const { code, details } = error;
  if (code === status.UNKNOWN) return /^context (?:canceled|deadline exceeded)$/.test(details);
  return code === status.INTERNAL && !isFromEtcd(error);
}

const CONNECT_TIMEOUT_MS = 2000;

interface Server {
  readonly target: string;
  readonly channel: GrpcChannel;
  readonly services: Map<string, AnyMessage>;
  /** The connection on which the server has responded to a ping. */
  proven?: unknown;
  pinging?: Promise<unknown> | undefined;
}

/**
 * A proxy accepts connections for a server that is down, and so does the kernel for one that is frozen. A write that
 * was sent there could not be repeated elsewhere.
 */
async function prove(
  server: Server,
  end: number,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const connection = server.channel.pick();
  if (connection === undefined) return false;
  server.pinging ??= connection.ping().then(() => server.proven = connection).finally(() =>
    server.pinging = undefined
  );
  const done = new AbortController();
  const late = sleep(Math.min(CONNECT_TIMEOUT_MS, end - systemClock.monotonic()), {
    signal: AbortSignal.any(signal ? [signal, done.signal] : [done.signal]),
  });
  await Promise.race([server.pinging.catch(() => {}), late]);
  done.abort();
  return isProven(server);
}

function isProven({ proven, channel }: Server): boolean {
  return proven !== undefined && proven === channel.pick();
}

export class Endpoints {
  #targets: readonly string[];
  readonly #options: GrpcChannelOptions;
  readonly #user: { name: string; password: string } | undefined;
  readonly #servers = new Map<string, Server>();
  readonly #closing = new AbortController();
  #api!: EtcdApi;
  #current = 0;
  /** Sent with each call, once the user has logged in. */
  #token: string | undefined;
  #authenticating: Promise<void> | undefined;

  constructor(
    targets: readonly string[],
    options: GrpcChannelOptions,
    user?: { name: string; password: string },
  ) {
    this.#targets = targets;
    this.#options = {
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      ...options,
      http2Limits: { ...KEEPALIVE, ...options.http2Limits },
    };
    this.#user = user;
  }

  async open(bounds: CallBounds): Promise<void> {
    this.#api = await etcdApi();
    await this.authenticate(bounds);
  }

  /**
   * Waits for a server that speaks etcd's API. Some versions keep `Status` for root, and a proxy may
   * not pass it, so a refusal fails only if a read finds no etcd either.
   */
  async greet(bounds: CallBounds): Promise<void> {
    try {
      await this.call("Maintenance", "status", {}, bounds, true);
    } catch (error) {
      if (!(error instanceof GrpcError) || this.#lacksLogin(error)) throw error;
      if (isFromEtcd(error)) return;
      await this.call("KV", "range", PROBE, bounds, true).catch((failure) => {
        if (!isFromEtcd(failure)) throw error;
      });
    }
  }

  #lacksLogin(error: GrpcError): boolean {
    return this.#user === undefined && recoveryOf(error) === "sign_in";
  }

  /** Aborted when the client is closed. */
  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  /** The server that is asked first. */
  get current(): string {
    return this.#targets[this.#current]!;
  }

  /** Replaces the servers. Calls on those that are left out end as if the server was lost. */
  async replace(targets: readonly string[]): Promise<void> {
    this.#current = Math.max(0, targets.indexOf(this.current));
    this.#targets = targets;
    const dropped = [...this.#servers.values()].filter(({ target }) => !targets.includes(target));
    for (const { target } of dropped) this.#servers.delete(target);
    await Promise.all(dropped.map(({ channel }) => channel.close()));
  }

  /** Gets a new token, if there is a user; concurrent callers share it. */
  async authenticate({ timeoutMs }: CallBounds = {}): Promise<void> {
    if (this.#user === undefined) return;
    await (this.#authenticating ??= this.call(
      "Auth",
      "authenticate",
      this.#user,
      { timeoutMs },
      true,
    )
      .then(({ token }) => void (this.#token = token), (error) => {
        if (recoveryOf(error) !== "no_token") throw error;
        this.#token = undefined;
      })
      .finally(() => this.#authenticating = undefined));
  }

  /** Moves on from a server, unless another call has done so already. */
  #leave(target: string): void {
    if (target === this.current) this.#current = (this.#current + 1) % this.#targets.length;
  }

  #server(): Server {
    const target = this.current;
    let server = this.#servers.get(target);
    if (server === undefined) {
      server = { target, channel: new GrpcChannel(target, this.#options), services: new Map() };
      this.#servers.set(target, server);
    }
    return server;
  }

  /** Connects to the first server that responds, beginning with the one that did so last. */
  async #connect(end: number, signal?: AbortSignal): Promise<Server> {
    for (let attempts = 1;; attempts++) {
      signal?.throwIfAborted();
      this.closed.throwIfAborted();
      const server = this.#server();
      try {
        if (server.channel.state !== "READY") await server.channel.connect();
        return server;
      } catch (cause) {
        this.#leave(server.target);
        // A channel that could not connect fails at once for a while: a new one tries again.
        if (this.#servers.get(server.target) === server) this.#servers.delete(server.target);
        await server.channel.close();
        if (systemClock.monotonic() > end) {
          const reason = `No server answers at ${this.#targets.join(", ")} (${
            (cause as GrpcError).details
          })`;
          throw new RaftError("no_leader", reason, { cause });
        }
        if (attempts % this.#targets.length === 0) await sleep(PAUSE_MS, { signal: this.closed });
      }
    }
  }

  #invoke(
    { channel, services }: Server,
    name: string,
    method: string,
    request: AnyMessage,
    { signal, timeoutMs }: CallBounds,
  ): AnyMessage {
    if (!services.has(name)) {
      services.set(name, grpcClient(this.#api[name], channel, { limits: LIMITS }));
    }
    const metadata: Record<string, string> = {};
    if (this.#token !== undefined && method !== "authenticate") metadata.token = this.#token;
    // A server without a leader then refuses at once, so that even a write can go to another.
    if (!request?.serializable && !LEADERLESS_METHODS.has(method)) metadata.hasleader = "true";
    const options: CallOptions = {
      metadata,
      ...(signal && { signal }),
      ...(timeoutMs && { timeoutMs }),
    };
    return services.get(name)[method](request, options);
  }

  /**
   * Calls a method. What only reads is tried on the next server when one is lost; a write is, if it has
   * certainly not been done. Otherwise its outcome is not known.
   */
  async call(
    service: string,
    method: string,
    request: AnyMessage,
    bounds: CallBounds,
    isRead: boolean,
  ): Promise<AnyMessage> {
    const { signal, timeoutMs = DEFAULT_TIMEOUT_MS } = bounds;
    const end = systemClock.monotonic() + timeoutMs;
    // A frozen server must leave time for the next. A caller that waits for a lock would lose its place.
    const maySplit = isRead && this.#targets.length > 1 && service !== "Lock" &&
      service !== "Election";
    let refusing: Set<string> | undefined;
    const maySignIn = method !== "authenticate";
    let invalidTokens = 0;
    for (let renewals = 0;;) {
      const server = await this.#connect(end, signal);
      if (!isRead && !isProven(server) && !await prove(server, end, signal)) {
        signal?.throwIfAborted();
        this.#leave(server.target);
        if (systemClock.monotonic() + PAUSE_MS >= end) {
          throw new RaftError("no_leader", `No server answers at ${this.#targets.join(", ")}`);
        }
        await sleep(PAUSE_MS, { signal: this.closed });
        continue;
      }
      const leftMs = Math.max(
        1,
        Math.min(end - systemClock.monotonic(), maySplit ? timeoutMs / 2 : Infinity),
      );
      try {
        return await this.#invoke(server, service, method, request, { signal, timeoutMs: leftMs });
      } catch (cause) {
        signal?.throwIfAborted();
        if (!(cause instanceof GrpcError)) throw cause;
        const recovery = recoveryOf(cause);
        const isStale = STALE_TOKEN.test(cause.details) ||
          (recovery === "sign_in" && this.#user !== undefined);
        if (recovery === "sign_in_once") invalidTokens++;
        if (isStale && maySignIn && invalidTokens < 2 && renewals++ < MAX_RENEWALS) {
          await this.authenticate(bounds);
          continue;
        }
        if (recovery === "other_member" && !refusing?.has(server.target)) {
          refusing = (refusing ?? new Set()).add(server.target);
          this.#leave(server.target);
          if (refusing.size < this.#targets.length && systemClock.monotonic() < end) continue;
        }
        if (!isLost(cause) && (isRead || !wasCutShort(cause))) throw cause;
        this.#leave(server.target);
        const code = recovery === "repeat" ? "no_leader" : isRead ? "timeout" : "outcome_unknown";
        if (code === "outcome_unknown" || systemClock.monotonic() + 2 * PAUSE_MS >= end) {
          throw new RaftError(code, cause.details, { cause });
        }
        await sleep(PAUSE_MS, { signal: this.closed });
      }
    }
  }

  /** Opens a stream to the first server that responds, sends one request, and yields the responses. */
  async *stream(
    service: string,
    method: string,
    request: AnyMessage,
    bounds: CallBounds,
  ): AsyncGenerator<AnyMessage> {
    const server = await this.#connect(
      systemClock.monotonic() + (bounds.timeoutMs ?? DEFAULT_TIMEOUT_MS),
      bounds.signal,
    );
    const stream = this.#invoke(server, service, method, undefined, bounds);
    try {
      // Where the call has failed already, reading tells why.
      await stream.write(request).catch(() => {});
      yield* stream;
    } catch (error) {
      if (isLost(error) && !bounds.signal?.aborted) this.#leave(server.target);
      throw error;
    } finally {
      stream.cancel();
    }
  }

  async close(): Promise<void> {
    this.#closing.abort(new RaftError("closed", "The client is closed"));
    for (const { channel } of this.#servers.values()) await channel.close();
    this.#servers.clear();
  }
}
