/** The subject of `web_http_upload.ts`: counts what is uploaded; prints its port. */
import { App, readMultipart, serve } from "../../web/mod.ts";

const app = new App();
app.get("/", (c) => c.text("Hello, World!"));
app.post("/", async (c) => {
  let size = 0;
  for await (const part of readMultipart(c.req)) {
    for await (const chunk of part.body) size += chunk.length;
  }
  return c.text(String(size));
});
console.log(serve({ port: 0, limits: { bodyBytes: 2 ** 31 } }, app).addr.port);
