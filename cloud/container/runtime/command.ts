/** runc's command line. It is started through `seal.ts`. */
import { messageOf } from "../../../_internal/message_of.ts";
import { systemClock } from "../../../_internal/time.ts";
import { FlagError, Flags, type FlagTable, SWITCH, VALUE } from "../_flags.ts";
import { signalNumber } from "../_signals.ts";
import { ContainerError, unsupported } from "../container_error.ts";
import { sendDescriptor } from "../linux/channel.ts";
import { AsyncFd } from "../linux/poller.ts";
import { reap } from "../linux/processes.ts";
import { removeTree } from "../linux/root_folder.ts";
import { resolvePath } from "../linux/paths.ts";
import { exists, isInUserNamespace, poll, raw, SIGKILL, sys, writeAll } from "../linux/sys.ts";
import { resizeTerminal, terminalSize } from "../linux/terminal.ts";
import { isCgroupV2 } from "./cgroup.ts";
import { checkStarted, type Launched } from "./launch.ts";
import { OciContainer } from "./oci_container.ts";
import {
  checkResources,
  exampleSpec,
  type ProcessSpec,
  type Resources,
  type Spec,
} from "./spec.ts";
import { RUNTIME_COMMANDS } from "./usage.ts";

const USAGE = `Usage: runtime [--root DIR] [--log FILE] [--log-format text|json] COMMAND
       runtime --install PATH

An OCI runtime with runc's command line. --install writes an executable for podman --runtime.

${RUNTIME_COMMANDS}`;

const ATTACH: FlagTable = { "console-socket": VALUE, "pid-file": VALUE, "preserve-fds": VALUE };
const CREATE: FlagTable = {
  ...ATTACH,
  bundle: { short: "b", hasValue: true },
  "no-new-keyring": SWITCH,
};
const FORWARDED = ["SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM", "SIGUSR1", "SIGUSR2"] as const;

function readJson<Value>(path: string): Value {
  const text = Deno.readTextFileSync(path === "-" ? "/dev/stdin" : path);
  try {
    return JSON.parse(text, (_, value) => value ?? undefined);
  } catch (error) {
    throw new ContainerError("invalid", `Cannot read ${path}: ${messageOf(error)}`);
  }
}

function load(root: string, id: string): OciContainer {
  const container = OciContainer.find(root, id);
  if (container === undefined) {
    throw new ContainerError("not_found", `container ${id} does not exist`);
  }
  return container;
}

function checkTerminal(process: ProcessSpec, flags: Flags, isDetached: boolean): void {
  const needsSocket = !!process?.terminal && isDetached;
  if (needsSocket !== (flags.text("console-socket") !== undefined)) {
    throw new FlagError(
      "--console-socket is needed if, and only if, a detached process has a terminal.",
    );
  }
  if (process?.terminal && !isDetached) process.consoleSize ??= terminalSize(0) ?? terminalSize(1);
}

/** Passes on the terminal and the pid as the flags ask. */
function announce({ pid, terminal }: Launched, flags: Flags): void {
  const socket = flags.text("console-socket"), file = flags.text("pid-file");
  if (socket !== undefined) sendDescriptor(socket, "/dev/ptmx", terminal!.fd);
  if (file === undefined) return;
  Deno.writeTextFileSync(`${file}.new`, String(pid));
  Deno.renameSync(`${file}.new`, file);
}

