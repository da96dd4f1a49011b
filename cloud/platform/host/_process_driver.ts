/** Runs replicas as plain processes, each in a fresh copy of its release and below a keeper. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { posix } from "node:path";
import process from "node:process";
import { pipeline } from "node:stream/promises";
import { fileURLToPath } from "node:url";
import { authorityOf } from "../../../_internal/net/address.ts";
import { closeStream } from "../../../_internal/net/byte_stream.ts";
import { dial } from "../../../_internal/net/dial.ts";
import type { Listener as Claim } from "../../../_internal/net/listen.ts";
import { isWindows } from "../../../_internal/platform.ts";
import { sleep, systemClock } from "../../../_internal/time.ts";
import { denoArguments } from "../../container/internal.ts";
import type { Assignment, Listener } from "../contract.ts";
import { targetsOf } from "../control/state.ts";
import type { Artifacts } from "./_artifacts.ts";
import {
  type Attendance,
  type Exit,
  isShielded,
  type OutputFiles,
  placeVariables,
  type Run,
  type Runner,
  type Sample,
  writeSecrets,
} from "./driver.ts";
import { checkName, PRIVATE_FOLDER, removeTree, statOf, textOf } from "./files.ts";
import { keeperScript } from "./_keeper.ts";
import { claimPort, freePort } from "./_ports.ts";
import {
  familyOf,
  markedWith,
  outputOf,
  type ProcessRow,
  processTable,
  send,
} from "./process_table.ts";
import { withProfileHook } from "./_profile_hook.ts";
import { unpack } from "./_unpack.ts";

/** What programs need to find other programs, caches and certificates. Nothing else of the node's gets in. */
const INHERITED =
  /^(?:PATH|HOME|USER|LOGNAME|LANG|LC_\w+|TZ|TMPDIR|DENO_DIR|DENO_CERT|SSL_CERT_(?:FILE|DIR)|SystemRoot|SystemDrive|windir|ComSpec|PATHEXT|TEMP|TMP|USERPROFILE|(?:LOCAL)?APPDATA|ProgramData|ProgramFiles)$/i;
const WATCH_MS = 1_000, STOPPING_WATCH_MS = 20, TABLE_MS = 500;
const LOOPBACK = "127.0.0.1";
const EXPOSED =
  "The program listens on all addresses, so other machines reach it: make it listen on HOST.";

interface Handle {
  /** The keeper, which leads the process group. */
  pid: number;
  mark: string;
  env: Record<string, string>;
  listeners: Listener[];
  /** The node's address, if the program must not listen on it. */
  outerHost?: string | undefined;
  warnings: string[];
  memoryBytes: number;
}

function warningsOf({ settings, artifact, secrets }: Assignment): string[] {
  const { cpus, memoryBytes, volumes } = settings;
  return [
    cpus > 0 && "The process driver reserves CPU time but does not limit it.",
    memoryBytes > 0 &&
    (isWindows()
      ? "The process driver reserves memory but does not limit it on Windows."
      : "The process driver checks the memory limit once a second, so a replica can pass it briefly."),
    artifact.kind === "rootfs" &&
    "The process driver does not isolate a root file system: its program sees the machine's files.",
    volumes.some(({ readOnly }) => readOnly) &&
    "The process driver cannot make a volume read-only.",
    volumes.some(({ target }) => posix.isAbsolute(target)) &&
    "The process driver cannot mount a volume at an absolute path: read VOLUME_<NAME>.",
    settings.container !== undefined &&
    `The process driver ignores the settings of a container: ${
      Object.keys(settings.container).join(", ")
    }.`,
    secrets.some(({ target }) => target) &&
    "The process driver cannot put a secret at an absolute path: read SECRETS_DIR.",
  ].filter((text) => text !== false);
}

