import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { VirtualTime } from "../_test_stubs.ts";
import type { LogOptions, PlatformApi } from "../api.ts";
import { PlatformError } from "../platform_error.ts";
import { consoleHandler } from "./handler.ts";

function consoleOf(api: object): (path: string, method?: string) => Promise<Response> {
  const handle = consoleHandler(api as PlatformApi);
  return async (path, method = "GET") =>
    await handle(new Request(`http://node${path}`, { method }));
}

ifAllowed.test("`consoleHandler()` serves its files, and a view without the settings of releases", async () => {
  const api = {
    status: () => Promise.resolve({ apps: [{ name: "shop" }] }),
    events: (app?: string) => Promise.resolve(["old", app ?? "all"]),
    metrics: () => Promise.reject(new Error()),
    releases: () => Promise.resolve([{ number: 1, artifact: { name: "app" }, settings: {} }]),
  };
  const get = consoleOf(api);
  for (
    const [path, status, method] of [
      ["/console/", 200],
      ["/console", 308],
      ["/console/a", 404],
      ["/console-api/logs", 404],
      ["/console-api/a?app=shop", 404],
      ["/console/", 405, "POST"],
    ] as const
  ) {
    assertEquals((await get(path, method)).status, status, path);
  }
  const view = async (app: string) => await (await get(`/console-api/view?app=${app}`)).json();
  const common = { apps: [{ name: "shop" }], metrics: [] };
  assertEquals(await view("shop"), {
    ...common,
    events: ["shop", "old"],
    releases: [{ number: 1, files: "app" }],
  });
  assertEquals(await view("other"), { ...common, events: ["all", "old"], releases: [] });
  api.status = () => Promise.reject(new PlatformError("unavailable", "away"));
  assertEquals((await get("/console-api/view")).status, 503);
  api.status = () => Promise.reject(new TypeError());
  await assertRejects(() => get("/console-api/view"), TypeError);
});

ifAllowed.test("`consoleHandler()` streams lines without colours, notices and signs of life", async () => {
  using time = new VirtualTime();
  const gate = Promise.withResolvers<void>();
  const get = consoleOf({
    async *logs(_: string, { progress }: LogOptions) {
      yield { text: "\x1b[31mred" };
      await gate.promise;
      progress!("away");
      throw new Error("lost");
    },
  });
  const text = (await get("/console-api/logs?app=shop")).text();
  await time.pass(15_000);
  gate.resolve();
  assertEquals(await text, '\n{"text":"red"}\n\n{"text":"away"}\n{"text":"lost"}\n');
});

ifAllowed.test("`consoleHandler()` ends its stream with the logs", async () => {
  using time = new VirtualTime();
  const get = consoleOf({ logs: () => ReadableStream.from([{ text: "last" }]) });
  const text = (await get("/console-api/logs?app=shop")).text();
  assertEquals(await Promise.race([text, time.pass(15_000)]), '\n{"text":"last"}\n');
});
