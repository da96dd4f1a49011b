import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { closeStream } from "../../../_internal/net/byte_stream.ts";
import { listenSync } from "../../../_internal/net/listen.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { frame, unframe } from "../../container/internal.ts";
import { replace } from "../_test_stubs.ts";
import { CONTROL } from "../cluster/dial.ts";
import { PlatformError } from "../platform_error.ts";
import { type Attendance, isShielded, listeningPorts, writeSecrets } from "./driver.ts";
import { namesIn, textOf } from "./files.ts";
import { familyOf, type ProcessRow } from "./process_table.ts";
import { ProcessDriver } from "./_process_driver.ts";
import { assignment, linesOf, reaches, TestHosts } from "./_test_hosts.ts";

const ignore = Deno.build.os !== "linux", NEVER = new AbortController().signal;
const sh = (script: string) => ({ command: ["sh", "-c", script], worker: true });
const JOB = { isJob: true };

ifAllowed.test(
  "A process has its variables and files, and a warning for each setting that it cannot have",
  { ignore },
  async () => {
    await using hosts = new TestHosts();
    const host = await hosts.open(), artifact = await hosts.store(host);
    const value = new TextEncoder().encode("k:");
    const volumes = [{ name: "a", target: "data" }, { name: "b", target: "/b", readOnly: true }];
    const limited = { cpus: 1, memoryBytes: 2 ** 30, container: { user: "x" }, volumes };
    const script = `cat "$SECRETS_DIR/key" note; echo " $DB_URL"; echo x > data/x; exec sleep 600`;
    host.run(
      assignment("app-1", artifact, { ...sh(script), ...limited }, {
        secrets: [{ name: "key", value, target: "/k" }],
      }),
    );
    assertEquals(
      (await reaches(host, "app-1", "ready")).warnings!.map((text) =>
        text.split(" ").slice(3, 8).join(" ")
      ),
      [
        "reserves CPU time but does",
        "checks the memory limit once",
        "cannot make a volume read-only.",
        "cannot mount a volume at",
        "ignores the settings of a",
        "cannot put a secret at",
      ],
    );
    await until(() => textOf(`${hosts.folder.path}/one/volumes/a/x`));
    await until(async () => (await linesOf(host, "app")).length);
    assertEquals(await linesOf(host, "app"), ["k:original from the node"]);
    const [usage] = await host.usage();
    assert(usage!.memoryBytes > 0 && usage!.memoryBytes < 2 ** 25, `${usage!.memoryBytes}`);
    assertEquals(await host.appAt("192.0.2.1"), undefined);
    assertEquals(
      (await assertRejects(() => host.removeVolume("one", "a"), PlatformError, "app-1 uses it"))
        .code,
      "in_use",
    );
    await assertRejects(
      () => host.profile("one", "app-1", 300_001, NEVER),
      PlatformError,
      "up to 5 minutes",
    );
    await assertRejects(
      () => host.profile("one", "app-1", 1, NEVER),
      PlatformError,
      "does not run Deno",
    );
    await assertRejects(
      () => host.profile("one", "app-2", 1, NEVER),
      PlatformError,
      "it does not run",
    );

    // A second user of the volume waits, while its copy is made and restored elsewhere.
    host.run(
      assignment("job", artifact, { ...sh("cat data/x"), volumes: volumes.slice(0, 1) }, JOB),
    );
    const { body } = await hosts.fetch("one", "/copies/a");
    assertEquals((await hosts.fetch("one", "/copies/c", { method: "PUT", body })).status, 200);
    assertEquals(textOf(`${hosts.folder.path}/one/volumes/c/x`), "x\n");
    assertMatch(
      await (await hosts.fetch("one", "/copies/c", { method: "PUT" })).text(),
      /^c exists/,
    );
    assertEquals(host.statuses.get("job")!.state, "starting");
    host.forget("app-1");
    host.stop("app-1");
    assertEquals((await reaches(host, "app-1", "exited")).exitCode, 143);
    assertEquals([(await reaches(host, "job", "exited")).exitCode, await linesOf(host, "job")], [
      0,
      ["x"],
    ]);
    await host.removeVolume("one", "a");
    assertEquals([host.hasVolume("a"), host.hasVolume("b"), hosts.warnings], [false, true, []]);
    host.stop("stranger");
    host.run(assignment("stranger", artifact, {}));
    assertEquals(host.statuses.get("stranger")!.state, "exited");
    for (const id of ["app-1", "job", "stranger"]) host.forget(id);
    await host.close("stop");
    assertEquals([host.statuses.size, namesIn(`${hosts.folder.path}/one/replicas`)], [0, []]);
    await assertRejects(() => host.removeVolume("one", "b"), PlatformError, "The node is stopping");
  },
);

