import { inspect } from "node:util";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { type ByteStream, closeStream, writeAll } from "../../../_internal/net/byte_stream.ts";
import { deadline, microtask, systemClock, type Timer } from "../../../_internal/time.ts";
import { BrokerLogError } from "../log/mod.ts";
import { Channel } from "./channel.ts";
import type { Core } from "./core.ts";
import type { Definition, QueueDefinition } from "./definitions.ts";
import { type FieldReader, type FieldTable, isTable, NO_FIELDS } from "./fields.ts";
import { FrameReader } from "./_frame_reader.ts";
import { FRAME_MAX, greetingOf, logIn, MAX_HEARTBEAT_SECONDS } from "./_handshake.ts";
import type { Link, Traffic } from "./link.ts";
import {
  BODY_FRAME,
  type Fields,
  FrameWriter,
  HEADER_FRAME,
  HEARTBEAT_FRAME,
  idsOf,
  type Method,
  METHOD_FRAME,
  type MethodName,
  PROTOCOL_HEADER,
  readMethod,
} from "./methods.ts";
import type { Permissions } from "./settings.ts";
import type { VirtualHost } from "./topology.ts";
import { AmqpError, isChannelError, REPLY_CODES } from "./errors.ts";

/** Unwritten bytes at which deliveries pause. */
const CONGESTED_BYTES = 2 ** 18;
/** The weight of messages on their way to disk at which a client is no longer read. */
const MAX_IN_FLIGHT_BYTES = 2 ** 20;
/** How long a client has to read the broker's last words. */
const FAREWELL_MS = 1_000;
/** How long a method waits in a cluster for the messages before it. A queue keeps their order anyway. */
const STALL_MS = 250;
const NEVER = /(?!)/;

/** The method that the client must send next, until the connection is `open`. */
type State =
  | "header"
  | "connection.start-ok"
  | "connection.tune-ok"
  | "connection.open"
  | "open"
  | "closing"
  | "closed";

function closeFields(error: AmqpError, cause: MethodName | undefined): Fields<"channel.close"> {
  const text = `${error.code.toUpperCase()} - ${error.message}`;
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(255));
  return { replyCode: REPLY_CODES[error.code], replyText: text.slice(0, read), ...idsOf(cause) };
}

/** One client's connection. Its own timers run on real time, whatever the broker's clock is. */
export class Connection implements Link {
  readonly core: Core;
  readonly stats: Traffic;
  readonly id: string = crypto.randomUUID();
  readonly usage: Link["usage"] = { consumers: 0, unacknowledged: 0, uncommittedBytes: 0 };
  readonly exclusiveQueues: Set<QueueDefinition> = new Set();
  readonly used: WeakSet<Definition> = new WeakSet();
  host!: VirtualHost;
  user = "";
  permissions: Permissions | undefined;
  frameMax = FRAME_MAX;
  /** Its client's own description. */
  properties: FieldTable = NO_FIELDS;
  heartbeatMs = 0;
  readonly openedAt: number = systemClock.now();
  readonly stream: ByteStream;
  readonly channels: Map<number, Channel> = new Map();
  readonly #frames: FrameReader;
  #state: State = "header";
  #capabilities: FieldTable = NO_FIELDS;
  #channelMax: number;
  #method: MethodName | undefined;
  /** The method in progress, while the console watches. Those of channel 0 carry passwords. */
  #watched: { method: Method; startMs: number } | undefined;
  #writer = new FrameWriter();
  #spare = new FrameWriter();
  #isWriting = false;
  #inFlightBytes = 0;
  #isBlocked = false;
  #waiter: PromiseWithResolvers<void> | undefined;
  #timer: Timer;
  /** Half heartbeat intervals without a byte from the client, while it was being read. */
  #silences = 0;
  #isReading = false;
  #isStalled = false;

  constructor(stream: ByteStream, core: Core, stats: Traffic) {
    this.stream = stream;
    this.core = core;
    this.stats = stats;
    this.#frames = new FrameReader(stream, FRAME_MAX);
    this.#channelMax = Math.min(Math.floor(core.limits.maxChannels), 0xffff);
    this.#timer = systemClock.after(core.limits.handshakeTimeoutMs, () => this.drop());
  }

