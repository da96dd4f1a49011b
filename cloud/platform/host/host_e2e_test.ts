import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  canMountSmallDisk,
  fillDisk,
  onSmallDisk,
  temporaryFolder,
} from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { send } from "./process_table.ts";
import { namesIn, statOf, textOf } from "./files.ts";
import { keeperScript } from "./_keeper.ts";
import { diskProblem } from "../cluster/folder.ts";
import { assignment, linesOf, reaches, TestHosts } from "./_test_hosts.ts";

const ignore = Deno.build.os !== "linux";
const sh = (script: string, worker = true) => ({ command: ["sh", "-c", script], worker });
const JOB = { isJob: true };
const runs = (pid: string): boolean => textOf(`/proc/${pid}/cmdline`) !== "";
const SERVER = `let status = 200;
Deno.serve({ port: +Deno.env.get("PORT"), hostname: Deno.env.get("HOST"), onListen() {} }, (request) => {
  if (request.url.endsWith("/break")) status = 500;
  return new Response(String(Deno.pid), { status });
});`;
const server = { command: [Deno.execPath(), "run", "-A", "--no-config", "main.js"] };

ifAllowed.test(
  "A process gets its variables, secrets and volumes, and none of the node's",
  { ignore },
  async () => {
    await using hosts = new TestHosts();
    const host = await hosts.open(), artifact = await hosts.store(host);
    Deno.env.set("GROUNDWORK_TEST_TOKEN", "secret");
    using _ = { [Symbol.dispose]: () => Deno.env.delete("GROUNDWORK_TEST_TOKEN") };
    const settings = {
      ...sh(`echo "$INSTANCE,$DB_URL,$CACHE_URL,$GROUNDWORK_TEST_TOKEN" > /dev/stderr
      cat "$SECRETS_DIR/key" note; echo; echo changed > note
      echo x >> data/count; wc -l < "$VOLUME_MY_DATA/count"; printf end; exit 3`),
      env: { DB_URL: "own" },
      volumes: [{ name: "my-data.2", target: "data" }],
    };
    const secrets = [{ name: "key", value: new TextEncoder().encode("k:") }];
    host.run(assignment("app-1", artifact, settings, { secrets }));
    await until(() => host.statuses.get("app-1")!.failures >= 2);
    host.stop("app-1");
    await reaches(host, "app-1", "exited");
    const run = (count: string) => ["app-1,own,from the node,", "k:original", count, "end"];
    assertEquals((await linesOf(host, "app")).slice(0, 8), [...run("1"), ...run("2")]);
    host.run(
      assignment("odd", artifact, { command: ["printenv", "a.b"], env: { "a.b": "c d" } }, JOB),
    );
    assertEquals((await reaches(host, "odd", "exited")).exitCode, 0);
    assertEquals(await linesOf(host, "odd"), ["c d"]);
    assertEquals(hosts.warnings, []);
  },
);

ifAllowed.test(
  "A server becomes ready, is adopted, and is restarted when it is unhealthy",
  { ignore },
  async () => {
    await using hosts = new TestHosts();
    let host = await hosts.open();
    const web = assignment("web-1", await hosts.store(host, { "main.js": SERVER }), {
      ...server,
      health: { path: "/health", intervalMs: 20, timeoutMs: 60_000 },
    });
    const get = async (path: string) =>
      await (await fetch(`http://${host.statuses.get("web-1")!.listeners[0]!.local}${path}`))
        .text();
    host.run(web);
    await reaches(host, "web-1", "ready");
    const pid = await get("/");
    await host.close("leave");
    host = await hosts.open();
    assertEquals(host.statuses.get("web-1")!.state, "ready");
    host.run(web);
    assert((await host.usage())[0]!.memoryBytes > 1e6);
    assertEquals(await get("/break"), pid);
    const { reason, failures } = await reaches(host, "web-1", "ready", 1);
    assertEquals([reason, failures, runs(pid)], ["unhealthy: GET /health returned 500", 1, false]);
  },
);

ifAllowed.test("A health check names the application's domain", { ignore }, async () => {
  await using hosts = new TestHosts();
  const host = await hosts.open();
  const main = `require("http").createServer(({ headers }, response) =>
    response.writeHead(headers.host === "shop.example" ? 200 : 400).end()).listen(process.env.PORT, process.env.HOST)`;
  const settings = {
    command: ["node", "-e", main],
    domains: ["shop.example"],
    health: { path: "/up" },
  };
  host.run(assignment("web-1", await hosts.store(host), settings));
  const status = () => host.statuses.get("web-1")!;
  await until(() => status().state === "ready" || status().reason?.includes("returned"));
  assertEquals(status().state, "ready");
});

