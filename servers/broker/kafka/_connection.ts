import type { Activity } from "../../common/activity.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { type ByteStream, closeStream, writeAll } from "../../../_internal/net/byte_stream.ts";
import { type Clock, systemClock, type Timer } from "../../../_internal/time.ts";
import { int32At } from "../log/record_batch.ts";
import { attempt, type Call } from "./_handlers.ts";
import { PROXY_BINARY, PROXY_TEXT, readProxyHeader } from "./_proxy_header.ts";
import type { BrokerAddress } from "./address.ts";
import type { KafkaLimits, KafkaListener } from "./options.ts";
import type { NewResponse, Request } from "./protocol/apis.ts";
import { decodeRequest, encodeResponse, frame, PieceReader } from "./protocol/frames.ts";
import { check, ERRORS, KafkaError, refusal } from "./protocol/kafka_error.ts";
import { acceptLogin, type Exchange, MECHANISMS, type SaslMechanism } from "./protocol/sasl.ts";

export interface ConnectionContext {
  readonly limits: KafkaLimits;
  readonly counts: { bufferedBytes: number };
  /** How long a login lasts before the client must repeat it (KIP-368); 0 for no limit. */
  readonly loginLifetimeMs: number;
  readonly clientClock: Clock;
  /** The brokers that are up, for a client that has reached this one at an address. */
  brokers(dialled: BrokerAddress): ReturnType<Call["brokers"]>;
  /** Answers any request but those of SASL. */
  answer(request: unknown, call: Call): Promise<unknown>;
  warn(message: string, details: object): void;
  activity(): Activity;
}

/** Requests before a login are at most this large, and such requests are never refused for room. */
const SMALL_BYTES = 65_536;
/** Produce requests that may wait for the disk, on one connection. */
const MAX_PIPELINED = 256;
const MAX_PIPELINED_BYTES = 2 ** 24;

const addressOf = (addr: Deno.Addr | undefined): BrokerAddress =>
  addr && "hostname" in addr
    ? { hostname: addr.hostname.replace(/^::ffff:(?=\d+\.)/, ""), port: addr.port }
    : { hostname: "localhost", port: 0 };

/** Records a request for the console. Polls and heartbeats are left out unless they fail. */
function record(
  activity: Activity,
  { api, clientId }: Pick<Call, "api" | "clientId">,
  request: unknown,
  answered: Promise<unknown>,
): void {
  const startMs = systemClock.monotonic();
  const names = new Set<string>();
  const findError = (value: unknown): unknown =>
    typeof value !== "object" || value === null || value instanceof Uint8Array
      ? undefined
      : (value as { error?: number }).error || Object.values(value).map(findError).find(Boolean);
  const { groupId, topics } = request as { groupId?: string; topics?: unknown[] | null };
  for (const topic of topics ?? []) {
    const { name, id } = topic as { name?: string; id?: string };
    names.add(name === "" && id !== undefined ? id : String(name ?? topic));
  }
  answered.then((response) => {
    const code = findError(response);
    if (!code && (api === "Fetch" || api === "Heartbeat")) return;
    activity.record({
      text: [api, groupId && `group ${groupId}`, [...names].join(", ")].filter(Boolean).join(" "),
      client: `Kafka ${clientId ?? ""}`,
      durationMs: systemClock.monotonic() - startMs,
      error: Object.entries(ERRORS).find(([, own]) => code && own === code)?.[0],
    });
  }, () => {});
}

/** A client's connection. Requests take effect in their order, and are answered in it. */
export class Connection {
  readonly #context: ConnectionContext;
  readonly #stream: ByteStream;
  readonly #listener: KafkaListener;
  readonly #reader: PieceReader;
  readonly #left = new AbortController();
  #dialled: BrokerAddress;
  #isClosed = false;
  #isFirst = true;
  #isLoggedIn: boolean;
  #loginTimer: Timer | undefined;
  /** After version 0 of the handshake, a login's messages are frames without a header. */
  #login:
    | { mechanism: SaslMechanism; isRaw: boolean; exchange?: Exchange<string>; user?: string }
    | undefined;
  /** The last login, if logins expire. */
  #session: { mechanism: SaslMechanism; user: string | undefined; endMs: number } | undefined;
  #written: Promise<void> = Promise.resolve();
  /** Closing a stream need not end a write that waits for its reader. */
  #endWrite = () => {};
  /** How much of the next request has come. */
  #heldBytes = 0;
  #pipelined = 0;
  #pipelinedBytes = 0;

