import { hostnameOf } from "../../../_internal/net/address.ts";
import { type ByteStream, closeStream, writeAll } from "../../../_internal/net/byte_stream.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { deadline, microtask } from "../../../_internal/time.ts";
import { FrameReader } from "./_frame_reader.ts";
import { FRAME_MAX } from "./_handshake.ts";
import { changeProperties, type MessageProperties, NO_PROPERTIES } from "./message.ts";
import {
  type Fields,
  FrameWriter,
  HEADER_FRAME,
  HEARTBEAT_FRAME,
  type Method,
  METHOD_FRAME,
  type MethodName,
  PROTOCOL_HEADER,
  readBodySize,
  readMethod,
} from "./methods.ts";
import { AmqpError, type AmqpErrorCode, REPLY_CODES } from "./errors.ts";

/** A method from the broker, with the content of one that has any. */
export type Received<Name extends MethodName = MethodName> = Method<Name> & {
  channel: number;
  properties: Uint8Array;
  body: Uint8Array;
};

const WITH_CONTENT: readonly MethodName[] = ["basic.deliver", "basic.get-ok", "basic.return"];
const CONNECT_TIMEOUT_MS = 20_000;

/** As much of an AMQP client as the command line needs. It reads only when it is asked to. */
export class AmqpClient implements Disposable {
  /** The methods that `call()` has passed over, which the caller may take. */
  readonly skipped: Received[] = [];
  /** Frames that are written here go out with the next `send()`. */
  readonly writer: FrameWriter = new FrameWriter();
  readonly #stream: ByteStream;
  readonly #frames: FrameReader;
  #writing: Promise<void> = Promise.resolve();
  #isDue = false;

  constructor(stream: ByteStream) {
    this.#stream = stream;
    this.#frames = new FrameReader(stream, FRAME_MAX);
  }

  /** Connects to an `amqp:` or `amqps:` URL, and opens channel 1. */
  static async connect(address: string, caCerts?: string[]): Promise<AmqpClient> {
    const url = new URL(address);
    const isSecure = url.protocol === "amqps:";
    const port = Number(url.port || (isSecure ? 5671 : 5672));
    const tls = isSecure ? { tls: caCerts ? { caCerts } : {} } : {};
    const client = new AmqpClient(await dial({ hostname: hostnameOf(url), port }, tls));
    try {
      await deadline(client.open(url), CONNECT_TIMEOUT_MS, () => {
        throw new Error(`Cannot connect to ${url.host}: it does not answer in AMQP`);
      });
      return client;
    } catch (error) {
      client[Symbol.dispose]();
      throw error;
    }
  }

  /** Logs in as the URL says, and opens channel 1. */
  async open(url: URL, heartbeat = 0): Promise<void> {
    const [user, password] = [url.username, url.password].map((part) =>
      decodeURIComponent(part || "guest")
    );
    this.writer.append(PROTOCOL_HEADER);
    this.send(0, "connection.start-ok", {
      clientProperties: {
        capabilities: { consumer_cancel_notify: true, "connection.blocked": true },
      },
      mechanism: "PLAIN",
      response: new TextEncoder().encode(`\0${user}\0${password}`),
      locale: "en_US",
    });
    await this.next();
    const { channelMax } = await this.next() as Received<"connection.tune">;
    this.send(0, "connection.tune-ok", { channelMax, frameMax: FRAME_MAX, heartbeat });
    await this.call(0, "connection.open", {
      vhost: decodeURIComponent(url.pathname.slice(1)) || "/",
    });
    await this.call(1, "channel.open");
  }

  send<Name extends MethodName>(channel: number, name: Name, fields?: Partial<Fields<Name>>): void {
    this.writer.method(channel, name, fields);
    this.flush();
  }

  /** Sends what has been written. A failure shows in the next read. */
  flush(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    microtask(() =>
      this.#writing = this.#writing.then(() => {
        const bytes = this.writer.copy();
        this.writer.clear();
        this.#isDue = false;
        return writeAll(this.#stream, bytes).catch(() => {});
      })
    );
  }

  publish(
    channel: number,
    fields: Partial<Fields<"basic.publish">>,
    body: Uint8Array,
    properties?: MessageProperties,
  ): void {
    this.send(channel, "basic.publish", fields);
    const bytes = properties ? changeProperties(NO_PROPERTIES, properties) : NO_PROPERTIES;
    this.writer.content(channel, bytes, body, FRAME_MAX);
  }

  /** Sends a method, and returns its response. */
  async call<Name extends MethodName>(
    channel: number,
    name: Name,
    fields?: Partial<Fields<Name>>,
  ): Promise<Received<Extract<MethodName, `${Name}-${"ok" | "empty"}`>>> {
    this.send(channel, name, fields);
    while (true) {
      const method = await this.next();
      if (method.channel === channel && method.name.startsWith(`${name}-`)) return method as never;
      this.skipped.push(method);
    }
  }

  /** Returns the next method, or throws the broker's reason for closing a channel or all. */
  async next(): Promise<Received> {
    let method: Received | undefined;
    for (let filled = 0;;) {
      const frame = this.#frames.next();
      if (frame === undefined) {
        if (await this.#frames.fill()) continue;
        throw new AmqpError("connection_forced", "The broker has closed the connection");
      }
      const { type, channel } = this.#frames;
      if (type === HEARTBEAT_FRAME) continue;
      if (type === METHOD_FRAME) {
        method = Object.assign(readMethod(frame), { channel }) as Received;
        if (method.name === "channel.close" || method.name === "connection.close") {
          const { replyCode, replyText } = method;
          this.send(channel, `${method.name}-ok`);
          const [code] = Object.entries(REPLY_CODES).find(([, number]) => number === replyCode) ??
            ["internal_error"];
          throw new AmqpError(code as AmqpErrorCode, replyText);
        }
        if (!WITH_CONTENT.includes(method.name)) return method;
        continue;
      }
      if (type === HEADER_FRAME) {
        method!.body = new Uint8Array(readBodySize(frame));
        method!.properties = frame.bytes.slice(frame.at, frame.end);
      } else {
        method!.body.set(frame.bytes.subarray(frame.at, frame.end), filled);
        filled += frame.end - frame.at;
      }
      if (filled === method!.body.length) return method!;
    }
  }

  [Symbol.dispose](): void {
    closeStream(this.#stream);
  }
}
