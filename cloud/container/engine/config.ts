/** A container's settings in the Engine API's words, and the checks of a request to create one. */
import { posix } from "node:path";
import { parseIp } from "../../../_internal/net/parse_ip.ts";
import { type Owner, screenFields } from "../_fields.ts";
import { signalNumber } from "../_signals.ts";
import { ContainerError, unsupported } from "../container_error.ts";
import { mergeEnv, portKeys } from "../images/dockerfile.ts";
import type { RunConfig } from "../images/formats.ts";

export interface Config extends RunConfig {
  Image: string;
  Hostname?: string;
  Domainname?: string;
  Tty?: boolean;
  OpenStdin?: boolean;
  StdinOnce?: boolean;
  NetworkDisabled?: boolean;
  MacAddress?: string;
  StopTimeout?: number;
}

export interface PortBinding {
  HostIp?: string;
  HostPort?: string;
}

export interface MountRequest {
  Type?: string;
  Source?: string;
  Target?: string;
  ReadOnly?: boolean;
  BindOptions?: { Propagation?: string; CreateMountpoint?: boolean };
  VolumeOptions?: {
    NoCopy?: boolean;
    Labels?: Record<string, string>;
    DriverConfig?: { Name?: string; Options?: Record<string, string> };
  };
  TmpfsOptions?: { SizeBytes?: number; Mode?: number };
}

/** The type of each field of `HostConfig` that has an effect. `Rootfs` and `TimeoutMs` are our own. */
const HOST_FIELDS = {
  string: `NetworkMode PidMode IpcMode UTSMode UsernsMode CgroupnsMode CpusetCpus CpusetMems \
ContainerIDFile VolumeDriver Runtime Isolation Rootfs`,
  number:
    `Memory MemorySwap MemoryReservation MemorySwappiness NanoCpus CpuShares CpuPeriod CpuQuota \
PidsLimit ShmSize OomScoreAdj TimeoutMs`,
  boolean: "AutoRemove Privileged ReadonlyRootfs PublishAllPorts Init",
  strings: `Binds VolumesFrom CapAdd CapDrop Dns DnsOptions DnsSearch ExtraHosts GroupAdd Links \
SecurityOpt DeviceCgroupRules MaskedPaths ReadonlyPaths`,
  object: `LogConfig PortBindings RestartPolicy ConsoleSize Tmpfs Sysctls Devices Ulimits Mounts \
Annotations`,
} as const;

const CONFIG_FIELDS = {
  string: "Image Runtime Hostname Domainname User WorkingDir MacAddress StopSignal",
  number: "StopTimeout",
  boolean:
    `Tty OpenStdin StdinOnce AttachStdin AttachStdout AttachStderr NetworkDisabled ArgsEscaped`,
  strings: "Env Cmd Entrypoint Shell OnBuild",
  object: "Labels ExposedPorts Volumes Healthcheck HostConfig NetworkingConfig",
};

type Words<Text> = Text extends `${infer First} ${infer Rest}` ? First | Words<Rest> : Text;
type Fields<Kind extends keyof typeof HOST_FIELDS, Value> = {
  [Name in Words<typeof HOST_FIELDS[Kind]>]?: Value;
};

export interface HostConfig
  extends
    Fields<"string", string>,
    Fields<"number", number>,
    Fields<"boolean", boolean>,
    Fields<"strings", string[]> {
  LogConfig?: { Type?: string; Config?: Record<string, string> };
  PortBindings?: Record<string, PortBinding[] | undefined>;
  RestartPolicy?: { Name?: string; MaximumRetryCount?: number };
  ConsoleSize?: [height: number, width: number];
  Tmpfs?: Record<string, string>;
  Sysctls?: Record<string, string>;
  Devices?: { PathOnHost: string; PathInContainer?: string; CgroupPermissions?: string }[];
  Ulimits?: { Name: string; Soft: number; Hard: number }[];
  Mounts?: MountRequest[];
}

export function invalid(message: string): ContainerError {
  return new ContainerError("invalid", message);
}

