import { assertEquals, assertRejects } from "@std/assert";
import { closeStream } from "../../../_internal/net/byte_stream.ts";
import { listenSync } from "../../../_internal/net/listen.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { sleep, systemClock } from "../../../_internal/time.ts";
import { pretendPlatform, replace } from "../_test_stubs.ts";
import type { Peers } from "../contract.ts";
import { Rig } from "../mesh/_test_rig.ts";
import type { ReleaseSettings } from "../spec.ts";
import { Artifacts } from "./_artifacts.ts";
import { namesIn, textOf } from "./files.ts";
import { claimPort, tryListen } from "./_ports.ts";
import { ProcessDriver } from "./_process_driver.ts";
import { send } from "./process_table.ts";
import { assignment } from "./_test_hosts.ts";
import { pack } from "./pack.ts";

const ignore = Deno.build.os !== "linux", NEVER = new AbortController().signal;

/** Starts a script. The driver's waits of up to a second are cut short. */
async function start(
  stack: AsyncDisposableStack,
  script: string,
  settings: Partial<ReleaseSettings>,
  host = "127.0.0.1",
) {
  const { path } = stack.use(temporaryFolder()), stubs = stack.use(new DisposableStack());
  const { after } = systemClock;
  replace(
    stubs,
    systemClock,
    "after",
    (ms: number, run: () => void) => after(ms < 1_000 ? ms / 100 : ms, run),
  );
  Deno.writeTextFileSync(`${path}/main`, script);
  const artifacts = new Artifacts(path, {} as Peers, NEVER),
    driver = new ProcessDriver(path, host, artifacts);
  const artifact = {
    kind: "folder",
    name: "",
    ...await artifacts.write(pack(`${path}/main`, "mount")),
  } as const;
  const given = assignment("a-1", artifact, { command: ["sh", "mounted"], ...settings });
  const run = await driver.create(given, path, {}, NEVER);
  stack.defer(async () => {
    await run.signal("SIGKILL");
    await run.wait();
    await run.remove();
  });
  await run.start();
  return { driver, run, path, stubs, output: () => until(() => textOf(`${path}/output/0`)) };
}

ifAllowed.test(
  "A process over its memory limit is killed, and one below it is left alone",
  { ignore },
  async () => {
    for (const memoryBytes of [1, 2 ** 30]) {
      await using stack = new AsyncDisposableStack();
      const { run, stubs, path } = await start(stack, "exec sleep 600", {
        worker: true,
        memoryBytes,
      });
      const sample = run.sample.bind(run);
      let samples = 0;
      replace(stubs, run, "sample", () => sample().finally(() => samples++));
      const exit = run.wait();
      await until(() => run.hasEnded || samples > 1 && textOf(`${path}/output/exit`));
      if (memoryBytes > 1) await run.signal("SIGKILL");
      assertEquals(await exit, { code: undefined, isOutOfMemory: memoryBytes === 1 });
    }
  },
);

ifAllowed.test(
  "A shielded process listens on loopback, with the next port for the mesh",
  { ignore },
  async () => {
    await using stack = new AsyncDisposableStack();
    const env = { "a.b": "c" };
    const { driver, run, path, stubs, output } = await start(
      stack,
      `echo $HOST:$PORT $(grep -zc ^a.b=c /proc/$$/environ); exec sleep 600`,
      { env },
      "192.0.2.1",
    );
    const { port, inner, local } = run.listeners[0]!;
    assertEquals([await output(), port - inner!.port, inner!.host], [
      `${local} 1\n`,
      1,
      "127.0.0.1",
    ]);

    assertEquals(claimPort(inner!.port), undefined);
    assertEquals(tryListen("127.0.0.1", port), undefined);

    // As after a restart of the node, whose own address is this machine's here.
    const reviewed = async (at: number) => {
      const listeners = [{ ...run.listeners[0], inner: { port: at } }];
      const handle = { ...run.handle, outerHost: "127.0.0.1", listeners, warnings: [] };
      const adopted = await driver.adopt({ ...handle, listeners: [] }, path);
      Object.assign(adopted.handle, { listeners });
      for (const _ of [1, 2]) await adopted.review!();
      return adopted.warnings.length;
    };
    const { after } = systemClock;
    replace(
      stubs,
      systemClock,
      "after",
      (ms: number, run: () => void) => after(ms === 1_000 ? Infinity : ms, run),
    );
    const listener = listenSync({ hostname: "127.0.0.1" }, closeStream);
    stack.defer(() => listener.close());
    assertEquals([
      await reviewed(await stack.use(new Rig()).deadPort()),
      await reviewed(listener.port),
    ], [0, 1]);
  },
);

