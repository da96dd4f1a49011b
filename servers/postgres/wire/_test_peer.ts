/** A client for tests that sends single messages, and sees each one that comes back. */
import { Buffer } from "node:buffer";
import type { Duplex } from "node:stream";
import { frame } from "../_test_helpers.ts";

const CANCEL_REQUEST = "\x04\xd2\x16\x2e";

export class Peer implements Disposable {
  /** The bodies of the messages that the server has answered the login with, by type. */
  login = new Map<string, string>();
  readonly #socket: Duplex;
  readonly #chunks: AsyncIterator<Uint8Array>;
  #received = Buffer.alloc(0);

  private constructor(socket: Duplex) {
    this.#socket = socket;
    this.#chunks = socket[Symbol.asyncIterator]();
  }

  /** Logs in as `postgres` with protocol 3.`minor`. */
  static async start(socket: Duplex, minor = 0): Promise<Peer> {
    const peer = new Peer(socket);
    peer.send("", `\0\x03\0${String.fromCharCode(minor)}user\0postgres\0\0`);
    peer.login = await peer.until("Z");
    return peer;
  }

  /**
   * Sends a cancel request with the body of BackendKeyData, and waits until the server has handled
   * it.
   */
  static async cancel(socket: Duplex, key: string): Promise<void> {
    socket.write(frame("", CANCEL_REQUEST + key));
    await Array.fromAsync(socket);
  }

  send(type: string, body = ""): void {
    this.#socket.write(frame(type, body));
  }

  /** Reads up to a message of this type, and returns the last body of each type. */
  async until(last: string): Promise<Map<string, string>> {
    const bodies = new Map<string, string>();
    while (!bodies.has(last)) {
      const bytes = this.#received;
      const end = bytes.length < 5 ? Infinity : 1 + bytes.readInt32BE(1);
      if (end <= bytes.length) {
        bodies.set(bytes.toString("latin1", 0, 1), bytes.toString("latin1", 5, end));
        this.#received = bytes.subarray(end);
        continue;
      }

      const { value, done } = await this.#chunks.next();
      if (done) throw new Error(`The server has closed the connection: ${bodies.get("E")}`);
      this.#received = Buffer.concat([bytes, value]);
    }
    return bodies;
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }
}