/** Stays in the foreground for a process, and returns its exit code. */
async function attend({ pid, terminal }: Launched): Promise<number> {
  using process = new AsyncFd(sys("pidfd_open", pid, 0));
  for (const name of FORWARDED) {
    Deno.addSignalListener(name, () => raw("kill", pid, signalNumber(name)));
  }
  using cleanup = new DisposableStack();
  if (terminal !== undefined) {
    const master = AsyncFd.from(terminal), input = new AsyncFd(0, true);
    if (Deno.stdin.isTerminal()) {
      Deno.stdin.setRaw(true);
      cleanup.defer(() => Deno.stdin.setRaw(false));
      Deno.addSignalListener("SIGWINCH", () => resizeTerminal(master.fd, terminalSize(0)!));
    }
    (async () => {
      for (let bytes; (bytes = await input.read());) await master.write(bytes);
    })().catch(() => {});
    (async () => {
      for (let bytes; (bytes = await master.read());) writeAll(1, bytes);
    })().catch(() => {});
    cleanup.defer(() => {
      for (let bytes; (bytes = master.readNow());) writeAll(1, bytes);
    });
  }
  while (!poll([process.fd], 0)[0]) await process.readable();
  return reap(pid);
}

async function create(root: string, flags: Flags, isRun: boolean): Promise<number> {
  const [id] = flags.expect(1);
  const bundle = resolvePath(flags.text("bundle") ?? ".");
  const spec = readJson<Spec>(`${bundle}/config.json`);
  const isDetached = !isRun || flags.has("detach");
  checkTerminal(spec.process, flags, isDetached);
  const [container, launched] = OciContainer.create(
    root,
    id!,
    bundle,
    spec,
    flags.number("preserve-fds") ?? 0,
  );
  try {
    announce(launched, flags);
    if (isRun) {
      container.start();
      checkStarted(launched.channel);
    }
  } catch (error) {
    container.delete(true);
    throw error;
  }
  if (isDetached) return 0;
  const code = await attend(launched);
  if (container.cgroup.wasOomKilled) {
    console.error("A process of the container was killed: out of memory");
  }
  if (!flags.has("keep")) OciContainer.find(root, id!)?.delete(true);
  return code;
}

function processOf(container: OciContainer, flags: Flags): ProcessSpec {
  const file = flags.text("process");
  if (file !== undefined) return readJson(file);
  const process = container.process;
  process.args = flags.expect(2, Infinity).slice(1);
  process.terminal = flags.has("tty");
  process.cwd = flags.text("cwd") ?? process.cwd;
  process.env = [...process.env ?? [], ...flags.list("env")];
  process.apparmorProfile = flags.text("apparmor") ?? process.apparmorProfile;
  if (flags.has("no-new-privs")) process.noNewPrivileges = true;
  const ids = [...flags.text("user")?.split(":") ?? [], ...flags.list("additional-gids")];
  if (ids.some((id) => !/^\d+$/.test(id))) throw new FlagError("Users and groups are numbers.");
  const [uid, gid] = flags.text("user")?.split(":").map(Number) ?? [];
  const additionalGids = [
    ...process.user?.additionalGids ?? [],
    ...flags.list("additional-gids").map(Number),
  ];
  process.user = {
    ...process.user,
    ...uid !== undefined && { uid },
    ...gid !== undefined && { gid },
    additionalGids,
  };
  for (const set of ["bounding", "effective", "permitted"] as const) {
    (process.capabilities ??= {})[set] = [...process.capabilities[set] ?? [], ...flags.list("cap")];
  }
  return process;
}

async function exec(root: string, flags: Flags): Promise<number> {
  const container = load(root, flags.expect(1, Infinity)[0]!);
  const process = processOf(container, flags);
  checkTerminal(process, flags, flags.has("detach"));
  const launched = container.exec(process, flags.number("preserve-fds") ?? 0);
  try {
    announce(launched, flags);
    launched.channel.send({});
    checkStarted(launched.channel);
  } catch (error) {
    raw("kill", launched.pid, SIGKILL);
    throw error;
  }
  return flags.has("detach") ? 0 : await attend(launched);
}

function isJson(flags: Flags): boolean {
  const format = flags.text("format") ?? "table";
  if (format !== "table" && format !== "json") throw new FlagError("--format is table or json.");
  return format === "json";
}

