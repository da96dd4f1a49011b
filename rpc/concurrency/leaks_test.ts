import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { spawn } from "node:child_process";
import dgram from "node:dgram";
import { EventEmitter, once } from "node:events";
import { watch } from "node:fs";
import net from "node:net";
import process from "node:process";
import timers from "node:timers";
import { setTimeout as delay } from "node:timers/promises";
import { Worker as Thread } from "node:worker_threads";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serve } from "../../web/mod.ts";
import { Channel, LeakError, leaks, Mutex, select, TaskGroup, WaitGroup } from "./mod.ts";

const LOCAL = { hostname: "127.0.0.1", port: 0 };
const noop = () => {};
/** The line of its caller. */
const here = () => /leaks_test\.\w+:\d+/.exec(new Error().stack!.split("\n")[2]!)![0];

/** Makes a leak on the line on which it calls `here()`, and returns that line and the cure. */
type Plant = (port: number) => [string, () => unknown] | Promise<[string, () => unknown]>;

function blocked(wait: (options: { signal: AbortSignal }) => [string, Promise<unknown>]): Plant {
  return () => {
    const controller = new AbortController();
    const [line, waiting] = wait({ signal: controller.signal });
    return [line, () => (controller.abort(), waiting.catch(noop))];
  };
}

function listening(
  target: EventTarget,
  type: string,
  options: AddEventListenerOptions = {},
): Plant {
  return () => {
    const [line] = [here(), target.addEventListener(type, noop, options)];
    const fire = () => target.dispatchEvent(new Event(type));
    // Without `capture`, this removes nothing from a capturing listener.
    if (options.capture) target.removeEventListener(type, noop);
    return [line, options.once ? fire : () => target.removeEventListener(type, noop, options)];
  };
}