function commandOf({ artifact, settings }: Assignment, files: string): string[] {
  const given = [...settings.entrypoint ?? [], ...settings.command ?? []];
  const isRootfs = artifact.kind === "rootfs",
    [program = isRootfs ? "/start" : "", ...args] = given;
  if (program === "") throw new Error("the release has no command");
  if (isRootfs && program.startsWith("/") && statOf(files + program)) {
    return [files + program, ...args];
  }
  return [program, ...args];
}

function spawnKeeper(folder: string, command: string[], { env, mark }: Handle): ChildProcess {
  const odd = Object.entries(env).filter(([name]) => !/^[a-z_]\w*$/i.test(name))
    .map((pair, index) => [`GROUNDWORK_ENV_${index}`, pair.join("=")] as const);
  const module = new URL("./_keeper.ts", import.meta.url);
  const [program, ...args] = !isWindows()
    ? ["/bin/sh", "-c", keeperScript(mark, odd.map(([name]) => name)), env.INSTANCE!]
    : [
      process.execPath,
      ...process.versions.deno ? denoArguments(module.href) : [fileURLToPath(module)],
      mark,
    ];
  return spawn(program!, [...args, `${folder}/output`, ...command], {
    cwd: `${folder}/files`,
    env: { ...env, ...Object.fromEntries(odd) },
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
    windowsHide: true,
  });
}

class ProcessRun implements Run {
  readonly handle: Handle;
  readonly output: OutputFiles;
  readonly #folder: string;
  readonly #claims: Claim[];
  readonly #table: () => Promise<ProcessRow[]>;
  /** Missing if an earlier node has started it. */
  readonly #child: ChildProcess | undefined;
  #wake = new AbortController();
  #isAlive = true;
  #isDetached = false;
  #isStopping = false;

  constructor(
    handle: Handle,
    folder: string,
    claims: Claim[],
    table: () => Promise<ProcessRow[]>,
    child?: ChildProcess,
  ) {
    this.handle = handle;
    this.output = { folder: `${folder}/output`, prefix: "" };
    this.#folder = folder;
    this.#claims = claims;
    this.#table = table;
    this.#child = child;
    child?.stdin?.on("error", () => {});
    child?.on("exit", () => {
      this.#isAlive = false;
      this.#wake.abort();
    });
  }

  get listeners(): Listener[] {
    return this.handle.listeners;
  }

  get warnings(): string[] {
    return this.handle.warnings;
  }

  get hasEnded(): boolean {
    return !this.#isAlive;
  }

