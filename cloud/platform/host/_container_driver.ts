/** Runs replicas in containers, one for each run. The engine's launcher is their parent, so they outlive the node. */
import { posix } from "node:path";
import { closeStream, writeAll } from "../../../_internal/net/byte_stream.ts";
import { syncFolder } from "../../../_internal/platform.ts";
import { onAbort } from "../../../_internal/sync/wait_list.ts";
import { sleep } from "../../../_internal/time.ts";
import { type CallOptions, chunksOf, decode, unframe } from "../../container/internal.ts";
import { ANY_NODE } from "../cluster/dial.ts";
import type { Assignment, FoundPorts, Listener } from "../contract.ts";
import { targetsOf } from "../control/state.ts";
import type { Artifact, HealthCheck, Mount } from "../spec.ts";
import type { Artifacts } from "./_artifacts.ts";
import { Bridge } from "./_bridge.ts";
import {
  type Attendance,
  checkDriver,
  type Exit,
  isShielded,
  listeningPorts,
  type OutputFiles,
  placeVariables,
  type Run,
  type Runner,
  type Sample,
  writeSecrets,
} from "./driver.ts";
import {
  checkName,
  namesIn,
  PRIVATE_FOLDER,
  removeTree,
  runTool,
  statOf,
  textOf,
} from "./files.ts";
import { healthOf, type Image, unlessMissing } from "./_images.ts";
import { unpack } from "./_unpack.ts";
import { MOUNTED } from "./pack.ts";

const SECRETS = "/run/secrets", APP = "/app";
/** What a folder's container sees of the machine, read-only, beside the folders of `PATH`. */
const MACHINE_PATHS = [
  "/usr",
  "/bin",
  "/sbin",
  "/lib",
  "/lib64",
  ...[
    "alternatives",
    "ld.so.cache",
    "ssl/certs",
    "pki/tls/certs",
    "pki/ca-trust",
    "passwd",
    "group",
  ]
    .map((name) => `/etc/${name}`),
];
/** The engine's exit code for a container whose parent was lost. */
const UNKNOWN_EXIT = 255;
const RESOLVER = "/etc/resolv.conf";
const RETRY_MS = 200;
const MAX_FOUND_PORTS = 100;
/** With the container's anonymous volumes. */
const REMOVAL = { query: { force: 1, v: 1 } };

interface Inspection {
  LogPath: string;
  Config: { StopSignal: string };
  Mounts: { Type: string; Source: string; Destination: string }[];
  State: { Status: string; Pid: number };
  NetworkSettings: {
    Ports: Record<string, { HostPort: string }[] | null>;
    Networks: Record<string, { IPAddress: string }>;
  };
}

interface Handle {
  id: string;
  targets: number[];
  /** The address of its published ports, if only this machine reaches that. */
  innerHost?: string | undefined;
  health?: HealthCheck | undefined;
}

class ContainerRun implements Run {
  readonly handle: Handle;
  warnings: string[] = [];
  output: OutputFiles = { folder: "", prefix: "log.", decode };
  listeners: Listener[] = [];
  address: string | undefined;
  readonly #bridge: Bridge;
  readonly #folder: string;
  readonly #detached = new AbortController();
  #inspection: Inspection | undefined;
  #isAdopted = true;

  constructor(handle: Handle, folder: string, bridge: Bridge) {
    this.handle = handle;
    this.#folder = folder;
    this.#bridge = bridge;
  }

