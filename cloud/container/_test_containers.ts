/** Runs only in the sandbox; see `container_e2e_test.ts`. */
import {
  assert,
  assertEquals,
  assertMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { createSocket } from "node:dgram";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { randomFractions } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { LogAgent } from "../../servers/loki/agent/mod.ts";
import { LogServer } from "../../servers/loki/mod.ts";
import { serve } from "../../web/server/mod.ts";
import { Stack } from "../mod.ts";
import { containersService, webConsole } from "../services/mod.ts";
import { EngineClient } from "./_engine_client.ts";
import { addNeighbour, CLI, execute, makeRootfs, shell } from "./_test_sandbox.ts";
import type { Described } from "./commands/command.ts";
import { Container, ContainerError, type ContainerOptions } from "./mod.ts";
import { publish } from "./network/published_port.ts";

const SANDBOX = Deno.env.get("SANDBOX")!, DATA = `${SANDBOX}/data`, rootfs = `${SANDBOX}/rootfs`;
await makeRootfs(rootfs);
// Keeps the supervisor from ending between tests.
await EngineClient.connect(undefined);

const text = (stream: ReadableStream<Uint8Array>) => new Response(stream).text();
const start = (script: string, options: ContainerOptions = {}) =>
  Container.run({ rootfs, command: ["sh", "-c", script], ...options });
const cli = (...args: string[]) => execute([...CLI, ...args]);
const SERVER = "echo page > /tmp/index.html; echo listening; exec httpd -f -p 80 -h /tmp";

async function output(script: string, options: ContainerOptions = {}): Promise<string> {
  await using container = await start(`exec 2>&1; ${script}`, options);
  return await text(container.stdout);
}

async function api(method: string, path: string, json?: object): Promise<Described> {
  await using client = await EngineClient.connect(undefined);
  const [bare, query] = path.split("?");
  return await client.call(method, bare!, {
    json,
    query: Object.fromEntries(new URLSearchParams(query)),
  });
}

async function detached(script: string, host: object = {}, config: object = {}): Promise<string> {
  const { Id } = await api("POST", "/containers/create", {
    Cmd: ["sh", "-c", script],
    ...config,
    HostConfig: { Rootfs: rootfs, NetworkMode: "none", ...host },
  });
  await api("POST", `/containers/${Id}/start`);
  return `/containers/${Id}`;
}

/** The containers' folders, cgroups, mounts, interfaces and processes. */
function leftovers(): Promise<string> {
  return shell(
    `ls -A ${DATA}/containers; find /sys/fs/cgroup -name 'groundwork-*' 2>&1 || true; grep ${SANDBOX} /proc/mounts || true
    busybox ip -o link | grep gwv || true; for p in /proc/[0-9]*; do n=$(readlink $p/ns/pid) && [ $n != $(readlink /proc/1/ns/pid) ] && echo $p; done; true`,
  );
}

Deno.test("A container has input, output, an exit code, and nothing of the host", async () => {
  await using container = await start("cat; echo $$ $A >&2; exit 3", {
    input: "héllo",
    env: { A: "b" },
  });
  assertEquals([await text(container.stdout), await text(container.stderr)], ["héllo", "1 b\n"]);
  assertEquals(await container.wait(), { code: 3, oomKilled: false, timedOut: false });
  const seen = await output(
    `grep -E '^(SigBlk|CapEff|NoNewPrivs|Seccomp):' /proc/self/status; ulimit -n; ls /proc/1/fd /sys/class/net; env | cut -d= -f1 | sort`,
  );
  assertEquals(
    seen.split(/\s+/).join(" "),
    "SigBlk: 0000000000000000 CapEff: 00000000a80425fb NoNewPrivs: 1 Seccomp: 2 1024 /proc/1/fd: 0 1 2 /sys/class/net: lo HOME HOSTNAME PATH PWD SHLVL ",
  );
  await using plain = await Container.run({
    rootfs,
    command: ["grep", "SigIgn", "/proc/self/status"],
  });
  assertEquals(await text(plain.stdout), "SigIgn:\t0000000000000000\n");
  assertMatch(
    await output(
      "unshare -U true; mknod /tmp/loop b 7 200; head -c1 /tmp/loop; echo a > /proc/sys/kernel/hostname",
    ),
    /not permitted.*not permitted.*Read-only/s,
  );
});

Deno.test("The Deno that starts containers runs from a read-only mount", async () => {
  const { LauncherPid } = await api("GET", "/info");
  assertEquals((await execute(["test", "-w", `/proc/${LauncherPid}/exe`])).code, 1);
});

Deno.test("The installed runtime seals Deno, also without its sealer, and starts without the right to mount", async () => {
  const bundle = `${SANDBOX}/it's sealed`;
  Deno.mkdirSync(bundle);
  await shell(`${CLI.join(" ")} runtime --install runtime; ./runtime spec`, bundle);
  const spec = JSON.parse(Deno.readTextFileSync(`${bundle}/config.json`));
  Object.assign(spec.process, { terminal: false, args: ["true"] });
  spec.root.path = rootfs;
  const check = "test -x /proc/$PPID/exe && ! test -w /proc/$PPID/exe && echo sealed >> $0";
  spec.hooks = { prestart: [{ path: "/bin/sh", args: ["sh", "-c", check, `${bundle}/log`] }] };
  Deno.writeTextFileSync(`${bundle}/config.json`, JSON.stringify(spec));
  assertEquals(
    await shell(
      `./runtime run a; setpriv --bounding-set -sys_admin ./runtime list
      rm runtime.seal; ./runtime run a; cat log`,
      bundle,
    ),
    "ID   PID   STATUS   BUNDLE   CREATED\nsealed\nsealed\n",
  );
});

Deno.test("The sandbox has a `/dev` of its own", async () => {
  assertEquals(await shell("grep ' /dev ' /proc/mounts | cut -d' ' -f3"), "tmpfs\n");
});

Deno.test("Input that breaks off is an error", async () => {
  const input = new ReadableStream({ pull: (controller) => controller.error(new Error("broken")) });
  await using container = await start("cat", { input });
  await assertRejects(() => container.wait(), Error, "broken");
});

Deno.test("The runtime runs hooks in order, and updates limits", async () => {
  const script = `${CLI.join(" ")} runtime --install runtime; ./runtime spec`;
  await shell(script, SANDBOX);
  const spec = JSON.parse(Deno.readTextFileSync(`${SANDBOX}/config.json`)),
    names = ["prestart", "createRuntime", "createContainer", "poststart", "poststop"];
  spec.hooks = Object.fromEntries(
    names.map((
      name,
    ) => [name, [{
      path: "/bin/sh",
      args: ["sh", "-c", `grep -q '"id":"a"' && echo ${name} >> ${SANDBOX}/hooks`],
    }]]),
  );
  Object.assign(spec.process, { terminal: false, args: ["sleep", "1000"] });
  Deno.writeTextFileSync(`${SANDBOX}/config.json`, JSON.stringify(spec));
  assertEquals(
    await shell(
      `./runtime run -d a > log 2>&1 < /dev/null || cat log; ./runtime update --pids-limit 7 a
    ./runtime exec a sh -c 'cat $(find /sys/fs/cgroup -name pids.max)'; ./runtime delete -f a; cat hooks`,
      SANDBOX,
    ),
    `7\n${names.join("\n")}\n`,
  );
});

Deno.test("Limits of memory, processes and time hold", async () => {
  await using hungry = await start("exec tail /dev/zero", { memoryBytes: 16 << 20 });
  assertEquals(await hungry.wait(), { code: 137, oomKilled: true, timedOut: false });
  await using slow = await start("sleep 1000", { timeoutMs: 50 });
  assertEquals(await slow.wait(), { code: 137, oomKilled: false, timedOut: true });
  assertStringIncludes(
    await output("for i in 1 2 3 4 5; do sleep 9 & done", { maxProcesses: 3 }),
    "can't fork",
  );
  assertMatch(
    await output("cd /sys/fs/cgroup; cat cpu.max cpu/cpu.cfs_quota_us", { cpus: 0.25 }),
    /^25000\b/m,
  );
});

Deno.test("Mistakes are named, and leave nothing", async () => {
  const failure = (options: object) =>
    assertRejects(() => Container.run({ rootfs, ...options }), Error);
  assertEquals((await failure({ command: ["nothing"] }) as ContainerError).code, "no_program");
  assertStringIncludes((await failure({ memory: 1 })).message, 'unknown option "memory"');
  assertStringIncludes((await failure({ env: new Map() })).message, "env");
  assertStringIncludes(
    (await failure({ command: ["true"], mounts: [{ source: "/none", target: "/a" }] })).message,
    "/none",
  );
  assertMatch(
    (await failure({ command: ["sh", "-c", "echo oops; exit 4"], waitFor: { port: 80 } })).message,
    /exited with 4.*oops/s,
  );
  await assertRejects(
    () => detached("true", { CgroupParent: "a" }),
    ContainerError,
    "CgroupParent",
  );
  await assertRejects(
    () => detached("true", { AutoRemove: true, Sysctls: { "kernel.sysrq": "0" } }),
    ContainerError,
    "would change the host",
  );
  await assertRejects(
    () => detached("true", { AutoRemove: true, SecurityOpt: ["apparmor=not-a-profile"] }),
    ContainerError,
  );
  assertEquals(await leftovers(), "");
});

Deno.test("`exec()`, `copy()`, `stats()`, mounts and ports work without a network", async () => {
  await shell("mkdir -p shared/in; echo one > shared/in/file; echo host > secret", SANDBOX);
  const mounts = [{ source: `${SANDBOX}/shared`, target: "/shared", readOnly: true }];
  await using server = await start(`ln -s ${SANDBOX} /out; ${SERVER}`, {
    ports: [80],
    mounts,
    waitFor: { port: 80, log: /^listen/, healthy: true },
    healthCheck: ["true"],
  });
  assertEquals(await (await fetch(`http://127.0.0.1:${server.port(80)}`)).text(), "page\n");
  // The kernel writes the sender, 127.0.0.2, backwards and in hexadecimal.
  assertMatch((await server.exec(["cat", "/proc/net/tcp", "/proc/net/tcp6"])).stdout, /0200007F:/);
  assertEquals(
    await server.exec(["sh", "-c", "cat; id -u; touch /shared/x"], { input: "a", user: "app" }),
    { code: 1, stdout: "a1000\n", stderr: "touch: /shared/x: Read-only file system\n" },
  );
  assertEquals((await server.exec(["nothing"])).code, 127);
  assert((await server.stats()).memoryBytes > 0);
  await server.copy(`${SANDBOX}/shared/in`, ":/tmp/renamed");
  await assertRejects(
    () => server.copy(":/out/secret", `${SANDBOX}/stolen`),
    ContainerError,
    "Could not find the file /out/secret",
  );
  assertEquals((await server.stop({ timeoutMs: 0 })).code, 137);
  await server.copy(":/tmp/renamed/file", `${SANDBOX}/back`);
  assertEquals(Deno.readTextFileSync(`${SANDBOX}/back`), "one\n");
});

Deno.test("`init` reaps orphans and passes on signals, and a terminal can be resized", async () => {
  await using container = await start("(true &); echo ready; exec sleep 1000", {
    init: true,
    waitFor: { log: "ready" },
  });
  await until(async () => !(await container.exec(["ps", "-o", "stat"])).stdout.includes("Z"));
  assertEquals((await container.stop({ timeoutMs: 600_000 })).code, 143);
  await using terminal = await start(
    'stty size; until [ "$(stty size)" = "5 6" ]; do sleep 0.02; done; exit 7',
    { init: true, terminal: { rows: 3, columns: 4 }, waitFor: { log: "3 4" } },
  );
  await terminal.resize({ rows: 5, columns: 6 });
  assertEquals((await terminal.wait()).code, 7);
});

Deno.test("Containers in a network find each other, others do not, and the way out is masqueraded", async () => {
  await api("POST", "/networks/create", { Name: "inner" });
  await using server = await start(SERVER, {
    network: "inner",
    name: "web",
    waitFor: { port: 80 },
  });
  assertEquals(await output("wget -qO- web", { network: "inner" }), "page\n");
  const upstream = createSocket("udp4").on(
    "message",
    (query, { port, address }) =>
      upstream.send(query.fill(0x81, 2, 3).fill(0x83, 3, 4), port, address),
  );
  await new Promise<void>((resolve) => upstream.bind(53, "127.0.0.1", resolve));
  const { IPAddress } =
    (await api("GET", `/containers/${server.id}/json`)).NetworkSettings.Networks.inner;
  assertMatch(
    await output(`nslookup web; ping -c1 -W1 ${IPAddress}`, { network: "bridge" }),
    /NXDOMAIN.*100% packet loss/s,
  );
  upstream.close();
  // A neighbour of this host that has no route to the containers.
  await addNeighbour("192.0.2");
  assertStringIncludes(
    await shell(`${CLI.join(" ")} run --rootfs ${rootfs} ping -c1 192.0.2.2`),
    "1 packets received",
  );
});

Deno.test("The command line prints the steps, and has Docker's exit codes", async () => {
  const { code, out, err } = await execute(
    [...CLI, "run", "--rootfs", rootfs, "--cmd", "/bin/sh"],
    { input: "hostname; echo $$; exit 9" },
  );
  assertMatch(`${code} ${out}`, /^9 container-\w{12}\n1\n$/);
  assertStringIncludes(
    err,
    "namespaces: user, pid, net, uts, mnt\n[minicontainer] Setting up cgroups: memory=512M, cpu=50%\n",
  );
  assertEquals([
    (await cli("run", "--rootfs", rootfs, "none")).code,
    (await cli("run", "--memroy", "1")).code,
  ], [127, 125]);
  using taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  assertStringIncludes(
    (await cli("run", "--rootfs", rootfs, "-p", `${taken.addr.port}:80`, "true")).err,
    `port 127.0.0.1:${taken.addr.port}`,
  );
});

Deno.test("Restart policies restart, and logs rotate", async () => {
  const failing = await detached("exit 1", {
    RestartPolicy: { Name: "on-failure", MaximumRetryCount: 2 },
  });
  const sick = await detached("sleep 1000", { RestartPolicy: { Name: "on-unhealthy" } }, {
    StopTimeout: 0,
    Healthcheck: { Test: ["CMD", "false"], Interval: 1e7, Retries: 1 },
  });
  const noisy = await detached("seq 100000", {
    LogConfig: { Config: { "max-size": "100k", "max-file": "2" } },
  });
  await until(async () =>
    (await api("GET", `${failing}/json`)).State.Status === "exited" &&
    (await api("GET", `${sick}/json`)).RestartCount > 0
  );
  assertEquals((await api("GET", `${failing}/json`)).RestartCount, 2);
  await api("POST", `${noisy}/wait`);
  assertEquals(await shell(`ls ${DATA}${noisy} | grep -c ^log`), "2\n");
  assertEquals((await cli("logs", "--tail", "2", noisy.slice(12))).out, "99999\n100000\n");
  for (const path of [failing, sick, noisy]) await api("DELETE", `${path}?force=1`);
});

Deno.test("A container that has removed itself still has its exit code", async () => {
  const path = await detached("exit 3", { AutoRemove: true });
  await until(() => api("GET", `${path}/json`).then(() => false, () => true));
  assertEquals((await api("POST", `${path}/wait`)).StatusCode, 3);
});

Deno.test("Output that has rotated away and a wrong `tail` are named", async () => {
  await using container = await start("head -c 32000000 /dev/zero");
  await container.wait();
  await assertRejects(() => text(container.stdout), ContainerError, "rotated");
  await assertRejects(
    () => api("GET", `/containers/${container.id}/logs?stdout=1&tail=x`),
    ContainerError,
    "Invalid tail",
  );
});

Deno.test("Archives and copies replace no device and no link", async () => {
  await using container = await start("echo new > /tmp/file");
  await container.wait();
  await shell("mknod /run/full c 1 7; echo old > linked; ln -s linked link", SANDBOX);
  assertStringIncludes((await cli("export", "-o", "/run/full", container.id)).err, "No space left");
  await assertRejects(
    () => container.copy(":/tmp/file", "/run/full"),
    ContainerError,
    "not a file",
  );
  await container.copy(":/tmp/file", `${SANDBOX}/link`);
  assertEquals(await shell("test -c /run/full; test -L link; cat linked", SANDBOX), "new\n");
});

Deno.test("The console lists containers with their logs", async () => {
  await using container = await start("printf '\\033[31m<b>\\n'; sleep 1000", {
    name: "shown",
    waitFor: { log: "<b>" },
  });
  const web = webConsole({ port: 0 }),
    stack = new Stack([containersService(), web], { dataDir: `${SANDBOX}/stack` });
  await stack.start();
  try {
    assertMatch(
      await (await fetch(`${web.endpoints[0]!.url}containers?id=${container.id}`)).text(),
      />shown<.*\d[KM]iB.*"Log">&lt;b&gt;/s,
    );
  } finally {
    await stack.stop();
  }
});

Deno.test("A container ends with its owner, also after `kill -9`", async () => {
  const program = `import { Container } from "${import.meta.resolve("./mod.ts")}";
    await Container.run({ rootfs: "${rootfs}", command: ["sleep", "1000"] }); Deno.kill(Deno.pid, "SIGKILL");`;
  assertEquals((await execute([Deno.execPath(), "eval", ...STD_FLAGS, program])).code, 137);
  await until(async () => await leftovers() === "");
});

Deno.test("A detached container outlives its supervisor and its launcher", async () => {
  const script = `(${SERVER}) & until [ -e /tmp/end ]; do sleep 0.05; done; echo last; exit 5`;
  const [first, second] = [
    await detached(script),
    await detached(script, { NetworkMode: "bridge", PortBindings: { "80/tcp": [{}] } }),
  ];
  const finish = async (path: string): Promise<[number, string]> => {
    await cli("exec", path.slice(12), "touch", "/tmp/end");
    return [
      (await api("POST", `${path}/wait`)).StatusCode,
      (await cli("logs", path.slice(12))).out,
    ];
  };
  Deno.kill((await api("GET", "/info")).SupervisorPid, "SIGKILL");
  assertEquals(await finish(first), [5, "listening\nlast\n"]);
  const { SupervisorPid, LauncherPid } = await api("GET", "/info");
  await shell(`kill -9 ${LauncherPid} ${SupervisorPid} || true`);
  const { HostPort } = (await api("GET", `${second}/json`)).NetworkSettings.Ports["80/tcp"][0];
  assertEquals(await (await fetch(`http://127.0.0.1:${HostPort}`)).text(), "page\n");
  assertEquals(await finish(second), [255, "listening\nlast\n"]);
  await api("POST", "/containers/prune");
});

Deno.test("Containers also start without cloning V8, and from a long data folder", async () => {
  const data = `${SANDBOX}/${"long, with: ".repeat(10)}`;
  await execute([...CLI, "ps", "--data", data], { env: { GROUNDWORK_CONTAINER_START: "spawn" } });
  await using container = await start("sleep 1000", { data, memoryBytes: 8 << 20 });
  assertEquals(
    (await container.exec(["sh", "-c", "cat /proc/1/cmdline; ls /proc/$$/fd; true"])).stdout,
    "sleep\x001000\x000\n1\n2\n",
  );
  await using client = await EngineClient.connect(data);
  assertEquals([
    (await client.call<Described>("GET", "/info")).StartMethod,
    (await api("GET", "/info")).StartMethod,
  ], ["spawn", "clone"]);
});

Deno.test("Many starts from a busy program, eight at a time, neither hang nor leave anything", async () => {
  let left = IS_SOAK ? 5_000 : 24;
  const busy = async () => {
    for (; left > 0; await sleep(5)) {
      await crypto.subtle.digest("SHA-256", await Deno.readFile(`${rootfs}/etc/passwd`));
    }
  };
  await Promise.all([
    busy(),
    ...Array.from({ length: 8 }, async () => {
      while (left-- > 0) {
        await using container = await Container.run({ rootfs, command: ["true"] });
        assertEquals((await container.wait()).code, 0);
      }
    }),
  ]);
  assertEquals((await api("GET", "/info")).StartMethod, "clone");
  assertEquals(await leftovers(), "");
});

Deno.test("Kills at random steps leave nothing after the next command", async () => {
  for (const seed of drawSeeds([0, 1, 2])) {
    const { SupervisorPid, LauncherPid } = await api("GET", "/info");
    const victims = seed % 10 === 1
      ? [LauncherPid]
      : seed % 10 === 2
      ? [LauncherPid, SupervisorPid]
      : [SupervisorPid];
    const keeper = await detached("sleep 1000", { AutoRemove: true });
    const work = ["none", "bridge"].map((network) => output("echo", { network }).catch(() => {}));
    await sleep(randomFractions(seed)() * 150);
    await shell(`kill -9 ${victims.join(" ")} || true`);
    await Promise.all(work);
    await until(() =>
      api("DELETE", `${keeper}?force=1`).then(() => true, (error) => error.code !== "failed")
    );
    await until(async () =>
      await api("GET", "/containers/json?all=1").then(({ length }) => length === 0)
    );
  }
  // The kernel removes a namespace's interfaces a little later.
  await until(async () => !(await leftovers()).includes("gwv"));
  assertEquals(await leftovers(), "");
});

Deno.test("The commands that show things print JSON, and -h is the host name", async () => {
  const json = async (...args: string[]) => JSON.parse((await cli(...args, "--json")).out);
  const { out } = await cli("run", "-h", "shop", "--rootfs", rootfs, "hostname");
  assertEquals(out, "shop\n");
  await cli("create", "--name", "listed", "--rootfs", rootfs, "true");
  assertEquals((await json("ps", "--all", "--filter", "name=listed")).Names, "listed");
  assertEquals(await json("port", "listed"), {});
  await cli("rm", "listed");
  assertEquals((await json("doctor"))[0], { name: "Containers", works: true, note: "" });
});

Deno.test("A container's stack trace reaches the log server as one entry", async () => {
  const socket = `${SANDBOX}/logs.sock`, trace = "2025-01-10 Error: no disk\n  at a\n  at b";
  await using _lease = await EngineClient.connect(undefined, { socket });
  await using server = await LogServer.start({ port: 0 });
  await using _container = await start(
    `printf '${trace.slice(0, -7)}\\n' >&2; echo 2025-01-10 ok; echo '  at b' >&2; sleep 60`,
  );
  const sources = [{ docker: `unix://${socket}`, multiline: { start: "^\\d{4}-" } }];
  const config = { state_dir: `${SANDBOX}/agent`, sources, aggregators: [server.url] };
  await using _agent = await LogAgent.start({ config });
  const search = () => server.store.search({ query: '{stream="stderr"}', text: "no disk" });
  const found = await until(async () => (await Array.fromAsync(search())).flat()[0]);
  assertEquals(found.type === "line" && found.line, trace);
});

Deno.test("A relay, by which a replica is profiled, is closed without its secret", {
  // The poller stays for the life of the process.
  sanitizeOps: false,
  sanitizeResources: false,
}, async () => {
  await using server = serve({ port: 0 }, (request) => new Response(new URL(request.url).pathname));
  const target = { namespace: undefined, address: "127.0.0.1", port: server.port, secret: "right" };
  const relay = publish("127.0.0.1", 0, () => target);
  await using _relay = { [Symbol.asyncDispose]: () => relay.close() };
  const ask = (path: string) =>
    fetch(`http://127.0.0.1:${relay.port}${path}`, { headers: { connection: "close" } })
      .then((response) => response.text(), () => "closed");

  assertEquals(await ask("/json/list"), "closed");
  assertEquals(await ask("/wrong/json/list"), "closed");
  assertEquals(await ask("/right/json/list"), "/json/list");
});