/** Screens the fields, and refuses those of the wrong type. */
export function checkFields(
  owner: Owner,
  given: object,
  kinds: Readonly<Record<string, string>>,
): void {
  screenFields(owner, given, Object.values(kinds).join(" "));
  for (const [kind, names] of Object.entries(kinds)) {
    for (const name of names.split(" ")) {
      const value: unknown = given[name as keyof object];
      const isList = Array.isArray(value) && value.every((item) => typeof item === "string");
      const actual: string = typeof value;
      if (value !== undefined && !(kind === "strings" ? isList : actual === kind)) {
        throw invalid(
          `${owner}${name} must be ${
            kind === "strings" ? "a list of strings" : `of the type ${kind}`
          }`,
        );
      }
    }
  }
}

const MODES: Readonly<Partial<Record<keyof HostConfig, RegExp>>> = {
  PidMode: /^(?:host|container:.+)$/,
  IpcMode: /^(?:host|private|shareable|container:.+)$/,
  UTSMode: /^host$/,
  UsernsMode: /^(?:host|private)$/,
  CgroupnsMode: /^(?:host|private)$/,
  VolumeDriver: /^local$/,
  Runtime: /^(?:runc|groundwork)$/,
  Isolation: /^default$/,
};

/** Reads `NAME:ADDRESS` or `NAME=ADDRESS`. An IPv6 address may be in brackets. */
export function parseExtraHost(entry: string): { name: string; address: string } {
  const { name, address } = /^(?<name>[^\s:=]+)[:=](?<address>\S+)$/.exec(entry)?.groups ?? {};
  if (name === undefined || address === undefined) throw invalidExtraHost(entry);
  return { name, address: address.replace(/^\[(.*)\]$/, "$1") };
}

function invalidExtraHost(entry: string): ContainerError {
  return invalid(`Invalid extra host "${entry}": write it as NAME:ADDRESS`);
}

export function checkHostConfig(host: HostConfig): void {
  if ("DeviceRequests" in host && (host.DeviceRequests as unknown[] | undefined)?.length) {
    throw unsupported("GPUs");
  }
  checkFields("HostConfig.", host, HOST_FIELDS);
  for (const [name, pattern] of Object.entries(MODES)) {
    const value = host[name as keyof HostConfig];
    if (value && !pattern.test(String(value))) throw unsupported(`HostConfig.${name} "${value}"`);
  }
  const { LogConfig: { Type, Config = {} } = {}, RestartPolicy: { Name } = {} } = host;
  if (Type && !/^(?:json-file|local|none)$/.test(Type)) {
    throw unsupported(`log drivers ("${Type}")`);
  }
  screenFields("the log option ", Config, "max-size max-file");
  host.LogConfig = { Type: Type || "json-file", Config };
  if (Name && !/^(?:no|always|unless-stopped|on-failure|on-unhealthy)$/.test(Name)) {
    throw invalid(`Unknown restart policy "${Name}"`);
  }
  if (Name && Name !== "no" && host.AutoRemove) {
    throw invalid("A container cannot both restart and be removed when it exits");
  }
  if (host.NanoCpus && (host.CpuQuota || host.CpuPeriod)) {
    throw invalid("--cpus cannot be combined with a CPU quota or period");
  }
  if (host.NanoCpus && host.NanoCpus < 1e7) throw invalid("A CPU limit must be at least 0.01");
  if (host.Memory && host.Memory < 6 << 20) throw invalid("A memory limit must be at least 6 MB");
  const { Memory = 0, MemorySwap = 0, MemoryReservation = 0 } = host;
  if (MemorySwap > 0 && !(Memory > 0 && Memory <= MemorySwap)) {
    throw invalid("The limit of memory and swap needs a memory limit that is not larger");
  }
  if (Memory > 0 && Memory < MemoryReservation) {
    throw invalid("A memory reservation cannot be larger than the limit");
  }
  if (host.RestartPolicy?.MaximumRetryCount! < 0) throw invalid("A retry count cannot be negative");
  for (const [key, bindings = []] of Object.entries(host.PortBindings ?? {})) {
    if (portKeys(key)[0]!.endsWith("/sctp")) throw unsupported(`SCTP ports (${key})`);
    for (const { HostIp, HostPort } of bindings) {
      if (HostIp?.includes(":")) throw unsupported("IPv6");
      if (HostPort) portKeys(HostPort);
    }
  }
  for (const entry of host.ExtraHosts ?? []) {
    const { address } = parseExtraHost(entry);
    if (address !== "host-gateway" && parseIp(address) === undefined) throw invalidExtraHost(entry);
  }
}

