/**
 * A container of the runtime's command line. Its folder holds `state.json` (a {@linkcode Stored},
 * format 1) and, until it is started, the FIFO on which its process waits.
 */
import { messageOf } from "../../../_internal/message_of.ts";
import { formatPreciseTime, preciseNow } from "../../../_internal/time.ts";
import { ContainerError } from "../container_error.ts";
import { findProcess, identify, type ProcessIdentity, signalProcess } from "../linux/processes.ts";
import { removeTree } from "../linux/root_folder.ts";
import { resolvePath } from "../linux/paths.ts";
import {
  AT,
  check,
  E,
  exists,
  O,
  open,
  poll,
  raw,
  readFile,
  S,
  SIGKILL,
  sys,
  writeAll,
} from "../linux/sys.ts";
import { Cgroup, type CgroupFolders } from "./cgroup.ts";
import { runHooks } from "./hooks.ts";
import { execSpec, launch, type Launched } from "./launch.ts";
import { DEFAULT_DEVICE_RULES } from "./rootfs.ts";
import { compileSeccomp } from "./seccomp.ts";
import { checkProcess, checkSpec, type ProcessSpec, type Spec } from "./spec.ts";

interface Stored {
  format: 1;
  bundle: string;
  created: string;
  spec: Spec;
  cgroups: CgroupFolders;
  process?: ProcessIdentity;
}

export type Status = "created" | "running" | "paused" | "stopped";

function folderOf(root: string, id: string): string {
  if (/^[\w+][\w+.-]*$/.test(id)) return `${root}/${id}`;
  throw new ContainerError("invalid", `Invalid container ID ${JSON.stringify(id)}`);
}

export class OciContainer {
  readonly id: string;
  readonly cgroup: Cgroup;
  readonly #folder: string;
  readonly #stored: Stored;

  private constructor(root: string, id: string, stored: Stored) {
    this.id = id;
    this.#folder = folderOf(root, id);
    this.#stored = stored;
    this.cgroup = new Cgroup(stored.cgroups);
  }

  static find(root: string, id: string): OciContainer | undefined {
    const text = readFile(`${folderOf(root, id)}/state.json`);
    const stored: Stored | undefined = text === undefined ? undefined : JSON.parse(text);
    if (stored && stored.format !== 1) {
      throw new Error(`The container ${id} belongs to another runtime`);
    }
    return stored && new OciContainer(root, id, stored);
  }

