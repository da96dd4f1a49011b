/** Prints the statuses of the densest JSON that a default server parses, and of 99 MB of it. */
import { App } from "../app.ts";
import { serve } from "../server/mod.ts";

const app = new App().post("/", async (c) => c.json((await c.req.json() as unknown[]).length));
await using server = serve({ port: 0 }, app);

for (const sizeBytes of [4_194_304, 99_000_000]) {
  const body = new Blob(["[", "{},".repeat(Math.floor((sizeBytes - 4) / 3)), "{}]"]).stream();
  const response = await fetch(server.url, { method: "POST", body });
  await response.body?.cancel();
  console.log(response.status);
}
