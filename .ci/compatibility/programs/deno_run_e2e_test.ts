// @ts-nocheck: tests need no type annotations
// Needs Deno: it runs Deno's own test runner.
import { freePort } from "../../../_internal/testing/free_port.ts";
import {
  composeWith,
  runDenoProject,
  withKit,
} from "../../../cloud/parallel/_test_deno_project.ts";
import { acrossReleases, corrected } from "./releases.ts";

async function exitCodeOf(release, args, files) {
  const start = [...release.flags, release.fileOf("cli")];
  return (await runDenoProject({ args, files, start })).code;
}

corrected(
  "Under `run --parallel`, the files of `deno test` shared their data",
  { "0.5.0": 1, now: 0 },
  (release) => {
    const file = withKit(`Deno.test("is the first", async () => {
      same(await redis(Number(new URL(Deno.env.get("REDIS_URL")).port), "INCR n"), ":1");
    });`);
    const args = ["redis", "--parallel=2", "--", "deno", "test", "-NE"];
    return exitCodeOf(release, args, { "a_test.js": file, "b_test.js": file });
  },
);

corrected(
  "Under `run`, Deno did not reach our server at a service's usual port",
  { "0.5.0": 1, now: 0 },
  (release) => {
    const port = freePort();
    return exitCodeOf(release, ["redis", "--", "deno", "run", "-N", "a.js"], {
      "compose.yaml": composeWith({ "redis:7": [`${port}:6379`] }),
      "a.js": withKit(`same(await redis(${port}, "PING"), "+PONG");`),
    });
  },
);

/** A test file that changes variables, and reads them once `other` has too, if that runs beside it. */
const changingVariables = (name, other) =>
  withKit(`Deno.test("has its own variables", async () => {
    const url = Deno.env.get("REDIS_URL");
    const hadMode = Deno.env.has("MODE");
    Deno.env.set("MODE", "${name}");
    process.env.LEVEL = "${name}";
    Deno.env.delete("REDIS_URL");
    Deno.writeTextFileSync("${name}.ready", "");
    const isParallel = Deno.args.includes("parallel");
    while (isParallel && !process.getBuiltinModule("node:fs").existsSync("${other}.ready")) {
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
  acrossReleases(
    `under \`run --parallel\`, files of \`deno test ${permissions}\` may set and restore the same variable`,
    { "0.5.0": 0, now: 0 },
    (release) => {
      // 0.5.0 runs one file after the other, so neither can wait for the other there.
      const words = release.version === "now" ? ["--parallel", "--", "parallel"] : [];
      const command = ["deno", "test", ...permissions.split(" "), ...words];
      return exitCodeOf(release, ["redis", "--parallel=2", "--", ...command], {
        "a_test.js": changingVariables("a", "b"),
        "b_test.js": changingVariables("b", "a"),
      });
    },
  );
}

acrossReleases(
  "under `run --parallel`, a `Worker` shares the variables, and a test imports from its fixed port",
  { "0.5.0": 0, now: 0 },
  (release) => {
    const port = freePort();
    return exitCodeOf(release, ["redis", "--parallel=2", "--", "deno", "test", "-A"], {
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
  },
);

acrossReleases(
  "under `run --parallel`, a server at a fixed port sees that port in `Host`",
  { "0.5.0": 0, now: 0 },
  (release) => {
    const port = freePort();
    return exitCodeOf(release, ["redis", "--parallel=2", "--", "deno", "test", "-A"], {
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
  },
);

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
  acrossReleases(
    `under \`run --parallel\`, ${name} reaches a server at a fixed port`,
    { "0.5.0": 0, now: 0 },
    (release) => {
      const port = freePort();
      return exitCodeOf(release, ["redis", "--parallel=2", "--", "deno", "test", "-A"], {
        "a_test.js": withKit(`async function get() { ${get(`http://127.0.0.1:${port}/`)} }
        Deno.test("is reached", async () => {
          await using _ = Deno.serve({ hostname: "127.0.0.1", port: ${port} }, () => new Response("fixed"));
          same(await get(), "fixed");
        });`),
      });
    },
  );
}

/** A test file that works in a folder of its own, and waits there for `other` if that runs beside it. */
const movingTo = (name, other) =>
  withKit(`import { enter } from "@/folders.js";
  Deno.test("stays in its folder", async () => {
    const root = Deno.cwd();
    const { existsSync } = process.getBuiltinModule("node:fs");
    enter("${name}");
    Deno.writeTextFileSync(new URL("${name}.ready", import.meta.url), "");
    const isParallel = Deno.args.includes("now") && Deno.env.get("DENO_JOBS") !== "1";
    while (isParallel && !existsSync(new URL("${other}.ready", import.meta.url))) {
      await new Promise((resolve) => setTimeout(resolve, 5));
    }

    same(Deno.readTextFileSync("name.txt"), "${name}");
    if (Deno.args.includes("now")) same(await redis(Number(new URL(Deno.env.get("REDIS_URL")).port), "INCR files"), ":1");
    enter(root);
  });`);

acrossReleases(
  "under `run --parallel`, files of `deno test` may change the working folder",
  { "0.5.0": [0, []], now: [0, ["deno test runs one file at a time: lib/folders.js"]] },
  async (release) => {
    const { code, errors } = await runDenoProject({
      args: ["redis", "--parallel=2", "--", "deno", "test", "-A", "--", release.version],
      files: {
        "deno.json": JSON.stringify({ imports: { "@/": "./lib/" } }),
        "lib/folders.js": "export const enter = (path) => process.chdir(path);",
        "a/name.txt": "a",
        "b/name.txt": "b",
        "a_test.js": movingTo("a", "b"),
        "b_test.js": movingTo("b", "a"),
      },
      start: [...release.flags, release.fileOf("cli")],
    });
    return [
      code,
      errors.match(/deno test runs one file at a time: \S+|also moves|never had two/g) ?? [],
    ];
  },
);

acrossReleases(
  "under `run --parallel`, a change of the working folder that we could not foresee gets a warning",
  { now: [0, true] },
  async (release) => {
    const { code, output } = await runDenoProject({
      args: ["redis", "--parallel=2", "--", "deno", "test", "-A"],
      files: { "a_test.js": 'Deno.test("moves", () => Deno["ch" + "dir"]("."));' },
      start: [...release.flags, release.fileOf("cli")],
    });
    return [code, /chdir\(\) also moves .* leave out --parallel/.test(output)];
  },
);
