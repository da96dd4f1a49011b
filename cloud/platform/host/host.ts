/**
 * Runs the replicas of one node. Its folder has `artifacts/`, `logs/`, `volumes/`, a folder for each replica in
 * `replicas/`, and what the driver keeps.
 */
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { type Log, logEntry } from "../../../_internal/log.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { absolutePath, syncFolder } from "../../../_internal/platform.ts";
import { sleep, systemClock } from "../../../_internal/time.ts";
import { frame, unframe } from "../../container/internal.ts";
import { CONTROL, STATUS_OF } from "../cluster/dial.ts";
import type {
  Assignment,
  ContainerNetwork,
  Driver,
  Files,
  Host,
  LogQuery,
  Member,
  Peers,
  ReplicaLine,
  ReplicaStatus,
  Usage,
} from "../contract.ts";
import { artifactsOf } from "../control/state.ts";
import { PlatformError } from "../platform_error.ts";
import { readSpared } from "../spared_file.ts";
import type { Artifact } from "../spec.ts";
import { Artifacts } from "./_artifacts.ts";
import type { Run, Runner } from "./driver.ts";
import { checkName, namesIn, removeTree, runTool, sizeOfTree, statOf } from "./files.ts";
import { Logs } from "./_logs.ts";
import { mergeLogs } from "./merge_logs.ts";
import { ProcessDriver } from "./_process_driver.ts";
import { Replica, type ReplicaRecord, type Surroundings } from "./_replica.ts";
import { kindOf, packFiles } from "./pack.ts";

/** Options of {@linkcode openHost}. */
export interface HostOptions {
  /** The node's folder, whose lock the caller holds. */
  folder: string;
  driver: Driver;
  /** The node's address. */
  host: string;
  peers: Peers;
  /** Whether the proxy serves domains over HTTPS, which health checks then claim too. */
  hasTls?: boolean;
  /** Variables for an application's replicas, asked for at each start. The image's and the release's take precedence. */
  variables: (app: string) => Promise<Record<string, string>>;
  vanished?: Member["vanished"];
  /** Called when `statuses` has changed. */
  onChange: () => void;
  log: Log;
}

const STORAGE_AGE_MS = 60_000, VOLUME_POLL_MS = 50;
/** A shell's exit code for a program that it cannot run. */
const CANNOT_RUN = 126;
const EXITED: ReplicaStatus = { state: "exited", listeners: [], failures: 0 };

/** Makes a volume in a node's folder from a tar archive, with its owners. */
export async function unpackVolume(
  folder: string,
  name: string,
  archive: ReadableStream,
): Promise<void> {
  const path = `${folder}/volumes/${checkName(name)}`;
  await removeTree(`${path}~`);
  makePrivateFolder(`${path}~`);
  await runTool("tar", ["--numeric-owner", "-xpf", "-", "-C", `${path}~`], archive);
  if (Deno.build.os === "linux") await runTool("sync", ["-f", `${path}~`]);
  Deno.renameSync(`${path}~`, path);
  syncFolder(`${folder}/volumes`);
}

/** Both directions have Docker's frames. Those of {@linkcode CONTROL} have rows and columns, or the exit code. */
function execute(run: Run, request: Request, closed: AbortSignal): ReadableStream {
  const query = new URL(request.url).searchParams;
  const { readable, writable } = new TransformStream<Uint8Array>();
  const writer = writable.getWriter();
  const output = (stream: number, bytes: Uint8Array) => writer.write(frame(stream, bytes));
  async function* input() {
    for await (const [stream, bytes] of unframe(request.body!)) {
      if (stream !== CONTROL) yield bytes;
      else if (bytes.length === 4) {
        yield { h: bytes[0]! << 8 | bytes[1]!, w: bytes[2]! << 8 | bytes[3]! };
      }
    }
  }
  const attendance = { hasTerminal: query.has("terminal"), input: input(), output };
  const signal = AbortSignal.any([request.signal, closed]);
  run.check(query.getAll("word"), signal, attendance).catch(async (error) => {
    await output(2, new TextEncoder().encode(`${messageOf(error)}\n`));
    return CANNOT_RUN;
  }).then((code) => output(CONTROL, Uint8Array.of(code))).then(() => writer.close()).catch(
    () => {},
  );
  return readable;
}