ifAllowed.test(
  "A replica ends with its children, also those that ignore SIGTERM or leave its group",
  {
    ignore,
  },
  async () => {
    await using hosts = new TestHosts();
    const host = await hosts.open(), artifact = await hosts.store(host);
    const script = `trap '' TERM; sleep 600 & echo $!; setsid sleep 600 & echo $!; wait`;
    host.run(assignment("app-1", artifact, { ...sh(script), stopTimeoutMs: 50 }));
    await until(async () => (await linesOf(host, "app")).length === 2);
    const pids = await linesOf(host, "app");
    assertEquals(pids.map(runs), [true, true]);
    host.stop("app-1");
    assertEquals((await reaches(host, "app-1", "exited")).failures, 0);
    assertEquals(pids.map(runs), [false, false]);
    host.stop("unknown");
    assertEquals(host.statuses.get("unknown")!.state, "exited");
    for (const id of ["app-1", "unknown"]) host.forget(id);
    assertEquals(host.statuses.size, 0);
  },
);

ifAllowed.test("A job runs once, and keeps its exit code and each line while the node is away", {
  ignore,
}, async () => {
  await using hosts = new TestHosts();
  let host = await hosts.open();
  const artifact = await hosts.store(host), gate = `${hosts.folder.path}/gate`;
  const script =
    `seq 1 3; printf half; until [ -e ${gate} ]; do sleep 0.05; done; seq 4 3000; exit 7`;
  const jobs = [
    assignment("job", artifact, sh(script), JOB),
    assignment("killed", artifact, sh("echo once; sleep 600"), JOB),
  ];
  for (const job of jobs) host.run(job);
  await until(async () =>
    (await linesOf(host, "job")).length && (await linesOf(host, "killed")).length
  );
  await host.close("leave");
  const folder = `${hosts.folder.path}/one/replicas`;
  // As if the node had died between storing the lines and noting how far it was.
  Deno.removeSync(`${folder}/job/position.json`);
  Deno.writeTextFileSync(gate, "");
  const record = JSON.parse(textOf(`${folder}/killed/replica.json`));
  send(-record.handle.pid, "SIGKILL");
  // Another process has its ID by now.
  const other = new Deno.Command("sleep", { args: ["600"] }).spawn();
  record.handle.pid = other.pid;
  Deno.writeTextFileSync(`${folder}/killed/replica.json`, JSON.stringify(record));
  await until(() => textOf(`${folder}/job/output/exit`).startsWith("7"));
  host = await hosts.open();
  for (const job of jobs) host.run(job);
  assertEquals((await reaches(host, "job", "exited")).exitCode, 7);
  const { exitCode, reason } = await reaches(host, "killed", "exited");
  assertEquals([exitCode, reason], [undefined, "ended without an exit code"]);
  assertEquals(
    await linesOf(host, "job"),
    Array.from({ length: 3_000 }, (_, at) => at === 3 ? "half4" : `${at + 1}`),
  );
  assertEquals(await linesOf(host, "killed"), ["once"]);
  other.kill("SIGINT");
  assertEquals((await other.status).signal, "SIGINT");
});

ifAllowed.test(
  "Restart policies, a missing program and the memory limit show in the status",
  { ignore },
  async () => {
    await using hosts = new TestHosts();
    const host = await hosts.open(), artifact = await hosts.store(host);
    host.run(assignment("done", artifact, { ...sh("exit 0"), restart: "on-failure" }));
    host.run(assignment("missing", artifact, { command: ["no-such-program"], restart: "no" }));
    const hog = { ...sh("x=$(seq 1000000); sleep 600; echo $x"), memoryBytes: 4 << 20, cpus: 1 };
    host.run(assignment("hog", artifact, { ...hog, restart: "no" }));
    assertMatch((await reaches(host, "hog", "ready")).warnings!.join(), /CPU time.*once a second/);
    assertEquals((await reaches(host, "done", "exited")).failures, 0);
    assertEquals((await reaches(host, "missing", "exited", 1)).reason, "exited with code 127");
    assertMatch((await linesOf(host, "missing")).join(), /no-such-program.*not found/);
    assertEquals(
      (await reaches(host, "hog", "exited", 1)).reason,
      "killed for exceeding its memory limit",
    );
  },
);

