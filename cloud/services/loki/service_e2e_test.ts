import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { sleep } from "../../../_internal/time.ts";
import { LogClient, LogsError, LogStore } from "../../../servers/loki/mod.ts";
import { fileHost } from "../files/service.ts";
import { Stack } from "../../stack/stack.ts";
import { webConsole } from "../console/service.ts";
import { logsService } from "./service.ts";

ifAllowed.test("the logs service stores the stack's log, asks for its password, and is backed up", async () => {
  using folder = temporaryFolder();
  const services = [fileHost({ port: 0 }), logsService({ port: 0 }), webConsole({ port: 0 })];
  const complaints: string[] = [], log = (line: string) => complaints.push(line);
  await using stack = new Stack(services, { dataDir: `${folder.path}/data`, password: "pw", log });
  await stack.start();
  const [files, url, console] = services.map(({ endpoints }) => endpoints[0]!.url);
  const headers = { authorization: "Bearer pw" };
  const get = async (url: string, init = {}) => {
    const response = await fetch(url, init);
    return { status: response.status, text: await response.text() };
  };

  await using stranger = await LogClient.connect(url!);
  await assertRejects(() => stranger.write({ source: "x" }, ["forged"]), LogsError);
  assertEquals((await get(`${console}logs/v1/search`)).status, 401);
  await using logs = await LogClient.connect(url!, { token: "pw" });
  await logs.write({ source: "web-01" }, ["from an agent"]);
  await get(`${files}missing.txt`, { headers });
  const query = '{source="files"} | status=404';
  while ((await logs.count({ query })).lines === 0) await sleep(10);
  const { text } = await get(`${console}logs/v1/search?format=raw&source=web-*&source=files`, {
    headers,
  });
  assertEquals(text, "from an agent\nGET /missing.txt 404\n");
  assertStringIncludes((await get(url!, { headers })).text, "cluster_name");

  const copy = `${folder.path}/copy`;
  await Deno.mkdir(copy);
  await services[1]!.backup!(copy);
  await services[1]!.verify!();
  await logs.delete({ source: "web-01" });
  await using restored = await LogStore.open(copy);
  assertEquals((await restored.count({ text: "from an agent" })).lines, 1);

  // An open tail ends with the stack, and is not cut off at the deadline.
  const tail = await fetch(`${console}logs/v1/tail`, { headers });
  const [events] = await Promise.all([tail.text(), stack.stop()]);
  assertStringIncludes(events, '"type":"live"');
  assertEquals(complaints, []);
});

ifAllowed.test("a stack deletes only its own old log, and none of it within a longer retention", async () => {
  const cases = [[{}, ["pushed"]], [{ retentionDays: 90 }, ["own", "pushed"]]] as const;
  for (const [settings, expected] of cases) {
    using folder = temporaryFolder();
    const service = logsService({ port: 0, ...settings });
    const start = async () => {
      const stack = new Stack([service], { dataDir: folder.path, password: "pw", log() {} });
      await stack.start();
      return stack;
    };
    const connect = () => LogClient.connect(service.endpoints[0]!.url, { token: "pw" });
    {
      await using _stack = await start();
      await using logs = await connect();
      await logs.write({ source: "redis", job: "groundwork" }, [{ line: "own", time: "21d ago" }]);
      await logs.write({ source: "redis" }, [{ line: "pushed", time: "20d ago" }]);
    }
    await (await start())[Symbol.asyncDispose]();

    await using _stack = await start();
    await using logs = await connect();
    const events = (await Array.fromAsync(logs.search({ source: "redis" }))).flat();
    assertEquals(events.map((event) => event.type === "line" && event.line), [...expected]);
  }
});
