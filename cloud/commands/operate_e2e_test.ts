import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { exposedPaths } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { run, StartedStack } from "../stack/_test_cli.ts";

const isWindows = Deno.build.os === "windows";

async function get(url: string): Promise<{ status: number; text: string; id: string | null }> {
  const response = await fetch(url);
  const id = response.headers.get("x-request-id");
  return { status: response.status, text: await response.text(), id };
}

ifAllowed.test(
  "a running stack is looked at, reloaded, backed up and stopped by other commands (Deno)",
  {
    ignore: isWindows,
  },
  async (t) => {
    const folder = await Deno.makeTempDir();
    const data = `${folder}/data`;
    const stack = new StartedStack(data, ["--log-format", "json"]);
    const [, url] = await stack.until(/console +running +(http:\S+) [^]*Ctrl-C/);
    const log = `${data}/stack.log`;

    await t.step("services have their usual names, and demonstrations stand apart", () => {
      for (const name of ["postgres", "sqlite", "etcd", "redis"]) {
        assertMatch(stack.output, new RegExp(`\\n${name} +running`));
      }
      assertStringIncludes(
        stack.output,
        "\nDemonstrations in the console: playground, crawl, limiter, proxy\n",
      );
    });

    await t.step("the control port does nothing without its token", async () => {
      const { control } = JSON.parse(await Deno.readTextFile(`${data}/stack.json`));
      for (
        const [method, path] of [["GET", "status"], ["GET", "backup"], ["POST", "stop"]] as const
      ) {
        for (const headers of [{}, { authorization: "Bearer wrong" }]) {
          const response = await fetch(`${control}/${path}`, { method, headers });
          assertEquals([response.status, await response.text()], [401, "Unauthorized"]);
        }
      }
    });

    await t.step("other users can enter neither the data folder nor a service's", () => {
      const isNearTop = (line: string) => line.slice(data.length).split("/").length <= 2;
      assertEquals(exposedPaths(data).filter(isNearTop), []);
    });

    await t.step("a second one says where the first one is", async () => {
      const { code, stderr } = await run(["start", "--data", data]);
      assertEquals(code, 1);
      assertEquals(
        stderr,
        `A stack runs on ${data} already (process ${stack.process.pid}): ${url}\n` +
          `Stop it with "deno task groundwork stop --data ${data}", or choose another folder with --data.\n`,
      );
    });

    await t.step("a response's id is in the log", async () => {
      const { id } = await get(`${url}nothing?password=1`);
      const line = await until(async () => {
        const lines = (await Deno.readTextFile(log).catch(() => "")).split("\n");
        return lines.find((line) => line.includes(id!));
      });
      const { time, durationMs, ...entry } = JSON.parse(line);
      assertEquals(entry, {
        level: "info",
        service: "console",
        message: "GET /nothing 404",
        method: "GET",
        path: "/nothing",
        status: 404,
        remoteAddress: "127.0.0.1",
        requestId: id,
      });
      assert(durationMs >= 0 && Date.parse(time) > 0);
    });

    await t.step("SIGHUP opens the log again", async () => {
      await Deno.rename(log, `${log}.old`);
      stack.process.kill("SIGHUP");
      await until(async () => {
        await get(`${url}healthz?`);
        await get(`${url}nothing`);
        return (await Deno.readTextFile(log).catch(() => "")).includes("/nothing");
      });
    });

    await t.step("Redis comes back on its port when a client has ended it", async () => {
      const port = Number(/redis:\/\/127\.0\.0\.1:(\d+)/.exec(stack.output)![1]);
      {
        using client = await Deno.connect({ hostname: "127.0.0.1", port });
        await client.write(new TextEncoder().encode("SHUTDOWN\r\n"));
        await client.read(new Uint8Array(10));
      }
      await until(async () => (await get(`${url}healthz`)).status === 503);
      const { text } = await until(async () => {
        const health = await get(`${url}healthz`);
        return health.status === 200 && health;
      });
      assertEquals(JSON.parse(text).services.redis, "running");
      using client = await Deno.connect({ hostname: "127.0.0.1", port });
      await client.write(new TextEncoder().encode("PING\r\n"));
      const buffer = new Uint8Array(10);
      assertEquals(await client.read(buffer), 7);
    });

    await t.step("`status`, `logs` and `backup`", async () => {
      const [status, logs, backup] = await Promise.all([
        run(["status", "--data", data]),
        run(["logs", "--data", data, "--lines", "1"]),
        run(["backup", `${folder}/a.tar.gz`, "--data", data]),
      ]);
      assertEquals([status.code, status.stderr], [0, ""]);
      assertMatch(status.stdout, /\nredis +running[^]*Process \d+, up .* requests, .*MiB\n$/);
      assertEquals(logs.stdout.split("\n").length, 2, logs.stdout);
      assertMatch(backup.stderr, /^Backup written to .*a\.tar\.gz: [\d.]+ kiB\n$/i);
      const restore = await run(["restore", `${folder}/a.tar.gz`, "--data", `${folder}/b`]);
      assertMatch(
        restore.stderr,
        /^Restored files, redis, kv, sqlite, postgres, git, grpc, etcd, denokv, prometheus, loki, elasticsearch, broker, mail, s3 to .*; all checked\n$/,
      );
      const again = await run(["restore", `${folder}/a.tar.gz`, "--data", `${folder}/b`]);
      assertEquals(again.code, 1);
      assertStringIncludes(again.stderr, "it is not empty");
    });

    await t.step("`stop`", async () => {
      const [stop, end] = await Promise.all([run(["stop", "--data", data]), stack.end()]);
      assertEquals([stop.code, stop.stdout, stop.stderr], [0, "Stopped.\n", ""]);
      assertEquals(end.code, 0);
      assert(stack.output.endsWith("Stopping …\nStopped.\n"), stack.output);
      const none = await run(["stop", "--data", data]);
      assertEquals([none.code, none.stderr], [1, `No stack runs on ${data}\n`]);
    });
    await Deno.remove(folder, { recursive: true });
  },
);

