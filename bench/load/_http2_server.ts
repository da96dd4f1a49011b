/** A subject of `web_http2.ts`, in a process of its own; prints its port. */
import { http2 } from "../../web/http2/mod.ts";
import { serve } from "../../web/mod.ts";

const TEXT = "Hello, World!";

const handler = () => new Response(TEXT);

if (Deno.args[0] === "groundwork") {
  console.log(serve({ port: 0, http2: http2() }, handler).addr.port);
} else {
  const onListen = ({ port }: Deno.NetAddr) => console.log(port);
  Deno.serve({ port: 0, hostname: "127.0.0.1", onListen }, handler);
}
