// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { open } from "./_test_client.ts";

Deno.test("createHandler() takes each form of its password and key, and nothing else", async () => {
  await using api = await open({ password: "word", token: "key" });
  const statusOf = async (authorization) =>
    (await api.send("GET /", undefined, { authorization })).status;
  for (
    const right of [
      `Basic ${btoa("a:word")}`,
      "Bearer word",
      "Bearer key",
      `Basic ${btoa("a:key")}`,
      "ApiKey key",
      `apikey ${btoa("id:key")}`,
    ]
  ) {
    assertEquals(await statusOf(right), 200, right);
  }
  for (const wrong of ["", "Basic word", `Basic ${btoa("word:")}`, "ApiKey other", "Other key"]) {
    assertEquals(await statusOf(wrong), 401, wrong);
  }
  for (
    const options of [{ password: "" }, { token: undefined }, { apiKey: "a" }, {
      nodes: ["http://127.0.0.1:1"],
    }]
  ) {
    await assertRejects(() => open(options), TypeError);
  }
});

Deno.test("createHandler() serves the pages of allowed origins only", async () => {
  await using api = await open({ allowedOrigins: ["https://app.example"] });
  const ask = async (method, headers) => {
    const response = await api.handler(new Request("http://localhost/_count", { method, headers }));
    await response.body?.cancel();
    return [response.status, response.headers.get("access-control-allow-origin")];
  };
  assertEquals(await ask("OPTIONS", { origin: "https://app.example" }), [
    204,
    "https://app.example",
  ]);
  assertEquals(await ask("POST", { origin: "https://app.example" }), [200, "https://app.example"]);
  assertEquals(await ask("POST", { origin: "https://other.example" }), [403, null]);
  assertEquals(await ask("GET", { "sec-fetch-site": "cross-site" }), [403, null]);
});

Deno.test("createHandler() responds in the media type that version 8's clients ask for", async () => {
  await using api = await open();
  const accept = "application/vnd.elasticsearch+json;compatible-with=8";
  const { headers, body } = await api.handler(
    new Request("http://localhost/", { method: "HEAD", headers: { accept } }),
  );
  assertEquals([headers.get("content-type"), headers.get("x-elastic-product"), body], [
    accept,
    "Elasticsearch",
    null,
  ]);
});
