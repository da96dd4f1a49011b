// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertMatch, assertObjectMatch } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { systemClock } from "../../_internal/time.ts";
import { compose, enterFolder, enterShop, SHOP } from "./_test_commands.ts";

const HOUR_MS = 3_600_000;

async function printed(words: string | string[]): Promise<string> {
  const { code, stdout, stderr } = await compose(words);
  assertEquals(code, 0, stderr);
  return stdout;
}

ifAllowed.test("`ps` lists the containers that are asked for, by name and in each format", async () => {
  await using host = await enterShop(SHOP);
  await compose("up -d");
  const cases = {
    "ps --services": "cache\ndb",
    "ps --services --all": "cache\ndb\nseed",
    "ps --services --status exited": "seed",
    "ps --services --filter status=exited": "seed",
    "ps -q db": "shop-db-10000000",
    "ps --format {{.Service}}={{.Ports}} db": "db=127.0.0.1:15000->6379/tcp",
  };
  for (const [words, expected] of Object.entries(cases)) {
    assertEquals(await printed(words), expected, words);
  }
  const table = await printed(["ps", "--format", "table {{.Service}}\\t{{.State}}"]);
  assertEquals(table, "SERVICE  STATE\ncache    running\ndb       running");
  assertMatch(await printed("ps db"), /^NAME +IMAGE .*\nshop-db-1 +redis:7 +"redis" +db /);
  assertEquals((await compose("ps --status asleep")).code, 2);

  const hoursAgo = (hours) => systemClock.now() - hours * HOUR_MS;
  host.update("db", { createdMs: hoursAgo(50), startedMs: hoursAgo(1), health: "healthy" });
  host.update("cache", { state: "created", createdMs: hoursAgo(-1) });
  host.update("seed", { exitCode: 3, finishedMs: hoursAgo(5) });
  const items = (await printed("ps --all --json")).split("\n").map((line) => JSON.parse(line));
  assertEquals(items.map(({ Status }) => Status), [
    "Created",
    "Up 1 hour (healthy)",
    "Exited (3) 5 hours ago",
  ]);
  assertEquals(items[0].RunningFor, "Less than a second ago");
  assertObjectMatch(items[1], {
    ID: "shop-db-1000",
    RunningFor: "2 days ago",
    Publishers: [{ URL: "127.0.0.1", TargetPort: 6379, PublishedPort: 15_000, Protocol: "tcp" }],
  });
});

ifAllowed.test("`logs` passes on its range, and prints lines as Compose does", async () => {
  await using host = await enterShop(SHOP);
  assertEquals(await printed("logs db cache"), "db-1     | ready\ncache-1  | ready");
  assertEquals(await printed("logs -t --no-log-prefix db"), "1970-01-01T00:00:00.000Z ready");

  host.operations.logs = (_, { tell }) => Promise.resolve(tell({ type: "note", text: "a note" }));
  assertEquals(await compose("logs"), { code: 0, stdout: "", stderr: "a note" });

  const cases = {
    "--tail all": {},
    "-f -n 5": { tail: 5, until: "last exit" },
    "--since 0": { sinceMs: 0 },
    "--since 1700000000": { sinceMs: 1_700_000_000_000 },
    "--since 2024-01-01T00:00:00Z": { sinceMs: Date.UTC(2024, 0) },
  };
  for (const [flags, range] of Object.entries(cases)) {
    await printed(`logs ${flags} db`);
    assertEquals(host.take("logs"), { project: "shop", services: ["db"], ...range }, flags);
  }
  await printed("logs --since 48h");
  assertEquals(Math.round((systemClock.now() - host.take("logs").sinceMs) / HOUR_MS), 48);
  assertEquals((await compose("logs --since soon")).code, 2);
});

ifAllowed.test("`port` prints the address of a port of a running service", async () => {
  await using _ = await enterShop(SHOP);
  await compose("up -d");
  assertEquals(await printed("port cache 6379"), "127.0.0.1:15001");
  assertEquals((await compose("port db 80")).stderr, "no port 80/tcp for container shop-db-1");
  assertEquals((await compose("port seed 80")).stderr, 'service "seed" is not running');
  assertEquals((await compose("port --protocol udp db 6379")).code, 2);
});

ifAllowed.test("`config` lists a file's parts, and prints it so that it can be read again", async () => {
  using _ = enterFolder({
    "compose.yaml": `name: shop
services:
  db: { image: redis, command: echo $$HOME, volumes: ["data:/data"] }
  app: { build: ., depends_on: [db] }
  spare: { image: redis, profiles: [b, a] }
volumes: { data: {} }`,
  });
  const cases = {
    "config --services": "app\ndb",
    "config --services db": "db",
    "--profile * config --services": "app\ndb\nspare",
    "config --images": "shop-app\nredis",
    "config --profiles": "a\nb",
    "config --volumes": "data",
    "config --networks": "default",
    "config -q": "",
  };
  for (const [words, expected] of Object.entries(cases)) {
    assertEquals(await printed(words), expected, words);
  }

  const json = await printed("config --format json");
  assertEquals(JSON.parse(json).services.db.command, ["echo", "$$HOME"]);
  const yaml = await printed("config");
  assert(yaml.startsWith("name: shop\n"), yaml);
  Deno.writeTextFileSync("again.yaml", yaml);
  assertEquals(await printed("-f again.yaml config --format json"), json);
});

Deno.test("`compose` prints its version and its help, and builds nothing", async () => {
  assertEquals(await printed("version --short"), "2.40.0");
  assertEquals(await printed("version -f json"), '{"version":"v2.40.0"}');
  for (const words of ["version", "--version", "-v"]) {
    assertEquals(await printed(words), "Docker Compose version v2.40.0 (groundwork)");
  }
  assertMatch(await printed("--help"), /^Run the commands of Docker Compose|Usage/m);
  assertMatch((await compose("pull --quiet")).stderr, /^Nothing is built or pulled/);
});

ifAllowed.test("`config --no-interpolate` leaves variables as they are written", async () => {
  const db = {
    image: "postgres:${TAG:?}",
    environment: ["A=${B}", "C=$$D"],
    ports: ["${PORT:-5432}:5432"],
  };
  using _ = enterFolder({ "compose.yaml": JSON.stringify({ services: { db } }) });
  const { services } = JSON.parse(await printed("config --no-interpolate --format json"));
  assertEquals(services.db, { ...db, networks: { default: null } });
});
