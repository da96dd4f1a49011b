/** What tests of the server share: a connection that speaks the bare protocol. */
import { encodeRequest, ReplyParser, RespErrorReply, type RespValue } from "./resp.ts";

/** A connection that sends requests and reads replies in order. */
export class Wire implements Disposable {
  readonly #parser = new ReplyParser();
  readonly #buffer = new Uint8Array(16_384);
  private constructor(readonly conn: Deno.TcpConn) {}
  static async to(server: { port: number }): Promise<Wire> {
    return new Wire(await Deno.connect({ hostname: "127.0.0.1", port: server.port }));
  }
  async send(...args: string[]): Promise<void> {
    await this.raw(encodeRequest(args));
  }
  async raw(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) at += await this.conn.write(bytes.subarray(at));
  }
  async read(): Promise<RespValue> {
    for (;;) {
      const reply = this.#parser.next();
      if (reply !== undefined) return reply;
      const count = await this.conn.read(this.#buffer);
      if (count === null) throw new Error("connection ended");
      this.#parser.feed(this.#buffer.subarray(0, count));
    }
  }
  async call(...args: string[]): Promise<RespValue> {
    await this.send(...args);
    return await this.read();
  }
  [Symbol.dispose](): void {
    this.conn.close();
  }
}

/** Sends bytes on a connection of their own, and returns all that the server says before it ends. */
export async function answerTo(server: { port: number }, bytes: Uint8Array): Promise<string> {
  using wire = await Wire.to(server);
  await wire.raw(bytes);
  // After a protocol error, the server may have closed first.
  await wire.conn.closeWrite().catch(() => {});

  const buffer = new Uint8Array(4_096);
  let answer = "";
  for (;;) {
    const count = await wire.conn.read(buffer).catch(() => null);
    if (count === null) return answer;
    answer += String.fromCharCode(...buffer.subarray(0, count));
  }
}

/** The text of an error reply. */
export const message = (reply: RespValue): string =>
  reply instanceof RespErrorReply ? reply.message : `no error: ${String(reply)}`;
