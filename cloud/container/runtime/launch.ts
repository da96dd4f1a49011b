/**
 * Creates a container's process, in one of two ways. `clone` lets JavaScript go on in a copy of this
 * process, which takes a few milliseconds but leans on V8's internals. `spawn` starts a new Deno in
 * the namespaces. Every clone first proves that it lives; if three in a row do not, `spawn` takes over.
 *
 * Call it only from a process that `seal.ts` has started.
 */
import { ContainerError } from "../container_error.ts";
import { CallChain } from "../linux/call_chain.ts";
import { Channel } from "../linux/channel.ts";
import { writeIdMaps } from "../linux/id_maps.ts";
import { reap } from "../linux/processes.ts";
import {
  check,
  CLONE,
  Fd,
  lastErrno,
  libc,
  memoryFile,
  NAMESPACE,
  O,
  open,
  raw,
  readFile,
  SIGCHLD,
  SIGKILL,
  stat,
  sys,
  syscallNumber,
  SystemError,
  writeControl,
} from "../linux/sys.ts";
import { denoArguments, ownEnvironment, QUIET } from "./deno_command.ts";
import { runHooks } from "./hooks.ts";
import { type Launch, type Plan, type Report, runInit } from "./init.ts";
import { Cgroup } from "./cgroup.ts";
import { setLimits } from "./privileges.ts";
import type { Namespace, Spec } from "./spec.ts";

const SELF_TEST_MS = 5_000, STEP_TIMEOUT_MS = 120_000, CLONE_ATTEMPTS = 3;
const PROC_NAMES = { mount: "mnt", network: "net" } as Readonly<Record<string, string>>;

export type ChildChannel = Channel<Report, { pid?: number }>;

/** A process that is set up and waits for its start. */
export interface Launched {
  pid: number;
  /** Ends without a message when the program runs. */
  channel: ChildChannel;
  terminal: Fd | undefined;
}

/** The namespaces to enter before the process is made, and the flags of those to make. */
interface Entry {
  joined: readonly { type: Namespace["type"]; fd: number }[];
  flags: number;
}

let canClone = Deno.env.get("GROUNDWORK_CONTAINER_START") !== "spawn";
let ranges: { start: bigint; length: bigint }[] | undefined;
let sharedPid: { address: bigint; value: Int32Array } | undefined;

/** Memory through which an intermediate process reports the pid of the one that it makes. */
function pidSlot(): NonNullable<typeof sharedPid> {
  if (sharedPid === undefined) {
    const address = BigInt(sys("mmap", 0, 4_096, 3, 0x21, -1, 0));
    const memory = Deno.UnsafePointerView.getArrayBuffer(Deno.UnsafePointer.create(address)!, 4);
    sharedPid = { address, value: new Int32Array(memory) };
  }
  sharedPid.value[0] = 0;
  return sharedPid;
}

/** V8 keeps its pages from children. `madvise()` undoes that, but stops at the kernel's own. */
function cloneSelf(flags: number, pidAddress = 0n): number {
  const MADV_DOFORK = 11n;
  if (ranges === undefined) {
    const edges = [
      ...readFile("/proc/self/maps")!.matchAll(/^(\w+)-(\w+) .*\[(?:vvar\w*|stack)\]$/gm),
    ]
      .flatMap(([, start, end]) => [BigInt(`0x${start}`), BigInt(`0x${end}`)]);
    ranges = edges.flatMap((edge, index) =>
      index % 2 === 0
        ? [{ start: edges[index - 1] ?? 0n, length: edge - (edges[index - 1] ?? 0n) }]
        : []
    );
  }
  const { narrow } = libc(), all = BigInt(flags | SIGCHLD);
  const madvise = BigInt(syscallNumber("madvise")), clone = BigInt(syscallNumber("clone"));
  for (const { start, length } of ranges.slice(1)) raw("madvise", start, length, MADV_DOFORK);
  // V8's heap comes last. The child would lack a page that V8 maps between these two calls, so
  // nothing there allocates, loops or calls JavaScript, any of which can also set off a compiler.
  narrow(madvise, 0n, ranges[0]!.length, MADV_DOFORK, 0n, 0n, 0n);
  const pid = narrow(clone, all, 0n, pidAddress, 0n, 0n, 0n);
  return pid < 0 ? -lastErrno() : pid;
}

