/** A subject of `web_proxy.ts` before an upstream, in a process of its own; prints its port. */
import { ReverseProxy, serve } from "../../web/mod.ts";

console.log(serve({ port: 0 }, await ReverseProxy.start({ upstreams: Deno.args })).addr.port);
