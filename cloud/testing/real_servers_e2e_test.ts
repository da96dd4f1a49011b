import { assertEquals, assertMatch, assertNotEquals, assertStringIncludes } from "@std/assert";
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { listenSockets } from "../../_internal/net/listen.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { run } from "../stack/_test_cli.ts";
import { folderWith } from "./_test_folder.ts";

const ENTRY = new URL("../groundwork.ts", import.meta.url).href;
const ignore = Deno.build.os === "windows";

/** A project whose job expects Redis at the port of a listener that stands for the developer's own server. */
async function projectBesideServer(files: (port: number) => Record<string, string> = () => ({})) {
  let visits = 0;
  const listener = await listenSockets({}, (socket) => {
    visits++;
    socket.destroy();
  });
  const { port } = listener;
  const folder = folderWith({
    ".git": "",
    ".github/workflows/ci.yml": `jobs:
      test:
        strategy: { matrix: { store: [memory, redis] } }
        services: { cache: { image: redis, ports: ["${port}:6379"] } }
        env: { CACHE_URL: "redis://localhost:${port}", STORE: "\${{ matrix.store }}" }
        steps:
          - run: sh seed.sh
          - run: redis-cli -p ${port} FLUSHALL
          - run: sh test.sh`,
    "seed.sh": "touch seeded",
    "test.sh": 'echo "$STORE $(redis-cli -u "$CACHE_URL" PING)" && test -e seeded',
    ...files(port),
  });

  return {
    port,
    visits: () => visits,
    run: (args: readonly string[], env = {}) => run(["run", ...args], env, ENTRY, folder.path),
    async [Symbol.asyncDispose]() {
      folder[Symbol.dispose]();
      await listener.close();
    },
  };
}

ifAllowed.test("a job's tests follow its service, and a failure names the earlier steps", {
  ignore,
}, async () => {
  await using project = await projectBesideServer();
  const failed = await project.run(["--port", "0", "--", "sh", "test.sh"], { STORE: "mine" });
  assertEquals([failed.code, failed.stdout, project.visits()], [1, "redis PONG\n", 0]);
  assertStringIncludes(
    failed.stderr,
    "replacing your own STORE; to prevent that, add --keep-env STORE",
  );
  assertStringIncludes(
    failed.stderr,
    " run --job ci.yml:test --port 0 -- sh -c 'sh seed.sh && sh test.sh'\n",
  );
  assertStringIncludes(failed.stderr, `new port here: redis-cli -p ${project.port} FLUSHALL`);

  const options = ["--job", "ci.yml:test", "--keep-env", "STORE", "--parallel=2"];
  const script = ["sh", "-c", "sh seed.sh && sh test.sh"];
  const passed = await project.run([...options, "--", ...script], { STORE: "mine" });
  assertEquals([passed.code, passed.stdout, project.visits()], [0, "mine PONG\n", 0]);
});

ifAllowed.test("an env file that names the old port stops the run, unless that port is allowed", {
  ignore,
}, async () => {
  await using project = await projectBesideServer((port) => ({ ".env": `QUEUE_PORT=${port}` }));
  const script = 'echo "$STORE $CACHE_URL"; true || pytest';
  const command = ["--matrix", "store=memory", "--", "sh", "-c", script];

  // With another allowed port, the run cannot move to a network of its own.
  const refused = await project.run(["--allow-port", "1", ...command]);
  assertEquals([refused.code, refused.stdout], [1, ""]);
  assertStringIncludes(refused.stderr, `QUEUE_PORT in .env names port ${project.port}`);

  const { stdout } = await project.run(["--allow-port", `${project.port}`, ...command]);
  assertMatch(stdout, /^memory redis:\/\/localhost:\d+\n$/);
  assertNotEquals(stdout, `memory redis://localhost:${project.port}\n`);
});

