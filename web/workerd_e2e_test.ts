// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { gzipSync } from "node:zlib";
import workerd from "npm:workerd@1.20261217.1";
import { STD_FLAGS } from "../_internal/testing/deno.ts";
import { freePort } from "../_internal/testing/free_port.ts";
import { until } from "../_internal/testing/until.ts";
import { serve } from "./server/mod.ts";
import app from "./testdata/edge_app.ts";

const configFor = (port) =>
  `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [(name = "main", worker = (
    modules = [(name = "app.js", esModule = embed "app.js")],
    compatibilityDate = "2026-01-01",
    bindings = [(name = "NAME", text = "shop")]
  ))],
  sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")]
);`;

/** Visits every route, and returns what a client sees. */
async function visit(url) {
  const seen = [];
  const send = async (path, init) => {
    const response = await fetch(url + path, init);
    const text = await response.text();
    assertEquals(response.status, 200, `${url}${path}: ${text}`);
    seen.push([path, text, response.headers.get("etag")]);
    return { text, cookie: response.headers.get("set-cookie")?.split(";")[0] };
  };

  for (const path of ["/page", "/events", "/host"]) await send(path);
  await send("/login", { headers: { authorization: `Basic ${btoa("ada:secret")}` } });
  await send("/me", { headers: { authorization: `Bearer ${(await send("/token")).text}` } });
  for (const path of ["/cookie", "/stored", "/signed"]) {
    await send(path, { headers: { cookie: (await send(path)).cookie } });
  }
  seen.push((await send("/cookie")).cookie);

  const form = new FormData();
  form.append("nä", "one\r\n--two");
  for (const body of [form, new URLSearchParams(form)]) {
    await send("/form", { method: "POST", body });
  }
  await send("/copy", { method: "POST", body: "plain" });
  await send("/copy", {
    method: "POST",
    body: gzipSync("packed"),
    headers: { "content-encoding": "gzip" },
  });
  return seen;
}

Deno.test("`App` and `CoreApp` respond on workerd without `nodejs_compat` as on Deno", async () => {
  await using cleanUp = new AsyncDisposableStack();
  const cwd = cleanUp.adopt(
    Deno.makeTempDirSync(),
    (path) => Deno.remove(path, { recursive: true }),
  );
  const entry = `${import.meta.dirname}/testdata/edge_app.ts`;
  const args = ["bundle", "--platform=browser", ...STD_FLAGS, "-o", `${cwd}/app.js`, entry];
  const { success, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
  assert(success, new TextDecoder().decode(stderr));

  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  Deno.writeTextFileSync(`${cwd}/config.capnp`, configFor(port));
  const child = cleanUp.use(
    new Deno.Command(workerd.default, { args: ["serve", "config.capnp"], cwd }).spawn(),
  );
  // After SIGTERM it would wait for idle connections.
  cleanUp.defer(() => child.kill("SIGKILL"));
  await until(() => fetch(url).then((response) => response.text(), () => false));

  await using here = serve(
    { port: 0 },
    (request) => app.fetch(request, { NAME: "shop" }, { waitUntil() {} }),
  );
  for (const prefix of ["", "/core"]) {
    assertEquals(await visit(url + prefix), await visit(here.url + prefix));
  }
});
