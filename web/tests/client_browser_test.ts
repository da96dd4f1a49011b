import { assert, assertEquals, assertLess } from "@std/assert";
import { gzipSync } from "node:zlib";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App, serve } from "../mod.ts";

const executable = findChromium();
const reason = executable === undefined ? " (ignored: there is no Chromium in PATH)" : "";

ifAllowed.test(`\`client()\` is under 5 KB gzipped, and runs in Chromium${reason}`, {
  ignore: executable === undefined,
  // The WebSocket to the browser ends with the browser.
  sanitizeOps: false,
}, async () => {
  const entry = `${import.meta.dirname}/../client.ts`;
  const args = ["bundle", "--platform=browser", "--minify", ...STD_FLAGS, entry];
  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
  assert(success, new TextDecoder().decode(stderr));
  assertLess(gzipSync(stdout).length, 5_000);

  const app = new App()
    .get("/", (c) => c.text("Notes", 200, { "set-cookie": "user=ada" }))
    .get("/client.js", (c) => c.body(stdout, 200, { "content-type": "text/javascript" }))
    .post("/api/:id", async (c) => {
      const token = c.req.headers.get("x-token");
      return c.json([c.param("id"), c.query("q"), token, c.cookie("user"), await c.req.json()]);
    });
  await using server = serve({ port: 0 }, app);
  await using browser = await Chromium.launch(executable!);
  const page = await browser.open(server.url, 800, 600);
  const send = (credentials: string) =>
    page.evaluate(`import("/client.js").then(async ({ client }) => {
      const api = client("/api", { credentials: "${credentials}", headers: () => ({ "x-token": "t" }) });
      return (await api.post("/:id", { params: { id: "a/b" }, query: { q: 1 }, json: [2] })).json();
    })`);
  assertEquals(await send("same-origin"), ["a/b", "1", "t", "ada", [2]]);
  assertEquals(await send("omit"), ["a/b", "1", "t", null, [2]]);
});