/** Checks the top level of a request to create a container. */
export function checkRequest(request: Config): void {
  for (const [name, value] of Object.entries(request)) {
    const isCommand = /^(?:cmd|entrypoint)$/i.test(name);
    if (isCommand && typeof value === "string") Object.assign(request, { [name]: [value] });
  }
  checkFields("", request, CONFIG_FIELDS);
}

/** Fills in the image's settings, and checks the result. */
export function mergeConfig(given: Config, image: RunConfig): Config {
  const hasEntrypoint = !!given.Entrypoint?.length;
  const Entrypoint = given.Entrypoint
    ? given.Entrypoint.filter((word, at) => at > 0 || word !== "")
    : image.Entrypoint;
  const health = Object.entries(given.Healthcheck ?? {}).filter(([, value]) =>
    Array.isArray(value) ? value.length > 0 : value
  );
  const config: Config = {
    ...given,
    User: given.User || image.User || "",
    WorkingDir: given.WorkingDir || image.WorkingDir || "",
    Env: mergeEnv(image.Env, given.Env),
    Entrypoint: Entrypoint?.length ? Entrypoint : null,
    Cmd: given.Cmd?.length ? given.Cmd : !hasEntrypoint && image.Cmd || null,
    Labels: { ...image.Labels, ...given.Labels },
    ExposedPorts: { ...image.ExposedPorts, ...given.ExposedPorts },
    Volumes: { ...image.Volumes, ...given.Volumes },
    StopSignal: given.StopSignal || image.StopSignal || "",
    ...(image.Healthcheck || health.length > 0) &&
      { Healthcheck: { ...image.Healthcheck, ...Object.fromEntries(health) } },
  };
  if (commandOf(config).length === 0) throw invalid("No command specified");
  if (config.WorkingDir && !posix.isAbsolute(config.WorkingDir)) {
    throw invalid(`The working directory "${config.WorkingDir}" must be an absolute path`);
  }
  if (config.StopSignal) signalNumber(config.StopSignal);
  checkMac(config.MacAddress);
  checkLabels(given.Labels);
  return config;
}

/** As in Docker, a label is a string: a number would come back with other digits. */
export function checkLabels(labels: Record<string, string> = {}): void {
  const wrong = Object.keys(labels).find((name) => typeof (labels[name] ?? "") !== "string");
  if (wrong !== undefined) throw invalid(`The label "${wrong}" must be a string`);
}

/** Returns a container's name without its slash, if it is valid and none of the others has it. */
export function checkName(text: string, others: readonly { Id: string; Name: string }[]): string {
  const name = text.replace(/^\//, "");
  if (!/^[a-zA-Z0-9][\w.-]{0,254}$/.test(name)) throw invalid(`Invalid container name "${text}"`);
  const other = others.find(({ Name }) => Name === name);
  if (other) {
    throw new ContainerError(
      "conflict",
      `Conflict. The container name "/${name}" is already in use by container "${other.Id}"`,
    );
  }
  return name;
}

export function checkMac(mac: string | undefined): void {
  if (mac && !/^[0-9a-f]{2}(?::[0-9a-f]{2}){5}$/i.test(mac)) {
    throw invalid(`Invalid MAC address "${mac}"`);
  }
}

export function commandOf({ Entrypoint, Cmd }: RunConfig): string[] {
  return [...Entrypoint ?? [], ...Cmd ?? []];
}
