/** The transport over the sockets of `node:net` and `node:tls`. */
import type { OnReadOpts, Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { isDeno, isWorkerd } from "../../_internal/runtime.ts";
import type { Transport } from "./_transport.ts";

/** Received bytes that a socket may hold before it is told to stop. */
const MAX_RECEIVED_BYTES = 1024 * 1024;
const READ_BYTES = 64 * 1024;

/** All sockets read into this, since each chunk is copied before the next read. */
let sharedBuffer: Uint8Array | undefined;

/** Gets the first `count` bytes of a buffer that is reused after the call. */
type Receiver = (bytes: Uint8Array, count: number) => void;

/** Receives a socket's bytes. On Node.js that bypasses its stream, which allocates for each read. */
export class SocketTap {
  /** The option for the socket's `connect()`. */
  readonly onread: OnReadOpts | undefined;
  #receive: Receiver | undefined;
  /** What came while nobody listened. */
  readonly #early: Uint8Array[] = [];

  constructor() {
    // The imitations of `node:net` may not read into the buffer synchronously.
    if (isDeno() || isWorkerd() || "Bun" in globalThis) return;
    this.onread = {
      buffer: sharedBuffer ??= new Uint8Array(READ_BYTES),
      callback: (count, bytes) => {
        if (this.#receive !== undefined) this.#receive(bytes, count);
        else this.#early.push(bytes.slice(0, count));
        return this.#receive !== undefined;
      },
    };
  }

  /** Passes on every chunk from now on. */
  listen(socket: Socket, receive: Receiver): void {
    if (this.onread === undefined) return listenToStream(socket, receive);
    this.#receive = receive;
    for (const chunk of this.#early.splice(0)) receive(chunk, chunk.length);
  }

  /** Passes on the next chunk, and then stops reading. */
  once(socket: Socket, receive: (chunk: Uint8Array) => void): void {
    const take = (chunk: Uint8Array) => {
      this.#receive = undefined;
      socket.pause();
      receive(chunk);
    };
    if (this.onread === undefined) socket.once("data", take);
    else this.listen(socket, (bytes, count) => take(bytes.subarray(0, count)));
  }
}

function listenToStream(socket: Socket, receive: Receiver): void {
  socket.on("data", (chunk: Uint8Array) => receive(chunk, chunk.length));
}

/** A read that waits for bytes. */
interface Reader {
  readonly into: Uint8Array;
  readonly resolve: (count: number | null) => void;
  readonly reject: (error: unknown) => void;
}

/** Over Node's sockets: those alone show the peer's certificate and leave its checking to us. */
export class NodeTransport implements Transport {
  readonly peerCertificate: Uint8Array | undefined;
  readonly encrypted: boolean;
  readonly #socket: Socket;
  readonly #chunks: Uint8Array[] = [];
  #heldBytes = 0;
  #isPaused = false;
  #ended = false;
  #error: Error | undefined;
  #reader: Reader | undefined;

  /** Takes a socket with TLS, or one without along with its tap. */
  constructor(socket: Socket | TLSSocket, tap?: SocketTap) {
    this.#socket = socket;
    this.encrypted = "encrypted" in socket;
    this.peerCertificate = "encrypted" in socket ? socket.getPeerCertificate().raw : undefined;

    socket.on("end", () => this.#end());
    socket.on("close", () => this.#end());
    socket.on("error", (error) => this.#end(error));
    if (tap === undefined) listenToStream(socket, this.#receive);
    else tap.listen(socket, this.#receive);
    socket.resume();
  }

  readonly #receive: Receiver = (bytes, count) => {
    const reader = this.#reader;
    const taken = Math.min(count, reader?.into.length ?? 0);
    if (reader !== undefined) {
      this.#reader = undefined;
      reader.into.set(taken === bytes.length ? bytes : bytes.subarray(0, taken));
      reader.resolve(taken);
    }
    if (taken === count) return;

    const rest = bytes.subarray(taken, count);
    this.#chunks.push(bytes === sharedBuffer ? rest.slice() : rest);
    this.#heldBytes += rest.length;
    this.#isPaused = this.#heldBytes >= MAX_RECEIVED_BYTES;
    if (this.#isPaused) this.#socket.pause();
  };

  #end(error?: Error): void {
    this.#error ??= error;
    this.#ended = true;
    if (this.#error === undefined) this.#reader?.resolve(null);
    else this.#reader?.reject(this.#error);
    this.#reader = undefined;
  }

  read(into: Uint8Array<ArrayBuffer>): Promise<number | null> {
    if (this.#chunks.length > 0) return Promise.resolve(this.#readHeld(into));
    return new Promise((resolve, reject) => {
      this.#reader = { into, resolve, reject };
      if (this.#ended) this.#end();
    });
  }

  #readHeld(into: Uint8Array): number {
    let count = 0;
    while (this.#chunks.length > 0 && count < into.length) {
      const chunk = this.#chunks[0]!;
      const taken = Math.min(chunk.length, into.length - count);
      into.set(chunk.subarray(0, taken), count);
      count += taken;
      if (taken === chunk.length) this.#chunks.shift();
      else this.#chunks[0] = chunk.subarray(taken);
    }

    this.#heldBytes -= count;
    if (this.#isPaused && this.#heldBytes < MAX_RECEIVED_BYTES) {
      this.#isPaused = false;
      this.#socket.resume();
    }
    return count;
  }

  write(bytes: Uint8Array<ArrayBuffer>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#socket.write(bytes, (error) => error ? reject(error) : resolve());
    });
  }

  holdProcess(holds: boolean): void {
    if (holds) this.#socket.ref();
    else this.#socket.unref();
  }

  close(): void {
    this.#socket.destroy();
    this.#end();
  }
}
