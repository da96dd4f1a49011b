/** The bytes of an SMTP connection: lines, replies, a message's data, and the switch to TLS. */
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import type { TlsAcceptor } from "../../_internal/net/tls_acceptor.ts";
import { Waiters } from "../../_internal/sync/waiters.ts";
import type { Clock } from "../../_internal/time.ts";

/** The longest line of RFC 4954, section 4. Other commands are much shorter. */
const MAX_LINE_BYTES = 12_288;
const [LF, CR, DOT] = [0x0a, 0x0d, 0x2e];
const EMPTY = Buffer.alloc(0);

/** Ends a session. The message is the last reply, if the client is to get one. */
export class Disconnect extends Error {}

/** Every wait for the client ends with a `Disconnect` if it leaves, or is idle for too long. */
export class SmtpConnection {
  readonly #clock: Clock;
  readonly #idleTimeoutMs: number;
  readonly #changes = new Waiters();
  #socket: Socket;
  #unread: Buffer = EMPTY;
  #hasEnded = false;
  isSecure = false;

  constructor(socket: Socket, clock: Clock, idleTimeoutMs: number) {
    this.#socket = socket;
    this.#clock = clock;
    this.#idleTimeoutMs = idleTimeoutMs;
    this.#attach();
  }

  #attach(): void {
    const end = () => {
      this.#hasEnded = true;
      this.#changes.wake();
    };
    this.#socket.on("error", end).on("end", end).on("close", end).on("data", this.#take);
    this.#socket.on("drain", () => this.#changes.wake());
  }

  readonly #take = (chunk: Buffer): void => {
    this.#unread = this.#unread.length === 0 ? chunk : Buffer.concat([this.#unread, chunk]);
    if (this.#unread.length > MAX_LINE_BYTES) this.#socket.pause();
    this.#changes.wake();
  };

  async #waitUntil(isReady: () => boolean): Promise<void> {
    let isIdle = false;
    const timer = this.#clock.after(this.#idleTimeoutMs, () => {
      isIdle = true;
      this.#changes.wake();
    });

    try {
      while (!isReady()) {
        if (this.#hasEnded) throw new Disconnect();
        if (isIdle) throw new Disconnect("421 4.4.2 The connection was idle for too long");
        await this.#changes.wait();
      }
    } finally {
      timer.cancel();
    }
  }

  #readMore(): Promise<void> {
    const { length } = this.#unread;
    this.#socket.resume();
    return this.#waitUntil(() => this.#unread.length > length);
  }

  /** Returns the next line with its line break, which may be a bare LF. */
  async readLine(): Promise<string> {
    while (true) {
      const end = this.#unread.subarray(0, MAX_LINE_BYTES).indexOf(LF) + 1;
      if (end > 0) {
        const line = this.#unread.toString("utf8", 0, end);
        this.#unread = this.#unread.subarray(end);
        return line;
      }

      if (this.#unread.length >= MAX_LINE_BYTES) {
        throw new Disconnect("500 5.5.2 The line is too long");
      }
      await this.#readMore();
    }
  }

  /**
   * Reads a message up to the line that has only a dot, and hands it over in pieces, without the
   * dots that begin lines (RFC 5321, section 4.5.2).
   *
   * @param allowsBareLf Whether that last line may lack its CR.
   */
  async readData(allowsBareLf: boolean, take: (piece: Uint8Array) => void): Promise<void> {
    let isLineStart = true;

    while (true) {
      const bytes = this.#unread;
      if (isLineStart && bytes[0] === DOT) {
        const lineEnd = bytes[1] === CR ? 2 : 1;
        if (lineEnd >= bytes.length) {
          await this.#readMore();
          continue;
        }

        const isLast = bytes[lineEnd] === LF && (lineEnd === 2 || allowsBareLf);
        this.#unread = bytes.subarray(isLast ? lineEnd + 1 : 1);
        if (isLast) return;
        isLineStart = false;
      } else if (bytes.length > 0) {
        const end = bytes.indexOf("\n.") + 1 || bytes.length;
        take(bytes.subarray(0, end));
        isLineStart = bytes[end - 1] === LF;
        this.#unread = bytes.subarray(end);
      } else await this.#readMore();
    }
  }

  /** Sends a reply, and waits while the client is behind with reading. */
  async reply(text: string): Promise<void> {
    if (!this.#socket.write(`${text}\r\n`)) {
      await this.#waitUntil(() => !this.#socket.writableNeedDrain);
    }
  }

  /**
   * Switches to TLS. What the client has sent so far is dropped (RFC 3207, section 4.2).
   *
   * @param lastReply The reply after which the client begins its handshake.
   */
  async secure(acceptor: TlsAcceptor, lastReply?: string): Promise<void> {
    const plain = this.#socket.off("data", this.#take).pause();
    this.#unread = EMPTY;
    const timer = this.#clock.after(this.#idleTimeoutMs, () => plain.destroy());

    try {
      if (lastReply !== undefined) {
        await new Promise((resolve) => plain.write(`${lastReply}\r\n`, resolve));
      }
      this.#socket = await acceptor.accept(plain);
    } catch {
      throw new Disconnect();
    } finally {
      timer.cancel();
    }

    this.isSecure = true;
    this.#attach();
  }

  /** Closes the connection, after a last reply unless the client has stopped reading. */
  close(lastReply = ""): void {
    const socket = this.#socket;
    if (lastReply === "" || !socket.writable || socket.writableNeedDrain) socket.destroy();
    else socket.end(`${lastReply}\r\n`, () => socket.destroy());
  }
}