ifAllowed.test("A process is ready when its port accepts, is adopted, and runs attended commands", {
  ignore,
}, async () => {
  await using hosts = new TestHosts();
  let host = await hosts.open();
  const web = assignment("web-1", await hosts.store(host), { command: ["sleep", "600"] });
  host.run(web);
  const { port, local } = await until(() => host.statuses.get("web-1")!.listeners[0]);
  assertEquals([host.statuses.get("web-1")!.state, local], ["starting", `127.0.0.1:${port}`]);
  const listener = listenSync({ hostname: "127.0.0.1", port }, closeStream);
  await using _ = { [Symbol.asyncDispose]: () => listener.close() };
  assertEquals((await reaches(host, "web-1", "ready")).warnings, undefined);
  await host.close("leave");
  host = await hosts.open();
  assertEquals(host.statuses.get("web-1")!.listeners[0]!.port, port);
  host.run(web);
  const execute = async (path: string) => {
    const frames = [
      frame(0, new TextEncoder().encode("typed\n")),
      frame(CONTROL, Uint8Array.of(0)),
    ];
    const response = await hosts.fetch("one", path, {
      method: "POST",
      body: ReadableStream.from(frames),
    });
    if (!response.ok) return await response.text();
    const streams: Record<number, string> = {};
    for await (const [stream, bytes] of unframe(response.body!)) {
      streams[stream] = (streams[stream] ?? "") +
        (stream === CONTROL ? bytes : new TextDecoder().decode(bytes));
    }
    return streams;
  };
  const script = encodeURIComponent("cat; echo $PORT >&2; exit 3");
  assertEquals(await execute(`/exec/web-1?word=sh&word=-c&word=${script}`), {
    1: "typed\n",
    2: `${port}\n`,
    [CONTROL]: "3",
  });
  assertEquals(await execute("/exec/web-1?word=sh&terminal"), {
    2: "The process driver has no terminals\n",
    [CONTROL]: "126",
  });
  assertEquals(await execute("/exec/web-2?word=sh"), "The replica does not run");
  host.stop("web-1");
  assertEquals((await reaches(host, "web-1", "exited")).exitCode, 143);
});

ifAllowed.test("A replica that cannot start says why, and a root file system runs its own /start", {
  ignore,
}, async () => {
  await using hosts = new TestHosts();
  const host = await hosts.open(),
    other = await hosts.open("two"),
    artifact = await hosts.store(other);
  const volumes = [{ name: "lost", target: "data" }];
  for (
    const [id, given, reason] of [
      ["a", {}, "the release has no command"],
      [
        "b",
        { artifact: { ...artifact, kind: "image" } },
        "an image needs a node with the container driver",
      ],
      ["c", { madeVolumes: ["lost"] }, "the volume lost is missing"],
      [
        "d",
        { artifact: { ...artifact, digest: `sha256:${"0".repeat(64)}` } },
        "Cannot fetch the files of .*: no node has them",
      ],
    ] as const
  ) {
    host.run(
      assignment(id, artifact, id === "c" ? { volumes } : {}, { ...JOB, ...given as object }),
    );
    assertMatch(
      (await reaches(host, id, "exited")).reason!,
      new RegExp(`^could not start: ${reason}`),
    );
  }
  const path = Deno.makeTempDirSync({ dir: hosts.folder.path });
  Deno.writeTextFileSync(`${path}/start`, "#!/bin/sh\nexit 5", { mode: 0o755 });
  const rootfs = await host.store({ kind: "rootfs", path }, () => {}, NEVER);
  for (
    const [id, settings, code] of [["e", {}, 5], [
      "f",
      { command: ["/bin/sh", "-c", "exit 6"] },
      6,
    ]] as const
  ) {
    host.run(assignment(id, rootfs, settings as object, JOB));
    assertEquals((await reaches(host, id, "exited")).exitCode, code);
  }
  await host.copyTo("two", rootfs);
  const spare = await hosts.store(other, { spare: "" }),
    folder = `${hosts.folder.path}/two/artifacts`;
  assertEquals(await other.storageBytes(), artifact.sizeBytes + rootfs.sizeBytes + spare.sizeBytes);
  const fileOf = ({ digest }: typeof spare) => `${digest.replace(":", "-")}.tar`;
  for (const old of [artifact, rootfs]) Deno.utimeSync(`${folder}/${fileOf(old)}`, 0, 0);
  await other.prune(new Set([rootfs.digest]));
  assertEquals(namesIn(folder).sort(), [rootfs, spare].map(fileOf).sort());
});

