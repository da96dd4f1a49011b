// Needs Deno: system calls.
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { until } from "../../_internal/testing/until.ts";
import { serve } from "../../web/server/mod.ts";
import { chunksOf, collect, decompressed } from "./_streams.ts";
import { HAS_FAKE_KERNEL } from "./_test_kernel.ts";
import { Machine } from "./_test_machine.ts";
import type { Described } from "./commands/command.ts";
import { Container, ContainerError, type ContainerOptions } from "./mod.ts";

function machineTest(name: string, run: (machine: Machine) => Promise<void>): void {
  Deno.test(name, { ignore: !HAS_FAKE_KERNEL }, async () => {
    await using machine = await Machine.start();
    await run(machine);
  });
}

const start = (script: string, options: ContainerOptions = {}) =>
  Container.run({ image: "base", command: [script], ...options });
const textOf = (stream: ReadableStream<Uint8Array>) => new Response(stream).text();

async function openUdp(stack: AsyncDisposableStack): Promise<Socket> {
  const socket = stack.use(createSocket("udp4")).bind(0, "127.0.0.1");
  await once(socket, "listening");
  return socket;
}

async function ask(socket: Socket, port: number, question: string | Uint8Array): Promise<Buffer> {
  socket.send(question, port, "127.0.0.1");
  return (await once(socket, "message"))[0];
}

machineTest("`Container.run()` turns its options into a specification", async (machine) => {
  const mounts = [{ target: "/a", source: machine.folder, readOnly: true }, {
    target: "/b",
    volume: "v",
  }, { target: "/c" }];
  await using job = await start("echo $A; warn w; cat; exit 2", {
    env: { A: "1" },
    input: "in",
    user: "app",
    cwd: "/data",
    mounts,
    cpus: 0.5,
  });
  assertEquals(await job.wait(), { code: 2, oomKilled: false, timedOut: false });
  assertEquals([await textOf(job.stdout), await textOf(job.stderr)], ["1\nin", "w\n"]);
  const { spec: { process, mounts: made }, diesWithParent } = machine.lastLaunch!;
  assertEquals([
    process.user!.uid,
    process.cwd,
    process.noNewPrivileges,
    process.terminal,
    diesWithParent,
  ], [1000, "/data", true, false, true]);
  assertEquals(
    made!.filter(({ destination }) => destination.length === 2).map(({ type, options }) =>
      `${type} ${options}`
    ),
    ["bind rbind,ro,rprivate", "bind rbind,rw,rprivate", "tmpfs nosuid,nodev,noexec"],
  );
  assertEquals(
    machine.kernel.calls.filter((call) => /cpu\.max|netlink/.test(call)).map((call) =>
      call.replace(/\S+ \S+ /, "")
    ),
    ["50000 100000"],
  );
  await assertRejects(() => job.resize({ columns: 1, rows: 1 }), ContainerError, "it has none");
  await job.copy(":/data/seed", `${machine.folder}/seed`);
  await job.copy(`${machine.folder}/seed`, ":/b");
  assertEquals(Deno.readTextFileSync(`${machine.data}/volumes/v/_data/seed`), "seed\n");
  await assertRejects(() => job.copy("a", "b"), TypeError, "one of the two");

  await using shell = await Container.run({
    rootfs: `${machine.folder}/rootfs`,
    command: ["echo hi; sleep"],
    terminal: { columns: 80, rows: 24 },
    waitFor: { log: "hi" },
  });
  assertEquals(machine.lastLaunch!.spec.process.consoleSize, { height: 24, width: 80 });
  await shell.resize({ columns: 1, rows: 1 });
  assertEquals(await shell.stats(), { memoryBytes: 3 << 20, cpuMs: 6, processes: 1 });
  assertEquals(
    await shell.exec(["cat; warn $B; exit 1"], { env: { B: "b" }, input: Uint8Array.of(97) }),
    { code: 1, stdout: "a", stderr: "b\n" },
  );
  assertEquals([(await shell.stop()).code, await textOf(shell.stdout)], [143, "hi\n"]);
});

machineTest(
  "`Container.run()` refuses mistakes, and says why a container is not ready",
  async ({ engine }) => {
    const cases: [object, string][] = [
      [{ rootfs: "/a" }, 'either "image" or "rootfs"'],
      [{ env: new Map() }, "an object of strings"],
      [{ env: { A: 1 } }, "an object of strings"],
      [{ cpus: 0.001 }, "from 0.01"],
      [{ cpus: 4_097 }, "from 0.01"],
      [{ mounts: [{ target: "/a", source: "" }] }, "or neither"],
      [{ mounts: [{ target: "/a", source: "/b", volume: "c" }] }, "or neither"],
      [{ waitFor: {} }, '"waitFor" needs'],
      [{ waitFor: { healthy: true } }, "it has no health check"],
      [{ waitFor: { port: 80, timeoutMs: 1 } }, "is not ready after 1 ms"],
      [
        { waitFor: { log: /never/ }, command: ["echo last; exit 4"] },
        "exited with 4 before it was ready. Its last lines:\nlast",
      ],
    ];
    for (const [options, message] of cases) {
      await assertRejects(
        () => start("sleep", options),
        Error,
        message,
      );
    }
    await using _healthy = await start("echo ready; sleep", {
      healthCheck: ["exit 0"],
      waitFor: { healthy: true, log: /^ready$/ },
    });
    assertEquals(engine.records().map(({ State }) => State.Health?.Status), ["healthy"]);
  },
);

