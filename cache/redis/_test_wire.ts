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

/** The text of an error reply. */
export const message = (reply: RespValue): string =>
  reply instanceof RespErrorReply ? reply.message : `no error: ${String(reply)}`;