Deno.test("`familyOf()` finds a process group and all that descends from it", () => {
  const table = [[1, 0, 1], [2, 1, 0], [3, 1, 2], [4, 3, 4], [5, 4, 4], [6, 1, 6]]
    .map(([pid, parent, group]) => ({ pid, parent, group }) as ProcessRow);
  assertEquals(familyOf(table, 2).map(({ pid }) => pid), [2, 3, 4, 5]);
});

Deno.test("`isShielded()` keeps a private replica off an address that other machines reach", () => {
  const shielded = (settings: object, host = "192.0.2.1") =>
    isShielded(assignment("a", {} as never, settings), host);
  assertEquals(
    [
      shielded({}),
      shielded({ public: true }),
      shielded({}, "127.0.0.1"),
      shielded({ env: { HOST: "192.0.2.1" } }),
    ],
    [true, false, false, false],
  );
});

Deno.test("`listeningPorts()` leaves out the UDP sockets of clients", () => {
  const table = ["0035", "8000"].map((port) => ` 1: 00000000:${port} 00000000:0000 07 \n`).join("");
  assertEquals([listeningPorts(table, "udp"), listeningPorts(table, "tcp")], [["53/udp"], []]);
});

ifAllowed.test(
  "`writeSecrets()` lets any user of a container read them, whatever the umask",
  { ignore },
  async () => {
    await using hosts = new TestHosts();
    const folder = `${hosts.folder.path}/secrets`;
    await writeSecrets(folder, [{ name: "key", value: new Uint8Array(1) }]);
    assertEquals([folder, `${folder}/key`].map((path) => Deno.statSync(path).mode! & 0o777), [
      0o755,
      0o444,
    ]);
  },
);

ifAllowed.test(
  "A host finds a replica that is just starting by its address, and passes on a terminal's size",
  { ignore },
  async () => {
    using stack = new DisposableStack();
    await using hosts = new TestHosts();
    const [created, started, ended] = [1, 2, 3].map(() => Promise.withResolvers<object>()),
      seen: unknown[] = [];
    const run = {
      address: "198.18.0.2",
      handle: {},
      listeners: [],
      warnings: [],
      output: { folder: `${hosts.folder.path}/none`, prefix: "" },
      start: () => (created!.resolve({}), started!.promise),
      wait: () => ended!.promise,
      detach: () => Promise.resolve(ended!.resolve({})),
      check: async (_: unknown, __: unknown, { input }: Attendance) =>
        seen.push(...await Array.fromAsync(input)),
    };
    replace(stack, ProcessDriver.prototype, "create", () => Promise.resolve(run));
    replace(
      stack,
      ProcessDriver.prototype,
      "close",
      (hasReplicas: boolean) => seen.push(hasReplicas),
    );
    const host = await hosts.open(), volumes = [{ name: "a", target: "a" }];
    host.run(assignment("app-1", await hosts.store(host), { volumes }));
    await created!.promise;
    const app = host.appAt("198.18.0.2");
    started!.resolve({});
    assertEquals(await app, "app");
    const body = ReadableStream.from(
      [Uint8Array.of(1, 2, 0, 3), Uint8Array.of(9)].map((bytes) => frame(CONTROL, bytes)),
    );
    await (await hosts.fetch("one", "/exec/app-1?terminal", { method: "POST", body })).bytes();
    await host.removeVolume("one", "b");
    await assertRejects(
      () => host.removeVolume("one", "a"),
      PlatformError,
      "app-1 uses it",
    );
    await host.close("leave");
    host.stop("late");
    assertEquals([seen, host.statuses.has("late")], [[{ h: 258, w: 3 }, true], false]);
  },
);