class NodeHost implements Host {
  readonly #options: HostOptions;
  readonly #folder: string;
  readonly #closed = new AbortController();
  readonly #artifacts: Artifacts;
  readonly #logs: Logs;
  readonly #replicas = new Map<string, Replica>();
  /** IDs that were stopped without having run here. */
  readonly #strangers = new Set<string>();
  readonly #removals = new Set<Promise<void>>();
  /** The volumes that are being copied, on which no replica starts. */
  readonly #copied = new Set<string>();
  #runner!: Runner;
  #storage: { atMs: number; sizeBytes: Promise<number> } | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: HostOptions) {
    this.#options = options;
    this.#folder = absolutePath(options.folder);
    for (const name of ["artifacts", "replicas"]) makePrivateFolder(`${this.#folder}/${name}`);
    this.#artifacts = new Artifacts(
      `${this.#folder}/artifacts`,
      options.peers,
      this.#closed.signal,
    );
    this.#logs = new Logs(`${this.#folder}/logs`, options.log, this.#warn, this.#checkFolder);
  }

  readonly #warn = (message: string): void => this.#options.log(logEntry("warn", message, {}));

  /** Precedes whatever would make the folder anew, where another node may have begun. */
  readonly #checkFolder = (): void => {
    const vanished = this.#options.vanished?.();
    if (vanished) throw vanished;
  };

  async open(): Promise<void> {
    const { driver, host } = this.#options;
    const found = namesIn(`${this.#folder}/replicas`).map((id) => {
      const advice = "End that replica's program if it still runs, and delete the file's folder";
      const record = readSpared<ReplicaRecord>(`${this.#folderOf(id)}/replica.json`, advice);
      if (!record || record.format === 1) return { id, record };
      throw new PlatformError(
        "unsupported",
        `Cannot open ${this.#folder}: a newer version has made it`,
      );
    });
    if (driver === "process") this.#runner = new ProcessDriver(this.#folder, host, this.#artifacts);
    else {
      const { ContainerDriver } = await import("./_container_driver.ts");
      this.#runner = await ContainerDriver.open(this.#folder, host, this.#artifacts);
    }
    await Promise.all(found.map(({ id, record }) =>
      // Without a record, nothing of it has ever run.
      record ? this.#add(record).begin() : removeTree(this.#folderOf(id))
    ));
    this.#serve();
  }

  #folderOf(id: string): string {
    return `${this.#folder}/replicas/${id}`;
  }

  #add(record: ReplicaRecord): Replica {
    const surroundings: Surroundings = {
      runner: this.#runner,
      logs: this.#logs,
      hasTls: this.#options.hasTls ?? false,
      prepare: (replica, signal) => this.#prepare(replica, signal),
      onChange: () => this.#closing || this.#options.onChange(),
      checkFolder: this.#checkFolder,
      warn: this.#warn,
    };
    const replica = new Replica(this.#folderOf(checkName(record.id)), record, surroundings);
    this.#replicas.set(record.id, replica);
    return replica;
  }

  #userOf(volume: string): Replica | undefined {
    return [...this.#replicas.values()].find(({ holdsVolumes, record }) =>
      holdsVolumes && record.settings.volumes.some(({ name }) => name === volume)
    );
  }

  async #prepare(replica: Replica, signal: AbortSignal): Promise<Record<string, string>> {
    const { app, settings } = replica.record;
    this.#checkFolder();
    for (const { digest } of artifactsOf(replica.record)) await this.#artifacts.ensure(digest);
    const isBusy = ({ name }: { name: string }) => this.#userOf(name) || this.#copied.has(name);
    while (!signal.aborted && settings.volumes.some(isBusy)) {
      await sleep(VOLUME_POLL_MS, { signal });
    }
    signal.throwIfAborted();
    this.#requireVolumes(replica.record);
    replica.holdsVolumes = true;
    return await this.#options.variables(app);
  }

  /** A driver makes the volumes that are missing, which must not hide that one was lost. */
  #requireVolumes({ app, settings, madeVolumes = [], runs }: ReplicaRecord): void {
    for (const { name } of settings.volumes) {
      const hasData = runs > 0 || madeVolumes.includes(name);
      if (!hasData || this.hasVolume(name)) continue;
      throw new Error(
        `the volume ${name} is missing from ${this.#folder}/volumes. Put it back, or give up its data: ` +
          `scale ${app} to 0 and run "volume remove ${name}"`,
      );
    }
  }

  #serve(): void {
    const route = (prefix: string, respond: (name: string, request: Request) => unknown): void =>
      this.#options.peers.handle(prefix, async (request) => {
        try {
          if (this.#closing) throw new PlatformError("unavailable", "The node is stopping");
          const name = decodeURIComponent(new URL(request.url).pathname.slice(prefix.length));
          return new Response(await respond(name, request) as BodyInit | undefined);
        } catch (error) {
          const code = error instanceof PlatformError ? error.code : "failed";
          const status = STATUS_OF[code];
          return new Response(messageOf(error), { status, headers: { "x-error-code": code } });
        }
      });
    route("/artifacts/", (digest, { method, url }) => {
      if (method === "POST") return this.#artifacts.ensure(digest);
      if (!this.#artifacts.has(digest)) throw new PlatformError("not_found", "it has no copy");
      return url.endsWith("?probe") ? undefined : this.#artifacts.read(digest);
    });
    route("/logs/", async (_, request) => {
      const { query, cursor } = await request.json(), gone = new AbortController();
      const signal = AbortSignal.any([gone.signal, this.#closed.signal]);
      const groups = this.#logs.read(query, cursor, signal);
      return new ReadableStream<Uint8Array>({
        async pull(controller) {
          const { done, value } = await groups.next();
          if (done) controller.close();
          else controller.enqueue(new TextEncoder().encode(`${JSON.stringify(value)}\n`));
        },
        async cancel() {
          gone.abort();
          await groups.return(undefined);
        },
      });
    });
    route("/profile/", async (id, request) => {
      const { durationMs } = await request.json(), run = this.#replicas.get(id)?.run;
      if (!run) throw new PlatformError("not_found", "Cannot profile the replica: it does not run");
      return await run.profile(durationMs, AbortSignal.any([request.signal, this.#closed.signal]));
    });
    route("/exec/", (name, request) => {
      const isMeant = ({ record, run }: Replica) => run && !record.isOver && record.name === name;
      const run = this.#replicas.values().find(isMeant)?.run;
      if (!run) throw new PlatformError("not_found", "The replica does not run");
      return execute(run, request, this.#closed.signal);
    });
    route("/copies/", async (name, { method, body }) => {
      if (method !== "PUT") return await this.#save(name);
      if (!this.hasVolume(name)) return await unpackVolume(this.#folder, name, body!);
      throw new PlatformError("in_use", `${name} exists: scale to 0, and run "volume remove"`);
    });
    route("/volumes/", async (name) => {
      const user = this.#userOf(name)?.record.name;
      if (user) {
        throw new PlatformError("in_use", `Cannot remove the volume ${name}: ${user} uses it`);
      }
      await this.#runner.removeVolume(name);
      this.#storage = undefined;
    });
  }

  /** Returns a volume as a tar archive. That is written to disk first, so a slow reader prolongs no pause. */
  async #save(name: string): Promise<ReadableStream<Uint8Array>> {
    const spool = `${this.#folder}/backup-${crypto.randomUUID()}.temp`;
    const copy = () =>
      runTool("tar", ["-cf", spool, "-C", `${this.#folder}/volumes/${checkName(name)}`, "."]);
    this.#copied.add(name);
    try {
      await (this.#userOf(name)?.whilePaused(copy) ?? copy());
      return Deno.openSync(spool).readable;
    } finally {
      this.#copied.delete(name);
      await removeTree(spool);
    }
  }

  async #call(node: string, path: string, init: RequestInit): Promise<Uint8Array> {
    const response = await this.#options.peers.fetch(node, path, init);
    if (response.ok) return new Uint8Array(await response.arrayBuffer());
    const code = response.headers.get("x-error-code") as PlatformError["code"] | null;
    throw new PlatformError(code ?? "unavailable", await response.text());
  }

  get network(): ContainerNetwork | undefined {
    return this.#runner.network;
  }

  get statuses(): ReadonlyMap<string, ReplicaStatus> {
    return new Map([
      ...[...this.#strangers].map((id) => [id, EXITED] as const),
      ...[...this.#replicas].map(([id, { status }]) => [id, status] as const),
    ]);
  }

  run(assignment: Assignment): void {
    if (this.#closing || this.#strangers.has(assignment.id)) return;
    const known = this.#replicas.get(assignment.id);
    if (known) return known.supply(assignment);
    const { secrets: _, ...rest } = assignment;
    const replica = this.#add({ format: 1, ...rest, failures: 0, runs: 0 });
    replica.supply(assignment);
    replica.begin();
  }

  stop(id: string): void {
    if (this.#closing || this.#strangers.has(id)) return;
    if (this.#replicas.has(id)) return this.#replicas.get(id)!.stop();
    this.#strangers.add(id);
    this.#options.onChange();
  }

  forget(id: string): void {
    this.#strangers.delete(id);
    if (this.#closing || this.#replicas.get(id)?.status.state !== "exited") return;
    this.#replicas.delete(id);
    const removal = removeTree(this.#folderOf(id)).catch((error) => this.#warn(messageOf(error)))
      .finally(() => this.#removals.delete(removal));
    this.#removals.add(removal);
  }

  async usage(): Promise<Usage[]> {
    const all = await Promise.all([...this.#replicas.values()].map((replica) => replica.usage()));
    return all.filter((usage) => usage !== undefined);
  }

  async appAt(address: string): Promise<string | undefined> {
    const find = () => this.#replicas.values().find(({ run }) => run?.address === address);
    if (!find()) await Promise.allSettled(this.#replicas.values().map(({ started }) => started));
    return find()?.record.app;
  }

  async receive(
    kind: Artifact["kind"],
    name: string,
    archive: AsyncIterable<Uint8Array>,
  ): Promise<Artifact> {
    const stored = await this.#artifacts.write(archive);
    this.#storage = undefined;
    return { kind, name, ...stored };
  }

  async store(
    source: Files,
    progress: (line: string) => void,
    signal: AbortSignal,
  ): Promise<Artifact> {
    if (source.kind === "image") {
      const { storeImage } = await import("./_images.ts");
      return await storeImage(this.#artifacts, source.reference, progress, signal);
    }
    const name = absolutePath(source.path).split("/").at(-1)!;
    const stored = await this.receive(kindOf(source), name, packFiles(source));
    return source.kind === "build" ? await this.build(stored, source, progress, signal) : stored;
  }

  async build(...parameters: Parameters<Host["build"]>): Promise<Artifact> {
    const { buildImage } = await import("./_images.ts");
    return await buildImage(this.#artifacts, ...parameters);
  }

  async copyTo(node: string, { digest }: Artifact): Promise<void> {
    if (node === this.#options.peers.name) return await this.#artifacts.ensure(digest);
    await this.#call(node, `/artifacts/${digest}`, { method: "POST", signal: this.#closed.signal });
  }

  read({ digest }: Artifact): ReadableStream<Uint8Array> {
    return this.#artifacts.read(digest);
  }

  async prune(digests: ReadonlySet<string>): Promise<void> {
    const records = [...this.#replicas.values()].map(({ record }) => record);
    const used = new Set([...digests, ...records.flatMap(artifactsOf).map(({ digest }) => digest)]);
    const remaining = await this.#artifacts.prune((digest) => used.has(digest));
    for (const { record } of this.#replicas.values()) remaining.add(record.artifact.digest);
    await this.#runner.prune(remaining);
  }

  logs(
    query: LogQuery,
    signal: AbortSignal,
    warn: (text: string) => void,
  ): AsyncIterable<ReplicaLine> {
    return mergeLogs(
      this.#options.peers,
      query,
      AbortSignal.any([signal, this.#closed.signal]),
      warn,
    );
  }

  profile(node: string, id: string, durationMs: number, signal: AbortSignal): Promise<Uint8Array> {
    const body = JSON.stringify({ durationMs });
    return this.#call(node, `/profile/${checkName(id)}`, { method: "POST", body, signal });
  }

  hasVolume(name: string): boolean {
    return statOf(`${this.#folder}/volumes/${checkName(name)}`)?.isDirectory === true;
  }

  async removeVolume(node: string, name: string): Promise<void> {
    await this.#call(node, `/volumes/${checkName(name)}`, { method: "POST" });
  }

  storageBytes(): Promise<number> {
    const atMs = systemClock.monotonic();
    const measure = async (): Promise<number> => {
      const folders = ["artifacts", "logs", "volumes"].map((name) => `${this.#folder}/${name}`);
      return (await Promise.all(folders.map(sizeOfTree))).reduce((sum, size) => sum + size, 0);
    };
    if (!this.#storage || atMs - this.#storage.atMs > STORAGE_AGE_MS) {
      this.#storage = { atMs, sizeBytes: measure() };
    }
    return this.#storage.sizeBytes;
  }

  close(replicas: "leave" | "stop" | "kill"): Promise<void> {
    return this.#closing ??= (async () => {
      const all = [...this.#replicas.values()].map((replica) => replica.close(replicas));
      this.#closed.abort(new PlatformError("unavailable", "The node is stopping"));
      await Promise.all([...all, ...this.#removals]);
      await this.#logs.close();
      await this.#runner.close(replicas === "leave");
    })();
  }
}

/** Opens a node's folder, and adopts the replicas that an earlier run has left. */
export async function openHost(options: HostOptions): Promise<Host> {
  const host = new NodeHost(options);
  await host.open();
  return host;
}