machineTest(
  "Published ports relay TCP and UDP to the container's address",
  async ({ kernel, client }) => {
    await using stack = new AsyncDisposableStack();
    const { port } = stack.use(
      serve(
        { port: 0, hostname: "127.0.0.1" },
        async (request) => new Response(`got ${await request.text()}`),
      ),
    );
    const echo = await openUdp(stack), udpPort = echo.address().port;
    echo.on("message", (bytes, from) => echo.send(`${bytes}${from.port}`, from.port, from.address));
    kernel.ports.add(port).add(udpPort);
    await using web = await start("sleep", { ports: [port], waitFor: { port } });
    assertEquals(
      await (await fetch(`http://127.0.0.1:${web.port(port)}`, {
        method: "POST",
        body: "x",
        headers: { connection: "close" },
      })).text(),
      "got x",
    );
    assertThrows(() => web.port(1), ContainerError, "not published");

    const json = {
      Image: "base",
      Cmd: ["sleep"],
      HostConfig: { PortBindings: { [`${udpPort}/udp`]: [] } },
    };
    const { Id } = await client.call<Described>("POST", "/containers/create", { json });
    await client.call("POST", `/containers/${Id}/start`);
    const [{ Ports: [{ PublicPort }] }] = await client.call<[Described]>("GET", "/containers/json");
    const [first, second] = [await openUdp(stack), await openUdp(stack)];
    const answers = [
      await ask(first, PublicPort, "a"),
      await ask(second, PublicPort, ""),
      await ask(first, PublicPort, "a"),
    ].map(String);
    // Each client keeps one port of its own towards the container.
    assertEquals([answers[0]![0], answers[0] === answers[2], answers[0] === `a${answers[1]}`], [
      "a",
      true,
      false,
    ]);
    assertEquals(
      new Set(kernel.calls.filter((call) => call.startsWith("connect"))),
      new Set([`connect 127.0.0.1:${port}`, `connect 198.18.1.2:${udpPort}`]),
    );
  },
);

machineTest("A container finds the names of its own networks only", async (machine) => {
  await using stack = new AsyncDisposableStack();
  const commands = [
    "network create back",
    "run -d --name Db -h box --network back --network-alias store base sleep",
    "run -d --name twin --network back --network-alias store base sleep",
    "run -d --name stranger base sleep",
    "create --name idle --network back base sleep",
    "run -d --network back --link Db:Old base sleep",
  ];
  for (const command of commands) await machine.capture(() => machine.command(command.split(" ")));
  const socket = await openUdp(stack);
  const cases = {
    db: [2],
    "DB.back": [2],
    box: [2],
    old: [2],
    store: [2, 3],
    stranger: [],
    idle: [],
  };
  for (const [name, hosts] of Object.entries(cases)) {
    const labels = name.split(".").flatMap((label) => [label.length, ...Buffer.from(label)]);
    const query = Uint8Array.of(0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, ...labels, 0, 0, 1, 0, 1);
    const records = (await ask(socket, machine.kernel.nameServerPort, query)).subarray(
      query.length,
    );
    assertEquals([...records].filter((_, at) => at % 16 === 15), hosts, name);
  }
});

machineTest(
  "The keys to detach end a session, and a part of them is passed on",
  async ({ client, engine }) => {
    const json = { Image: "base", Cmd: ["cat"], Tty: true, OpenStdin: true };
    const { Id } = await client.call<Described>("POST", "/containers/create", { json });
    const { upgraded } = await client.request("POST", `/containers/${Id}/attach`, {
      query: { stream: 1, stdin: 1, stdout: 1, detachKeys: "ctrl-a,x" },
      headers: { connection: "Upgrade", upgrade: "tcp" },
    });
    await upgraded!.write(Buffer.from("a\x01b\x01\x01xlost"));
    await client.call("POST", `/containers/${Id}/start`);
    await Array.fromAsync(chunksOf(upgraded!));
    upgraded!.close();
    const read = async () =>
      (await client.request("GET", `/containers/${Id}/logs`, { query: { stdout: 1 } })).text();
    assertEquals([await until(read), engine.get(Id).isActive], ["a\x01b\x01", true]);
  },
);

machineTest("An archive that needs a missing program names it", async () => {
  for (const [program, start] of [["xz", "\xfd7zXZ\0"], ["bzip2", "BZh91AY"]]) {
    await assertRejects(
      () => collect(decompressed([Buffer.from(start!, "latin1")]), 9, ""),
      ContainerError,
      `install the program ${program}`,
    );
  }
});
