/** Docker's flags of `run` and `create`, as a request of the Engine API. */
import { resolve } from "node:path";
import { decodeText } from "../../../_internal/decode_text.ts";
import {
  type Flag,
  FlagError,
  type Flags,
  type FlagTable,
  parseSize,
  REFUSED,
  SWITCH,
  VALUE,
} from "../_flags.ts";
import { unsupported } from "../container_error.ts";
import type { MountRequest, PortBinding } from "../engine/config.ts";
import { nanosecondsOf, portKeys, splitPair } from "../images/dockerfile.ts";
import { recordOf } from "./command.ts";

interface HostFlag extends Flag {
  /** The field of `HostConfig` that gets the value as it is. */
  readonly field: string;
  /** The method of {@linkcode Flags} that reads it. */
  readonly kind: "list" | "size" | "number" | "text";
}

const HOST_FLAGS: Readonly<Record<string, HostFlag>> = {
  "volumes-from": { field: "VolumesFrom", kind: "list" },
  "add-host": { field: "ExtraHosts", kind: "list" },
  dns: { field: "Dns", kind: "list" },
  "dns-search": { field: "DnsSearch", kind: "list" },
  "dns-option": { field: "DnsOptions", kind: "list", alias: "dns-opt" },
  "cap-add": { field: "CapAdd", kind: "list" },
  "cap-drop": { field: "CapDrop", kind: "list" },
  "group-add": { field: "GroupAdd", kind: "list" },
  link: { field: "Links", kind: "list" },
  "device-cgroup-rule": { field: "DeviceCgroupRules", kind: "list" },
  "memory-swap": { field: "MemorySwap", kind: "size" },
  "memory-reservation": { field: "MemoryReservation", kind: "size" },
  "shm-size": { field: "ShmSize", kind: "size" },
  "kernel-memory": { field: "KernelMemory", kind: "size" },
  "io-maxbandwidth": { field: "IOMaximumBandwidth", kind: "size" },
  "cpu-shares": { field: "CpuShares", kind: "number", short: "c" },
  "cpu-period": { field: "CpuPeriod", kind: "number" },
  "cpu-quota": { field: "CpuQuota", kind: "number" },
  "pids-limit": { field: "PidsLimit", kind: "number" },
  "memory-swappiness": { field: "MemorySwappiness", kind: "number" },
  "oom-score-adj": { field: "OomScoreAdj", kind: "number" },
  "blkio-weight": { field: "BlkioWeight", kind: "number" },
  "cpu-count": { field: "CpuCount", kind: "number" },
  "cpu-percent": { field: "CpuPercent", kind: "number" },
  "io-maxiops": { field: "IOMaximumIOps", kind: "number" },
  "cpuset-cpus": { field: "CpusetCpus", kind: "text" },
  "cpuset-mems": { field: "CpusetMems", kind: "text" },
  pid: { field: "PidMode", kind: "text" },
  ipc: { field: "IpcMode", kind: "text" },
  uts: { field: "UTSMode", kind: "text" },
  cgroupns: { field: "CgroupnsMode", kind: "text" },
  runtime: { field: "Runtime", kind: "text" },
  isolation: { field: "Isolation", kind: "text" },
  "volume-driver": { field: "VolumeDriver", kind: "text" },
};

const HOST_FLAG_TABLE: FlagTable = Object.fromEntries(
  Object.entries(HOST_FLAGS).map(([name, flag]) => [name, { ...flag, hasValue: true }]),
);

export const CREATE_FLAGS: FlagTable = {
  rootfs: VALUE,
  cmd: VALUE,
  name: VALUE,
  rm: SWITCH,
  interactive: { short: "i" },
  tty: { short: "t" },
  env: { short: "e", hasValue: true },
  "env-file": VALUE,
  workdir: { short: "w", hasValue: true },
  user: { short: "u", hasValue: true },
  hostname: { short: "h", hasValue: true },
  domainname: VALUE,
  entrypoint: VALUE,
  label: { short: "l", hasValue: true },
  "label-file": VALUE,
  annotation: VALUE,
  volume: { short: "v", hasValue: true },
  mount: VALUE,
  tmpfs: VALUE,
  "read-only": SWITCH,
  publish: { short: "p", hasValue: true },
  "publish-all": { short: "P" },
  expose: VALUE,
  network: { alias: "net", hasValue: true },
  "network-alias": VALUE,
  ip: VALUE,
  "link-local-ip": VALUE,
  "mac-address": VALUE,
  memory: { short: "m", hasValue: true },
  cpus: VALUE,
  ulimit: VALUE,
  sysctl: VALUE,
  "security-opt": VALUE,
  privileged: SWITCH,
  device: VALUE,
  userns: VALUE,
  init: SWITCH,
  restart: VALUE,
  "stop-signal": VALUE,
  "stop-timeout": VALUE,
  "health-cmd": VALUE,
  "health-interval": VALUE,
  "health-timeout": VALUE,
  "health-retries": VALUE,
  "health-start-period": VALUE,
  "health-start-interval": VALUE,
  "no-healthcheck": SWITCH,
  "log-driver": VALUE,
  "log-opt": VALUE,
  gpus: VALUE,
  platform: VALUE,
  pull: VALUE,
  quiet: { short: "q" },
  "disable-content-trust": SWITCH,
  ...HOST_FLAG_TABLE,
  attach: REFUSED,
  "blkio-weight-device": REFUSED,
  "cgroup-parent": REFUSED,
  cidfile: REFUSED,
  "cpu-rt-period": REFUSED,
  "cpu-rt-runtime": REFUSED,
  "detach-keys": REFUSED,
  "device-read-bps": REFUSED,
  "device-read-iops": REFUSED,
  "device-write-bps": REFUSED,
  "device-write-iops": REFUSED,
  ip6: REFUSED,
  "oom-kill-disable": REFUSED,
  "sig-proxy": REFUSED,
  "storage-opt": REFUSED,
  "use-api-socket": REFUSED,
};

