import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serve } from "./http1.ts";

const MODULE = new URL("../testdata/worker_app.ts", import.meta.url);

// Threads of the test run's own process: what they hold is not this test's.
const options = { sanitizeOps: false, sanitizeResources: false };

ifAllowed.test(
  "`serve({ workers })` serves from several threads on one port",
  options,
  async () => {
    const workerData = new Int32Array(new SharedArrayBuffer(4));
    await using server = await serve({ port: 0, workers: 2, workerData }, MODULE);
    assertEquals(workerData[0], 2);
    const ids = new Set<string>();
    // The system spreads connections, not requests.
    const headers = { connection: "close" };
    for (let count = 0; count < 200 && ids.size < 2; count++) {
      ids.add(await (await fetch(`${server.url}/id`, { headers })).text());
    }
    assertEquals(ids.size, Deno.build.os === "linux" ? 2 : ids.size);
    const body = "x".repeat(300_000);
    const response = await fetch(`${server.url}/echo`, { method: "POST", body });
    assertEquals((await response.text()).length, body.length);
    const { requests, active } = await server.stats();
    assertEquals([requests >= 3, active], [true, 0]);
  },
);

ifAllowed.test("A thread that dies is replaced", options, async () => {
  const original = console.error;
  console.error = () => {};
  try {
    await using server = await serve({ port: 0, workers: 1 }, MODULE);
    const id = async () => await (await fetch(`${server.url}/id`)).text();
    const before = await id();
    await fetch(`${server.url}/crash`).then((response) => response.text()).catch(() => {});
    let after = before;
    while (after === before) after = await id().catch(() => before);
    assertEquals(after.length, before.length);
  } finally {
    console.error = original;
  }
});

ifAllowed.test("`serve({ workers })` says why it cannot start", options, async () => {
  await assertRejects(
    () => serve({ port: 0, workers: 1 }, "data:text/javascript,"),
    Error,
    "default export",
  );
  await assertRejects(() => serve({ port: 0, workers: 0 }, MODULE), RangeError);
  const handler = () => new Response("");
  assertThrows(() => serve({ port: 0, workers: 1 } as object, handler), TypeError, "a module");
  using taken = Deno.listen({ port: 0, hostname: "127.0.0.1" });
  await assertRejects(
    () => serve({ port: taken.addr.port, workers: 1 }, MODULE),
    Error,
    "EADDRINUSE",
  );
});
