// @ts-nocheck: tests need no type annotations
/** What the files of `deno test` share through their process: variables, fixed ports and the working folder. */
// Needs Deno: it runs Deno's own test runner.
import { assertEquals, assertMatch } from "@std/assert";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { runDenoProject, startMeetingPoint, withKit } from "./_test_deno_project.ts";

/** Runs `deno test` under `run --parallel`, and checks that it passes. */
async function runPassing(files, flags = ["-A"]) {
  const args = ["redis", "--parallel=2", "--", "deno", "test", ...flags];
  const result = await runDenoProject({ args, files });
  assertEquals(result.code, 0, result.output);
  return result;
}

/** A test file that changes variables, and reads them once `other`, which runs beside it, has too. */
const changingVariables = (name, other) =>
  withKit(`Deno.test("has its own variables", async () => {
    const url = Deno.env.get("REDIS_URL");
    const hadMode = Deno.env.has("MODE");
    Deno.env.set("MODE", "${name}");
    process.env.LEVEL = "${name}";
    Deno.env.delete("REDIS_URL");
    Deno.writeTextFileSync("${name}.ready", "");
    while (!process.getBuiltinModule("node:fs").existsSync("${other}.ready")) {
      await new Promise((resolve) => setTimeout(resolve, 5));
    }

    const line = 'echo "$MODE $LEVEL $REDIS_URL."';
    const { stdout } = await new Deno.Command("sh", { args: ["-c", line] }).output();
    const { execSync, spawnSync } = await import("node:child_process");
    const code = 'postMessage(Deno.env.get("MODE"))';
    const worker = new Worker("data:text/javascript," + code, { type: "module" });
    const { data } = await new Promise((resolve) => worker.onmessage = resolve);
    worker.terminate();

    same(hadMode, false);
    same([process.env.MODE, Deno.env.toObject().LEVEL, data].join(), "${name},${name},${name}");
    same(new TextDecoder().decode(stdout).trim(), "${name} ${name} .");
    same(String(execSync(line)).trim(), "${name} ${name} .");
    same(String(spawnSync("sh", ["-c", line]).stdout).trim(), "${name} ${name} .");
    Deno.env.delete("MODE");
    Deno.env.set("REDIS_URL", url);
  });`);

for (const permissions of ["-A", "-ERW --allow-run"]) {
  ifAllowed.test(`files of \`deno test ${permissions}\` may set and restore the same variable`, async () => {
    const files = {
      "a_test.js": changingVariables("a", "b"),
      "b_test.js": changingVariables("b", "a"),
    };
    await runPassing(files, [...permissions.split(" "), "--parallel"]);
  });
}

ifAllowed.test("a `Worker` shares the variables, and a test imports from its fixed port", async () => {
  const port = freePort();
  await runPassing({
    "worker.js": `onmessage = () => {
        Deno.env.set("ECHO", Deno.env.get("LATE"));
        postMessage(0);
      };`,
    "a_test.js": withKit(`Deno.test("shares", async () => {
        const worker = new Worker(import.meta.resolve("./worker.js"), { type: "module" });
        Deno.env.set("LATE", "on");
        worker.postMessage(0);
        await new Promise((resolve) => worker.onmessage = resolve);
        worker.terminate();
        same(Deno.env.get("ECHO"), "on");
      });

      Deno.test("imports", async () => {
        const headers = { "content-type": "text/javascript" };
        const respond = () => new Response("export default 7", { headers });
        await using _ = Deno.serve({ hostname: "127.0.0.1", port: ${port} }, respond);
        same((await import("http://127.0.0.1:${port}/" + crypto.randomUUID())).default, 7);
      });`),
  });
});

ifAllowed.test("a server at a fixed port sees that port in `Host`", async () => {
  const port = freePort();
  await runPassing({
    "a_test.js": withKit(`Deno.test("has its host", async () => {
        const host = "127.0.0.1:${port}";
        const seen = [];
        await using _ = Deno.serve({ hostname: "127.0.0.1", port: ${port} }, (request) => {
          seen.push(new URL(request.url).host);
          if (!request.headers.has("upgrade")) return new Response();
          const protocol = request.headers.get("sec-websocket-protocol") ?? undefined;
          seen.push(protocol);
          return Deno.upgradeWebSocket(request, { protocol }).response;
        });

        using client = Deno.createHttpClient({});
        const response = await fetch("http://" + host, { client });
        const copy = response.clone();
        await Promise.all([response.text(), copy.text()]);
        same(copy.url, "http://" + host + "/");
        for (const options of [undefined, "chat", ["chat"], { protocols: ["chat"] }, { client }]) {
          const socket = new WebSocket("ws://" + host, options);
          socket.onopen = () => socket.close();
          await new Promise((resolve) => socket.onclose = resolve);
        }
        same(seen, [host, host, null, host, "chat", host, "chat", host, "chat", host, null]);
      });`),
  });
});