ifAllowed.test(
  "An adopted process is told from another of its ID, and can be let go of",
  { ignore },
  async () => {
    await using stack = new AsyncDisposableStack();
    const { driver, run, path, output } = await start(stack, "echo $$; exec sleep 600", {
      worker: true,
    });
    const state = (pid: string) => /\) (\w)/.exec(textOf(`/proc/${pid.trim()}/stat`))?.[1];
    const pid = await output();
    for (const isPaused of [true, false]) {
      await run.pause(isPaused);
      await until(() => (state(pid) === "T") === isPaused);
    }
    const other = await driver.adopt({ ...run.handle, mark: crypto.randomUUID() }, path);
    const adopted = await driver.adopt(run.handle, path);
    assertEquals([other.hasEnded, adopted.hasEnded], [true, false]);
    await adopted.detach();
    await assertRejects(() => adopted.wait(), Error, "let go of the replica");
    using windows = new DisposableStack();
    pretendPlatform(windows, "win32");
    await assertRejects(() => run.pause(true), Error, "Windows cannot pause");
  },
);

ifAllowed.test(
  "The keeper for Windows copies the output and writes the exit code",
  { ignore },
  async () => {
    using folder = temporaryFolder();
    Deno.writeTextFileSync(`${folder.path}/exit`, "    ");
    const keeper = new URL("./_keeper.ts", import.meta.url).href;
    const script = `printf a; until [ -s "$0/0" ]; do sleep 0.01; done; printf b >&2; exit 3`;
    const child = new Deno.Command(Deno.execPath(), {
      args: [
        "run",
        "-A",
        "--no-config",
        "--no-npm",
        keeper,
        "mark",
        folder.path,
        "sh",
        "-c",
        script,
        folder.path,
      ],
      stdin: "piped",
    }).spawn();
    await ReadableStream.from([Uint8Array.of(10)]).pipeTo(child.stdin);
    await child.status;
    assertEquals(["0", "exit"].map((name) => textOf(`${folder.path}/${name}`)), ["ab", "3\n  "]);
  },
);

ifAllowed.test(
  "A run's output goes on in a next file, and its end ends children that left its group",
  {
    ignore,
  },
  async () => {
    await using stack = new AsyncDisposableStack();
    const script =
      `: > ../output/-31; setsid sh -c 'echo $$ > ../child; exec sleep 600' >/dev/null 2>&1 &
    until [ -s ../child ]; do sleep 0.01; done; head -c 4194305 /dev/zero; exit 3`;
    const { run, path } = await start(stack, script, { worker: true });
    assertEquals((await run.wait()).code, 3);
    // The keeper keeps 32 files, so with the second it removes the one of this number.
    assertEquals(["-31", "1"].map((name) => namesIn(`${path}/output`).includes(name)), [
      false,
      true,
    ]);
    assertEquals(textOf(`/proc/${textOf(`${path}/child`).trim()}/environ`), "");
  },
);

ifAllowed.test(
  "A client that leaves after its command has exited causes no uncaught error",
  { ignore },
  async () => {
    await using stack = new AsyncDisposableStack();
    const { run } = await start(stack, "exec sleep 600", { worker: true });
    const output = async (_: number, pid: Uint8Array) => {
      await until(() => !send(Number(new TextDecoder().decode(pid)), 0));
      await sleep(1);
      throw new Error("The client has left");
    };
    const attendance = { hasTerminal: false, input: ReadableStream.from([]), output };
    const command = ["sh", "-c", "echo $$; sleep 600 &"];
    await assertRejects(() => run.check(command, NEVER, attendance), Error, "has left");
    await sleep(1);
  },
);
