/** The subject of `web_http3.ts`, in a process of its own; prints its port. */
import { http3 } from "../../web/http3/mod.ts";
import { serve } from "../../web/mod.ts";

const tls = JSON.parse(Deno.args[0]!);
console.log(serve({ port: 0, tls, http3: http3() }, () => new Response("Hello, World!")).port);