  start(): Promise<void> {
    return new Promise((resolve) => this.#child!.stdin!.end("\n", resolve));
  }

  async review(): Promise<void> {
    const { outerHost: hostname, listeners, warnings } = this.handle;
    if (hostname === undefined) return;
    for (const { inner } of listeners) {
      const connection = await dial({ hostname, port: inner!.port }, { timeoutMs: WATCH_MS }).catch(
        () => undefined,
      );
      if (connection === undefined) continue;
      closeStream(connection);
      if (!warnings.includes(EXPOSED)) warnings.push(EXPOSED);
    }
  }

  /** Outside Linux the mark costs a program's start, so between signals the process ID must do. */
  async isAlive(isSure: boolean): Promise<boolean> {
    const { pid, mark } = this.handle;
    if (this.#child || !this.#isAlive) return this.#isAlive;
    if (!isSure && process.platform !== "linux") return this.#isAlive = send(pid, 0);
    return this.#isAlive = (await markedWith(mark, pid)).length > 0;
  }

  async wait(): Promise<Exit> {
    const { pid, mark, memoryBytes } = this.handle, isWatched = memoryBytes > 0 && !isWindows();
    let isOutOfMemory = false;
    while (await this.isAlive(false)) {
      if (this.#isDetached) throw new Error("The node has let go of the replica");
      const delayMs = this.#child && !isWatched ? Infinity : this.#isStopping
        ? STOPPING_WATCH_MS
        // On the full second, so that all replicas wake the node together and share one table.
        : WATCH_MS - systemClock.monotonic() % WATCH_MS;
      await sleep(delayMs, { signal: this.#wake.signal });
      this.#wake = new AbortController();
      if (!isWatched || this.#isStopping) continue;
      isOutOfMemory = await this.sample().then((it) => it.memoryBytes > memoryBytes, () => false);
      if (isOutOfMemory) await this.signal("SIGKILL");
    }
    if (this.#child && process.platform !== "win32") send(-pid, "SIGKILL");
    for (let left; (left = await markedWith(mark).catch(() => [])).length > 0; await sleep(5)) {
      if (!left.map((one) => send(one, "SIGKILL")).includes(true)) break;
    }
    const code = /^\d+/.exec(textOf(`${this.output.folder}/exit`))?.[0];
    return { code: code === undefined ? undefined : Number(code), isOutOfMemory };
  }

  async signal(name: "SIGTERM" | "SIGKILL"): Promise<void> {
    const { pid } = this.handle;
    this.#isStopping = true;
    if (await this.isAlive(true)) {
      if (process.platform !== "win32") send(-pid, name);
      else {await outputOf("taskkill.exe", "/T", "/F", "/PID", `${pid}`).catch(() =>
          send(pid, name)
        );}
    }
    this.#wake.abort();
  }

  async pause(isPaused: boolean): Promise<void> {
    if (isWindows()) throw new Error("Windows cannot pause a replica: scale it to 0 first");
    for (const pid of await markedWith(this.handle.mark)) {
      send(pid, isPaused ? "SIGSTOP" : "SIGCONT");
    }
  }

  async check(command: string[], signal: AbortSignal, attendance?: Attendance): Promise<number> {
    const [program, ...args] = command;
    if (attendance?.hasTerminal) throw new Error("The process driver has no terminals");
    const child = spawn(program!, args, {
      cwd: `${this.#folder}/files`,
      env: this.handle.env,
      stdio: attendance ? "pipe" : "ignore",
      detached: !isWindows(),
      windowsHide: true,
    });
    try {
      if (attendance) pipeline(attendance.input, child.stdin!).catch(() => {});
      const outputs = [child.stdout, child.stderr].map(async (stream, index) => {
        // The iterator's own way to close it is an uncaught error in Deno, once the child has exited.
        const chunks = stream?.iterator({ destroyOnReturn: false }) ?? [];
        for await (const bytes of chunks) await attendance!.output(index + 1, bytes);
      });
      const [[code]] = await Promise.all([once(child, "exit", { signal }), ...outputs]);
      return code ?? 1;
    } finally {
      if (child.pid && !send(-child.pid, "SIGKILL")) child.kill("SIGKILL");
      for (const stream of [child.stdout, child.stderr]) stream?.destroy();
    }
  }

  async sample(): Promise<Sample> {
    const family = familyOf(await this.#table(), this.handle.pid);
    return {
      cpuMs: family.reduce((sum, { cpuMs }) => sum + cpuMs, 0),
      memoryBytes: family.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0),
    };
  }

  async profile(durationMs: number, signal: AbortSignal): Promise<Uint8Array> {
    const { recordProcess } = await import("./_profile.ts");
    return await recordProcess(this.handle.pid, `${this.#folder}/profile`, durationMs, signal);
  }

  async detach(): Promise<void> {
    this.#isDetached = true;
    this.#wake.abort();
    this.#child?.stdin?.destroy();
    this.#child?.unref();
    await Promise.all(this.#claims.splice(0).map((claim) => claim.close()));
  }

  async remove(): Promise<void> {
    await this.detach();
    for (const name of ["secrets", "output", "files", "profile"]) {
      await removeTree(`${this.#folder}/${name}`);
    }
  }
}

export class ProcessDriver implements Runner {
  readonly network = undefined;
  readonly #volumes: string;
  readonly #host: string;
  readonly #artifacts: Artifacts;
  #lastTable: { atMs: number; rows: Promise<ProcessRow[]> } | undefined;

  constructor(folder: string, host: string, artifacts: Artifacts) {
    this.#volumes = `${folder}/volumes`;
    this.#host = host;
    this.#artifacts = artifacts;
  }

  readonly #table = (): Promise<ProcessRow[]> => {
    const atMs = systemClock.monotonic();
    if (!this.#lastTable || atMs - this.#lastTable.atMs > TABLE_MS) {
      this.#lastTable = { atMs, rows: processTable() };
    }
    return this.#lastTable.rows;
  };

  async create(
    assignment: Assignment,
    folder: string,
    variables: Record<string, string>,
    signal: AbortSignal,
  ): Promise<Run> {
    const { artifact, settings } = assignment, files = `${folder}/files`;
    if (artifact.kind === "image") {
      throw new Error("an image needs a node with the container driver");
    }
    const volumes = settings.volumes.map((it) =>
      [it, `${this.#volumes}/${checkName(it.name)}`] as const
    );
    for (const [, path] of volumes) Deno.mkdirSync(path, PRIVATE_FOLDER);
    const mounts = new Map(
      volumes.filter(([{ target }]) => !posix.isAbsolute(target))
        .map(([{ target }, path]) => [target, path]),
    );
    await Promise.all(
      [files, `${folder}/output`, `${folder}/profile`].map((path) => removeTree(path)),
    );
    await unpack(this.#artifacts.read(artifact.digest), files, { mounts, signal });
    await writeSecrets(`${folder}/secrets`, assignment.secrets);
    Deno.mkdirSync(`${folder}/output`, PRIVATE_FOLDER);
    // Its space is taken now, so that a full disk loses no exit code.
    Deno.writeTextFileSync(`${folder}/output/exit`, " ".repeat(16));
    const command = commandOf(assignment, files), claims: Claim[] = [], listeners: Listener[] = [];
    const outerHost = isShielded(assignment, this.#host) ? this.#host : undefined;
    const host = outerHost ? LOOPBACK : this.#host;
    try {
      for (const target of targetsOf(assignment)) {
        const port = await freePort(host, claims), local = authorityOf(host, port);
        // The claim keeps the next port free, and a program that listens on all addresses needs its own.
        listeners.push(
          outerHost
            ? { target, local, port: port + 1, inner: { host, port } }
            : { target, local, port },
        );
      }
      const mark = crypto.randomUUID();
      const env = {
        ...Object.fromEntries(
          Object.entries(Deno.env.toObject()).filter(([name]) => INHERITED.test(name)),
        ),
        ...variables,
        HOST: host,
        ...settings.env,
        ...placeVariables(listeners.map((it) => [it.target, (it.inner ?? it).port]), volumes),
        INSTANCE: assignment.name,
        SECRETS_DIR: `${folder}/secrets`,
        GROUNDWORK_RUN: mark,
      };
      const { memoryBytes } = settings, warnings = warningsOf(assignment);
      const handle = { pid: 0, mark, env, listeners, outerHost, warnings, memoryBytes };
      const hooked = await withProfileHook(command, `${folder}/profile`, env);
      const child = spawnKeeper(folder, hooked, handle);
      if (child.pid === undefined) throw (await once(child, "error"))[0];
      this.#lastTable = undefined;
      return new ProcessRun({ ...handle, pid: child.pid }, folder, claims, this.#table, child);
    } catch (error) {
      await Promise.all(claims.map((claim) => claim.close()));
      throw error;
    }
  }

  async adopt(stored: object, folder: string): Promise<Run> {
    const handle = stored as Handle;
    const claims = handle.listeners.flatMap((it) => claimPort((it.inner ?? it).port) ?? []);
    const run = new ProcessRun(handle, folder, claims, this.#table);
    await run.isAlive(true);
    return run;
  }

  async prune(): Promise<void> {}

  removeVolume(name: string): Promise<void> {
    return removeTree(`${this.#volumes}/${checkName(name)}`);
  }

  async close(): Promise<void> {}
}