function finishJoin(helper: number, slot: Int32Array): number {
  const errno = reap(helper);
  if (slot[0] !== 0) return slot[0]!;
  throw new SystemError("join the container's namespaces", errno < 127 ? errno : 22);
}

function byClone(plan: Plan, { joined, flags }: Entry): number {
  const slot = pidSlot();
  const pid = cloneSelf(joined.length === 0 ? flags : 0);
  if (pid !== 0) {
    check("create the container's namespaces", pid);
    return joined.length === 0 ? pid : finishJoin(pid, slot.value);
  }
  if (joined.length > 0) {
    // Only children get into a PID namespace. From here on the container could see this memory.
    let result = 0;
    for (const { type, fd } of joined) result ||= raw("setns", fd, NAMESPACE[type]);
    result ||= cloneSelf(flags | CLONE.PARENT | CLONE.PARENT_SETTID, slot.address);
    if (result !== 0) raw("exit_group", Math.max(0, -result));
  }
  return runInit(plan, true);
}

function bySpawn(plan: Plan, { joined, flags }: Entry, release: Fd): number {
  using file = memoryFile("plan", JSON.stringify(plan));
  using chain = new CallChain(), helper = new CallChain();
  const { channel, gate = channel, stdio, entrances, late } = plan;
  for (const fd of [file.fd, channel, gate, ...stdio, ...entrances, ...Object.values(late)]) {
    chain.inherit(fd);
  }
  // Only a user namespace's root keeps its capabilities in a new program, so the ids come first.
  chain.call("close", release.fd).call("read", channel, new Uint8Array(64), 64)
    .call("setresgid", 0, 0, 0).call("setresuid", 0, 0, 0);
  const args = denoArguments(new URL("./init.ts", import.meta.url).href, QUIET);
  chain.execute("/proc/self/exe", ["deno", ...args, String(file.fd)], ownEnvironment());
  if (joined.length === 0) return chain.start(flags);
  const slot = pidSlot();
  for (const { type, fd } of joined) helper.call("setns", fd, NAMESPACE[type]);
  const pid = finishJoin(helper.clone(chain, flags, slot.address).start(), slot.value);
  // A chain cannot see a call fail.
  for (const { type, fd } of joined) {
    using actual = open(namespacePath(pid, type), O.PATH);
    if (stat(actual.fd)!.identity === stat(fd)!.identity) continue;
    abandon(pid);
    throw new ContainerError("denied", `Cannot join the ${type} namespace`);
  }
  return pid;
}

export function namespacePath(pid: number | "self", type: Namespace["type"]): string {
  return `/proc/${pid}/ns/${PROC_NAMES[type] ?? type}`;
}

/** The configuration of another process in the container whose first process is `pid`. */
export function execSpec(process: Spec["process"], pid: number): Spec {
  const identityOf = (of: number | "self", type: Namespace["type"]): string =>
    Deno.readLinkSync(namespacePath(of, type));
  const namespaces = (Object.keys(NAMESPACE) as Namespace["type"][])
    .filter((type) => type === "mount" || identityOf(pid, type) !== identityOf("self", type))
    .map((type) => ({ type, path: namespacePath(pid, type) }));
  return { ociVersion: "1.0.2", root: { path: "/" }, process, linux: { namespaces } };
}

function abandon(pid: number): number {
  raw("kill", pid, SIGKILL);
  return reap(pid);
}

