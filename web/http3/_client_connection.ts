/** A client's connection and its streams. */
import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import { sleep, systemClock } from "../../_internal/time.ts";
import { fieldSize, type HeaderField } from "../http2/header_field.ts";
import { MalformedMessage, readResponseHead, type ReceivedResponse } from "../http2/message.ts";
import { Connection } from "./_connection.ts";
import { transportError, transportOf } from "./_quic.ts";
import { MessageStream, statedLength } from "./_stream.ts";
import { Http3Error } from "./http3_error.ts";
import type { Http3Limits } from "./http3_limits.ts";

export class ClientStream extends MessageStream {
  protected malformed(reason: string): Error {
    const error = new Http3Error("message_error", `The response is malformed: ${reason}`);
    this.fail(error);
    return error;
  }

  /** Sends the request's head. */
  start(pseudo: readonly HeaderField[], fields: readonly HeaderField[]): void {
    this.sendHead(pseudo, fields);
    this.isHeadSent = true;
    this.statedBytes = statedLength(fields);
  }

  /** Waits for the final response's head. */
  async response(method: string): Promise<ReceivedResponse> {
    try {
      while (true) {
        const fields = await this.readHead();
        if (!fields) {
          throw new MalformedMessage(`Its head is ${fields === null ? "missing" : "too large"}`);
        }
        const head = readResponseHead(fields);
        if (head.status === 101 || head.status > 599) throw new MalformedMessage("Invalid status");
        if (head.status >= 200) {
          const isBodiless = method === "HEAD" || head.status === 204 || head.status === 304;
          this.expectedBytes = isBodiless ? -1 : head.contentLength;
          return head;
        }
        this.host.countIdleFrame();
      }
    } catch (error) {
      if (error instanceof MalformedMessage) this.malformed(error.message);
      else this.failReading(error);
      throw this.error ?? transportError(error);
    }
  }
}

/** Where to connect, and whom to trust. */
export interface Target {
  readonly hostname: string;
  readonly port: number;
  readonly tls: { caCerts?: string[]; cert?: string; key?: string };
}

export class ClientConnection extends Connection {
  /** Resolves when the connection has ended. */
  readonly closed: Promise<void>;
  /** Requests that wait for the server to allow another stream. */
  readonly #opening = new Set<(error: Http3Error) => void>();

  private constructor(quic: Deno.QuicConn, limits: Http3Limits) {
    super(quic, limits, systemClock, false);
    // The last packet leaves in a later turn of the event loop.
    this.closed = this.run().then(() => sleep(1));
  }

  /**
   * Connects, to one address of the name after another.
   *
   * @throws {Http3Error} `connection_lost`; or the signal's reason.
   */
  static async connect(
    target: Target,
    limits: Http3Limits,
    signal: AbortSignal,
  ): Promise<ClientConnection> {
    const { hostname, port } = target;
    let failure: unknown;
    try {
      const found = isIP(hostname)
        ? [{ address: hostname }]
        : await lookup(hostname, { all: true });
      // No answer is the only sign of a missing server, so the likelier family goes first.
      const addresses = found.map(({ address }) => address).sort((a, b) => isIP(a) - isIP(b));
      for (const address of addresses) {
        signal.throwIfAborted();
        const timeoutMs = limits.headTimeoutMs / addresses.length;
        try {
          return new ClientConnection(
            await dial(address, target, limits, timeoutMs, signal),
            limits,
          );
        } catch (error) {
          failure ??= error;
        }
      }
    } catch (error) {
      failure = error;
    }
    signal.throwIfAborted();
    const message = `Cannot connect to ${hostname}:${port} over HTTP/3: ${
      (failure as Error).message
    }`;
    throw new Http3Error("connection_lost", message, { cause: failure });
  }

  /** Opens a stream when the server allows one, and sends a request's head. */
  async request(
    pseudo: readonly HeaderField[],
    fields: readonly HeaderField[],
    signal: AbortSignal,
  ): Promise<ClientStream> {
    const sizeBytes = [...pseudo, ...fields].reduce((sum, field) => sum + fieldSize(...field), 0);
    if (sizeBytes > this.control.peerSectionBytes) {
      const limit = `the server takes ${this.control.peerSectionBytes} bytes`;
      throw new Http3Error("message_error", `Cannot send ${sizeBytes} bytes of fields: ${limit}`);
    }
    const { promise, resolve, reject } = Promise.withResolvers<ClientStream>();
    signal.throwIfAborted();
    const onAbort = (): void => {
      this.#opening.delete(reject);
      reject(signal.reason);
    };
    signal.addEventListener("abort", onAbort, { once: true });
    this.#opening.add(reject);
    this.quic.createBidirectionalStream({ waitUntilAvailable: true }).then((quic) => {
      const stream = new ClientStream(this, quic, Number(quic.writable.id));
      if (!this.#opening.delete(reject) || this.isClosing) {
        stream.fail(rejected());
        return reject(rejected());
      }
      this.streams.add(stream);
      this.countUsefulFrame();
      stream.start(pseudo, fields);
      resolve(stream);
    }).catch(() => reject(rejected()));
    try {
      return await promise;
    } finally {
      signal.removeEventListener("abort", onAbort);
    }
  }

  receiveGoaway(streamId: number): void {
    for (const stream of this.streams) if (stream.id >= streamId) stream.fail(rejected());
    this.shutdown();
  }

  shutdown(): void {
    this.isClosing = true;
    for (const reject of this.#opening) reject(rejected());
    this.#opening.clear();
    if (this.streams.size > 0) return;
    const code = this.held.length > 0 ? "request_cancelled" : "no_error";
    this.close(new Http3Error(code, "The client has closed the connection"));
  }

  /** Fails the requests that run, and closes. */
  cancelAll(error: Http3Error): void {
    for (const stream of this.streams) stream.fail(error);
    this.streams.clear();
    this.shutdown();
  }

  override release(stream: MessageStream, sentBytes: number): void {
    super.release(stream, sentBytes);
    if (this.isClosing) this.shutdown();
  }
}

function rejected(): Http3Error {
  return new Http3Error("request_rejected", "Cannot send a request: the connection is closing");
}

/** Makes a handshake from an endpoint of its own, since only closing that ends the attempt. */
async function dial(
  address: string,
  { hostname, port, tls }: Target,
  limits: Http3Limits,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<Deno.QuicConn> {
  const any = isIP(address) === 4 ? "0.0.0.0" : "::";
  const isLoopback = address === "127.0.0.1" || address === "::1";
  const endpoint = new Deno.QuicEndpoint({ hostname: isLoopback ? address : any, port: 0 });
  let isGivenUp = false;
  const giveUp = (): void => {
    isGivenUp = true;
    endpoint.close();
  };
  const timer = systemClock.after(timeoutMs, giveUp);
  signal.addEventListener("abort", giveUp, { once: true });
  try {
    return await Deno.connectQuic({
      ...transportOf(limits, false),
      ...tls,
      hostname: address,
      port,
      serverName: hostname,
      alpnProtocols: ["h3"],
      endpoint,
    });
  } catch (error) {
    throw isGivenUp ? new Error(`no answer on UDP within ${Math.round(timeoutMs)} ms`) : error;
  } finally {
    timer.cancel();
    signal.removeEventListener("abort", giveUp);
  }
}