  async #call<Result>(method: string, path: string, options?: CallOptions): Promise<Result> {
    const client = await this.#bridge.client();
    return await client.call(method, `/containers/${this.handle.id}${path}`, options);
  }

  async inspect(): Promise<void> {
    this.#inspection = await this.#call<Inspection>("GET", "/json").catch(unlessMissing);
    if (this.#inspection === undefined) return;
    const { LogPath, Mounts, NetworkSettings: { Ports, Networks } } = this.#inspection;
    const address = Networks[this.#bridge.name]?.IPAddress;
    this.address = address;
    this.output.folder = posix.dirname(LogPath);
    this.warnings = Mounts.filter(({ Type }) => Type === "volume").map(({ Destination }) =>
      `The image keeps data in ${Destination}, which every restart empties: give it a volume.`
    );
    const { targets, innerHost: host } = this.handle;
    this.listeners = !address ? [] : targets.map((target) => {
      const port = Number(Ports[`${target}/tcp`]?.[0]?.HostPort ?? 0);
      return { target, local: `${address}:${target}`, port, ...host && { inner: { host, port } } };
    });
  }

  async start(): Promise<void> {
    this.#isAdopted = false;
    await this.#call("POST", "/start");
    await this.inspect();
  }

  get health(): HealthCheck | undefined {
    return this.handle.health;
  }

  get hasEnded(): boolean {
    return !this.#inspection?.State.Pid;
  }

  async findPorts(): Promise<FoundPorts | undefined> {
    const { address, handle } = this;
    const tables = (["tcp", "udp"] as const).flatMap((protocol) =>
      ["", "6"].map(async (version) => {
        const path = `/proc/${this.#inspection?.State.Pid}/net/${protocol}${version}`;
        return listeningPorts(await Deno.readTextFile(path).catch(() => ""), protocol);
      })
    );
    const targets = new Set((await Promise.all(tables)).flat());
    for (const declared of handle.targets) targets.delete(declared);
    const some = [...targets].sort().slice(0, MAX_FOUND_PORTS);
    return address ? { address, targets: some } : undefined;
  }

  async wait(): Promise<Exit> {
    const { signal } = this.#detached;
    // The supervisor may be restarted meanwhile.
    for (; this.#inspection?.State.Status !== "created"; await sleep(RETRY_MS, { signal })) {
      signal.throwIfAborted();
      const exit = await this.#call<{ StatusCode: number; OOMKilled: boolean }>("POST", "/wait", {
        signal,
      })
        .catch(unlessMissing).catch(() => null);
      if (exit === undefined) break;
      if (!exit) continue;
      const isUnknown = this.#isAdopted && exit.StatusCode === UNKNOWN_EXIT;
      const code = isUnknown ? undefined : exit.StatusCode;
      return { code, isOutOfMemory: exit.OOMKilled && code !== 0 };
    }
    return {};
  }

  async signal(name: "SIGTERM" | "SIGKILL"): Promise<void> {
    const signal = name === "SIGTERM" && this.#inspection?.Config.StopSignal || name;
    await this.#call("POST", "/kill", { query: { signal } });
  }

  pause(isPaused: boolean): Promise<void> {
    return this.#call("POST", isPaused ? "/pause" : "/unpause");
  }

  async #attend(exec: string, attendance: Attendance, signal: AbortSignal): Promise<void> {
    const { hasTerminal: Tty, input, output } = attendance;
    const client = await this.#bridge.client();
    const headers = { connection: "Upgrade", upgrade: "tcp" };
    const connection = (await client.request("POST", `${exec}/start`, { json: { Tty }, headers }))
      .upgraded!;
    using closing = new DisposableStack();
    closing.defer(() => closeStream(connection));
    closing.defer(onAbort(signal, () => closeStream(connection)));
    (async () => {
      for await (const item of input) {
        if (item instanceof Uint8Array) await writeAll(connection, item);
        else await client.call("POST", `${exec}/resize`, { query: item });
      }
      await connection.closeWrite();
    })().catch(() => {});
    const chunks = chunksOf(connection);
    for await (const item of Tty ? chunks : unframe(chunks)) {
      await (item instanceof Uint8Array ? output(1, item) : output(...item));
    }
    signal.throwIfAborted();
  }

  async check(Cmd: string[], signal: AbortSignal, attendance?: Attendance): Promise<number> {
    const streams = { AttachStdin: true, AttachStdout: true, AttachStderr: true };
    const json = { Cmd, ...attendance && { ...streams, Tty: attendance.hasTerminal } };
    const client = await this.#bridge.client();
    const { Id } = await this.#call<{ Id: string }>("POST", "/exec", { json, signal });
    const inspect = () =>
      client.call<{ ExitCode: number; Running: boolean; Pid: number }>("GET", `/exec/${Id}/json`);
    try {
      if (attendance) await this.#attend(`/exec/${Id}`, attendance, signal);
      else await client.call("POST", `/exec/${Id}/start`, { json: {}, signal });
    } catch (error) {
      const { Running, Pid } = await inspect();
      if (Running && Pid > 0) Deno.kill(Pid, "SIGKILL");
      throw error;
    }
    return (await inspect()).ExitCode;
  }

  async sample(): Promise<Sample> {
    const { memory_stats, cpu_stats } = await this.#call<{
      memory_stats: { usage: number; stats: { inactive_file: number } };
      cpu_stats: { cpu_usage: { total_usage: number } };
    }>("GET", "/stats", { query: { stream: 0, "one-shot": 1 } });
    return {
      memoryBytes: Math.max(0, memory_stats.usage - memory_stats.stats.inactive_file),
      cpuMs: cpu_stats.cpu_usage.total_usage / 1e6,
    };
  }

  async profile(durationMs: number, signal: AbortSignal): Promise<Uint8Array> {
    const { INSPECTOR_PORT: port, recordProfile } = await import("./_profile.ts");
    return await recordProfile(this.#inspection!.State.Pid, durationMs, signal, async () => {
      const client = await this.#bridge.client(), path = `/containers/${this.handle.id}/relay`;
      const relay = client.messages<{ port: number; secret: string }>("POST", path, {
        query: { port },
      });
      const { value } = await relay.next();
      return { ...value, close: async () => void await relay.return(undefined) };
    });
  }

  detach(): Promise<void> {
    return Promise.resolve(this.#detached.abort());
  }

  async remove(): Promise<void> {
    await this.detach();
    await this.#call("DELETE", "", REMOVAL).catch(unlessMissing);
    for (const name of ["secrets", "mounts"]) await removeTree(`${this.#folder}/${name}`);
  }
}

