/** A subject of `web_http.ts` and `web_idle.ts` on Deno, in a process of its own; prints its port. */
import { serve } from "../../web/mod.ts";

const TEXT = "Hello, World!";

function answer(request: Request): Response {
  return request.url.endsWith("/json") ? Response.json({ message: TEXT }) : new Response(TEXT);
}

/** The limit of any server on these sockets: it parses nothing, and writes the same bytes each time. */
async function answerEachRead(conn: Deno.TcpConn): Promise<void> {
  const head = `HTTP/1.1 200 OK\r\ncontent-length: ${TEXT.length}\r\n\r\n`;
  const [input, output] = [new Uint8Array(4_096), new TextEncoder().encode(head + TEXT)];
  conn.setNoDelay(true);
  while (await conn.read(input) !== null) await conn.write(output);
  conn.close();
}

if (Deno.args[0] === "groundwork") {
  // The idle test opens all its connections from one address, and holds them.
  const limits = { connectionsPerAddress: 16_384, idleTimeoutMs: 600_000 };
  console.log(serve({ port: 0, limits }, answer).addr.port);
} else if (Deno.args[0] === "a bare loop") {
  const listener = Deno.listen({ port: 0, hostname: "127.0.0.1" });
  console.log(listener.addr.port);
  for await (const conn of listener) answerEachRead(conn).catch(() => conn.close());
} else {
  const onListen = ({ port }: Deno.NetAddr) => console.log(port);
  Deno.serve({ port: 0, hostname: "127.0.0.1", onListen }, answer);
}
