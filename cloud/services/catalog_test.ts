import { assert, assertEquals, assertMatch, assertStringIncludes, assertThrows } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { run, StartedStack } from "../stack/_test_cli.ts";
import { globalSetup, sharedService } from "../testing/mod.ts";
import { CATALOG, wordsOf } from "./catalog.ts";

ifAllowed.test("the catalog has each folder of services once, and no word twice", () => {
  const folders = [...Deno.readDirSync(new URL(".", import.meta.url))]
    .filter(({ isDirectory, name }) => isDirectory && name !== "testdata");
  assertEquals(CATALOG.map(({ name }) => name).sort(), folders.map(({ name }) => name).sort());
  const words = CATALOG.flatMap(wordsOf);
  assertEquals([...new Set(words)], words);
});

ifAllowed.test("a definition imports only types and two small shared files, and does not use `Deno`", () => {
  for (const { name } of CATALOG) {
    const source = Deno.readTextFileSync(new URL(`./${name}/definition.ts`, import.meta.url));
    assertEquals(
      source.match(
        /^import (?!type |[^;]*\/(?:servers\/common\/versions|_internal\/runtime)\.ts";$).*|\bimport\(|\bDeno\.(?!openKv)/gm,
      ),
      null,
      name,
    );
  }
});

ifAllowed.test("`globalSetup()` and `sharedService()` understand aliases (e2e)", async () => {
  const tearDown = await globalSetup({ kafka: true, rabbitmq: true, loki: true })();
  try {
    assertEquals(sharedService("kafka").port, sharedService("broker").port);
    assertEquals(sharedService("loki").url, Deno.env.get("LOKI_URL"));
  } finally {
    await tearDown();
  }
  assertThrows(() => globalSetup({ kafak: true } as never), TypeError, 'Did you mean "kafka"?');
  assertThrows(() => globalSetup({ sql: true } as never), TypeError, '"sql"');
  assertThrows(() => globalSetup({ git: true } as never), TypeError, "git runs only in a stack");
});

ifAllowed.test("one entry gives a service `start`, the configuration, backups and `run` (e2e)", async () => {
  using folder = temporaryFolder();
  const program = import.meta.resolve("./testdata/clock/cli.ts");
  const cli = (...args: string[]) => run(args, {}, program);
  const pathOf = (name: string) => join(folder.path, name);
  assertMatch((await cli("start", "--help")).stdout, /--clock-port <number> +The port of clock/);

  Deno.writeTextFileSync(pathOf("stack.yaml"), "services: { watch: { zone: Mars }, files: }");
  const stack = new StartedStack(pathOf("data"), ["--config", pathOf("stack.yaml")], "", program);
  try {
    const [, url] = await stack.until(/^clock +running +(\S+) +curl \1$/m);
    assertEquals(await (await fetch(url!)).text(), "Mars");
    const status = JSON.parse((await cli("status", "--json", "--data", pathOf("data"))).stdout);
    assertEquals([status.services[0].name, status.services[0].displayName], ["time", "clock"]);
    assertEquals((await cli("backup", pathOf("b.tar"), "--data", pathOf("data"))).code, 0);
  } finally {
    stack.process.kill();
    await stack.end();
  }
  const restored = await cli("restore", pathOf("b.tar"), "--data", pathOf("new"));
  assertStringIncludes(restored.stderr, "Restored clock, files to");
  assertEquals(Deno.readTextFileSync(pathOf("new/time/zone")), "Mars");

  const client =
    'console.log(await (await fetch(`http://${Deno.env.get("CLOCK_ADDRESS")}`)).text())';
  const used = await cli("run", "watch", "--zone", "Moon", "--", Deno.execPath(), "eval", client);
  assertEquals([used.code, used.stdout], [0, "Moon\n"]);
});

ifAllowed.test("`start` prints every service by its name, with a way to talk to it (e2e) (Deno)", async () => {
  using folder = temporaryFolder();
  const stack = new StartedStack(folder.path);
  try {
    await stack.until(/Ctrl-C/);
    for (const { name } of CATALOG.filter(({ isDemo }) => !isDemo)) {
      assertMatch(stack.output, new RegExp(`^${name} +running +\\S+ +\\S`, "m"));
    }
    assertMatch(stack.output, /^postgres +running +postgres:\/\/postgres:postgres@127/m);
    const [, url] = /^grpc +running +grpc(\S+)/m.exec(stack.output)!;
    await (await fetch(`http${url}/services`)).body?.cancel();
  } finally {
    stack.process.kill();
    await stack.end();
  }
  assert(Deno.readTextFileSync(join(folder.path, "stack.log")).includes(" grpc: GET /services"));
});
