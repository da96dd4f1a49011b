/** The interface between a host and its driver. */
import { isLoopback } from "../../../_internal/net/address.ts";
import { isWindows } from "../../../_internal/platform.ts";
import type {
  Assignment,
  ContainerNetwork,
  Driver,
  FoundPorts,
  Listener,
  Target,
} from "../contract.ts";
import { PlatformError } from "../platform_error.ts";
import type { HealthCheck, ReleaseSettings, Secret } from "../spec.ts";
import { checkName, PRIVATE_FOLDER, removeTree } from "./files.ts";

/** How a run ended. The code is missing if nothing has recorded it. */
export interface Exit {
  code?: number | undefined;
  isOutOfMemory?: boolean;
}

/** Output in files that are numbered from 0. Only the last one grows, and the oldest may be gone. */
export interface OutputFiles {
  folder: string;
  prefix: string;
  /** Splits bytes into whole records, and returns how many bytes they take. Without it, the files are plain. */
  decode?: (bytes: Uint8Array) => [{ timeMs: number; bytes: Uint8Array }[], number];
}

/** The use of resources since the start of a run. */
export interface Sample {
  cpuMs: number;
  memoryBytes: number;
}

/** The streams of a command that somebody attends. */
export interface Attendance {
  hasTerminal: boolean;
  /** Bytes for its input, and sizes of the terminal. */
  input: AsyncIterable<Uint8Array | { h: number; w: number }>;
  output(stream: number, bytes: Uint8Array): Promise<void>;
}

/** One run of a replica's program. */
export interface Run {
  /** JSON with which `adopt()` finds it again. */
  readonly handle: object;
  readonly output: OutputFiles;
  readonly warnings: string[];
  /** The check that its image has. */
  readonly health?: HealthCheck | undefined;
  /** Complete after `start()`. */
  readonly listeners: Listener[];
  /** A container's own address, after `start()`. */
  readonly address?: string | undefined;
  /** Returns the ports on which a container listens, other than its listeners'. */
  findPorts?(): Promise<FoundPorts | undefined>;
  /** Whether it was found to have ended when it was started or adopted. */
  readonly hasEnded: boolean;
  /** Lets the program begin. The handle is on disk by then, so nothing runs that a restarted node would not find. */
  start(): Promise<void>;
  /** Resolves when nothing of it runs any more. It rejects only after `detach()`. */
  wait(): Promise<Exit>;
  signal(name: "SIGTERM" | "SIGKILL"): Promise<void>;
  /** Adds to `warnings` what can only be seen once the program listens. */
  review?(): Promise<void>;
  /** Runs a command, such as a health check's, beside the program, and returns its exit code. */
  check(command: string[], signal: AbortSignal, attendance?: Attendance): Promise<number>;
  /** Freezes all its processes, or lets them go on. */
  pause(isPaused: boolean): Promise<void>;
  sample(): Promise<Sample>;
  /** Records a CPU profile. */
  profile(durationMs: number, signal: AbortSignal): Promise<Uint8Array>;
  /** Lets go of it, whether or not it still runs. */
  detach(): Promise<void>;
  /** Deletes what it has left, with its output. */
  remove(): Promise<void>;
}

export interface Runner {
  readonly network: ContainerNetwork | undefined;
  /** Prepares a run in the replica's folder. Its artifact is on this node. */
  create(
    assignment: Assignment,
    folder: string,
    variables: Record<string, string>,
    signal: AbortSignal,
  ): Promise<Run>;
  adopt(handle: object, folder: string): Promise<Run>;
  /** Deletes what it has made of other artifacts than these. */
  prune(digests: ReadonlySet<string>): Promise<void>;
  removeVolume(name: string): Promise<void>;
  close(hasReplicas: boolean): Promise<void>;
}

/** Refuses a driver that this machine or user cannot have. */
export function checkDriver(driver: Driver | undefined): void {
  if (driver !== "container" || Deno.build.os === "linux" && Deno.uid() === 0) return;
  const advice = Deno.build.os === "linux" ? "root. Run it with sudo, or use" : "Linux. Use";
  throw new PlatformError(
    "unsupported",
    `Cannot use the container driver: it needs ${advice} --driver process`,
  );
}

/** Whether a replica must keep off its node's address, which other machines reach. */
export function isShielded({ settings }: Assignment, host: string): boolean {
  return !settings.public && !isLoopback(host) && settings.env.HOST !== host;
}

/** Returns `PORT`, `PORT_<number>` and `VOLUME_<NAME>`. The `.2` of a second replica's volume is not in the name. */
export function placeVariables(
  ports: readonly (readonly [target: number, port: number])[],
  volumes: readonly (readonly [volume: ReleaseSettings["volumes"][number], path: string])[],
): Record<string, string> {
  return Object.fromEntries([
    ...ports.slice(0, 1).map(([, port]) => ["PORT", `${port}`]),
    ...ports.map(([target, port]) => [`PORT_${target}`, `${port}`]),
    ...volumes.map(([{ name, alias = name }, path]) => [
      `VOLUME_${alias.replace(/\.\d+$/, "").replace(/\W/g, "_").toUpperCase()}`,
      path,
    ]),
  ]);
}

/** Any user of a container may read them; on the machine, the replica's private folder is around them. */
export async function writeSecrets(folder: string, secrets: readonly Secret[]): Promise<void> {
  await removeTree(folder);
  Deno.mkdirSync(folder, PRIVATE_FOLDER);
  if (!isWindows()) Deno.chmodSync(folder, 0o755);
  for (const { name, value } of secrets) {
    Deno.writeFileSync(`${folder}/${checkName(name)}`, value);
    if (!isWindows()) Deno.chmodSync(`${folder}/${name}`, 0o444);
  }
}

/** Above it are the ports that Linux gives to clients, which a UDP socket does not tell from a server's. */
const FIRST_EPHEMERAL_PORT = 32_768;
/** An address, a port and a state. 0A is LISTEN, and 07 a UDP socket without a peer. */
const SOCKET_ROW = /^ *\d+: ([\dA-F]+):([\dA-F]{4}) 0+:0000 (0A|07) /gm;
const LOOPBACK_ROW = /^(?:0{16}FFFF0000)?[\dA-F]{6}7F$|^0{24}01000000$/;

/** Returns the ports that others can reach in a table such as `/proc/net/tcp6`, of a little-endian machine. */
export function listeningPorts(table: string, protocol: "tcp" | "udp"): Target[] {
  return [...table.matchAll(SOCKET_ROW)].flatMap(([, address, hex, state]): Target[] => {
    const port = Number.parseInt(hex!, 16);
    if (LOOPBACK_ROW.test(address!)) return [];
    if (protocol === "tcp") return state === "0A" ? [port] : [];
    return port < FIRST_EPHEMERAL_PORT ? [`${port}/udp`] : [];
  });
}