ifAllowed.test("Two replicas never run on one volume", { ignore }, async () => {
  await using hosts = new TestHosts();
  const host = await hosts.open(), artifact = await hosts.store(host);
  const volumes = [{ name: "data", target: "data" }];
  const settings = { ...sh("mkdir data/lock && sleep 0.1 && rmdir data/lock"), volumes };
  for (const id of ["a", "b"]) host.run(assignment(id, artifact, settings, JOB));
  for (const id of ["a", "b"]) assertEquals((await reaches(host, id, "exited")).exitCode, 0);
  host.run(assignment("c", artifact, { ...sh("sleep 600"), volumes }));
  await reaches(host, "c", "ready");
  await assertRejects(() => host.removeVolume("one", "data"), Error, "c uses it");
});

ifAllowed.test("A flood is cut down to its last lines, with a note", { ignore }, async () => {
  await using hosts = new TestHosts();
  const host = await hosts.open(), artifact = await hosts.store(host);
  const script = `yes ${"x".repeat(999)} | head -n 30000; echo last words`;
  host.run(assignment("flood", artifact, sh(script), JOB));
  await reaches(host, "flood", "exited");
  const lines = await linesOf(host, "flood");
  const dropped = lines.flatMap((line) => /^groundwork: (\d+) bytes/.exec(line)?.[1] ?? []);
  const keptBytes = lines.filter((line) => line[0] === "x").reduce(
    (sum, line) => sum + line.length + 1,
    0,
  );
  assert(dropped.length > 0);
  assertEquals(dropped.reduce((sum, text) => sum + Number(text), keptBytes), 30_000_000);
  assertEquals(lines.at(-1), "last words");
});

ifAllowed.test(
  "`logs()` merges nodes, follows, and picks up a node that comes later",
  { ignore },
  async () => {
    await using hosts = new TestHosts();
    const one = await hosts.open(),
      two = await hosts.open("two"),
      artifact = await hosts.store(one);
    for (const [number, host] of [one, two, one].entries()) {
      host.run(assignment(`app-${number}`, artifact, sh(`sleep 0.02; echo ${number}`), JOB));
      await reaches(host, `app-${number}`, "exited");
    }
    assertEquals(await linesOf(two, "app"), ["0", "1", "2"]);
    assertEquals(await linesOf(two, "app", { name: "app-0" }), ["0"]);
    const seen: string[] = [], query = { app: "app", tail: 2, follow: true };
    for await (
      const { replica, text } of one.logs(
        query,
        new AbortController().signal,
        (text) => seen.push(text),
      )
    ) {
      if (seen.push(`${replica} ${text}`) === 3) break;
      if (seen.length === 2) {
        (await hosts.open("three")).run(
          assignment("app-3", artifact, sh("echo 3"), JOB),
        );
      }
    }
    assertEquals(seen, ["app-1 1", "app-2 2", "app-3 3"]);
  },
);

ifAllowed.test(
  "A program never starts if its node dies before it has recorded the run",
  { ignore },
  async () => {
    using folder = temporaryFolder();
    const args = [
      "-c",
      keeperScript("mark", []),
      "name",
      folder.path,
      "touch",
      `${folder.path}/ran`,
    ];
    const keeper = spawn("/bin/sh", args, { stdio: ["pipe", "ignore", "ignore"], detached: true });
    keeper.stdin.end();
    await once(keeper, "exit");
    assertEquals(namesIn(folder.path), []);
  },
);

const FULL = "A full disk fails no write of a replica, and its log says what happened";
ifAllowed.test(
  FULL,
  { ignore: ignore || !canMountSmallDisk() },
  () =>
    onSmallDisk(FULL, async (disk) => {
      await using hosts = new TestHosts();
      const host = await hosts.open("one", "process", disk), gate = `${hosts.folder.path}/gate`;
      const after = (step: string) => `until [ -e ${gate}${step} ]; do sleep 0.02; done`;
      const script = `set -e; ${after("1")}; seq 30000; touch ${gate}2; ${
        after("3")
      }; echo; echo alive`;
      host.run(assignment("job", await hosts.store(host), sh(script), JOB));
      await reaches(host, "job", "ready");
      {
        using _ = fillDisk(disk);
        assertEquals(diskProblem(disk), `The disk of ${disk} is full`);
        await assertRejects(() => hosts.store(host, { a: "b" }), Error, "the disk of one is full");
        Deno.writeTextFileSync(`${gate}1`, "");
        await until(() => statOf(`${gate}2`));
      }
      Deno.writeTextFileSync(`${gate}3`, "");
      assertEquals((await reaches(host, "job", "exited")).exitCode, 0);
      const lines = await linesOf(host, "job");
      assert(lines.includes("groundwork: Some output was dropped: the disk was full"));
      assert(lines.includes("alive"));
    }),
);