function machineMounts(): object[] {
  const folders = [posix.dirname(Deno.execPath()), ...(Deno.env.get("PATH") ?? "").split(":")]
    .filter((path) => /^\/./.test(path)).map((path) => posix.resolve(path));
  const paths = [...new Set([...MACHINE_PATHS, ...folders])].filter(statOf);
  return paths.filter((path) => !paths.some((outer) => path.startsWith(`${outer}/`)))
    .map((path) => ({ Type: "bind", Source: path, Target: path, ReadOnly: true }));
}

export class ContainerDriver implements Runner {
  readonly network: Bridge;
  readonly #roots: string;
  readonly #volumes: string;
  readonly #host: string;
  readonly #artifacts: Artifacts;
  /** Unpacked files are not flushed, so they count only until the machine restarts. */
  readonly #boot = textOf("/proc/sys/kernel/random/boot_id").slice(0, 8);
  readonly #preparing = new Map<string, Promise<string>>();

  private constructor(folder: string, host: string, artifacts: Artifacts) {
    this.network = new Bridge(folder, host);
    this.#roots = `${folder}/roots`;
    this.#volumes = `${folder}/volumes`;
    this.#host = host;
    this.#artifacts = artifacts;
    Deno.mkdirSync(this.#roots, PRIVATE_FOLDER);
  }

  static async open(folder: string, host: string, artifacts: Artifacts): Promise<ContainerDriver> {
    checkDriver("container");
    const driver = new ContainerDriver(folder, host, artifacts);
    await driver.network.client();
    return driver;
  }

  async #load(digest: string): Promise<string> {
    const client = await this.network.client(), repo = this.network.name, tag = digest.slice(7);
    if (!await client.call<object>("GET", `/images/${repo}:${tag}/json`).catch(unlessMissing)) {
      const body = this.#artifacts.read(digest);
      const [first] = await Array.fromAsync(client.messages("POST", "/images/load", { body }));
      const image = first?.stream?.trim().split(" ").at(-1);
      await client.call("POST", `/images/${image}/tag`, { query: { repo, tag } });
    }
    return `${repo}:${tag}`;
  }