/** Answers the child until it is ready; `undefined` if it never came to life. */
function guide(
  { spec, state }: Launch,
  pid: number,
  channel: ChildChannel,
  isClone: boolean,
): Launched | undefined {
  let terminal: Fd | undefined;
  for (let isAlive = !isClone;; isAlive = true) {
    const received = channel.receive(isAlive ? STEP_TIMEOUT_MS : SELF_TEST_MS);
    if (typeof received !== "object" || received.message.step === "failed") {
      terminal?.close();
      if (typeof received === "object" && "code" in received.message) {
        throw new ContainerError(received.message.code, received.message.message);
      }
      if (!isAlive) return undefined;
      const reason = received
        ? "its setup takes too long"
        : "it was killed during its setup; is its memory limit too low?";
      throw new ContainerError("failed", `Cannot start the container: ${reason}`);
    }
    const { step } = received.message;
    if (step === "ready") return { pid, channel, terminal };
    if (step === "terminal") {
      terminal = new Fd(received.fds[0]!);
      continue;
    }
    if (step === "alive") {
      setLimits(pid, spec.process);
      const { oomScoreAdj } = spec.process;
      if (oomScoreAdj !== undefined) writeControl(`/proc/${pid}/oom_score_adj`, oomScoreAdj);
    } else {
      for (const name of ["prestart", "createRuntime"] as const) {
        runHooks(spec, name, { ...state, status: "creating", pid });
      }
    }
    channel.send({ pid });
  }
}

/** Creates the process with these three descriptors, and returns when only its start is left. */
export function launch(request: Launch, stdio: readonly number[], gate?: number): Launched {
  const { namespaces, uidMappings = [], gidMappings = [] } = request.spec.linux;
  using opened = new DisposableStack();
  const entrances = new Cgroup(request.cgroups).openEntrances().map((file) => opened.use(file).fd);
  const joined: Entry["joined"][number][] = [], late: Plan["late"] = {};
  let flags = 0;
  for (const { type, path } of namespaces) {
    if (!path) {
      if (type !== "cgroup") flags |= NAMESPACE[type];
      continue;
    }
    const { fd } = opened.use(open(path));
    if (stat(fd)!.identity === stat(opened.use(open(namespacePath("self", type))).fd)!.identity) {
      if (type === "mount") {
        throw new ContainerError("invalid", "A container cannot use the host's mount namespace");
      }
    } else if (type === "mount" || type === "cgroup") late[type] = fd;
    // The others belong to the user namespace, so root enters it last, and everyone else first.
    else joined.push({ type, fd });
  }
  const userLast = raw("geteuid") === 0 ? 1 : -1;
  joined.sort((a, b) => userLast * (Number(a.type === "user") - Number(b.type === "user")));
  for (let attempt = 1;; attempt++) {
    const [channel, theirs] = Channel.pair<Report, { pid?: number }>();
    const plan: Plan = { ...request, channel: theirs.fd, stdio, gate, entrances, late };
    let pid: number | undefined, launched: Launched | undefined;
    try {
      pid = canClone ? byClone(plan, { joined, flags }) : bySpawn(plan, { joined, flags }, channel);
      theirs.close();
      if (flags & NAMESPACE.user) writeIdMaps(pid, { uid: uidMappings, gid: gidMappings });
      if (!canClone) channel.send({});
      launched = guide(request, pid, channel, canClone);
      if (launched) return launched;
      canClone = attempt < CLONE_ATTEMPTS;
    } finally {
      theirs.close();
      if (!launched) channel.close();
      if (!launched && pid !== undefined) abandon(pid);
    }
  }
}

/** Tells how the last process was made. */
export function startMethod(): "clone" | "spawn" {
  return canClone ? "clone" : "spawn";
}

/** Throws what a started process reports instead of running its program. */
export function checkStarted(channel: ChildChannel): void {
  const received = channel.receive(STEP_TIMEOUT_MS);
  if (received === "timeout") {
    throw new ContainerError("timeout", "The container's program does not start");
  }
  if (received?.message.step === "failed") {
    throw new ContainerError(received.message.code, received.message.message);
  }
}