/** Prints Redis's reply at a port and host, or the error. */
const PING = `const [port, host] = process.argv.slice(2);
  const socket = require("node:net").connect(port, host).on("error", (error) => console.log(error.message));
  socket.on("data", (reply) => { console.log(String(reply).trim()); socket.destroy(); }).write("PING\\r\\n");`;

function composeWith(...ports: string[]): string {
  return `services: { cache: { image: redis, ports: ${JSON.stringify(ports)} } }`;
}

ifAllowed.test("each published port of a service leads to it", { ignore }, async () => {
  await using project = await projectBesideServer((port) => ({
    "ping.cjs": PING,
    "compose.yaml": composeWith(`${port}:6379`),
    "compose.override.yaml": composeWith(`${freePort()}:6379`),
  }));
  const command = ["node", "ping.cjs", `${project.port}`];
  const { stdout, stderr } = await project.run(["--compose", "--", ...command]);
  assertEquals([stdout, project.visits()], ["+PONG\n", 0]);
  assertStringIncludes(stderr, `Port ${project.port} belongs to another program`);
});

ifAllowed.test("--docker refuses a taken port of the Compose file", { ignore }, async () => {
  await using project = await projectBesideServer((port) => ({
    "ping.cjs": PING,
    "compose.yaml": composeWith(`${port}:6379`),
  }));
  const command = ["node", "ping.cjs", `${project.port}`];
  const { stdout, stderr } = await project.run(["--docker", "--", ...command]);
  assertEquals(project.visits(), 0);
  assertMatch(stdout, /^Cannot connect to port \d+: another program has it/);
  assertMatch(stderr, / run --docker --compose -- node ping.cjs/);
});

ifAllowed.test("Node.js beside a taken port", { ignore: Deno.build.os !== "linux" }, async (t) => {
  await using project = await projectBesideServer((port) => ({
    "ping.cjs": PING,
    // As Yarn 1 runs a script.
    "manager.cjs": `const fs = require("node:fs");
      fs.mkdirSync("own");
      fs.symlinkSync(process.execPath, "own/node");
      const env = { ...process.env, PATH: process.cwd() + "/own:" + process.env.PATH };
      const script = "NODE_OPTIONS=--no-warnings node ping.cjs ${port}";
      require("node:child_process").spawn(script, { env, shell: true, stdio: "inherit" });`,
    "variables.cjs": `const { env } = process;
      console.log(JSON.stringify([env["db.host"], env["DRY-RUN"], env.GROUNDWORK_DROPPED]));`,
    "server.cjs": `const server = require("node:net").createServer((socket) => {
        socket.once("data", () => socket.end("mine"));
        server.close();
      });
      server.listen(${port}, "127.0.0.2", () => require("./ping.cjs")).unref();`,
  }));
  const { port } = project;
  const permission = `$(node -p 'process.allowedNodeEnvironmentFlags.has("--permission") ? ` +
    `"--permission" : "--experimental-permission"')`;
  const cases = {
    "is led behind a package manager's own `node`": ["node manager.cjs", "+PONG"],
    "keeps variables whose names a shell drops": [
      'env db.host="a\'=\nb" DRY-RUN= node variables.cjs',
      JSON.stringify(["a'=\nb", "", null]),
    ],
    "is led under its permission model": [
      `node ${permission} --allow-fs-read="$PWD/*" ` +
      `$(node --help | grep -om1 -e --allow-net) ping.cjs ${port} 127.0.0.1 --permission`,
      "+PONG",
    ],
    "is led without a deprecation": [
      `node --pending-deprecation --throw-deprecation ping.cjs ${port}`,
      "+PONG",
    ],
    "is led from any spelling of an address": [
      `node ping.cjs ${port} 0:0:0:0:0:ffff:7f00:1; node ping.cjs ${port} 0:0:0:0:0:0:0:1`,
      "+PONG\n+PONG",
    ],
    "reaches its own server at another address": [`node server.cjs ${port} 127.0.0.2`, "mine"],
  };

  const script = Object.values(cases).map(([line]) => line).join("; echo ---; ");
  const { stdout, stderr } = await project.run(["--job", "ci.yml:test", "--", "sh", "-c", script]);
  const outputs = stdout.split("---").map((text) => text.trim());
  for (const [index, [name, [, expected]]] of Object.entries(cases).entries()) {
    await t.step(name, () => assertEquals(outputs[index], expected, stderr));
  }
  assertEquals(project.visits(), 0);
});