  async #unpack({ kind, digest }: Artifact): Promise<string> {
    const root = `${this.#roots}/${this.#boot}-${kind}-${digest.slice(7)}`, part = `${root}.part`;
    if (statOf(root)) return root;
    await removeTree(part);
    await unpack(this.#artifacts.read(digest), kind === "folder" ? part + APP : part, {
      isRoot: true,
    });
    if (kind === "folder") {
      Deno.mkdirSync(`${part}/tmp`);
      Deno.chmodSync(`${part}/tmp`, 0o1777);
      Deno.chmodSync(part, 0o755);
    }
    Deno.renameSync(part, root);
    return root;
  }

  /** Returns the image's name or the root's path. Replicas share it below their overlays. */
  #prepare(artifact: Artifact): Promise<string> {
    const key = artifact.kind + artifact.digest;
    const prepared = this.#preparing.get(key) ??
      (artifact.kind === "image" ? this.#load(artifact.digest) : this.#unpack(artifact))
        .finally(() => this.#preparing.delete(key));
    this.#preparing.set(key, prepared);
    return prepared;
  }

  async #createContainer(name: string, json: object): Promise<string> {
    const client = await this.network.client();
    // A node may have died between making a container and recording it.
    await client.call("DELETE", `/containers/${name}`, REMOVAL).catch(unlessMissing);
    const options = { json, query: { name } };
    return (await client.call<{ Id: string }>("POST", "/containers/create", options)).Id;
  }

  #volumeAt(name: string): string {
    return `${this.#volumes}/${checkName(name)}`;
  }

  /**
   * Makes a volume from what an image has at a path, with its owners. The engine fills only volumes of its own, but a
   * node's are in its folder, where they are backed up and restored. So a container that never runs gets one to copy.
   */
  async #makeVolume(
    path: string,
    container: string,
    { Image, Rootfs }: { Image: string | undefined; Rootfs: string | undefined },
    Target: string,
  ): Promise<void> {
    const client = await this.network.client(), part = `${path}~`;
    const HostConfig = { Rootfs, NetworkMode: "none", Mounts: [{ Type: "volume", Target }] };
    const id = await this.#createContainer(container, { Image, Cmd: ["none"], HostConfig });
    try {
      const { Mounts } = await client.call<Inspection>("GET", `/containers/${id}/json`);
      const { Source } = Mounts.find(({ Destination }) => Destination === Target)!;
      Deno.mkdirSync(this.#volumes, PRIVATE_FOLDER);
      await removeTree(part);
      await runTool("cp", ["-a", Source, part]);
      Deno.renameSync(part, path);
      syncFolder(this.#volumes);
    } finally {
      await client.call("DELETE", `/containers/${id}`, REMOVAL);
    }
  }

  /** Returns a mount as the engine takes it. Files of the release are unpacked to `copy`. */
  async #mountOf(mount: Mount, copy: string): Promise<object> {
    const { target, artifact, hostPath, inMemory, readOnly } = mount;
    if (artifact) await unpack(this.#artifacts.read(artifact.digest), copy, { isRoot: true });
    const Source = artifact ? `${copy}/${MOUNTED}` : hostPath;
    const Type = Source ? "bind" : inMemory ? "tmpfs" : "volume";
    return { Type, Source, Target: target, ReadOnly: readOnly };
  }

  async create(
    assignment: Assignment,
    folder: string,
    variables: Record<string, string>,
  ): Promise<Run> {
    const { id, artifact, settings, secrets } = assignment, { network } = this, { kind } = artifact;
    const source = await this.#prepare(artifact), targets = targetsOf(assignment);
    await writeSecrets(`${folder}/secrets`, secrets);
    const volumes = settings.volumes.map((volume) =>
      [volume, posix.resolve(kind === "folder" ? APP : "/", volume.target)] as const
    );
    const { container = {} } = settings;
    const client = await network.client();
    await removeTree(`${folder}/mounts`);
    const mounts: object[] = [];
    for (const [index, mount] of settings.mounts?.entries() ?? []) {
      mounts.push(await this.#mountOf(mount, `${folder}/mounts/${index}`));
    }
    // The engine's own DNS server would hide who asks, and give out the host names of all projects.
    const search = /^search .*/m.exec(textOf(RESOLVER))?.[0] ?? "";
    const resolver = `nameserver ${network.gateway}\n${search}\noptions ndots:0\n`;
    Deno.writeTextFileSync(`${folder}/resolv.conf`, resolver);
    Deno.chmodSync(`${folder}/resolv.conf`, 0o644);
    if (!settings.mounts?.some(({ target }) => target === RESOLVER)) {
      mounts.push({ Type: "bind", Source: `${folder}/resolv.conf`, Target: RESOLVER });
    }
    const generated: Record<string, string> = { ...variables, HOST: "0.0.0.0" };
    const image = kind === "image"
      ? await client.call<Image>("GET", `/images/${source}/json`)
      : undefined;
    for (const pair of image?.Config.Env ?? []) delete generated[pair.split("=", 1)[0]!];
    const env = {
      ...kind === "folder" && { PATH: Deno.env.get("PATH") ?? "/usr/bin:/bin", HOME: "/tmp" },
      ...generated,
      ...settings.env,
      ...placeVariables(targets.map((target) => [target, target]), volumes),
      INSTANCE: assignment.name,
      SECRETS_DIR: SECRETS,
    };
    const bind = (Source: string, Target: string) => ({
      Type: "bind",
      Source,
      Target,
      ReadOnly: true,
    });
    const innerHost = isShielded(assignment, this.#host) ? network.gateway : undefined;
    const HostIp = innerHost ?? network.replicaHost ?? this.#host;
    const json = {
      Image: kind === "image" ? source : undefined,
      Entrypoint: settings.entrypoint,
      Cmd: settings.command ?? (kind === "rootfs" && !settings.entrypoint ? ["/start"] : undefined),
      WorkingDir: container.workingDir ?? (kind === "folder" ? APP : undefined),
      Hostname: container.hostname ?? assignment.name.slice(0, 63),
      User: container.user,
      StopSignal: container.stopSignal,
      Tty: container.tty,
      OpenStdin: container.stdinOpen,
      Labels: container.labels,
      Env: Object.entries(env).map((pair) => pair.join("=")),
      // The node runs the checks itself.
      Healthcheck: { Test: ["NONE"] },
      HostConfig: {
        Rootfs: kind === "image" ? undefined : source,
        NetworkMode: network.name,
        ExtraHosts: [`${ANY_NODE}:${network.gateway}`],
        // A first process that has no handler for SIGTERM would ignore it.
        Init: true,
        ReadonlyRootfs: container.readOnly,
        ShmSize: container.shmBytes,
        CapAdd: container.capAdd,
        CapDrop: container.capDrop,
        Sysctls: container.sysctls,
        Memory: settings.memoryBytes,
        NanoCpus: Math.round(settings.cpus * 1e9),
        Ulimits: [{ Name: "nofile", Soft: openFilesLimit(), Hard: openFilesLimit() }],
        LogConfig: { Config: { "max-size": "1m", "max-file": "64" } },
        PortBindings: Object.fromEntries(
          targets.map((port) => [`${port}/tcp`, [{ HostIp }]]),
        ),
        Mounts: [
          ...kind === "folder" ? machineMounts() : [],
          ...mounts,
          ...secrets.length > 0 ? [bind(`${folder}/secrets`, SECRETS)] : [],
          ...secrets.filter(({ name, target }) => target && target !== `${SECRETS}/${name}`)
            .map(({ name, target }) => bind(`${folder}/secrets/${name}`, target!)),
          ...volumes.map(([{ name, readOnly = false }, target]) => (
            { ...bind(this.#volumeAt(name), target), ReadOnly: readOnly }
          )),
        ],
      },
    };
    const name = `${network.name}-${id}`;
    const health = image && healthOf(image.Config);
    for (const [volume, target] of volumes) {
      const path = this.#volumeAt(volume.name), { Image, HostConfig: { Rootfs } } = json;
      if (!statOf(path)) await this.#makeVolume(path, name, { Image, Rootfs }, target);
    }
    const Id = await this.#createContainer(name, json);
    return new ContainerRun({ id: Id, targets, innerHost, health }, folder, network);
  }

  async adopt(handle: object, folder: string): Promise<Run> {
    const run = new ContainerRun(handle as Handle, folder, this.network);
    await run.inspect();
    return run;
  }

  async prune(digests: ReadonlySet<string>): Promise<void> {
    const isWanted = (name: string): boolean => digests.has(`sha256:${/[\da-f]{64}/.exec(name)}`);
    for (const name of namesIn(this.#roots)) {
      if (!name.startsWith(this.#boot) || !isWanted(name)) {
        await removeTree(`${this.#roots}/${name}`);
      }
    }
    const client = await this.network.client();
    const images = await client.call<{ RepoTags: string[] }[]>("GET", "/images/json");
    for (const tag of images.flatMap(({ RepoTags }) => RepoTags)) {
      if (!tag.startsWith(`${this.network.name}:`) || isWanted(tag)) continue;
      // Somebody's own container may use it.
      await client.call("DELETE", `/images/${tag}`).catch(() => {});
    }
  }

  removeVolume(name: string): Promise<void> {
    return removeTree(this.#volumeAt(name));
  }

  close(hasReplicas: boolean): Promise<void> {
    return this.network.close(hasReplicas);
  }
}

/** The node's own, since the engine's default of 1,024 is too few for a server. */
function openFilesLimit(): number {
  return Number(/^Max open files\s+(\d+)/m.exec(textOf("/proc/self/limits"))?.[1] ?? 1_024);
}
