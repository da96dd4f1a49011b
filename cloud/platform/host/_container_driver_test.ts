import { assertEquals, assertMatch, assertObjectMatch, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import {
  type CallOptions,
  ContainerError,
  type Described,
  EngineClient,
  frame,
} from "../../container/internal.ts";
import { memoryFolder, replace, VirtualTime } from "../_test_stubs.ts";
import type { Assignment, Peers } from "../contract.ts";
import { PlatformError } from "../platform_error.ts";
import type { Artifact, ReleaseSettings } from "../spec.ts";
import { Artifacts } from "./_artifacts.ts";
import { Bridge } from "./_bridge.ts";
import { ContainerDriver } from "./_container_driver.ts";
import { namesIn, textOf } from "./files.ts";
import { buildImage, healthOf, storeImage } from "./_images.ts";
import { assignment } from "./_test_hosts.ts";
import { packFiles } from "./pack.ts";

const ignore = Deno.build.os !== "linux", NEVER = new AbortController().signal;
const IMAGE: Artifact = {
  kind: "image",
  name: "db",
  digest: `sha256:${"a".repeat(64)}`,
  sizeBytes: 1,
};
const TAG = `net:${"a".repeat(64)}`;
const refuse = (code: ContainerError["code"]) => (): never => {
  throw new ContainerError(code, "refused");
};

/** An engine that gives the answers that a test has set. What has none does not exist. */
class Engine implements Disposable {
  readonly stack = new DisposableStack();
  readonly folder = this.stack.use(memoryFolder()).path;
  readonly artifacts = new Artifacts(this.folder, {} as Peers, NEVER);
  readonly calls: string[] = [];
  readonly answers: Record<string, unknown> = {
    "GET /networks/net": { IPAM: { Config: [{ Subnet: "198.18.0.0/29" }] } },
    "POST /groundwork/networks/net/addresses": {},
    "POST /containers/create": ({ json }: Described) => (this.created = json, { Id: "c" }),
    [`GET /images/${TAG}/json`]: {
      Config: { Env: ["DB_URL=own"], Healthcheck: { Test: ["CMD", "ok"] } },
    },
  };
  created!: Described;
  disconnect: () => void = () => {};

  constructor() {
    Deno.writeTextFileSync(`${this.folder}/containers.json`, '{"format":1,"name":"net","apps":[]}');
    const call = async (method: string, path: string, options: CallOptions = {}) => {
      const query = Object.entries(options.query ?? {}).map((pair) => ` ${pair.join("=")}`).join(
        "",
      );
      this.calls.push(`${method} ${path}${query}`);
      const answer = this.answers[`${method} ${path}`] ?? refuse("not_found");
      return await (typeof answer === "function" ? answer(options) : answer);
    };
    async function* messages(...args: Parameters<typeof call>): AsyncGenerator<unknown> {
      yield* await call(...args);
    }
    const ended = () => new Promise<void>((resolve) => this.disconnect = resolve);
    const client = {
      call,
      request: call,
      messages,
      transfer: messages,
      ended,
      async [Symbol.asyncDispose]() {},
    };
    replace(this.stack, EngineClient, "connect", () => Promise.resolve(client));
    replace(this.stack, Deno, "uid", () => 0);
  }

  took(...calls: string[]): void {
    assertEquals(this.calls.splice(0), calls);
  }

  async store(kind: "folder" | "rootfs" | "mount"): Promise<Artifact> {
    const path = Deno.makeTempDirSync({ dir: this.folder });
    Deno.writeTextFileSync(`${path}/file`, kind);
    const stored = await this.artifacts.write(packFiles({ kind, path }));
    return { kind: kind === "mount" ? "folder" : kind, name: "", ...stored };
  }

  async create(
    artifact: Artifact,
    settings: Partial<ReleaseSettings> = {},
    rest: Partial<Assignment> = {},
    host = "127.0.0.1",
  ) {
    const driver = await ContainerDriver.open(this.folder, host, this.artifacts);
    const variables = { DB_URL: "node", CACHE_URL: "node" };
    const run = await driver.create(
      assignment("app-1", artifact, settings, rest),
      this.folder,
      variables,
    );
    this.calls.length = 0;
    return { driver, run };
  }

  get mounts(): string[] {
    return this.created.HostConfig.Mounts.map(({ Type, Source, Target, ReadOnly }: Described) =>
      [Type, Source?.replace(this.folder, ""), Target, ReadOnly && "ro"].filter(Boolean).join(" ")
    );
  }

  [Symbol.dispose](): void {
    this.stack.dispose();
  }
}

ifAllowed.test("A container of an image gets the release's variables, limits, ports and mounts", {
  ignore,
}, async () => {
  using engine = new Engine();
  Deno.mkdirSync(`${engine.folder}/volumes/data.2`, { recursive: true });
  const value = new Uint8Array(1);
  const { run } = await engine.create(IMAGE, {
    env: { A: "1" },
    expose: [81],
    cpus: 0.5,
    memoryBytes: 9,
    volumes: [{ name: "data.2", target: "data" }],
    mounts: [
      { target: "/a", artifact: await engine.store("mount"), readOnly: true },
      { target: "/b", inMemory: true },
      { target: "/c" },
      { target: "/d", hostPath: "/srv" },
    ],
  }, {
    secrets: [{ name: "a", value }, { name: "b", value, target: "/key" }, {
      name: "c",
      value,
      target: "/run/secrets/c",
    }],
  });
  const { Image, Cmd, WorkingDir, Hostname, Env, HostConfig } = engine.created;
  assertEquals([Image, Cmd, WorkingDir, Hostname, HostConfig.Rootfs], [
    TAG,
    undefined,
    undefined,
    "app-1",
    undefined,
  ]);
  assertEquals(
    Env.join(" "),
    "CACHE_URL=node HOST=0.0.0.0 A=1 PORT=8080 PORT_8080=8080 PORT_81=81 VOLUME_DATA=/data INSTANCE=app-1 SECRETS_DIR=/run/secrets",
  );
  const published = [{ HostIp: "198.18.0.1" }];
  assertObjectMatch(HostConfig, {
    Memory: 9,
    NanoCpus: 5e8,
    PortBindings: { "8080/tcp": published, "81/tcp": published },
  });
  assertMatch(engine.mounts[0]!, /^bind \/mounts\/0\/\S+ \/a ro$/);
  assertEquals(engine.mounts.slice(1), [
    "tmpfs /b",
    "volume /c",
    "bind /srv /d",
    "bind /resolv.conf /etc/resolv.conf",
    "bind /secrets /run/secrets ro",
    "bind /secrets/b /key ro",
    "bind /volumes/data.2 /data",
  ]);
  assertMatch(textOf(`${engine.folder}/resolv.conf`), /^nameserver 198\.18\.0\.1\n/);
  assertEquals(run.health, { command: ["ok"], intervalMs: 30_000, timeoutMs: 30_000 });
});

ifAllowed.test(
  "A folder runs in /app among the machine's programs, and a root file system runs /start",
  { ignore },
  async () => {
    using engine = new Engine();
    const [folder, rootfs] = [await engine.store("folder"), await engine.store("rootfs")];
    Deno.mkdirSync(`${engine.folder}/volumes/data`, { recursive: true });
    await engine.create(folder, { volumes: [{ name: "data", target: "data" }] });
    const { Image, Cmd, WorkingDir, Env, HostConfig: { Rootfs } } = engine.created;
    assertEquals([Image, Cmd, WorkingDir, Env[1]], [undefined, undefined, "/app", "HOME=/tmp"]);
    assertEquals([namesIn(Rootfs).sort(), textOf(`${Rootfs}/app/file`)], [
      ["app", "tmp"],
      "folder",
    ]);
    assertEquals(engine.mounts.filter((mount) => /^bind \/(?:usr|volumes|secrets)/.test(mount)), [
      "bind /usr /usr ro",
      "bind /volumes/data /app/data",
    ]);
    await engine.create(rootfs, { mounts: [{ target: "/etc/resolv.conf", hostPath: "/own" }] });
    assertEquals([engine.created.Cmd, namesIn(engine.created.HostConfig.Rootfs)], [["/start"], [
      "file",
    ]]);
    assertEquals(engine.mounts, ["bind /own /etc/resolv.conf"]);
    const { driver } = await engine.create(rootfs, { entrypoint: ["init"] });
    assertEquals(engine.created.Cmd, undefined);

    Deno.mkdirSync(`${engine.folder}/roots/earlier-rootfs-${rootfs.digest.slice(7)}`);
    engine.answers["GET /images/json"] = [{
      RepoTags: [TAG, "mine:1", `net:${rootfs.digest.slice(7)}`],
    }];
    await driver.prune(new Set([rootfs.digest]));
    assertEquals(namesIn(`${engine.folder}/roots`), [
      engine.created.HostConfig.Rootfs.split("/").at(-1),
    ]);
    engine.took("GET /images/json", `DELETE /images/${TAG}`);
  },
);

ifAllowed.test(
  "A container's run has the engine's ports, signals, usage and exit",
  { ignore },
  async () => {
    using engine = new Engine(), time = new VirtualTime();
    const { answers } = engine, { driver, run } = await engine.create(IMAGE, {}, {}, "192.0.2.1");
    const inspection = {
      LogPath: "/logs/log.0",
      Config: { StopSignal: "SIGINT" },
      Mounts: [{ Type: "volume", Destination: "/var" }, { Type: "bind", Destination: "/b" }],
      State: { Status: "running", Pid: 5_000_000 },
      NetworkSettings: {
        Ports: { "8080/tcp": [{ HostPort: "7" }] },
        Networks: { net: { IPAddress: "198.18.0.2" } },
      },
    };
    for (
      const action of ["start", "kill", "pause", "unpause"]
    ) answers[`POST /containers/c/${action}`] = {};
    answers["GET /containers/c/json"] = inspection;
    await run.start();
    assertEquals(run.listeners, [{
      target: 8_080,
      local: "198.18.0.2:8080",
      port: 7,
      inner: { host: "198.18.0.1", port: 7 },
    }]);
    assertEquals([run.hasEnded, run.output.folder], [false, "/logs"]);
    assertEquals(run.warnings, [
      "The image keeps data in /var, which every restart empties: give it a volume.",
    ]);
    assertEquals(await run.findPorts!(), { address: "198.18.0.2", targets: [] });
    engine.calls.length = 0;
    for (const name of ["SIGTERM", "SIGKILL"] as const) await run.signal(name);
    for (const isPaused of [true, false]) await run.pause(isPaused);
    engine.took(
      ...["kill signal=SIGINT", "kill signal=SIGKILL", "pause", "unpause"].map((path) =>
        `POST /containers/c/${path}`
      ),
    );
    answers["GET /containers/c/stats"] = {
      memory_stats: { usage: 9, stats: { inactive_file: 2 } },
      cpu_stats: { cpu_usage: { total_usage: 3e6 } },
    };
    assertEquals(await run.sample(), { memoryBytes: 7, cpuMs: 3 });

    const adopted = await driver.adopt(run.handle, engine.folder);
    for (
      const [one, StatusCode, OOMKilled, code, isOutOfMemory] of [
        [run, 255, false, 255, false],
        [run, 0, true, 0, false],
        [adopted, 137, true, 137, true],
        [adopted, 255, false, undefined, false],
      ] as const
    ) {
      answers["POST /containers/c/wait"] = refuse("failed");
      const exit = one.wait();
      await time.pass(500);
      answers["POST /containers/c/wait"] = { StatusCode, OOMKilled };
      await time.pass(500);
      assertEquals(await exit, { code, isOutOfMemory });
    }
    inspection.State = { Status: "created", Pid: 0 };
    assertEquals(await (await driver.adopt(run.handle, engine.folder)).wait(), {});
    for (const key of ["POST /containers/c/wait", "GET /containers/c/json"]) delete answers[key];
    const lost = await driver.adopt(run.handle, engine.folder);
    assertEquals([lost.hasEnded, await lost.wait()], [true, {}]);
  },
);

ifAllowed.test("A command in a container passes on its streams, and is killed if its call fails", {
  ignore,
}, async () => {
  using engine = new Engine();
  const { answers } = engine, { run } = await engine.create(IMAGE), seen: unknown[] = [];
  const chunks = [frame(2, Uint8Array.of(7))], closed = Promise.withResolvers<void>();
  const upgraded = {
    write: (bytes: Uint8Array) => Promise.resolve(seen.push([...bytes]) && bytes.length),
    closeWrite: () => Promise.resolve(closed.resolve()),
    close() {},
    async read(buffer: Uint8Array) {
      await closed.promise;
      const chunk = chunks.shift();
      return chunk ? (buffer.set(chunk), chunk.length) : null;
    },
  };
  answers["POST /containers/c/exec"] = (
    { json }: Described,
  ) => (seen.push(json.AttachStdin), { Id: "e" });
  answers["POST /exec/e/start"] = { upgraded };
  answers["POST /exec/e/resize"] = ({ query }: CallOptions) => seen.push(query);
  answers["GET /exec/e/json"] = { ExitCode: 3, Running: true, Pid: 5_000_000 };
  const input = ReadableStream.from([Uint8Array.of(1), { h: 2, w: 3 }]);
  const output = (stream: number, bytes: Uint8Array) =>
    Promise.resolve(void seen.push([stream, ...bytes]));
  assertEquals(await run.check(["a"], NEVER, { hasTerminal: false, input, output }), 3);
  assertEquals(seen.splice(0), [true, [1], { h: 2, w: 3 }, [2, 7]]);
  replace(engine.stack, Deno, "kill", (pid: number) => seen.push(pid));
  answers["POST /exec/e/start"] = refuse("failed");
  await assertRejects(() => run.check(["a"], NEVER), ContainerError);
  answers["GET /exec/e/json"] = { Running: false, Pid: 5_000_001 };
  await assertRejects(() => run.check(["a"], NEVER), ContainerError);
  assertEquals(seen, [undefined, 5_000_000, undefined]);
});

ifAllowed.test(
  "`Bridge` takes the first free subnet but the default network's, and reuses addresses",
  {
    ignore,
  },
  async () => {
    using engine = new Engine(), time = new VirtualTime();
    const { answers } = engine,
      bridge = new Bridge(engine.folder, "192.0.2.1"),
      tried: string[] = [];
    delete answers["GET /networks/net"];
    answers["GET /info"] = { DefaultAddressPools: [{ Base: "198.18.0.0/27", Size: 29 }] };
    answers["POST /networks/create"] = refuse("denied");
    await assertRejects(() => bridge.client(), ContainerError, "refused");
    answers["POST /networks/create"] = ({ json }: Described) => {
      if (tried.push(json.IPAM.Config[0].IPRange) === 1) refuse("in_use")();
      answers["GET /networks/net"] = json;
    };
    const addresses = [];
    for (const app of ["a", "b", "a", "c", "d"]) {
      addresses.push(await bridge.addressFor(app, ["b", "c", "d"]));
    }
    assertEquals(addresses, [20, 21, 20, 22, 20].map((last) => `198.18.0.${last}`));
    assertEquals([tried, bridge.range, bridge.replicaHost], [
      ["198.18.0.8/30", "198.18.0.16/30"],
      "198.18.0.16/29",
      undefined,
    ]);
    await assertRejects(
      () => bridge.addressFor("e", ["b", "c", "d"]),
      Error,
      "room for 3 applications",
    );
    engine.calls.length = 0;
    engine.disconnect();
    await time.pass();
    engine.took("GET /networks/net", "POST /groundwork/networks/net/addresses address=198.18.0.17");
    await bridge.close(false);
    engine.took("DELETE /networks/net");
    await assertRejects(() => bridge.client(), Error, "The node is stopping");
  },
);

Deno.test("`healthOf()` reads an image's HEALTHCHECK", () => {
  assertEquals([healthOf({}), healthOf({ Healthcheck: { Test: ["NONE"] } })], [
    undefined,
    undefined,
  ]);
  assertEquals(
    healthOf({
      Healthcheck: { Test: ["CMD-SHELL", "a b"], Interval: 1, Timeout: 2e6, Retries: 4 },
    }),
    { command: ["/bin/sh", "-c", "a b"], intervalMs: 1, timeoutMs: 2, retries: 4 },
  );
});

ifAllowed.test(
  "`storeImage()` asks the registry again only for a tag that came from it",
  { ignore },
  async () => {
    using engine = new Engine();
    const { answers, artifacts } = engine, pinned = `db@${IMAGE.digest}`;
    const Config = { ExposedPorts: { "80/tcp": {}, "53/udp": {} } };
    const local = (name: string, ...RepoDigests: string[]) =>
      answers[`GET /images/${name}/json`] = { Id: "i", RepoDigests, Config };
    const store = async (name: string) => {
      const lines: string[] = [];
      const { exposed, sizeBytes } = await storeImage(
        artifacts,
        name,
        (line) => lines.push(line),
        NEVER,
      );
      assertEquals([exposed, sizeBytes], [[80], 1]);
      return lines;
    };
    answers["GET /images/get"] = () => ({
      body: ReadableStream.from([Uint8Array.of(1)]),
      [Symbol.dispose]() {},
    });
    for (
      const [name, code] of [["db", "not_found"], ["a/../b", "invalid_argument"], [
        "-a",
        "invalid_argument",
      ]]
    ) {
      assertEquals(
        (await assertRejects(() => store(name!), PlatformError)).code,
        code,
      );
    }
    for (const [given, code] of [["unsupported", "unsupported"], ["denied", "failed"]] as const) {
      answers["pull db"] = refuse(given);
      assertEquals(
        (await assertRejects(() => store("db"), PlatformError, "Cannot get the image of db")).code,
        code,
      );
    }
    answers["pull db"] = () => {
      local("db", pinned);
      return [{ id: "layer", status: "Done" }, { status: "Bytes", progressDetail: { current: 1 } }];
    };
    for (const _ of [1, 2]) assertEquals(await store("db"), ["layer: Done"]);
    answers["pull db"] = refuse("failed");
    assertEquals(await store("db"), [
      "Warning: using the node's copy of db, which may be old. refused",
    ]);
    local("db");
    assertEquals(await store("db"), [
      "Using the node's own image db, which did not come from a registry",
    ]);
    local(pinned, pinned);
    assertEquals(await store(pinned), []);

    const before = Deno.env.get("DOCKER_CONFIG"), lines: string[] = [];
    Deno.env.set("DOCKER_CONFIG", engine.folder);
    engine.stack.defer(() =>
      before === undefined
        ? Deno.env.delete("DOCKER_CONFIG")
        : Deno.env.set("DOCKER_CONFIG", before)
    );
    answers["POST /build"] = [{ stream: "\x1b[91mStep 1\n\n" }, { aux: { ID: "db" } }];
    await buildImage(
      artifacts,
      await engine.store("folder"),
      { args: { A: "1" } },
      (line) => lines.push(line),
      NEVER,
    );
    assertEquals([lines, engine.calls.at(-1)], [["Step 1"], "GET /images/get names=i"]);
  },
);

ifAllowed.test("A new volume starts with what the image has at its path", { ignore }, async () => {
  using engine = new Engine();
  const Source = Deno.makeTempDirSync({ dir: engine.folder });
  Deno.writeTextFileSync(`${Source}/seed`, "");
  engine.answers["GET /containers/c/json"] = {
    Mounts: [{ Destination: "/other" }, { Destination: "/data", Source }],
  };
  engine.answers["DELETE /containers/c"] = {};
  const { driver } = await engine.create(IMAGE, { volumes: [{ name: "data", target: "/data" }] });
  assertEquals(namesIn(`${engine.folder}/volumes/data`), ["seed"]);
  await driver.removeVolume("data");
  assertEquals(namesIn(`${engine.folder}/volumes`), []);
});