  static create(
    root: string,
    id: string,
    bundle: string,
    spec: Spec,
    preservedFds: number,
  ): [OciContainer, Launched] {
    checkSpec(spec);
    spec.root.path = Deno.realPathSync(resolvePath(spec.root.path, bundle));
    for (const mount of spec.mounts ?? []) {
      const isBind = mount.type === "bind" ||
        mount.options?.some((option) => /^r?bind$/.test(option));
      if (isBind) mount.source = resolvePath(mount.source ?? "", bundle);
    }
    const { resources = {}, seccomp, cgroupsPath } = spec.linux;
    const filter = seccomp && compileSeccomp(seccomp);
    const cgroup = Cgroup.locate(cgroupsPath || id, resources);
    const created = formatPreciseTime(preciseNow());
    const container = new OciContainer(root, id, {
      format: 1,
      bundle,
      created,
      spec,
      cgroups: cgroup.folders,
    });
    Deno.mkdirSync(root, { recursive: true, mode: 0o700 });
    const made = raw("mkdirat", AT.CWD, container.#folder, 0o700);
    if (made === -E.EXIST) {
      throw new ContainerError("conflict", `A container with the ID ${id} exists`);
    }
    check(`create ${container.#folder}`, made);
    if (cgroup.pids().length > 0) {
      removeTree(container.#folder);
      throw new ContainerError("in_use", `The cgroup ${cgroupsPath || id} has processes in it`);
    }
    try {
      // Written first, so that `delete` finds the cgroup if this process is killed.
      container.#save();
      cgroup.create({
        ...resources,
        devices: [{ allow: false }, ...resources.devices ?? [], ...DEFAULT_DEVICE_RULES],
      });
      sys("mknodat", AT.CWD, container.#gate, S.FIFO | 0o600, 0);
      using gate = open(container.#gate, O.RDWR);
      const state = container.state();
      const launched = launch({ spec, cgroups: cgroup.folders, filter, preservedFds, state }, [
        0,
        1,
        2,
      ], gate.fd);
      container.#stored.process = identify(launched.pid);
      container.#save();
      return [container, launched];
    } catch (error) {
      container.delete(true);
      throw error;
    }
  }

  get #gate(): string {
    return `${this.#folder}/start.fifo`;
  }

  get process(): ProcessSpec {
    return structuredClone(this.#stored.spec.process);
  }

  #save(): void {
    Deno.writeTextFileSync(`${this.#folder}/state.new`, JSON.stringify(this.#stored));
    Deno.renameSync(`${this.#folder}/state.new`, `${this.#folder}/state.json`);
  }

  get status(): Status {
    using process = this.#stored.process && findProcess(this.#stored.process);
    if (process === undefined) return "stopped";
    return this.cgroup.isFrozen ? "paused" : exists(this.#gate) ? "created" : "running";
  }

  /** The state as OCI and runc print it. */
  state(): {
    pid: number;
    status: Status;
    bundle: string;
    created: string;
    [field: string]: unknown;
  } {
    const { spec, bundle, created, process } = this.#stored, { id, status } = this;
    const pid = status === "stopped" ? 0 : process!.pid;
    const { ociVersion, annotations, root } = spec;
    return {
      ociVersion,
      id,
      pid,
      status,
      bundle,
      rootfs: root.path,
      created,
      annotations,
      owner: "",
    };
  }

  require(action: string, ...allowed: Status[]): void {
    const { status } = this;
    if (!allowed.includes(status)) {
      throw new ContainerError(
        "conflict",
        `Cannot ${action} the container ${this.id}: it is ${status}`,
      );
    }
  }

  #runLateHooks(name: "poststart" | "poststop"): void {
    try {
      if (this.#stored.spec.hooks?.[name]) runHooks(this.#stored.spec, name, this.state());
    } catch (error) {
      // The specification wants a warning only.
      console.error(messageOf(error));
    }
  }

  start(): void {
    this.require("start", "created");
    using gate = open(this.#gate, O.WRONLY | O.NONBLOCK);
    sys("unlinkat", AT.CWD, this.#gate, 0);
    writeAll(gate.fd, "1");
    // The FIFO loses its reader when the program is executed.
    poll([gate.fd], 60_000);
    this.#runLateHooks("poststart");
  }

  exec(process: ProcessSpec, preservedFds: number): Launched {
    this.require("execute a process in", "created", "running");
    checkProcess(process);
    const { spec, cgroups } = this.#stored;
    const filter = spec.linux.seccomp && compileSeccomp(spec.linux.seccomp);
    // A process without these must not escape the container's.
    const { capabilities = {}, apparmorProfile, rlimits = [] } = spec.process;
    const joined = execSpec(
      { capabilities, apparmorProfile, rlimits, ...process },
      this.#stored.process!.pid,
    );
    return launch({ spec: joined, isExec: true, cgroups, filter, preservedFds }, [0, 1, 2]);
  }

  kill(signal: number, isAll: boolean): void {
    if (isAll && this.cgroup.pids().length > 0) return this.cgroup.signalAll(signal);
    using process = this.#stored.process && findProcess(this.#stored.process);
    const isSent = process !== undefined && signalProcess(process, signal);
    if (!isSent && !isAll) throw new ContainerError("conflict", "container not running");
    if (signal === SIGKILL && this.cgroup.isFrozen) this.cgroup.freeze(false);
  }

  delete(isForced: boolean): void {
    if (!isForced) this.require("delete", "created", "stopped");
    using process = this.#stored.process && findProcess(this.#stored.process);
    if (process !== undefined) {
      this.kill(SIGKILL, true);
      poll([process.fd], 10_000);
    }
    this.cgroup.destroy();
    this.#runLateHooks("poststop");
    removeTree(this.#folder);
  }
}
