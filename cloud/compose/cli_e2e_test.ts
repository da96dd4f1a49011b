import {
  assert,
  assertEquals,
  assertMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { join } from "@std/path";
import { existsSync } from "node:fs";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { findRunning, type RunningInfo } from "../stack/running.ts";
import { type HostedProject, hostedProjectWith } from "./_test_hosted_project.ts";
import { countVisit, projectWith, urlsIn } from "./_test_project.ts";

async function statesOf(project: HostedProject): Promise<string> {
  const output = await project.ok("compose ps -a --format {{.Service}}={{.State}}");
  return output.trim().replaceAll("\n", " ");
}

async function readUntil(
  stream: ReadableStream<Uint8Array<ArrayBuffer>>,
  pattern: RegExp,
): Promise<string> {
  let text = "";
  for await (const bytes of stream.values({ preventCancel: true })) {
    text += new TextDecoder().decode(bytes);
    if (pattern.test(text)) return text;
  }
  throw new Error(`It has ended without ${pattern}: ${text}`);
}

ifAllowed.test("adding, changing or stopping one service leaves the others alone", async () => {
  const file = (more: string) =>
    `services:
  db: { image: redis, ports: ["6379"], tmpfs: [/data] }
  cache: { image: redis, ports: ["6379"], ${more} }
  mysql: { image: mysql }`;
  await using project = hostedProjectWith({ "compose.yaml": file("") });
  const { db } = urlsIn(await project.ok("up -d db"));
  await using client = await RedisClient.connect(db!);
  const connection = await client.command("CLIENT", "ID");
  await countVisit(db!);

  const { cache } = urlsIn(await project.ok("up -d cache"));
  await countVisit(cache!);
  assertStringIncludes(await project.ok("up -d"), "skipped mysql");
  Deno.writeTextFileSync(join(project.path, "compose.yaml"), file("command: --requirepass pw"));
  const changed = urlsIn(await project.ok("up -d")).cache!;
  assertMatch(changed, /:pw@/);
  assertEquals(await countVisit(changed), 2);

  await project.ok("stop cache");
  await assertRejects(() => countVisit(changed));
  await project.ok("restart cache");
  await project.ok("down cache");
  assertEquals(await statesOf(project), "db=running");
  assertEquals([await client.command("CLIENT", "ID"), await countVisit(db!)], [connection, 2]);

  Deno.writeTextFileSync(join(project.path, "compose.yaml"), "services: { new: { image: redis } }");
  assertEquals(Object.keys(urlsIn(await project.ok("up -d"))), ["new"]);
  assertEquals(await statesOf(project), "db=exited new=running");
});

ifAllowed.test("`compose` takes a service through Compose's states, and leaves no process", async () => {
  const [first, second] = [freePort(), freePort()];
  await using project = projectWith({
    "compose.yaml": `name: shop
services:
  a: { image: redis, ports: ["${first}:6379", "${second}:6379"] }
  b: { image: redis, depends_on: [a] }
  c: { image: redis, profiles: [more] }
  web: { build: ., depends_on: [a] }`,
  });
  assertMatch((await project.gw("compose start a")).stderr, /"a" has no container to start/);
  const { stdout, stderr } = await project.gw("compose up -d --build a");
  assertEquals(stdout, "");
  assertMatch(stderr, /Container shop-a-1 Started/);
  assertEquals(await statesOf(project), "a=running");
  assertEquals(await project.ok("compose port a 6379"), `127.0.0.1:${first}\n`);
  assertEquals([
    await countVisit(`redis://localhost:${first}`),
    await countVisit(`redis://127.0.0.1:${second}`),
  ], [1, 2]);

  await project.ok("compose --profile more up --wait");
  await project.ok("compose kill");
  assertEquals(await statesOf(project), "a=exited b=exited c=running");
  await project.ok("compose start b");
  assertEquals(await countVisit(`redis://127.0.0.1:${first}`), 3);
  await project.ok("compose rm -fsv b");
  assertEquals(await project.ok("compose ps --services"), "a\nc\n");
  assertMatch(
    await project.ok("compose logs --tail 1 a"),
    /^a-1 +\| .*Ready to accept connections.*\n$/,
  );
  assertEquals(await project.ok("compose config --services"), "a\nb\nweb\n");

  await project.ok("compose --profile more down");
  assertEquals(findRunning(join(project.store, "shop")), undefined);
  assertEquals(await statesOf(project), "");
});

ifAllowed.test("a service restarts with one that it depends on only if it asks to", async () => {
  await using project = hostedProjectWith({
    "compose.yaml": `services:
  a: { image: redis }
  b: { image: redis, tmpfs: [/data], depends_on: { a: { restart: true } } }
  c: { image: redis, tmpfs: [/data], depends_on: [a] }`,
  });
  const { b, c } = urlsIn(await project.ok("up -d"));
  const visit = () => Promise.all([b!, c!].map(countVisit));
  await visit();
  await project.ok("compose restart a");
  assertEquals(await visit(), [1, 2]);
  await project.ok("compose up -d --always-recreate-deps b");
  assertEquals(await visit(), [1, 3]);
});

ifAllowed.test("`exec`, `run` and set-up containers run our programs, and no others", async () => {
  await using project = projectWith({
    "seed.sql": "CREATE TABLE items AS SELECT 'pen' AS name;",
    "compose.yaml": `services:
  db:
    image: postgres:16
    environment: { POSTGRES_USER: app, POSTGRES_PASSWORD: pw }
    healthcheck: { test: pg_isready -U app }
  seed:
    image: postgres:16
    environment: { PGPASSWORD: pw }
    command: psql -h db -U app -f /seed.sql
    volumes: [./seed.sql:/seed.sql]
    depends_on: { db: { condition: service_healthy } }
  web: { build: . }`,
  });
  await project.ok("compose up --wait");
  assertEquals(
    await project.ok(["compose", "exec", "-T", "db", "psql", "-U", "app", "-Atc", "TABLE items"]),
    "pen\n",
  );
  const remote = ["psql", "-h", "db", "-U", "app", "-Atc", "SELECT 7"];
  assertEquals(await project.ok(["compose", "run", "--rm", "seed", ...remote]), "7\n");

  const fed = project.spawn("exec -e PGUSER=app db psql -At");
  await ReadableStream.from(["SELECT 6 * 7;"]).pipeThrough(new TextEncoderStream()).pipeTo(
    fed.stdin,
  );
  assertEquals(new TextDecoder().decode((await fed.output()).stdout), "42\n");

  const marker = join(project.path, "marker");
  assertEquals((await project.gw(["exec", "db", "sh", "-c", `perl -e 1 '${marker}'`])).code, 127);
  await project.gw(["exec", "db", "sh", "-c", `echo > '${marker}'`]);
  assert(!existsSync(marker));
  assertMatch((await project.gw("compose exec web npm test")).stderr, /web does not run here/);
  assertMatch((await project.gw("compose up --exit-code-from web")).stderr, /Cannot wait for web/);
});

ifAllowed.test("`compose cp` copies to and from the files that `exec` sees, and no others", async () => {
  await using project = hostedProjectWith({
    "compose.yaml": "services:\n  cache: { image: redis }",
    "seed/a.txt": "one",
  });
  await project.ok("up -d");
  await project.ok("compose cp seed cache:/tmp");
  await project.ok("compose cp cache:/tmp/seed/a.txt b.txt");
  assertEquals(Deno.readTextFileSync(join(project.path, "b.txt")), "one");
  assertStringIncludes((await project.gw("compose cp b.txt cache:/data")).stderr, "copy to /tmp");
});

ifAllowed.test("`compose up` reports a set-up container that fails", async () => {
  await using project = hostedProjectWith({
    "compose.yaml": `services:
  a: { image: redis }
  seed: { image: redis, command: sh -c "echo no luck; exit 3" }
  b: { image: redis, depends_on: { seed: { condition: service_completed_successfully } } }`,
  });
  const { code, stderr } = await project.gw("compose up -d");
  assertEquals(code, 1);
  assertMatch(stderr, /compose\.yaml:3: seed has exited with code 3\n +no luck/);
  assertEquals(await statesOf(project), "a=exited b=created seed=exited");
  assertEquals((await project.gw("compose up --exit-code-from seed a seed")).code, 3);
});

ifAllowed.test("`up` in the foreground takes other commands, and ends with the last service", async () => {
  await using project = projectWith({
    "compose.yaml": "services:\n  a: { image: redis }\n  b: { image: redis }",
  });
  const foreground = project.spawn("up a");
  await foreground.stdin.close();
  await readUntil(foreground.stdout, /Ctrl-C/);
  assertMatch((await project.gw("up")).stderr, /^The project runs already/);
  await project.ok("up -d b");
  await project.ok("restart");
  await project.ok("stop a");
  assertEquals(await statesOf(project), "a=exited b=running");

  assertMatch(await project.ok("down"), /^Stopped\./);
  await readUntil(foreground.stdout, /Stopped\./);
  await Promise.all([foreground.stdout.cancel(), foreground.stderr.cancel()]);
  assertEquals((await foreground.status).code, 0);
});

ifAllowed.test("commands at the same time share one stack, whose data survives `kill -9`", async () => {
  await using project = projectWith({
    "dev.yaml":
      "name: shop\nservices:\n  a: { image: redis, command: --appendonly yes --appendfsync always }",
  });
  const outputs = await Promise.all([1, 2, 3].map(() => project.ok("up -d -f dev.yaml")));
  assertEquals(new Set(outputs).size, 1);
  assertStringIncludes(outputs[0]!, 'down --file dev.yaml" stops everything');
  await countVisit(urlsIn(outputs[0]!).a!);

  const folder = join(project.store, "shop");
  Deno.kill((findRunning(folder) as RunningInfo).pid, "SIGKILL");
  await until("the end", () => findRunning(folder) === undefined);
  await project.ok("compose -f dev.yaml start");
  assertEquals(await countVisit(JSON.parse(await project.ok("env --json")).REDIS_URL), 2);
});

ifAllowed.test("the console of `up` has a password if a service has one, or if it is given one", async () => {
  await using project = projectWith({
    "compose.yaml": `services:
  open: { image: redis }
  db: { image: postgres, environment: [POSTGRES_PASSWORD=pw] }`,
  });
  const statusOf = async (url: string | URL): Promise<number> => {
    // A console that is being replaced still answers for a moment on the connections that it has.
    const response = await fetch(url, { headers: { connection: "close" } });
    await response.arrayBuffer();
    return response.status;
  };
  const plain = urlsIn(await project.ok("up -d --console open")).console!;
  assertEquals([new URL(plain).password, await statusOf(`${plain}redis`)], ["", 200]);

  const { console: madeUp, db } = urlsIn(await project.ok("up -d"));
  assertMatch(new URL(madeUp!).password, /^\w{24}$/);
  assertEquals([await statusOf(`${plain}sql`), await statusOf(`${madeUp}sql`)], [401, 200]);
  assertStringIncludes(await project.ok("status"), ` ${madeUp} `);

  const given = urlsIn(await project.ok("up -d --console --password word")).console!;
  assertEquals(new URL(given).password, "word");
  assertMatch(await project.ok("status"), /console +running +http:[^@ ]+ .* your password/);
  assertEquals([await statusOf(`${madeUp}sql`), await statusOf(`${given}sql`)], [401, 200]);
  assertEquals(await countVisit(db!), 1);

  await project.ok("down");
  const again = urlsIn(await project.ok("up -d --console db")).console!;
  assertEquals(new URL(again).password, new URL(madeUp!).password);
});

ifAllowed.test("the console of `up` has a password for logins that are not part of a URL", async () => {
  const services = [
    "image: minio/minio, command: server /data",
    "image: axllent/mailpit, environment: [MP_UI_AUTH=ada:pw]",
    `image: redis, command: [redis-server, --user, default, "on", ">pw", allkeys, +@all]`,
    "image: redis, command: redis-server /redis.conf, volumes: [./redis.conf:/redis.conf]",
  ];
  const open: string[] = [];
  for (const service of services) {
    await using project = projectWith({
      "compose.yaml": `services: { only: { ${service} } }`,
      "redis.conf": "user default on >pw allkeys +@all\n",
    });
    const url = urlsIn(await project.ok("up -d --console")).console!;
    if (new URL(url).password === "") open.push(service);
  }
  assertEquals(open, []);
});
