import { assert, assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { sleep } from "../../_internal/time.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  App,
  cors,
  jwtAuth,
  logger,
  requestId,
  serve,
  staticFiles,
  trace,
  Tracer,
} from "../mod.ts";
import { connectWebSocket } from "../websocket/mod.ts";

function failNow(): never {
  throw new Error("hunter2");
}

function failLater(): never {
  return Promise.reject(new Error("hunter2")) as never;
}

for (const fail of [failNow, failLater]) {
  ifAllowed.test(`An app outlives callbacks that fail, and keeps their messages (${fail.name})`, async () => {
    using _quiet = stub(console, "error", () => {});
    using folder = temporaryFolder();
    const root = folder.path;
    for (const name of [".env", "page"]) {
      Deno.writeTextFileSync(`${root}/${name}`, name === "page" ? "" : "hunter2");
    }
    const app = new App({ logError: fail }).onError(fail);
    app.use(trace(new Tracer({ exporter: { export: fail } })), logger({ write: fail }));
    app.use("/cors", cors({ origin: fail }));
    app.use("/id", requestId({ generate: fail }));
    app.use("/jwt", jwtAuth({ algorithm: "HS256", key: "k".repeat(32), token: fail }));
    app.get("/files/*", staticFiles({ root, dotfiles: fail, cacheControl: fail }));
    app.get("/:name", (c) => c.text("fine"));
    const headers = { origin: "https://page.example" };
    for (const path of ["/cors", "/id", "/jwt", "/files/.env", "/files/page"]) {
      const response = await app.request(path, { headers });
      assert(!(await response.text()).includes("hunter2"), path);
    }
    assertEquals(await (await app.request("/other")).text(), "fine");
    const sampled = new App().use(trace(new Tracer({ sample: fail }))).get("/", (c) => c.text(""));
    assertEquals((await sampled.request("/")).status, 200);
    await sleep(1);
  });

  ifAllowed.test(`A WebSocket server outlives callbacks that fail (${fail.name})`, async () => {
    using _quiet = stub(console, "error", () => {});
    const app = new App({ logError() {} }).ws("/", fail, { origins: fail, onError: fail });
    await using server = serve({ port: 0 }, app);
    const url = server.url.replace("http", "ws");
    const headers = { origin: "https://page.example" };
    const status = await connectWebSocket(url, { headers }).catch((error) => error.status);
    assertEquals(status, fail === failNow ? 500 : 403);
    const { code, reason } = await (await connectWebSocket(url)).closed;
    assertEquals([code, reason], [1011, ""]);
  });
}