/** Starts Node.js by its path under the permission model, in each way that a test might. */
const RESTRICTED = `const children = require("node:child_process");
  const has = (flag) => process.allowedNodeEnvironmentFlags.has(flag);
  const execArgv = [
    has("--permission") ? "--permission" : "--experimental-permission",
    "--allow-fs-read=" + process.cwd() + "/*",
    ...["--allow-net"].filter(has),
  ];
  const args = [process.argv[2], "127.0.0.1"];
  children.spawnSync(process.execPath, [...execArgv, "ping.cjs", ...args], { stdio: "inherit" });
  children.fork("ping.cjs", args, { execArgv });`;

ifAllowed.test("Node.js can be started by its path under --permission", { ignore }, async () => {
  await using project = await projectBesideServer(() => ({
    "ping.cjs": PING,
    "restricted.cjs": RESTRICTED,
  }));
  const { stdout, stderr } = await project.run(
    ["--job", "ci.yml:test", "--", "node", "restricted.cjs", `${project.port}`],
  );
  assertEquals([stdout, project.visits()], ["+PONG\n+PONG\n", 0], stderr);
});

/** Starts Node.js by its path under the permission model, in the lines of shells. */
const THROUGH_SHELL = `const children = require("node:child_process");
  const has = (flag) => process.allowedNodeEnvironmentFlags.has(flag);
  const node = [
    JSON.stringify(process.execPath),
    has("--permission") ? "--permission" : "--experimental-permission",
    '--allow-fs-read="$PWD/*"',
    ...["--allow-net"].filter(has),
  ].join(" ");
  const line = [node, ...process.argv.slice(2), "127.0.0.1"].join(" ");
  children.execSync(line, { stdio: "inherit" });
  children.spawnSync("sh", ["-c", line], { stdio: "inherit", env: {} });
  children.exec(line).stdout.pipe(process.stdout);`;

/** Does the same as a script. Plain `node` and an unrestricted one must get the whole preload. */
const RESTRICTED_SCRIPT = `NODE=$(node -p process.execPath)
  FLAGS=$(node --help | grep -oE -e '^  (--permission|--experimental-permission|--allow-net)')
  "$NODE" $FLAGS --allow-fs-read="$PWD/*" ping.cjs $1 127.0.0.1
  "$NODE" -e 'child_process.fork("ping.cjs", [process.argv[1]], { env: {}, execArgv: [] })' $1
  node -p 'process.env.NODE_OPTIONS.includes("--import")'`;

ifAllowed.test(
  "a shell can start Node.js by its path under --permission",
  { ignore },
  async (t) => {
    const free = freePort();
    const files = {
      "ping.cjs": PING,
      "exec.cjs": THROUGH_SHELL,
      "compose.yaml": composeWith(`${free}:6379`),
    };

    await t.step("in a line, while all ports are free", async () => {
      using folder = folderWith(files);
      const args = ["run", "redis", "--", "node", "exec.cjs", "ping.cjs", `${free}`];
      const { stdout, stderr } = await run(args, {}, ENTRY, folder.path);
      assertEquals(stdout, "+PONG\n".repeat(3), stderr);
    });

    await t.step("in a script, beside a taken port", async () => {
      await using project = await projectBesideServer((port) => ({
        ...files,
        "test.sh": RESTRICTED_SCRIPT,
        "test.cjs": `require("child_process").execSync("sh test.sh ${port}", { stdio: "inherit" })`,
      }));
      for (const command of [["sh", "test.sh", `${project.port}`], ["node", "test.cjs"]]) {
        // Only the shell knows which program the script starts.
        const args = ["redis", "--tests-read-env", "--", ...command];
        const { stdout, stderr } = await project.run(args);
        assertEquals([stdout, project.visits()], ["+PONG\n+PONG\nfalse\n", 0], stderr);
      }
    });

    await t.step("but a module of --require sends nothing to the taken port", async () => {
      using server = Deno.listen({ hostname: "127.0.0.1", port: 0 });
      const { port } = server.addr;
      using folder = folderWith({ ...files, "compose.yaml": composeWith(`${port}:6379`) });
      const received = server.accept().then(async (client) => {
        using _ = client;
        return await client.read(new Uint8Array(1));
      }).catch(() => null);

      const command = ["node", "exec.cjs", "-r", "./ping.cjs", "ping.cjs", `${port}`];
      // The message names only one port, and this machine may have a Redis on the usual one.
      const args = ["run", "redis", "--allow-port=6379", "--", ...command];
      const { stderr } = await run(args, {}, ENTRY, folder.path);
      server.close();
      assertStringIncludes(stderr, `a module of --require from the program on port ${port}`);
      assertEquals(await received, null);
    });
  },
);

