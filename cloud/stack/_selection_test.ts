import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { parseStartArguments, type StartArguments, UsageError } from "../cli.ts";
import { defaultServices } from "../services/default_services.ts";
import { selectServices } from "./_selection.ts";

const select = (...args: string[]) => selectServices(parseStartArguments(args) as StartArguments);

Deno.test("`start` runs all services with samples, or the named ones without", async () => {
  const all = await select();
  assertEquals(Object.keys(all), defaultServices().map(({ name }) => name));
  assertEquals([all["kv"], all["orm"]], [{ samples: true }, { samples: true }]);
  assertEquals(await select("postgres", "redis", "sql"), { sql: {}, redis: {} });
  assertEquals(await select("sqlite", "--port=1"), { orm: {}, console: { port: 1 } });
  assertThrows(() => select("postgress"), UsageError, 'Did you mean "postgres"?');
  await assertRejects(() => select("redis", "--port=1"), UsageError, "port of console, which");
});

Deno.test("`start` reads a configuration file, which words and options override", async () => {
  using folder = temporaryFolder();
  const path = join(folder.path, "stack.yaml");
  const read = (text: string, ...args: string[]) => {
    Deno.writeTextFileSync(path, text);
    return select("--config", path, ...args);
  };
  const text = '\ufeffservices:\r\n  postgres:\r\n    port: "5433"\r\n    databases: app\r\n' +
    "    init: [a b.sql]\r\n  redis:\r\n";
  const sql = { port: 5433, databases: ["app"], init: [join(folder.path, "a b.sql")] };
  assertEquals(await read(text), { sql, redis: {} });
  assertEquals(await read(text, "postgres", "--sql-port=1"), { sql: { ...sql, port: 1 } });
  assertEquals(await read("services: [etcd, redis]"), { raft: {}, redis: {} });
  for (
    const [text, message] of [
      ["", 'begin with "services:"'],
      ["services:", "at least one service"],
      ["service: [redis]", 'unknown key "service". Did you mean "services"?'],
      ["services: [mysql]", 'Unknown service "mysql"'],
      ["services: [sql, postgres]", "postgres is named twice"],
      ["services: { redis: 6379 }", "must be keys with values"],
      ["services: { redis: { ports: [1] } }", 'Did you mean "port"?'],
      ["services: { redis: { databases: a } }", '"databases"'],
      ["services: { git: { port: 1 } }", '"port"'],
      ["services: { redis: { port: 65536 } }", "65536"],
      ["services: [", path],
      ["services:\n  redis:\n    port:\u00a01\n    init: a", "line 3 has a tab or a no-break"],
    ] as const
  ) await assertRejects(() => read(text), UsageError, message);
  await assertRejects(() => select("--config", `${path}x`), UsageError, "no such file");
});