const PLANTS: [description: string, plant: Plant][] = [
  ["timer: timeout of 60000 ms", () => {
    const [line, timer] = [here(), setTimeout(noop, 60_000)];
    return [line, () => clearTimeout(timer)];
  }],
  ["timer: interval of 5 ms", () => {
    const [line, timer] = [here(), setInterval(noop, 5)];
    return [line, () => clearInterval(timer)];
  }],
  ["timer: timeout of 70000 ms", () => {
    const [line, timer] = [here(), timers.setTimeout(noop, 70_000)];
    return [line, () => timers.clearTimeout(timer)];
  }],
  ["timer: timeout of 80000 ms", blocked((stop) => [here(), delay(80_000, 0, stop)])],
  ["process: child process", () => {
    const [line, child] = [here(), spawn("sleep", ["60"])];
    return [line, () => Promise.all([once(child.on("exit", noop), "close"), child.kill()])];
  }],
  ["process: child process (Deno)", () => {
    const [line, child] = [here(), new Deno.Command("sleep", { args: ["60"] }).spawn()];
    return [line, () => Promise.all([child.status, child.kill()])];
  }],
  ["worker: worker thread", () => {
    const [line, worker] = [here(), new Thread("setInterval(() => {}, 500)", { eval: true })];
    return [line, () => worker.terminate()];
  }],
  ["worker: Worker (Deno)", () => {
    const [line, worker] = [here(), new Worker("data:text/javascript,", { type: "module" })];
    return [line, () => worker.terminate()];
  }],
  ["watcher: file watcher", () => {
    const [line, watcher] = [here(), watch(".")];
    return [line, () => watcher.close()];
  }],
  ["watcher: file watcher (Deno)", () => {
    const [line, watcher] = [here(), Deno.watchFs(".", { recursive: false })];
    return [line, () => watcher.close()];
  }],
  ["socket: BroadcastChannel", () => {
    const [line, channel] = [here(), new BroadcastChannel("leaks")];
    return [line, () => channel.close()];
  }],
  ['listener: "tick" listener on EventTarget', listening(new EventTarget(), "tick")],
  ['listener: "abort" listener on AbortSignal', listening(new AbortController().signal, "abort")],
  ['listener: "once" listener', listening(new EventTarget(), "once", { once: true })],
  ['listener: "capture" listener', listening(new EventTarget(), "capture", { capture: true })],
  ['listener: "data" listener on EventEmitter', () => {
    const [line, emitter] = [here(), new EventEmitter().once("data", noop)];
    return [line, () => emitter.emit("data")];
  }],
  ['listener: "custom" listener', () => {
    const [line] = [here(), (process as EventEmitter).on("custom", noop)];
    return [line, () => (process as EventEmitter).off("custom", noop)];
  }],
  ["task: wait to receive from Channel", blocked((stop) => [here(), new Channel().receive(stop)])],
  ["task: wait to send on Channel", blocked((stop) => [here(), new Channel().send(1, stop)])],
  ["task: wait to select among a", blocked((stop) => [here(), select({ a: new Channel() }, stop)])],
  [
    "task: wait to lock Mutex",
    blocked((stop) => {
      const mutex = new Mutex();
      mutex.tryLock();
      return [here(), mutex.lock(stop)];
    }),
  ],
  [
    "task: wait to join WaitGroup",
    blocked((stop) => {
      const group = new WaitGroup();
      group.add();
      return [here(), group.wait(stop)];
    }),
  ],
  ["task: running task poll", () => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const poll = () => promise;
    const [line, task] = [here(), new TaskGroup().spawn(poll)];
    return [line, () => (resolve(), task)];
  }],
  ["socket: node:net server", async () => {
    const [line, server] = [here(), net.createServer().listen(0, "127.0.0.1")];
    await once(server, "listening");
    return [line, () => once(server.close(), "close")];
  }],
  ["socket: node:net connection", async (port) => {
    const [line, socket] = [here(), net.connect(port, "127.0.0.1")];
    await once(socket, "connect");
    return [line, () => once(socket.destroy(), "close")];
  }],
  ["socket: node:dgram socket", async () => {
    const [line, socket] = [here(), dgram.createSocket("udp4").bind(0, "127.0.0.1")];
    await once(socket, "listening");
    return [line, () => once(socket.close(), "close")];
  }],
  ["socket: server on 127.0.0.1 (Deno)", () => {
    const [line, server] = [here(), serve(LOCAL, () => new Response())];
    return [line, () => server.close()];
  }],
  ["socket: connection to 127.0.0.1 (Deno)", async (port) => {
    const [line, connection] = [here(), await Deno.connect({ ...LOCAL, port })];
    return [line, () => connection.readable.cancel()];
  }],
  ["socket: HTTP server on 127.0.0.1 (Deno)", () => {
    const [line, server] = [here(), Deno.serve({ ...LOCAL, onListen: noop }, () => new Response())];
    return [line, () => server.shutdown()];
  }],
];

for (const [description, plant] of PLANTS) {
  ifAllowed.test(`\`leaks()\` names a ${description}, until it is gone`, async () => {
    await using peer = serve(LOCAL, () => new Response());
    await using check = leaks();
    const [line, cure] = await plant(peer.port);
    const found = check.list();
    await cure();
    const expected = description.replace(" (Deno)", "");
    assertEquals(
      found.map((
        leak,
      ) => [
        `${leak.kind}: ${leak.description}`.slice(0, expected.length),
        leak.site.split("/").at(-1),
      ]),
      [[expected, line]],
    );
  });
}

Deno.test("`leaks()` throws at the end of its block, and restores the globals", async () => {
  const originals = [setTimeout, EventTarget.prototype.addEventListener];
  const timers: ReturnType<typeof setTimeout>[] = [];
  const { message } = await assertRejects(async () => {
    await using _check = leaks({ ignore: /interval/ });
    timers.push(setTimeout(noop, 9_000), setInterval(noop, 9_000));
  }, LeakError) as LeakError;
  timers.forEach(clearTimeout);
  assertMatch(
    message,
    /^The test has 1 leak:\n {2}timer: timeout of 9000 ms, made at .*leaks_test\.\w+:\d+$/,
  );
  assertEquals([setTimeout, EventTarget.prototype.addEventListener], originals);
});

ifAllowed.test("`leaks()` finds nothing after a request to a server that was closed", async () => {
  await using _check = leaks();
  await using server = serve(LOCAL, () => new Response("hello"));
  assertEquals(await (await fetch(server.url)).text(), "hello");
});
