/** What a host does for macOS and Windows, and for a profile, with scripts in the place of those programs. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { tarEnd, type TarHeader, tarHeader } from "../../../_internal/tar.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { serve } from "../../../web/server/mod.ts";
import { upgradeWebSocket } from "../../../web/websocket/mod.ts";
import { readProfile } from "../../profile/mod.ts";
import { pretendPlatform, replace, setVariable } from "../_test_stubs.ts";
import { PlatformError } from "../platform_error.ts";
import { checkDriver } from "./driver.ts";
import { namesIn, removeTree, runTool, sizeOfTree } from "./files.ts";
import { markedWith, processTable, send } from "./process_table.ts";
import { recordProcess, recordProfile } from "./_profile.ts";
import { unpack } from "./_unpack.ts";

const ignore = Deno.build.os !== "linux", NEVER = new AbortController().signal;

Deno.test("`checkDriver()` allows containers only to root on Linux", () => {
  using stack = new DisposableStack();
  for (
    const [os, uid, advice] of [["linux", 0], ["linux", 1, "needs root"], [
      "darwin",
      0,
      "needs Linux",
    ]] as const
  ) {
    replace(stack, Deno, "build", { os });
    replace(stack, Deno, "uid", () => uid);
    checkDriver("process");
    if (advice) assertThrows(() => checkDriver("container"), PlatformError, advice);
    else checkDriver("container");
  }
});

ifAllowed.test("On Windows, the table of processes comes from PowerShell", { ignore }, async () => {
  using stack = new DisposableStack();
  const { path } = stack.use(temporaryFolder());
  const script = "#!/bin/sh\nprintf '7 1 0 2 1:30 mark\\r\\n\\r\\n8 7 0 1 2 mark\\n9 1 0 0 0\\n'";
  Deno.writeTextFileSync(`${path}/powershell.exe`, script, { mode: 0o755 });
  setVariable(stack, "PATH", path);
  pretendPlatform(stack, "win32");
  const [first, ...others] = await processTable();
  assertEquals([first, others.length], [{
    pid: 7,
    parent: 1,
    group: 0,
    memoryBytes: 2_048,
    cpuMs: 90_000,
  }, 2]);
  assertEquals([await markedWith("mark"), await markedWith("mark", 8)], [[7, 8], [8]]);
  await assertRejects(() => recordProcess(7, "", 1, NEVER), PlatformError, "Windows has no signal");
  assertEquals(send(2 ** 30, 0), false);
});

function archiveOf(...entries: Partial<TarHeader>[]): ReadableStream<Uint8Array> {
  const base = { path: "", kind: "file", sizeBytes: 0, mode: 0o644, mtimeMs: 0 } as const;
  return ReadableStream.from([
    ...entries.map((entry) => tarHeader({ ...base, ...entry })),
    tarEnd(),
  ]);
}

ifAllowed.test(
  "On Windows, `unpack()` copies what a link leads to inside the release",
  { ignore },
  async () => {
    using stack = new DisposableStack();
    const { path } = stack.use(temporaryFolder());
    Deno.writeTextFileSync(`${path}/outside`, "");
    const links = Object.entries({
      copy: "file",
      absolute: "/file",
      up: "../outside",
      broken: "none",
    })
      .map(([path, target]) => ({ path, kind: "link", target } as const));
    await unpack(archiveOf({ path: "a:b" }), `${path}/linux`);
    pretendPlatform(stack, "win32");
    await unpack(archiveOf({ path: "file" }, ...links), `${path}/a`);
    assertEquals([namesIn(`${path}/a`).sort(), Deno.lstatSync(`${path}/a/copy`).isFile], [[
      "copy",
      "file",
    ], true]);
    await assertRejects(
      () => unpack(archiveOf({ path: "a:b" }), `${path}/b`),
      PlatformError,
      "outside",
    );
  },
);

ifAllowed.test(
  "`unpack()` keeps owners and set-user-ID bits only for a container, and links volumes",
  {
    ignore,
  },
  async () => {
    using stack = new DisposableStack();
    const { path } = stack.use(temporaryFolder()), owned: unknown[] = [];
    replace(stack, Deno, "chownSync", (...args: unknown[]) => owned.push(args));
    const entries = [
      { path: "./", kind: "folder", mode: 0o700 },
      { path: "own", mode: 0o4755, uid: 7, gid: 8 },
      { path: "root" },
      { path: "data/old" },
    ] as const;
    await unpack(archiveOf(...entries), `${path}/a`, { mounts: new Map([["data", path]]) });
    await unpack(archiveOf(...entries), `${path}/b`, { isRoot: true });
    const modes = ["a", "a/own", "b/own"].map((name) =>
      Deno.statSync(`${path}/${name}`).mode! & 0o7777
    );
    assertEquals([modes, owned], [[0o755, 0o755, 0o4755], [[`${path}/b/own`, 7, 8]]]);
    assertEquals(Deno.readLinkSync(`${path}/a/data`), path);
  },
);

ifAllowed.test(
  "`removeTree()` unlocks folders and only those, and `runTool()` quotes a complaint",
  {
    ignore,
  },
  async () => {
    using stack = new DisposableStack();
    const { path } = stack.use(temporaryFolder()), { remove } = Deno, unlocked: string[] = [];
    Deno.mkdirSync(`${path}/a/b`, { recursive: true });
    Deno.writeTextFileSync(`${path}/a/b/file`, "123");
    assertEquals(await sizeOfTree(path), 3);
    replace(stack, Deno, "chmodSync", (one: string) => unlocked.push(one.slice(path.length)));
    replace(
      stack,
      Deno,
      "remove",
      (...args: Parameters<typeof remove>) =>
        unlocked.length > 0 ? remove(...args) : Promise.reject(new Deno.errors.PermissionDenied()),
    );
    await removeTree(`${path}/a`);
    assertEquals([unlocked, namesIn(path)], [["/a", "/a/b"], []]);
    await assertRejects(() => runTool("sh", ["-c", "echo 'one\ntwo' >&2; exit 1"]), Error, "one");
  },
);

ifAllowed.test(
  "`recordProfile()` signals Deno, records, and has the inspector closed",
  { ignore },
  async () => {
    await using stack = new AsyncDisposableStack();
    const { path } = stack.use(temporaryFolder()), methods: string[] = [];
    for (const name of ["task", "run"]) {
      Deno.writeTextFileSync(`${path}/${name}`, "trap 'exit 7' USR1; echo; read -r _; read -r _");
    }
    async function start(verb: string) {
      const child = spawn("/bin/sh", [verb], { argv0: "deno", cwd: path }),
        ended = once(child, "exit");
      stack.defer(async () => void await (child.stdin.end(), ended));
      await once(child.stdout, "data");
      return { pid: child.pid!, ended };
    }
    const callFrame = {
      functionName: "spin",
      url: "",
      scriptId: "0",
      lineNumber: 0,
      columnNumber: 0,
    };
    const nodes = [{ id: 1, callFrame, children: [2] }, { id: 2, callFrame }];
    const profile = { nodes, startTime: 0, endTime: 9, samples: [2], timeDeltas: [1] };
    const { port } = stack.use(serve({ port: 0 }, (request, info) => {
      if (request.url.endsWith("/json/list")) {
        return Response.json([{ webSocketDebuggerUrl: "ws://a/b" }]);
      }
      return upgradeWebSocket(request, info, async (socket) => {
        for await (const text of socket) {
          const { id, method } = JSON.parse(text as string);
          methods.push(method);
          await socket.send("{}");
          await socket.send(JSON.stringify({ id, result: { profile } }));
        }
      });
    }));
    const way = () =>
      Promise.resolve({
        port,
        secret: "s",
        close: () => Promise.resolve(void methods.push("close")),
      });
    const [task, program] = [await start("task"), await start("run")];
    await assertRejects(
      () => recordProfile(task.pid, 1, NEVER, way),
      PlatformError,
      "does not run Deno",
    );
    await assertRejects(
      () => recordProfile(program.pid, 0, NEVER, way),
      PlatformError,
      "5 minutes",
    );
    readProfile(await recordProfile(program.pid, 1, NEVER, way));
    assertEquals(
      [(await program.ended)[0], methods.join(" ")],
      [7, "Runtime.evaluate Profiler.enable Profiler.start Profiler.stop Runtime.evaluate close"],
    );
  },
);