/** The ways to reach a server at a fixed port that we cannot redirect. Each gives the response's text. */
const UNSEEN_CLIENTS = {
  "a child that may not read variables": (url) => `
    Deno.writeTextFileSync("get.js", 'console.log(await (await fetch("${url}")).text())');
    const { stdout } = await new Deno.Command(Deno.execPath(), { args: ["run", "-N", "get.js"] }).output();
    return new TextDecoder().decode(stdout).trim();`,
  "a client's proxy": (url) => `
    using client = Deno.createHttpClient({ proxy: { url: "${url}" } });
    return await (await fetch("http://upstream.invalid/", { client })).text();`,
  "another server's redirect": (url) => `
    await using other = Deno.serve({ hostname: "127.0.0.1", port: 0 }, () => Response.redirect("${url}"));
    return await (await fetch("http://127.0.0.1:" + other.addr.port)).text();`,
};

for (const [name, get] of Object.entries(UNSEEN_CLIENTS)) {
  ifAllowed.test(`${name} reaches a server at a fixed port`, async () => {
    const port = freePort();
    await runPassing({
      "a_test.js": withKit(`async function get() { ${get(`http://127.0.0.1:${port}/`)} }
        Deno.test("is reached", async () => {
          await using _ = Deno.serve({ hostname: "127.0.0.1", port: ${port} }, () => new Response("fixed"));
          same(await get(), "fixed");
        });`),
    });
  });
}

/** A test file that works in a folder of its own, once the other file runs beside it. */
const movingTo = (name, meeting) =>
  withKit(`import { chdir } from "node:process";
  ${meeting.code}
  Deno.test("stays in its folder", async () => {
    const root = Deno.cwd();
    await meet("started");
    chdir("${name}");
    same(await redis(Number(new URL(Deno.env.get("REDIS_URL")).port), "INCR files"), ":1");
    same(Deno.readTextFileSync("name.txt"), "${name}");
    chdir(root);
  });`);

ifAllowed.test("files that change the working folder take turns", async () => {
  await using meeting = startMeetingPoint();
  const { errors } = await runPassing({
    "a/name.txt": "a",
    "b/name.txt": "b",
    "a_test.js": movingTo("a", meeting),
    "b_test.js": movingTo("b", meeting),
  });
  assertMatch(errors, /2 files ran alone, since all files share the working folder/);
});

/** Runs a statement in each of two files, once both have begun. */
async function runBeside(statements, files = {}) {
  await using meeting = startMeetingPoint();
  const tests = statements.map((statement, index) => [
    `${index}_test.js`,
    withKit(`import { loadEnvFile, umask } from "node:process";
      ${meeting.code}
      Deno.test("runs", async () => { await meet("started"); ${statement} });`),
  ]);
  const args = ["redis", "--parallel=2", "--", "deno", "test", "-A", "--unstable-kv"];
  return await runDenoProject({ args, files: { ...files, ...Object.fromEntries(tests) } });
}

ifAllowed.test("a change of the process that stays fails the run, unless every file makes it", async () => {
  const common = 'process.env.TZ = "Asia/Tokyo";';
  const { code, output } = await runBeside([
    `${common} loadEnvFile(); Deno.chdir("/"); umask(0o27);`,
    `${common} same(process.env.FROM_FILE, undefined);`,
  ], { ".env": "FROM_FILE=1" });

  assertEquals(code, 1, output);
  assertMatch(output, /ok \| 2 passed/);
  assertEquals(
    output.match(/(?<=^groundwork: A test file changed ).*(?= for .*--parallel=1)/gm),
    ["the working folder", "the umask"],
  );
});

ifAllowed.test("files take turns at `localStorage` and at the default database of Deno KV", async () => {
  const { code, output } = await runBeside([
    "localStorage.clear();",
    "(await Deno.openKv()).close();",
  ]);
  assertEquals(code, 0, output);
  assertMatch(output, /2 files ran alone, since all files share (?=.*localStorage)(?=.*Deno KV)/);
});

ifAllowed.test("two files that each need the other's closed port both go on", async () => {
  const ports = [freePort(), freePort()];
  const use = (port) => `Deno.listen({ hostname: "127.0.0.1", port: ${port} }).close();`;
  const { code, output } = await runBeside(
    [ports, ports.toReversed()].map(([first, second]) =>
      `${use(first)} await meet("closed"); ${use(second)}`
    ),
  );
  assertEquals(code, 0, output);
});

ifAllowed.test("files that may not use the network run one at a time", async () => {
  const { errors } = await runPassing({ "a_test.js": 'Deno.test("a", () => {});' }, ["-R"]);
  assertMatch(errors, /runs one file at a time: .* may not use the network[^]*--allow-net=127/);
});