function plainFieldsOf(flags: Flags): object {
  return Object.fromEntries(
    Object.entries(HOST_FLAGS).map(([name, { field, kind }]) => [field, flags[kind](name)]),
  );
}

/** The limits of a container made from a folder, unless flags give others. */
const ROOTFS_MEMORY_BYTES = 512 << 20, ROOTFS_CPUS = 0.5;

function linesOf(path: string): string[] {
  return decodeText(Deno.readFileSync(path), path).split(/\r?\n/).map((line) => line.trimStart())
    .filter((line) => /^[^#]/.test(line));
}

/** A name alone passes on this process's variable, if it is set. */
export function envOf(flags: Flags): string[] {
  return [...flags.list("env-file").flatMap(linesOf), ...flags.list("env")]
    .flatMap((entry) =>
      entry.includes("=") ? entry : Deno.env.has(entry) ? `${entry}=${Deno.env.get(entry)}` : []
    );
}

function portsOf(flags: Flags): Record<string, PortBinding[]> {
  const bindings: Record<string, PortBinding[]> = {};
  for (const text of flags.list("publish")) {
    if (text.includes("[")) throw unsupported("IPv6");
    const [inside, outside = "", HostIp = "", ...rest] = text.split(":").reverse();
    const keys = portKeys(inside!),
      hostPorts = outside && keys.length > 1 ? portKeys(outside) : undefined;
    if (rest.length > 0 || hostPorts && hostPorts.length !== keys.length) {
      throw new FlagError(`Invalid port "${text}".`);
    }
    keys.forEach((key, at) =>
      (bindings[key] ??= []).push({
        HostIp,
        HostPort: hostPorts ? String(Number.parseInt(hostPorts[at]!)) : outside,
      })
    );
  }
  return bindings;
}

function mountOf(text: string): MountRequest {
  const mount: MountRequest = {};
  for (const [key, value = "true"] of text.split(",").map(splitPair)) {
    if (key === "type") mount.Type = value;
    else if (/^(?:source|src)$/.test(key)) mount.Source = value;
    else if (/^(?:target|destination|dst)$/.test(key)) mount.Target = value;
    else if (/^(?:readonly|ro)$/.test(key)) mount.ReadOnly = !/^(?:false|0)$/.test(value);
    else if (key === "bind-propagation") mount.BindOptions = { Propagation: value };
    else if (key === "tmpfs-size" && parseSize(value)) {
      mount.TmpfsOptions = { SizeBytes: parseSize(value)! };
    } else throw new FlagError(`--mount cannot use "${key}=${value}".`);
  }
  return mount.Type === "bind" && mount.Source
    ? { ...mount, Source: resolve(mount.Source) }
    : mount;
}

function healthOf(flags: Flags): object {
  const duration = (name: string) => nanosecondsOf(flags.text(`health-${name}`) ?? "0"),
    command = flags.text("health-cmd");
  return {
    Test: flags.has("no-healthcheck") ? ["NONE"] : command ? ["CMD-SHELL", command] : [],
    Interval: duration("interval"),
    Timeout: duration("timeout"),
    StartPeriod: duration("start-period"),
    StartInterval: duration("start-interval"),
    Retries: flags.number("health-retries"),
  };
}

export function consoleSize(): [height: number, width: number] | undefined {
  if (!Deno.stdout.isTerminal()) return undefined;
  const { rows, columns } = Deno.consoleSize();
  return [rows, columns];
}

/** With `--rootfs` and `--cmd`, input is attached and a terminal is passed on without being asked for. */
export function requestOf(
  flags: Flags,
): {
  Image: string | undefined;
  Tty: boolean;
  OpenStdin: boolean;
  HostConfig: Record<string, unknown>;
} & Record<string, unknown> {
  if (flags.text("gpus")) throw unsupported("GPUs");
  const rootfs = flags.text("rootfs"), cmd = flags.text("cmd"), isAttached = !flags.has("detach");
  const words = [...flags.expect(rootfs ? 0 : 1, Infinity)],
    Image = rootfs ? undefined : words.shift();
  const orDefault = (name: string, otherwise: boolean): boolean =>
    flags.text(name) === undefined ? !!rootfs && isAttached && otherwise : flags.has(name);
  const OpenStdin = orDefault("interactive", true),
    Tty = orDefault("tty", Deno.stdin.isTerminal() && Deno.stdout.isTerminal());
  const networks = flags.list("network"),
    entrypoint = flags.text("entrypoint"),
    [policy, retries = "0"] = flags.text("restart")?.split(":") ?? [];
  const endpoint = {
    Aliases: flags.list("network-alias"),
    IPAMConfig: { IPv4Address: flags.text("ip"), LinkLocalIPs: flags.list("link-local-ip") },
  };
  const PortBindings = portsOf(flags);
  return {
    Image,
    Cmd: [...cmd === undefined ? [] : [cmd], ...words],
    Entrypoint: entrypoint === undefined ? undefined : [entrypoint],
    Tty,
    OpenStdin,
    StdinOnce: OpenStdin && isAttached,
    Env: envOf(flags),
    User: flags.text("user"),
    WorkingDir: flags.text("workdir"),
    Hostname: flags.text("hostname"),
    Domainname: flags.text("domainname"),
    MacAddress: flags.text("mac-address"),
    Labels: recordOf([...flags.list("label-file").flatMap(linesOf), ...flags.list("label")]),
    Healthcheck: healthOf(flags),
    StopSignal: flags.text("stop-signal"),
    StopTimeout: flags.number("stop-timeout"),
    ExposedPorts: Object.fromEntries(
      [...flags.list("expose").flatMap(portKeys), ...Object.keys(PortBindings)].map((
        key,
      ) => [key, {}]),
    ),
    NetworkingConfig: {
      EndpointsConfig: Object.fromEntries(
        (networks.length > 0 ? networks : ["default"]).map((
          name,
          at,
        ) => [name, at === 0 ? endpoint : {}]),
      ),
    },
    HostConfig: {
      ...plainFieldsOf(flags),
      Annotations: recordOf(flags.list("annotation")),
      Rootfs: rootfs && resolve(rootfs),
      AutoRemove: orDefault("rm", !policy),
      NetworkMode: networks[0],
      PortBindings,
      PublishAllPorts: flags.has("publish-all"),
      Binds: flags.list("volume").map((text) =>
        text.replace(/^\.[^:]*(?=:)/, (path) => resolve(path))
      ),
      Mounts: flags.list("mount").map(mountOf),
      Tmpfs: recordOf(flags.list("tmpfs").map((text) => text.replace(/:|$/, "="))),
      ReadonlyRootfs: flags.has("read-only"),
      Memory: flags.size("memory") ?? (rootfs && ROOTFS_MEMORY_BYTES),
      NanoCpus: Math.round((flags.number("cpus") ?? (rootfs ? ROOTFS_CPUS : 0)) * 1e9),
      Sysctls: recordOf(flags.list("sysctl")),
      Ulimits: flags.list("ulimit").map((text) => {
        const [, Name, soft, hard = soft] = /^(\w+)=(-?\d+)(?::(-?\d+))?$/.exec(text) ?? [];
        if (Name === undefined) {
          throw new FlagError(`--ulimit needs NAME=SOFT[:HARD], not "${text}".`);
        }
        return { Name, Soft: Number(soft), Hard: Number(hard) };
      }),
      Privileged: flags.has("privileged"),
      SecurityOpt: flags.list("security-opt").map((option) =>
        option.replace(
          /^seccomp[=:](?!unconfined$|builtin$)(.*)/,
          (_, path) => `seccomp=${decodeText(Deno.readFileSync(path), path)}`,
        )
      ),
      Devices: flags.list("device").map((text) => text.split(":")).map((
        [PathOnHost, PathInContainer, CgroupPermissions],
      ) => ({ PathOnHost, PathInContainer, CgroupPermissions })),
      UsernsMode: flags.text("userns") ?? (rootfs && "private"),
      Init: flags.has("init"),
      ConsoleSize: consoleSize(),
      RestartPolicy: { Name: policy ?? "no", MaximumRetryCount: Number(retries) },
      LogConfig: { Type: flags.text("log-driver"), Config: recordOf(flags.list("log-opt")) },
    },
  };
}