function list(root: string, flags: Flags): void {
  const names = exists(root) ? [...Deno.readDirSync(root)].map(({ name }) => name).sort() : [];
  const states = names.flatMap((id) => OciContainer.find(root, id)?.state() ?? []);
  if (flags.has("quiet")) states.forEach(({ id }) => console.log(id));
  else if (isJson(flags)) console.log(JSON.stringify(states));
  else {
    const rows = [
      ["ID", "PID", "STATUS", "BUNDLE", "CREATED"],
      ...states.map((
        { id, pid, status, bundle, created },
      ) => [`${id}`, `${pid}`, status, bundle, created]),
    ];
    // The runtime starts anew for each command and loads nothing of `@std`, which `formatTable()` needs.
    const widthOf = (column: number) => Math.max(...rows.map((row) => row[column]!.length));
    for (const row of rows) {
      console.log(row.map((cell, column) => cell.padEnd(widthOf(column))).join("   ").trimEnd());
    }
  }
}

function ps(root: string, flags: Flags): void {
  const [id, ...args] = flags.expect(1, Infinity);
  const pids = load(root, id!).cgroup.pids();
  if (isJson(flags)) return console.log(JSON.stringify(pids));
  const { stdout } = new Deno.Command("ps", {
    args: args.length > 0 ? args : ["-ef"],
    stderr: "inherit",
  }).outputSync();
  const [head = "", ...lines] = new TextDecoder().decode(stdout).split("\n");
  const column = head.trim().split(/\s+/).indexOf("PID");
  if (column < 0) throw new Error("The output of ps has no column PID");
  console.log(
    [head, ...lines.filter((line) => pids.includes(Number(line.trim().split(/\s+/)[column])))].join(
      "\n",
    ),
  );
}

function update(root: string, flags: Flags): void {
  const file = flags.text("resources");
  const resources: Resources = file !== undefined ? readJson(file) : {
    memory: {
      limit: flags.size("memory"),
      swap: flags.size("memory-swap"),
      reservation: flags.size("memory-reservation"),
    },
    cpu: {
      shares: flags.number("cpu-share"),
      quota: flags.number("cpu-quota"),
      period: flags.number("cpu-period"),
      cpus: flags.text("cpuset-cpus"),
      mems: flags.text("cpuset-mems"),
    },
    pids: { limit: flags.number("pids-limit") },
  };
  checkResources(resources);
  if (resources.devices?.length) throw unsupported("changing the devices of a container");
  load(root, flags.expect(1)[0]!).cgroup.update(resources);
}

function pause(root: string, flags: Flags, isPaused: boolean): void {
  const container = load(root, flags.expect(1)[0]!);
  if (isPaused) container.require("pause", "created", "running");
  else container.require("resume", "paused");
  container.cgroup.freeze(isPaused);
}

function spec(_root: string, flags: Flags): void {
  const owner = flags.has("rootless") ? { uid: raw("geteuid"), gid: raw("getegid") } : undefined;
  const text = JSON.stringify(exampleSpec(isCgroupV2(), owner), null, "\t");
  const path = `${flags.text("bundle") ?? "."}/config.json`;
  Deno.writeTextFileSync(path, `${text}\n`, { createNew: true });
}

function printState(root: string, flags: Flags): void {
  console.log(JSON.stringify(load(root, flags.expect(1)[0]!).state(), null, 2));
}

function kill(root: string, flags: Flags): void {
  const [id, signal = "TERM"] = flags.expect(1, 2);
  load(root, id!).kill(signalNumber(signal), flags.has("all"));
}

function remove(root: string, flags: Flags): void | Promise<number> {
  const [id] = flags.expect(1);
  if (!flags.has("force") || OciContainer.find(root, id!)) {
    return load(root, id!).delete(flags.has("force"));
  }
  if (exists(`${root}/${id}`)) removeTree(`${root}/${id}`);
}

interface Command {
  flags?: FlagTable;
  /** Whether the flags end at the first word. */
  takesCommand?: boolean;
  run(root: string, flags: Flags): void | Promise<number>;
}

const GLOBAL_FLAGS: FlagTable = {
  root: VALUE,
  log: VALUE,
  "log-format": VALUE,
  debug: SWITCH,
  "systemd-cgroup": SWITCH,
  version: { short: "v" },
};

