/** A subject of `web_https.ts`, in a process of its own; prints its port. */
import { serve } from "../../web/mod.ts";

const [name, certFile, keyFile] = Deno.args as [string, string, string];
const LARGE = new Uint8Array(100 * 1_024);
const texts = { cert: Deno.readTextFileSync(certFile), key: Deno.readTextFileSync(keyFile) };

function answer(request: Request): Response {
  return new Response(request.url.endsWith("/large") ? LARGE : "Hello, World!");
}

if (name === "Deno.serve") {
  const onListen = ({ port }: Deno.NetAddr) => console.log(port);
  Deno.serve({ port: 0, hostname: "127.0.0.1", onListen, ...texts }, answer);
} else {
  const tls = name === "files" ? { certFile, keyFile } : texts;
  console.log(serve({ port: 0, tls }, answer).addr.port);
}