ifAllowed.test("signals that come twice stop once, and ignored ones stay ignored (Deno)", {
  ignore: isWindows,
}, async () => {
  const data = await Deno.makeTempDir();
  const ignoring = new StartedStack(data, ["console", "redis", "--log", "-"], "trap '' HUP INT");
  const [, url] = await ignoring.until(/console runs at (http:\S+)\n/);
  ignoring.process.kill("SIGHUP");
  ignoring.process.kill("SIGINT");
  const health = await get(`${url}healthz`);
  assertEquals(health.status, 200, health.text);
  for (let i = 0; i < 3; i++) ignoring.process.kill("SIGTERM");
  const { code, stderr } = await ignoring.end();
  assertEquals([code, stderr], [0, ""]);
  assertMatch(ignoring.output, /Stopping …\n[^]*Stopped\.\n$/);
  assertEquals(ignoring.output.match(/Stopping/g)!.length, 1);
  await Deno.remove(data, { recursive: true });
});

ifAllowed.test("a reader of the log that stands still stops neither requests nor the end", {
  ignore: isWindows,
}, async () => {
  const data = await Deno.makeTempDir();
  const stack = new StartedStack(data, ["console", "files", "--log", "-", "--log-format", "json"]);
  const [, url] = await stack.until(/console runs at (http:[^"]+)"/);
  // Each line has the path twice. That is more than a pipe holds, and the stream before it.
  const path = "x".repeat(1_000);
  for (let i = 0; i < 200; i++) assertEquals((await get(url + path)).status, 404);
  stack.process.kill("SIGTERM");
  const { code } = await stack.process.status;
  assertEquals(code, 0);
  await stack.end();
  await Deno.remove(data, { recursive: true });
});

ifAllowed.test("a forgotten promise that fails ends the stack in order, with a failure", async () => {
  const data = await Deno.makeTempDir();
  const program = new URL("./testdata/forgotten_promise.ts", import.meta.url).href;
  const { code, stdout, stderr } = await run([data], {}, program);
  assertEquals(code, 1);
  assert(stdout.endsWith("Stopping …\nStopped.\n"), stdout);
  assertMatch(stderr, /An error that nobody handled ends the stack: forgotten \\u001b\[2J/);
  assertStringIncludes(await Deno.readTextFile(`${data}/stack.log`), "forgotten");
  await Deno.remove(data, { recursive: true });
});