const COMMANDS: Readonly<Record<string, Command>> = {
  spec: { flags: { bundle: { short: "b", hasValue: true }, rootless: SWITCH }, run: spec },
  create: { flags: CREATE, run: (root, flags) => create(root, flags, false) },
  run: {
    flags: { ...CREATE, detach: { short: "d" }, keep: SWITCH },
    run: (root, flags) => create(root, flags, true),
  },
  start: { run: (root, flags) => load(root, flags.expect(1)[0]!).start() },
  exec: {
    flags: {
      ...ATTACH,
      detach: { short: "d" },
      tty: { short: "t" },
      cwd: VALUE,
      env: { short: "e", hasValue: true },
      user: { short: "u", hasValue: true },
      "additional-gids": { short: "g", hasValue: true },
      process: { short: "p", hasValue: true },
      apparmor: VALUE,
      "no-new-privs": SWITCH,
      cap: { short: "c", hasValue: true },
    },
    takesCommand: true,
    run: exec,
  },
  state: { run: printState },
  list: { flags: { format: { short: "f", hasValue: true }, quiet: { short: "q" } }, run: list },
  ps: { flags: { format: { short: "f", hasValue: true } }, takesCommand: true, run: ps },
  kill: { flags: { all: { short: "a" } }, run: kill },
  pause: { run: (root, flags) => pause(root, flags, true) },
  resume: { run: (root, flags) => pause(root, flags, false) },
  update: {
    flags: {
      resources: { short: "r", hasValue: true },
      memory: VALUE,
      "memory-swap": VALUE,
      "memory-reservation": VALUE,
      "cpu-share": VALUE,
      "cpu-quota": VALUE,
      "cpu-period": VALUE,
      "cpuset-cpus": VALUE,
      "cpuset-mems": VALUE,
      "pids-limit": VALUE,
    },
    run: update,
  },
  delete: { flags: { force: { short: "f" } }, run: remove },
};

function report(flags: Flags | undefined, level: string, message: string): void {
  const file = flags?.text("log");
  if (file === undefined || level === "error") {
    console.error(level === "error" ? message : `level=${level} ${message}`);
  }
  if (file === undefined) return;
  const time = new Date(systemClock.now()).toISOString();
  const line = flags!.text("log-format") === "json"
    ? JSON.stringify({ level, msg: message, time })
    : `time="${time}" level=${level} msg=${JSON.stringify(message)}`;
  Deno.writeTextFileSync(file, `${line}\n`, { append: true });
}

export async function main(args: readonly string[]): Promise<number> {
  let global: Flags | undefined;
  try {
    global = new Flags(args, GLOBAL_FLAGS, 1);
    if (global.has("systemd-cgroup")) throw unsupported("systemd's cgroup driver");
    if (global.has("version")) {
      console.log("groundwork's OCI runtime\nspec: 1.0.2");
      return 0;
    }
    const [name = "", ...rest] = global.words;
    if (name === "checkpoint" || name === "restore") throw unsupported("checkpoints");
    const command = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined;
    const flags = command &&
      new Flags(rest, command.flags ?? {}, command.takesCommand ? 1 : Infinity);
    if (global.has("help") || flags?.has("help")) {
      console.log(USAGE);
      return 0;
    }
    if (!command) throw new FlagError(`Unknown command "${name}"; see --help`);
    const isRoot = raw("geteuid") === 0 && !isInUserNamespace();
    const root = global.text("root") ??
      `${!isRoot && Deno.env.get("XDG_RUNTIME_DIR") || "/run"}/groundwork-runtime`;
    if (global.has("debug")) report(global, "debug", `${global.words.join(" ")} in ${root}`);
    return await command.run(resolvePath(root), flags!) ?? 0;
  } catch (error) {
    report(global, "error", messageOf(error));
    return global?.words[0] === "exec" ? 255 : 1;
  }
}

if (import.meta.main) Deno.exit(await main(Deno.args));