  get takesCancel(): boolean {
    return this.#capabilities.consumer_cancel_notify === true;
  }

  get isCongested(): boolean {
    return this.#state !== "open" || this.#writer.length >= CONGESTED_BYTES;
  }

  /** Deliveries alone never get this far, so a client that publishes without reading is still read. */
  get isFlooded(): boolean {
    return this.#writer.length > 16 * CONGESTED_BYTES + this.core.limits.maxMessageBytes;
  }

  /** Serves the client, and resolves when all that it held is released. */
  async serve(): Promise<void> {
    const { core } = this;
    core.alarm.listeners.add(this.#onAlarm);
    core.sweepers.add(this.#checkTimeouts);
    core.settingListeners.add(this.#checkAccess);
    try {
      while (this.#state !== "closed" && await this.#fill()) await this.#handleFrames();
    } finally {
      this.drop();
      core.alarm.listeners.delete(this.#onAlarm);
      core.sweepers.delete(this.#checkTimeouts);
      core.settingListeners.delete(this.#checkAccess);
      await this.#discardQueues();
    }
  }

  async #fill(): Promise<boolean> {
    this.#isReading = true;
    const hasMore = await this.#frames.fill();
    this.#isReading = false;
    this.#silences = 0;
    return hasMore;
  }

  async #handleFrames(): Promise<void> {
    if (this.#state === "header" && !await this.#greet()) return;
    while (this.#state !== "closed") {
      let frame;
      try {
        frame = this.#frames.next();
      } catch (error) {
        // Nothing that follows a broken frame can be understood, not even `close-ok`.
        this.close(error as AmqpError);
        return this.#finish();
      }
      if (frame === undefined) return;
      const { channel } = this.#frames;
      try {
        const waiting = this.#handle(this.#frames.type, channel, frame);
        if (waiting) await waiting;
        if (this.#watched) this.#record();
      } catch (error) {
        if (this.core.activity.isWatched) this.#record(error as Error);
        this.#refuse(error, channel);
      }
      const turn = this.#mustPause() ? this.#until(() => !this.#mustPause()) : turnIfDue();
      if (turn) await turn;
    }
  }

  #record(error?: Error): void {
    const { method: { name = this.#method, ...fields } = {}, startMs } = this.#watched ?? {};
    const given = Object.entries(fields).filter(([, value]) => value && value !== NO_FIELDS)
      .map(([field, value]) => `${field}=${inspect(value, { breakLength: Infinity })}`);
    this.#watched = undefined;
    this.core.activity.record({
      text: [name, ...given].join(" "),
      client: `AMQP ${this.properties.connection_name ?? this.user}`,
      durationMs: startMs && name !== "basic.publish"
        ? systemClock.monotonic() - startMs
        : undefined,
      error: error?.message,
    });
  }

  #mustPause(): boolean {
    return this.#inFlightBytes > MAX_IN_FLIGHT_BYTES || this.isFlooded;
  }

  /** Anything but our header gets that as its answer; a web page's request ends here. */
  async #greet(): Promise<boolean> {
    const header = this.#frames.take(PROTOCOL_HEADER.length);
    if (header === undefined) return false;
    // Old clients of the same protocol write its version as 1, 1, 0, 9.
    if ([PROTOCOL_HEADER.join(), "65,77,81,80,1,1,0,9"].includes(header.join())) {
      this.out().method(0, "connection.start", greetingOf(this.core.version));
      this.#state = "connection.start-ok";
    } else {
      this.out().append(PROTOCOL_HEADER);
      await this.#finish();
    }
    return true;
  }

  #handle(type: number, number: number, frame: FieldReader): Promise<void> | void {
    if (type === HEARTBEAT_FRAME) return;
    const method = type === METHOD_FRAME ? readMethod(frame) : undefined;
    if (method) this.#method = method.name;
    if (number === 0 && method) return this.#handleOwn(method);
    if (method && this.core.activity.isWatched) {
      this.#watched = { method, startMs: systemClock.monotonic() };
    }
    if (this.#state === "closing") return;
    if (this.#state !== "open" || number === 0) {
      throw new AmqpError("unexpected_frame", `a frame of type ${type} on channel ${number}`);
    }
    const channel = this.channels.get(number);
    if (channel === undefined) return this.#openChannel(number, method);
    if (channel.isClosed) {
      if (method?.name === "channel.close") this.out().method(number, "channel.close-ok");
      else if (method?.name === "channel.close-ok") this.channels.delete(number);
    } else if (type === HEADER_FRAME) channel.publisher.header(frame);
    else if (type === BODY_FRAME) channel.publisher.body(frame);
    else if (method === undefined) throw new AmqpError("frame_error", `unknown frame type ${type}`);
    else if (method.name === "channel.open") {
      throw new AmqpError("channel_error", "second 'channel.open' seen");
    } else if (method.name === "channel.close") {
      return channel.handle(method)!.then(() => void this.channels.delete(number));
    } else if (method.name === "basic.publish" && this.core.alarm.isOn) {
      this.#setBlocked(true);
      return this.#until(() => !this.core.alarm.isOn).then(() => {
        if (!channel.isClosed) channel.handle(method);
      });
    } else return channel.handle(method);
  }

  #openChannel(number: number, method: Method | undefined): void {
    // Both ends may have closed a channel at once.
    if (method?.name === "channel.close-ok") return;
    if (method?.name !== "channel.open") {
      throw new AmqpError("channel_error", "expected 'channel.open'");
    }
    if (number > this.#channelMax) {
      const message = `channel ${number} exceeds the negotiated channel_max (${this.#channelMax})`;
      throw new AmqpError("not_allowed", message);
    }
    this.channels.set(number, new Channel(this, number));
    this.out().method(number, "channel.open-ok");
  }

  async #handleOwn(method: Method): Promise<void> {
    if (method.name === "connection.close") {
      await this.stored();
      for (const channel of this.channels.values()) channel.publisher.confirm();
      this.#release();
      await this.#discardQueues();
      this.out().method(0, "connection.close-ok");
      return this.#finish();
    }
    if (this.#state === "closing") {
      return method.name === "connection.close-ok" ? this.drop() : undefined;
    }
    if (method.name === "connection.update-secret" && this.#state === "open") {
      // As with RabbitMQ's own users: a login never expires, so nothing depends on the new secret.
      return this.out().method(0, "connection.update-secret-ok");
    }
    if (method.name !== this.#state) {
      throw new AmqpError("command_invalid", `unexpected method ${method.name} on channel 0`);
    }
    if (method.name === "connection.start-ok") {
      const { settings } = this.core.topology;
      const from = this.stream.remoteAddr;
      // A broker that has missed changes would go by old passwords and bindings.
      await this.core.catalog.refresh();
      if (this.#state !== method.name) return;
      this.user = logIn(method, (user, password) => settings.accepts(user, password, from));
      this.properties = method.clientProperties;
      const { capabilities } = method.clientProperties;
      if (isTable(capabilities)) this.#capabilities = capabilities;
      const seconds = Math.ceil(this.core.limits.heartbeatMs / 1_000);
      const offer = { frameMax: FRAME_MAX, heartbeat: Math.min(seconds, MAX_HEARTBEAT_SECONDS) };
      this.out().method(0, "connection.tune", { channelMax: this.#channelMax, ...offer });
      this.#state = "connection.tune-ok";
    } else if (method.name === "connection.tune-ok") this.#tune(method);
    else if (method.name === "connection.open") this.#open(method.vhost);
  }

  #tune({ channelMax, frameMax, heartbeat }: Fields<"connection.tune-ok">): void {
    const { minFrameBytes } = this.core.version;
    if (frameMax !== 0 && (frameMax < minFrameBytes || frameMax > FRAME_MAX)) {
      const message = `frame_max ${frameMax} is not from ${minFrameBytes} to ${FRAME_MAX}`;
      throw new AmqpError("not_allowed", message);
    }
    this.#channelMax = Math.min(this.#channelMax, channelMax || Infinity);
    this.frameMax = frameMax || FRAME_MAX;
    this.heartbeatMs = heartbeat * 1_000;
    this.#state = "connection.open";
  }

  #open(vhost: string): void {
    const { settings } = this.core.topology;
    if (!settings.get("vhosts", vhost, vhost)) {
      throw new AmqpError("not_allowed", `vhost ${vhost} not found`);
    }
    if (!settings.get("permissions", vhost, this.user)) {
      const message = `access to vhost '${vhost}' refused for user '${this.user}'`;
      throw new AmqpError("not_allowed", message);
    }
    this.host = this.core.topology.host(vhost);
    this.#state = "open";
    this.#checkAccess();
    this.#timer.cancel();
    if (this.heartbeatMs > 0) {
      this.#timer = systemClock.every(this.heartbeatMs / 2, () => this.#beat());
    }
    this.out().method(0, "connection.open-ok");
  }

  /** Follows the user's permissions, and ends with the user or the virtual host. */
  readonly #checkAccess = (): void => {
    if (!this.isOpen) return;
    const { settings } = this.core.topology;
    const { user, host: { name: vhost } } = this;
    const gone = !settings.get("vhosts", vhost, vhost)
      ? `vhost '${vhost}'`
      : !settings.get("users", "", user) && `user '${user}'`;
    if (gone) return this.close(new AmqpError("connection_forced", `${gone} is deleted`));
    const found = settings.permissionsOf(user, vhost);
    this.permissions = found === false ? { configure: NEVER, write: NEVER, read: NEVER } : found;
  };

  #beat(): void {
    if ((this.#isReading || this.isFlooded) && ++this.#silences > 4) {
      this.core.log("warn", "an AMQP client has missed its heartbeats", this.#details());
      this.drop();
    } else if (!this.#isWriting) this.out().heartbeat();
  }

  #details(): object {
    const remoteAddr = (this.stream.remoteAddr as Deno.NetAddr).hostname;
    return { remoteAddr, user: this.user || undefined };
  }

  readonly #checkTimeouts = (): void => {
    for (const [number, { deliveries }] of this.channels) {
      try {
        deliveries.checkTimeouts();
      } catch (error) {
        this.#refuse(error, number);
      }
    }
  };

  #refuse(error: unknown, number: number): void {
    const channel = this.channels.get(number);
    if (channel !== undefined && isChannelError(error)) {
      if (channel.isClosed) return;
      channel.publisher.confirm();
      channel.close();
      this.out().method(number, "channel.close", closeFields(error, this.#method));
    } else if (error instanceof AmqpError) this.close(error);
    else if (error instanceof BrokerLogError) {
      const code = error.code === "disk_full" ? "resource_error" : "internal_error";
      this.close(new AmqpError(code, error.message));
    } else {
      this.core.log("error", "an AMQP method has failed", { error, ...this.#details() });
      this.close(new AmqpError("internal_error", `${this.#method} has failed`));
    }
  }

  /** Tells the client why the connection ends, and gives it a moment to answer. */
  close(error: AmqpError): void {
    if (this.#state === "closing" || this.#state === "closed") return;
    if (this.#state === "header") return this.drop();
    const isForced = error.code === "connection_forced";
    const fields = closeFields(error, isForced ? undefined : this.#method);
    if (!isForced) {
      const details = { reason: fields.replyText, ...this.#details() };
      this.core.log("warn", "closed an AMQP connection", details);
    }
    for (const channel of this.channels.values()) channel.publisher.confirm();
    this.#release();
    this.out().method(0, "connection.close", fields);
  }

  /** Closes the channels. No consumer gets what another one of this connection gives back. */
  #release(): void {
    if (this.#state === "closing" || this.#state === "closed") return;
    this.#state = "closing";
    this.#timer.cancel();
    this.#timer = systemClock.after(FAREWELL_MS, () => this.drop());
    for (const channel of this.channels.values()) channel.close();
    this.channels.clear();
    this.#wake();
  }

  async #discardQueues(): Promise<void> {
    const queues = [...this.exclusiveQueues];
    this.exclusiveQueues.clear();
    await Promise.all(queues.map((queue) => this.core.discard(queue)));
  }

  async #written(): Promise<void> {
    this.#release();
    await this.#until(() => !this.#isWriting);
  }

  /** Waits for the client to leave. Closing with bytes unread would reset the last frames away. */
  async #finish(): Promise<void> {
    await this.#written();
    await this.stream.closeWrite().catch(() => {});
    const unread = new Uint8Array(16_384);
    while (this.#state !== "closed" && await this.stream.read(unread).catch(() => null) !== null) {
      await turnIfDue(16);
    }
    this.drop();
  }

  get isOpen(): boolean {
    return this.#state === "open";
  }

  /** Ends the connection without a word, as a broken network does. */
  drop(): void {
    this.#release();
    this.#state = "closed";
    this.#timer.cancel();
    closeStream(this.stream);
    this.#wake();
  }

  /** Tells the client that the broker is going, without waiting for its answer. */
  async shutDown(): Promise<void> {
    const reason = "broker forced connection closure with reason 'shutdown'";
    this.close(new AmqpError("connection_forced", reason));
    await this.#written();
    this.drop();
  }

  #change(): Promise<void> {
    return (this.#waiter ??= Promise.withResolvers()).promise;
  }

  #wake(): void {
    this.#waiter?.resolve();
    this.#waiter = undefined;
  }

  async #until(holds: () => boolean): Promise<void> {
    while (!holds() && this.#state !== "closed") await this.#change();
  }

  readonly #onAlarm = (): void => {
    if (!this.core.alarm.isOn) this.#setBlocked(false);
    else if (this.#inFlightBytes > 0) this.#setBlocked(true);
    this.#wake();
  };

  #setBlocked(isBlocked: boolean): void {
    if (this.#isBlocked === isBlocked || this.#state !== "open") return;
    this.#isBlocked = isBlocked;
    if (this.#capabilities["connection.blocked"] !== true) return;
    if (isBlocked) this.out().method(0, "connection.blocked", { reason: "low on disk" });
    else this.out().method(0, "connection.unblocked");
  }

  inFlight(bytes: number): void {
    this.#inFlightBytes += bytes;
    if (this.#inFlightBytes === 0) this.#isStalled = false;
    if (bytes < 0) this.#wake();
  }

  stored(isPatient = true): Promise<void> {
    if (this.#inFlightBytes > 0 && this.core.alarm.isOn) this.#setBlocked(true);
    const wait = () => this.#until(() => this.#inFlightBytes === 0);
    if (isPatient || !this.core.isClustered || this.#inFlightBytes === 0) return wait();
    if (this.#isStalled) return Promise.resolve();
    return deadline(wait(), STALL_MS, () => void (this.#isStalled = true));
  }

  resume(): void {
    const [first] = this.channels;
    for (const channel of this.channels.values()) channel.deliveries.resume();
    // The first may have filled the buffer, so the next time another one is first.
    if (first && this.channels.delete(first[0])) this.channels.set(...first);
  }

  forgetDeliveries(): void {
    for (const channel of this.channels.values()) channel.deliveries.forget();
  }

  out(): FrameWriter {
    if (!this.#isWriting) {
      this.#isWriting = true;
      microtask(() => this.#write());
    }
    return this.#writer;
  }

  async #write(): Promise<void> {
    try {
      while (this.#writer.length > 0 && this.#state !== "closed") {
        const full = this.#writer;
        this.#writer = this.#spare;
        const written = writeAll(this.stream, full.view());
        if (full.length >= CONGESTED_BYTES) this.resume();
        this.#wake();
        await written;
        const turn = turnIfDue(1 + (full.length >> 8));
        full.clear();
        this.#spare = full.bytes.length > 4 * CONGESTED_BYTES ? new FrameWriter() : full;
        if (turn) await turn;
      }
    } catch {
      this.drop();
    }
    this.#isWriting = false;
    this.#wake();
  }
}