ifAllowed.test("a project that uses Testcontainers is told of --docker", async () => {
  const manifest = { devDependencies: { "@testcontainers/postgresql": "11" } };
  using folder = folderWith({ ".git": "", "package.json": JSON.stringify(manifest) });
  const { code, stderr } = await run(["run", "--", "npm", "test"], {}, ENTRY, folder.path);

  assertEquals(code, 2);
  assertMatch(stderr, /uses Testcontainers.* run --docker -- npm test/);
});

ifAllowed.test("a project without services gets those of its drivers", { ignore }, async () => {
  using folder = folderWith({
    ".git": "",
    "package.json": JSON.stringify({ workspaces: ["api"], dependencies: { ioredis: "5" } }),
    "api/package.json": JSON.stringify({ devDependencies: { pg: "8" } }),
    ".github/workflows/ci.yml": JSON.stringify({
      on: "push",
      jobs: { test: { steps: ["npm ci", "sh migrate.sh", "sh test.sh"].map((run) => ({ run })) } },
    }),
    "migrate.sh": 'redis-cli -u "$REDIS_URL" SET version 3',
    "test.sh": 'redis-cli -u "$REDIS_URL" GET version | grep 3',
  });
  const runWith = (...args: string[]) => run(["run", ...args], {}, ENTRY, folder.path);
  const script = "sh migrate.sh && sh test.sh";

  const failed = await runWith("--", "sh", "test.sh");
  assertStringIncludes(failed.stderr, ` run -- sh -c '${script}'\n`);

  const { code, stdout, stderr } = await runWith("--", "sh", "-c", script);
  assertEquals([code, stdout], [0, "OK\n3\n"]);
  assertEquals(stderr.split("\n")[0], "Using postgres, redis, for which the project has drivers.");
});

ifAllowed.test("a version manager's `node` may fall back on the next one", { ignore }, async () => {
  await using project = await projectBesideServer(() => ({ "ping.cjs": PING }));
  using shims = folderWith({
    node: `#!/bin/sh
      [ -z "$SHIM_HAS_RUN" ] || { echo loop; exit 1; }
      SHIM_HAS_RUN=1 exec "$(PATH=$(echo "$PATH" | sed "s|\${0%/*}:||") command -v node)" "$@"`,
  });
  chmodSync(join(shims.path, "node"), 0o700);

  // The child has the preload only if its parent has found our `node` in its `PATH` again.
  const child = `SHIM_HAS_RUN= NODE_OPTIONS= node ping.cjs ${project.port}`;
  const code = `require("node:child_process").execSync("${child}", { stdio: "inherit" })`;
  const env = { PATH: `${shims.path}:${Deno.env.get("PATH")}` };
  const { stdout } = await project.run(["--job", "ci.yml:test", "--", "node", "-e", code], env);
  assertEquals([stdout, project.visits()], ["+PONG\n", 0]);
});
