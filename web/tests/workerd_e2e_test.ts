// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { gzipSync } from "node:zlib";
import workerd from "npm:workerd@1.20261217.1";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { startWorkerd } from "../../_internal/testing/workerd.ts";
import { serve } from "../server/mod.ts";
import app from "../testdata/edge_app.ts";

const start = (name) => startWorkerd(workerd.default, `${import.meta.dirname}/../testdata/${name}`);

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

ifAllowed.test("`App` responds on workerd without `nodejs_compat` as on Deno", async () => {
  await using worker = await start("edge_app.ts");
  await using here = serve(
    { port: 0 },
    (request) => app.fetch(request, { NAME: "shop" }, { waitUntil() {} }),
  );
  for (const prefix of ["", "/inner"]) {
    assertEquals(await visit(worker.url + prefix), await visit(here.url + prefix));
  }
});

ifAllowed.test("shared objects outlive the requests of workerd", async (t) => {
  await using worker = await start("edge_shared_app.ts");
  const get = async (path, headers) =>
    await (await fetch(`${worker.url}/${path}`, { headers })).text();

  for (const path of ["key", "wait", "spans"]) {
    await t.step(`work that a request left blocks no other: ${path}`, async () => {
      await get(`${path}/leave`);
      assertEquals(await Promise.all([get(path), get(path), get(path)]), ["ok", "ok", "ok"]);
    });
  }
  await t.step("an exporter closes", async () => assertEquals(await get("spans/close"), "ok"));
  await t.step("a handler that is left behind returns its place", async () => {
    for (const path of ["bulkhead", "shedder", "timeout"]) {
      await get(`${path}/leave`);
      await until(async () => await get("running") === "0");
    }
  });
  await t.step("the time between requests is not lag", async () => {
    for (let count = 0; count < 20; count++) assertEquals(await get("lag"), "ok");
  });
  await t.step("concurrent requests save one session", async () => {
    const first = await fetch(`${worker.url}/session/first`);
    await first.text();
    const cookie = first.headers.get("set-cookie").split(";")[0];
    await Promise.all(["a", "b", "c"].map((name) => get(`session/${name}`, { cookie })));
    assertEquals(await get("session/last", { cookie }), "[1,1,1]");
  });
  await t.step("middleware sets a header on a fetched response", async () => {
    assertEquals(await get("fetched"), "ok");
  });
  await t.step("a replaced request keeps `cf`", async () => {
    assertEquals(await get("cf"), '{"country":"FR"}');
  });
});
