/** The faults of the network between a server and its clients. Until one is caused, they cost nothing. */
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { turn } from "../../_internal/event_loop.ts";
import { closeStream, type Connection, writeAll } from "../../_internal/net/byte_stream.ts";
import { type Client, PortGate } from "../../_internal/net/port_gate.ts";
import { sleep, systemClock } from "../../_internal/time.ts";

/** The delayed bytes of one connection at which the server has to wait. */
const MAX_DELAYED_BYTES = 4 * 2 ** 20;

/** The encoding that a stream names for a chunk that is not a string. */
const AS_BYTES = "buffer" as BufferEncoding;

/** What a server has sent on one connection, on its way to the client. */
class DelayLine {
  readonly #latencyMs: () => number;
  readonly #cut = new AbortController();
  #bytes = 0;
  /** Resolves when all of it has arrived. */
  drained: Promise<unknown> = Promise.resolve();

  constructor(latencyMs: () => number) {
    this.#latencyMs = latencyMs;
  }

  /** Whether what is sent now need not wait. */
  get isClear(): boolean {
    return this.#cut.signal.aborted || this.#bytes === 0 && this.#latencyMs() === 0;
  }

  /** Takes a copy of the bytes, and resolves when the server may send more. */
  async add(given: Uint8Array | string, send: (bytes: Buffer) => Promise<unknown>): Promise<void> {
    const bytes = Buffer.from(given);
    const dueMs = systemClock.monotonic() + this.#latencyMs();
    this.#bytes += bytes.length;
    this.drained = this.drained.then(async () => {
      const leftMs = dueMs - systemClock.monotonic();
      if (leftMs > 0) await sleep(Math.ceil(leftMs), { signal: this.#cut.signal });
      // The server learns of a broken connection when it reads.
      if (!this.#cut.signal.aborted) await send(bytes).catch(() => this.cut());
      this.#bytes -= bytes.length;
    });
    if (this.#bytes > MAX_DELAYED_BYTES) await this.drained;
  }

  cut(): void {
    this.#cut.abort();
  }
}

function delaySocket(socket: Socket, line: DelayLine): void {
  const [write, end] = [socket._write.bind(socket), socket._final.bind(socket)];
  const send = (bytes: Buffer) => new Promise((resolve) => write(bytes, AS_BYTES, resolve));

  Object.assign(socket, { _writev: null });
  socket._write = (chunk, encoding, done) => {
    if (line.isClear) return write(chunk, encoding, done);
    const bytes = typeof chunk === "string" ? Buffer.from(chunk, encoding) : chunk;
    void line.add(bytes, send).then(() => done());
  };
  socket._final = (done) => void line.drained.then(() => socket.destroyed ? done() : end(done));
  socket.once("close", () => line.cut());
}

function delayConnection(connection: Connection, line: DelayLine): void {
  const direct = {
    write: connection.write.bind(connection),
    closeWrite: connection.closeWrite.bind(connection),
    close: connection.close.bind(connection),
  };
  connection.write = (bytes) =>
    line.isClear
      ? direct.write(bytes)
      : line.add(bytes, (copy) => writeAll(direct, copy)).then(() => bytes.length);
  connection.closeWrite = () => line.drained.then(direct.closeWrite);
  connection.close = () =>
    line.isClear ? direct.close() : void line.drained.then(() => closeStream(direct));
}

/** Delays and cuts the connections to the ports that it is given. */
export class NetworkFaults implements Disposable {
  readonly #gate = new PortGate((client) => this.#delay(client));
  readonly #lines = new WeakMap<Client, DelayLine>();
  #latencyMs = 0;

  add(port: number): void {
    this.#gate.add(port);
  }

  get latencyMs(): number {
    return this.#latencyMs;
  }

  setLatency(latencyMs: number): void {
    this.#latencyMs = latencyMs;
    for (const client of this.#gate.clients()) this.#delay(client);
  }

  /** Closes all connections without notice, and resolves when their server has seen that. */
  async cutConnections(): Promise<void> {
    await Promise.all(
      this.#gate.clients().map((client) => {
        this.#lines.get(client)?.cut();
        if (!("destroy" in client)) return closeStream(client);
        if (client.destroyed) return;
        return new Promise((resolve) => client.once("close", resolve).destroy());
      }),
    );
    await turn();
  }

  [Symbol.dispose](): void {
    this.#gate[Symbol.dispose]();
  }

  #delay(client: Client): void {
    if (this.#latencyMs === 0 || this.#lines.has(client)) return;
    const line = new DelayLine(() => this.#latencyMs);
    this.#lines.set(client, line);
    if ("destroy" in client) delaySocket(client, line);
    else delayConnection(client, line);
  }
}
