import { assertEquals, assertMatch } from "@std/assert";
import { gunzipSync } from "node:zlib";
import { storeOf } from "../_internals.ts";
import { NOW, openStore } from "../_test_helpers.ts";
import { createHandler } from "./handler.ts";

Deno.test("Each kind of result says that a segment is unreadable, after the lines that it has", async () => {
  await using logs = await openStore();
  await using handler = createHandler(logs, { admin: true });
  await logs.write({ app: "a" }, [{ line: "kept", time: NOW - 1 }]);
  storeOf(logs).contents.unreadable.push("damage");
  const get = (path: string, method = "GET") =>
    handler(new Request(`http://localhost${path}`, { method }));
  const count = "query=count_over_time({}[1m])";
  for (
    const path of [
      `/logs/v1/query?${count}`,
      "/logs/v1/count",
      `/loki/api/v1/query?${count}`,
      "/loki/api/v1/query_range?query={}",
    ]
  ) {
    assertEquals((await (await get(path)).json()).warnings, ["damage"], path);
  }
  for (
    const [name, decode] of [["search", (it: Uint8Array) => it], ["export", gunzipSync]] as const
  ) {
    const reader = (await get(`/logs/v1/${name}?format=raw`)).body!.getReader();
    assertEquals(new TextDecoder().decode(decode((await reader.read()).value!)), "kept\n");
    assertEquals(await reader.read().then(() => "whole", () => "broken"), "broken");
  }
  assertEquals(await (await get("/logs/v1/delete?text=kept", "POST")).json(), {
    lines: 1,
    warnings: ["damage"],
  });
});

Deno.test("Discovery lists the labels that tell streams apart, and the type of each field", async () => {
  await using logs = await openStore();
  await using handler = createHandler(logs);
  const get = async (path: string) =>
    (await handler(new Request(`http://localhost/loki/api/v1/${path}`))).json();
  const labels = {
    pod: "7",
    flag: "1",
    number: "7",
    id: "01234567-89ab-cdef-0123-456789abcdef",
    word: "w",
  };
  await logs.write(labels, ["f=1.5 empty="]);
  assertEquals(
    (await get("detected_labels")).detectedLabels.map(({ label }: { label: string }) => label),
    ["id", "word"],
  );
  const { fields } = await get("detected_fields?query={}|json");
  assertEquals(fields.map(({ label, type }: Record<string, string>) => `${label} ${type}`), [
    "f float",
    "detected_level string",
  ]);
  assertEquals([
    (await get("label/none/values")).data,
    (await get("query?query=1")).data.resultType,
  ], [[], "scalar"]);
});

Deno.test("OTLP's host becomes the label `host`, and attributes may not multiply beyond the limit", async () => {
  await using logs = await openStore();
  await using handler = createHandler(logs, { limits: { maxBodyBytes: 1000 } });
  const push = async (count: number) => {
    const attributes = Object.entries({ "host.name": "h", long: "x".repeat(500) }).map((
      [key, stringValue],
    ) => ({ key, value: { stringValue } }));
    const body = JSON.stringify({
      resourceLogs: [{
        resource: { attributes },
        scopeLogs: [{ logRecords: Array(count).fill({}) }],
      }],
    });
    const response = await handler(
      new Request("http://localhost/v1/logs", {
        method: "POST",
        body,
        headers: { "content-type": "application/json" },
      }),
    );
    return `${response.status} ${await response.text()}`;
  };
  assertMatch(await push(3), /^200 /);
  assertMatch(await push(4), /^413 .*too large/);
  assertEquals((await logs.count({ query: '{host="h"}' })).lines, 3);
});