  constructor(context: ConnectionContext, stream: ByteStream, listener: KafkaListener) {
    this.#context = context;
    this.#stream = stream;
    this.#listener = listener;
    this.#reader = new PieceReader(stream);
    this.#dialled = addressOf(stream.localAddr);
    this.#isLoggedIn = listener.passwordOf === undefined;
  }

  close(error?: unknown): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#loginTimer?.cancel();
    this.#left.abort();
    closeStream(this.#stream);
    this.#endWrite();
    if (error === undefined) return;
    const remoteAddr = addressOf(this.#stream.remoteAddr).hostname;
    // A client's fault comes again with each retry, and its stack tells nothing.
    const cause = error instanceof KafkaError ? { reason: error.message } : { error };
    this.#context.warn("closed a Kafka connection", { remoteAddr, ...cause });
  }

  #closeAfter(timeoutMs: number, reason?: string): Timer {
    return systemClock.after(timeoutMs, () => {
      this.close(reason === undefined ? undefined : refusal("request_timed_out", reason));
    });
  }

  async serve(): Promise<void> {
    if (!this.#isLoggedIn) {
      this.#loginTimer = this.#closeAfter(
        this.#context.limits.requestTimeoutMs,
        "it did not log in",
      );
    }
    const release = () => {
      this.#context.counts.bufferedBytes -= this.#heldBytes;
      this.#heldBytes = 0;
    };
    let next = this.#read();
    try {
      for (let bytes; (bytes = await next) && !this.#isClosed;) {
        release();
        // Reading ahead notices a client that leaves during a long poll.
        const mayReadAhead = this.#isLoggedIn;
        if (mayReadAhead) next = this.#read();
        await this.#start(bytes);
        if (!mayReadAhead) next = this.#read();
        await turnIfDue(4);
      }
      await this.#written;
      this.close();
    } catch (error) {
      this.close(error);
    }
    await next;
    release();
  }

  /** Returns the next frame's contents; `undefined` once the client has left or was sent away. */
  async #read(): Promise<Uint8Array | undefined> {
    const { limits, counts } = this.#context;
    let timer = this.#closeAfter(limits.idleTimeoutMs);

    try {
      const start = await this.#reader.read(4);
      const size = start === undefined ? 0 : int32At(start, 0);
      const isFirst = this.#isFirst;
      this.#isFirst = false;
      if (isFirst && (size === PROXY_TEXT || size === PROXY_BINARY)) {
        this.#dialled = await readProxyHeader(this.#reader, size) ?? this.#dialled;
        timer.cancel();
        return await this.#read();
      }
      const maxBytes = this.#isLoggedIn ? limits.maxRequestBytes : SMALL_BYTES;
      if (size < 0 || size > maxBytes) {
        const reason = `a request claims ${size >>> 0} bytes, and the limit is ${maxBytes}`;
        return void this.close(refusal("invalid_request", reason));
      }
      if (size > SMALL_BYTES) {
        timer.cancel();
        timer = this.#closeAfter(limits.requestTimeoutMs, "its request was not completed");
      }
      const bytes = start && await this.#reader.read(size, (count) => {
        this.#heldBytes += count;
        counts.bufferedBytes += count;
        if (this.#heldBytes <= SMALL_BYTES || counts.bufferedBytes <= limits.maxBufferedBytes) {
          return;
        }
        this.close(refusal("message_too_large", "the buffers of all clients are full"));
      });
      if (bytes !== undefined) return bytes;
    } catch {
      // A connection that is reset has ended like any other.
    } finally {
      timer.cancel();
    }
    this.#left.abort();
    return undefined;
  }

  /** Starts a request, and resolves when the next may start. */
  async #start(bytes: Uint8Array): Promise<void> {
    if (this.#login?.isRaw) {
      const token = await this.#authenticate(bytes);
      return await this.#write(frame((out) => out.append(token)));
    }
    const { header, request } = decodeRequest(bytes);
    if (header.api === "SaslHandshake" || header.api === "SaslAuthenticate") {
      const { mechanism, token } = request as
        & Request<"SaslHandshake">
        & Request<"SaslAuthenticate">;
      const response = header.api === "SaslHandshake"
        ? this.#handshake(mechanism as SaslMechanism, header.version)
        : await attempt(async () => ({
          token: await this.#authenticate(token),
          lifetimeMs: this.#login ? 0 : this.#context.loginLifetimeMs,
        }));
      await this.#written;
      await this.#write(encodeResponse(header, response));
      return check("log in", { ...response, error: response.error ?? 0 });
    }
    if (!this.#isLoggedIn && header.api !== "ApiVersions") {
      throw refusal("illegal_sasl_state", `it sent ${header.api} without logging in`);
    }
    if (this.#session && this.#context.clientClock.monotonic() > this.#session.endMs) {
      throw refusal("sasl_authentication_failed", `it sent ${header.api} after its login expired`);
    }
    const { mapAddress = (address) => address, passwordOf, isSecure } = this.#listener;
    const proceeded = Promise.withResolvers<void>();
    const answered = this.#context.answer(request, {
      ...header,
      clientHost: addressOf(this.#stream.remoteAddr).hostname,
      signal: this.#left.signal,
      brokers: () =>
        this.#context.brokers(this.#dialled).map((one) => ({ ...one, ...mapAddress(one) })),
      securityProtocol: (passwordOf ? "SASL_" : "") + (isSecure ? "SSL" : "PLAINTEXT"),
      proceed: proceeded.resolve,
    });
    const activity = this.#context.activity();
    if (activity.isWatched && this.#stream.remoteAddr) record(activity, header, request, answered);
    const isSilent = header.api === "Produce" && (request as Request<"Produce">).acks === 0;
    this.#pipelined++;
    this.#pipelinedBytes += bytes.length;
    const written = Promise.all([answered, this.#written]).then(([response]) => {
      this.#pipelined--;
      this.#pipelinedBytes -= bytes.length;
      if (!isSilent) return this.#write(encodeResponse(header, response as never));
      // Closing is the only way to tell a producer that wants no answer of a failure.
      for (const { partitions = [] } of (response as NewResponse<"Produce">).topics ?? []) {
        for (const { error = 0, message = null } of partitions) check("append", { error, message });
      }
    }).catch((error) => this.close(error));
    this.#written = written;
    const isFull = this.#pipelined >= MAX_PIPELINED || this.#pipelinedBytes >= MAX_PIPELINED_BYTES;
    await (isFull ? written : Promise.race([written, proceeded.promise]));
  }

  async #write(bytes: Uint8Array): Promise<void> {
    if (this.#isClosed) return;
    const { limits, counts } = this.#context;
    const timer = bytes.length > SMALL_BYTES
      ? this.#closeAfter(limits.requestTimeoutMs, "it does not read its responses")
      : this.#closeAfter(limits.idleTimeoutMs);
    counts.bufferedBytes += bytes.length;
    await new Promise<void>((resolve) => {
      this.#endWrite = resolve;
      writeAll(this.#stream, bytes).then(resolve, () => this.close());
    });
    counts.bufferedBytes -= bytes.length;
    timer.cancel();
  }

  #handshake(mechanism: SaslMechanism, version: number): NewResponse<"SaslHandshake"> {
    const mechanisms = MECHANISMS;
    if (this.#login || !this.#listener.passwordOf) return { error: ERRORS.illegal_sasl_state };
    if (!mechanisms.includes(mechanism)) {
      return { error: ERRORS.unsupported_sasl_mechanism, mechanisms };
    }
    this.#login = { mechanism, isRaw: version === 0 };
    return { mechanisms };
  }

  async #authenticate(token: Uint8Array): Promise<Uint8Array> {
    const login = this.#login;
    if (login === undefined) throw refusal("illegal_sasl_state");
    const text = new TextDecoder().decode(token);
    if (this.#session && this.#session.mechanism !== login.mechanism) {
      throw refusal("sasl_authentication_failed", "a repeated login must keep its mechanism");
    }
    login.exchange ??= acceptLogin(login.mechanism, text, (user, mechanism) => {
      login.user = user;
      return this.#listener.passwordOf!(user, mechanism);
    });
    const { done, value } = await login.exchange.next(text);
    if (done) {
      this.#renewSession(login.mechanism, login.user);
      this.#isLoggedIn = true;
      this.#login = undefined;
      this.#loginTimer?.cancel();
    }
    return new TextEncoder().encode(value);
  }

  #renewSession(mechanism: SaslMechanism, user: string | undefined): void {
    const { loginLifetimeMs, clientClock } = this.#context;
    if (loginLifetimeMs === 0) return;
    if (this.#session && this.#session.user !== user) {
      throw refusal("sasl_authentication_failed", "a repeated login must keep its user");
    }
    this.#session = { mechanism, user, endMs: clientClock.monotonic() + loginLifetimeMs };
  }
}
