/** `node:http2` on Node.js, as a subject of `web_http2.ts`; prints its port. */
import { createServer } from "node:http2";

const server = createServer((_request, response) => {
  response.setHeader("content-type", "text/plain;charset=UTF-8");
  response.end("Hello, World!");
});
server.listen(0, "127.0.0.1", () => console.log(server.address().port));
