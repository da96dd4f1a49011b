import { assertEquals, assertRejects } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { parseStartArguments, type StartArguments, UsageError } from "../cli.ts";
import { defaultServices } from "../services/default_services.ts";
import { selectServices } from "./_selection.ts";

async function select(...args: string[]): Promise<Record<string, object>> {
  const selection = await selectServices(parseStartArguments(args) as StartArguments);
  return Object.fromEntries([...selection].map(([{ name }, settings]) => [name, settings]));
}

ifAllowed.test("`start` runs all services with samples, or the named ones without", async () => {
  const all = await select();
  assertEquals(Object.keys(all), defaultServices().map(({ displayName }) => displayName));
  assertEquals([all["kv"], all["sqlite"]], [{ samples: true }, { samples: true }]);
  assertEquals(await select("postgres", "redis", "postgresql"), { postgres: {}, redis: {} });
  assertEquals(await select("kafka", "rabbitmq", "elasticsearch"), {
    broker: {},
    elasticsearch: {},
  });
  assertEquals(await select("sqlite", "--port=1"), { sqlite: {}, console: { port: 1 } });
  await assertRejects(() => select("postgress"), UsageError, 'Did you mean "postgres"?');
  await assertRejects(() => select("sql"), UsageError, 'Unknown service "sql"');
  await assertRejects(() => select("kafak"), UsageError, 'Did you mean "kafka"?');
  await assertRejects(() => select("redis", "--port=1"), UsageError, "port of console, which");
});

ifAllowed.test("`--port 0` moves every port that is not set, and no other option does", async () => {
  assertEquals(await select("redis", "files", "etcd", "broker", "--port=0", "--etcd-port=7"), {
    redis: { port: 0 },
    files: { port: 0 },
    etcd: { port: 7 },
    broker: { port: 0, kafkaPort: 0, managementPort: 0 },
  });
  assertEquals(await select("redis", "etcd", "console", "--redis-port=0", "--console-port=0"), {
    redis: { port: 0 },
    etcd: {},
    console: { port: 0 },
  });
});

ifAllowed.test("a port's option has the name of its service or protocol", async () => {
  const names = { postgres: "postgres", elasticsearch: "elasticsearch", broker: "rabbitmq" };
  for (const [service, name] of Object.entries(names)) {
    assertEquals(await select(service, `--${name}-port`, "7"), { [service]: { port: 7 } });
  }
  await assertRejects(() => select("postgres", "--sql-port=7"), UsageError, "Unknown option");

  const parsed = parseStartArguments(["postgresql", "--postgres-port=7"]) as StartArguments;
  assertEquals([parsed.postgresPort, parsed.services], [7, ["postgres"]]);
});

ifAllowed.test("`start` reads a configuration file, which words and options override", async () => {
  using folder = temporaryFolder();
  const path = join(folder.path, "stack.yaml");
  const read = (text: string, ...args: string[]) => {
    Deno.writeTextFileSync(path, text);
    return select("--config", path, ...args);
  };
  const text = "\ufeffservices:\r\n  postgres:\r\n    port: 5433\r\n    databases: app\r\n" +
    "    init: [a b.sql]\r\n  redis:\r\n";
  const sql = { port: 5433, databases: ["app"], init: [join(folder.path, "a b.sql")] };
  assertEquals(await read(text), { postgres: sql, redis: {} });
  assertEquals(await read(text, "postgres", "--postgres-port=1"), {
    postgres: { ...sql, port: 1 },
  });
  assertEquals(await read("services: [etcd, redis]"), { etcd: {}, redis: {} });
  assertEquals(await read("services: { kafka: { port: 1 }, rabbitmq: { port: 2 }, loki: }"), {
    broker: { kafkaPort: 1, port: 2 },
    loki: {},
  });
  for (
    const [text, message] of [
      ["", 'begin with "services:"'],
      ["services:", "at least one service"],
      ["service: [redis]", 'unknown key "service". Did you mean "services"?'],
      ["services: [mysql]", 'Unknown service "mysql"'],
      ["services: [postgresql, postgres]", "postgres is named twice"],
      ["services: { redis: 6379 }", "must be keys with values"],
      ["services: { redis: { ports: [1] } }", 'Did you mean "port"?'],
      ["services: { redis: { databases: a } }", '"databases"'],
      ["services: { git: { port: 1 } }", '"port"'],
      ["services: { redis: { port: 65536 } }", "65536"],
      ['services: { redis: { port: "1" } }', '"port" must be a port'],
      ["services: [", path],
      ["services:\n  redis:\n    port:\u00a01\n    init: a", "line 3: a tab or a no-break"],
    ] as const
  ) await assertRejects(() => read(text), UsageError, message);
  await assertRejects(() => select("--config", `${path}x`), UsageError, "no such file");
});
