import { assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { http2 } from "../http2/server.ts";
import type { Http2ServerStream } from "../http2/stream.ts";
import { serve } from "../server/http1.ts";
import { HttpClient } from "./http_client.ts";

ifAllowed.test("A request that aborts as its HTTP/2 response arrives gets no empty body", async () => {
  function onStream(stream: Http2ServerStream): boolean {
    stream.respond(103);
    stream.respond(200);
    void stream.write(new Uint8Array([1]), true);
    return true;
  }
  await using server = serve({ port: 0, http2: http2({ onStream }) }, () => new Response());
  await using client = new HttpClient({ http2: true });
  const leave = new AbortController();
  // The frames arrive together, so this runs after the last of them and before the caller resumes.
  const onInterim = () => queueMicrotask(() => leave.abort(new Error("left")));
  const read = async () =>
    await (await client.request(server.url, { signal: leave.signal, onInterim })).text();
  await assertRejects(read, Error, "left");
});
