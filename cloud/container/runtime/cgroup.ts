/** A container's cgroup: one folder in v2, one for each controller in v1. */
import { ContainerError } from "../container_error.ts";
import { joinPath, parentOf } from "../linux/paths.ts";
import {
  AT,
  check,
  E,
  exists,
  type Fd,
  isInUserNamespace,
  list,
  O,
  open,
  poll,
  raw,
  readFile,
  S,
  SIGKILL,
  stat,
  writeAll,
  writeControl,
} from "../linux/sys.ts";
import { attachDeviceFilter } from "./device_filter.ts";
import type { DeviceRule, Resources } from "./spec.ts";

const MOUNT = "/sys/fs/cgroup";
const V1_CONTROLLERS = ["memory", "cpu", "cpuacct", "pids", "freezer", "devices", "cpuset"];
const WAIT_MS = 10_000, STEP_MS = 5;

/** The folder of each controller, or of `unified`; none where no cgroup may be made. */
export type CgroupFolders = Readonly<Record<string, string>>;

export interface Usage {
  memoryBytes: number;
  /** `undefined` without a limit. */
  memoryLimitBytes: number | undefined;
  /** The part of the memory that is files not used lately. */
  inactiveFileBytes: number;
  cpuNs: number;
  processes: number;
}

export function isCgroupV2(): boolean {
  return exists(`${MOUNT}/cgroup.controllers`);
}

function isWritable(path: string): boolean {
  return raw("faccessat", AT.CWD, path, 2) === 0;
}

/** This process's own cgroups, by controller; `""` is v2. */
function ownPaths(): Map<string, string> {
  return new Map(
    (readFile("/proc/self/cgroup") ?? "").trim().split("\n").flatMap((line) => {
      const [, controllers = "", ...path] = line.split(":");
      return controllers.split(",").map((name) => [name, path.join(":")] as const);
    }),
  );
}

/** Where a process sees its own cgroup of v1: in a container, the mount shows only that subtree. */
function ownFolder(controller: string, path = "/"): string {
  const folder = joinPath(MOUNT, controller, path);
  return exists(folder) ? folder : `${MOUNT}/${controller}`;
}

/** The highest of this process's cgroups of v2 that is ours: the root, or one that is delegated. */
function delegatedFolder(path = "/"): string | undefined {
  const names = path.split("/");
  return names.map((_, index) => joinPath(MOUNT, ...names.slice(0, index + 1)))
    .find((folder) => isWritable(folder) && isWritable(`${folder}/cgroup.procs`));
}

/** The file and value of each limit, in an order that the kernel accepts. */
function settingsOf(
  { memory = {}, cpu = {}, pids = {}, unified = {} }: Resources,
  isV2: boolean,
): [string, string][] {
  const amount = (value: number | undefined, most = isV2 ? "max" : "-1") =>
    !value ? undefined : value < 0 ? most : String(value);
  if (isV2 && memory.swappiness !== undefined || !isV2 && Object.keys(unified).length > 0) {
    const name = isV2 ? "swappiness" : "resources.unified";
    throw new ContainerError(
      "unsupported",
      `Cannot apply ${name} with cgroups ${isV2 ? "v2" : "v1"}`,
    );
  }
  const { limit = 0, swap = 0 } = memory;
  if (swap > 0 && !(swap >= limit && limit > 0)) {
    throw new ContainerError(
      "invalid",
      "The limit of memory and swap needs a memory limit that is not larger",
    );
  }
  const values = isV2
    ? {
      "memory.max": amount(limit),
      "memory.low": amount(memory.reservation),
      "memory.swap.max": swap > 0 ? String(swap - limit) : amount(swap),
      "cpu.weight": cpu.shares
        ? String(1 + Math.floor((cpu.shares - 2) * 9_999 / 262_142))
        : undefined,
      "cpu.max": cpu.quota || cpu.period
        ? `${amount(cpu.quota) ?? "max"} ${cpu.period || 100_000}`
        : undefined,
    }
    : {
      "memory.limit_in_bytes": amount(limit),
      "memory.memsw.limit_in_bytes": amount(swap),
      "memory.soft_limit_in_bytes": amount(memory.reservation),
      "memory.swappiness": memory.swappiness?.toString(),
      "cpu.shares": amount(cpu.shares),
      "cpu.cfs_period_us": amount(cpu.period),
      "cpu.cfs_quota_us": amount(cpu.quota),
    };
  const shared = {
    "cpuset.cpus": cpu.cpus,
    "cpuset.mems": cpu.mems,
    "pids.max": amount(pids.limit, "max"),
  };
  return Object.entries({ ...values, ...shared, ...unified })
    .filter((entry): entry is [string, string] => !!entry[1]);
}

export class Cgroup {
  readonly folders: CgroupFolders;

  constructor(folders: CgroupFolders) {
    this.folders = folders;
  }

  /** Finds the place for a cgroup: an absolute path counts from the mount. Nothing is made yet. */
  static locate(path: string, resources: Resources = {}): Cgroup {
    const own = ownPaths();
    const below = joinPath(path);
    if (below === "/") {
      throw new ContainerError("invalid", "The root cgroup cannot be a container's");
    }
    if (isCgroupV2()) {
      const base = path.startsWith("/") ? MOUNT : delegatedFolder(own.get(""));
      return new Cgroup(base === undefined ? {} : { unified: base + below });
    }
    const folders: Record<string, string> = {};
    for (const name of V1_CONTROLLERS) {
      if (name === "cpuset" && !resources.cpu?.cpus && !resources.cpu?.mems) continue;
      const base = path.startsWith("/") ? `${MOUNT}/${name}` : ownFolder(name, own.get(name));
      if (isWritable(`${base}/tasks`)) folders[name] = joinPath(Deno.realPathSync(base), below);
    }
    return new Cgroup(folders);
  }

  get #all(): string[] {
    return [...new Set(Object.values(this.folders))];
  }

  /** The folder that has a controller's files. */
  folderOf(controller: string): string | undefined {
    return this.folders.unified ?? this.folders[controller];
  }

  /** Whether this cgroup, which need not exist yet, can have a controller. */
  offers(controller: string): boolean {
    const { unified } = this.folders;
    if (unified === undefined) return controller in this.folders;
    return readFile(`${parentOf(unified)}/cgroup.controllers`)?.split(/\s/).includes(
      controller,
    ) ?? false;
  }

  #file(name: string): string {
    const controller = name.split(".")[0]!;
    const folder = this.folderOf(controller);
    if (folder !== undefined && exists(`${folder}/${name}`)) return `${folder}/${name}`;
    throw new ContainerError(
      "denied",
      `Cannot set ${name}: no cgroup with the ${controller} controller is available to this user; see the command "doctor"`,
    );
  }

  #read(name: string): string {
    const folder = this.folderOf(name.split(".")[0]!);
    return folder === undefined ? "" : readFile(`${folder}/${name}`) ?? "";
  }

  #make(folder: string, controllers: readonly string[]): void {
    const parent = parentOf(folder);
    if (!exists(parent)) this.#make(parent, controllers);
    if (this.folders.unified !== undefined) {
      const enabled = readFile(`${parent}/cgroup.subtree_control`)?.trim().split(" ") ?? [];
      for (const name of controllers.filter((name) => !enabled.includes(name))) {
        try {
          writeControl(`${parent}/cgroup.subtree_control`, `+${name}`);
        } catch {
          // A limit that needs this controller fails by name.
        }
      }
    }
    const result = raw("mkdirat", AT.CWD, folder, 0o755);
    if (result === -E.EXIST) return;
    check(`create the cgroup ${folder}`, result);
    if (this.folders.cpuset?.startsWith(folder)) {
      for (const name of ["cpuset.cpus", "cpuset.mems"]) {
        writeControl(`${folder}/${name}`, readFile(`${parent}/${name}`)!);
      }
    }
  }

  create(resources: Resources): void {
    const needed = settingsOf(resources, isCgroupV2()).map(([name]) => name.split(".")[0]!);
    for (const folder of this.#all) this.#make(folder, [...new Set(["memory", "pids", ...needed])]);
    this.update(resources);
    // In a user namespace the kernel itself refuses to make devices.
    if (resources.devices?.length && raw("geteuid") === 0 && !isInUserNamespace()) {
      this.#restrictDevices(resources.devices);
    }
  }

  #restrictDevices(rules: readonly DeviceRule[]): void {
    if (this.folders.unified !== undefined) return attachDeviceFilter(this.folders.unified, rules);
    const number = (value = -1) => value < 0 ? "*" : value;
    using denied = open(this.#file("devices.deny"), O.WRONLY);
    using allowed = open(this.#file("devices.allow"), O.WRONLY);
    for (const { allow, type = "a", major, minor, access = "rwm" } of rules) {
      const rule = `${type} ${number(major)}:${number(minor)} ${access}`;
      writeAll((allow ? allowed : denied).fd, rule, `the device rule "${rule}"`);
    }
  }

  update(resources: Resources): void {
    const settings = settingsOf(resources, isCgroupV2());
    const both = settings.findIndex(([name]) => name === "memory.memsw.limit_in_bytes");
    // In v1 the limit with swap may never be below the one without.
    if (both > 0) settings.unshift([settings[both]![0], "-1"]);
    for (const [name, value] of settings) writeControl(this.#file(name), value);
  }

  /** Whether swap can be limited, which some kernels leave out. */
  get limitsSwap(): boolean {
    return this.#read(this.folders.unified ? "memory.swap.max" : "memory.memsw.limit_in_bytes") !==
      "";
  }

  /** Opens the files to which a process writes 0 to join. v1's `tasks` takes no global lock. */
  openEntrances(): Fd[] {
    return this.#all.map((folder) =>
      open(`${folder}/${this.folders.unified ? "cgroup.procs" : "tasks"}`, O.WRONLY)
    );
  }

  /** The folder with all below it, the deepest first. */
  #tree(folder: string): string[] {
    if (!exists(folder)) return [];
    using file = open(folder, O.PATH);
    const hasChildren = stat(file.fd)!.links > 2;
    const children = hasChildren
      ? list(file.fd).filter((name) => stat(file.fd, name)?.kind === S.FOLDER)
      : [];
    return [...children.flatMap((name) => this.#tree(`${folder}/${name}`)), folder];
  }

  pids(): number[] {
    const folder = this.folderOf("pids") ?? this.#all[0];
    return (folder === undefined ? [] : this.#tree(folder))
      .flatMap((path) => readFile(`${path}/cgroup.procs`)?.match(/\d+/g) ?? []).map(Number)
      .filter((pid) => pid > 0);
  }

  get isFrozen(): boolean {
    return /FROZEN|frozen 1/.test(
      this.#read(this.folders.unified ? "cgroup.events" : "freezer.state"),
    );
  }

  freeze(isFrozen: boolean): void {
    const file = this.#file(this.folders.unified ? "cgroup.freeze" : "freezer.state");
    const set = (on: boolean) =>
      writeControl(file, this.folders.unified ? Number(on) : on ? "FROZEN" : "THAWED");
    for (let waitedMs = 0; waitedMs < WAIT_MS; waitedMs += STEP_MS) {
      set(isFrozen);
      if (this.isFrozen === isFrozen) return;
      poll([], STEP_MS);
    }
    set(false);
    throw new ContainerError("timeout", "Cannot pause the container: a process does not stop");
  }

  /** Signals every process, frozen meanwhile so that no pid ends and is used again. */
  signalAll(signal: number): void {
    if (this.pids().length === 0) return;
    const wasFrozen = this.isFrozen, canFreeze = this.folderOf("freezer") !== undefined;
    if (canFreeze) this.freeze(true);
    for (const pid of this.pids()) raw("kill", pid, signal);
    if (canFreeze && (!wasFrozen || signal === SIGKILL)) this.freeze(false);
  }

  get wasOomKilled(): boolean {
    return /^oom_kill [1-9]/m.test(
      this.#read(this.folders.unified ? "memory.events" : "memory.oom_control"),
    );
  }

  usage(): Usage {
    const isV2 = this.folders.unified !== undefined;
    const field = (name: string, key: string) =>
      Number(new RegExp(`^${key} (\\d+)`, "m").exec(this.#read(name))?.[1] ?? 0);
    const limit = Number(this.#read(isV2 ? "memory.max" : "memory.limit_in_bytes") || NaN);
    return {
      memoryBytes: Number(this.#read(isV2 ? "memory.current" : "memory.usage_in_bytes")),
      memoryLimitBytes: limit < 2 ** 60 ? limit : undefined,
      inactiveFileBytes: field("memory.stat", isV2 ? "inactive_file" : "total_inactive_file"),
      cpuNs: isV2 ? field("cpu.stat", "usage_usec") * 1_000 : Number(this.#read("cpuacct.usage")),
      processes: Number(this.#read("pids.current")),
    };
  }

  /** Kills what is left in it, and removes it. */
  destroy(): void {
    // Most are empty by now, and need no search for cgroups below them.
    const left = this.#all.filter((path) => raw("unlinkat", AT.CWD, path, AT.REMOVEDIR) !== 0);
    for (const folder of left.flatMap((path) => this.#tree(path))) {
      for (let waitedMs = 0;; waitedMs += STEP_MS) {
        const result = raw("unlinkat", AT.CWD, folder, AT.REMOVEDIR);
        if (result === 0 || result === -E.NOENT) break;
        if (result !== -E.BUSY || waitedMs > WAIT_MS) check(`remove the cgroup ${folder}`, result);
        this.signalAll(SIGKILL);
        poll([], STEP_MS);
      }
    }
  }
}
