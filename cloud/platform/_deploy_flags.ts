/** Reads the options of `deploy`. */
import { readFileSync, statSync } from "node:fs";
import process from "node:process";
import {
  readDuration,
  readNumber,
  readSize,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import type { Given, Options } from "../../_internal/cli/commands.ts";
import { PLATFORM_LIMITS } from "./limits.ts";
import type { Autoscaling, HealthCheck, Secret, Source, SourcedDeployment } from "./spec.ts";

const OPTIONS: Options = {
  "--image <ref|./rootfs>": "An image, or the path of a root file system, which runs /start.",
  "--dir <folder>": "A folder in which COMMAND runs.",
  "--build <folder>": "A folder with a Dockerfile.",
  "--replicas <number>": "The number of replicas. [default: 1]",
  "--health <path>":
    `A replica is ready when this path responds; "none" leaves out the image's check. ` +
    "[default: the image's check, or its port]",
  "--health-host <name>": "The Host of that request. [default: the first domain]",
  "-e, --env <name[=value]>...": "Set an environment variable.",
  "--unset-env <name>...": "Remove one.",
  "--secret <name[=@file]>...": "Set a secret from a file, or from the variable of that name.",
  "--unset-secret <name>...": "Remove one.",
  "--memory <size>": "The memory that is reserved for each replica, and its limit.",
  "--cpus <number>": "The same for processors.",
  "--domain <name>...": "A domain that is served beside NAME.local and NAME.localhost.",
  "--port <number>": "The port that a container serves on. [default: 8080]",
  "--publish <port:target>...": "A TCP port on every node.",
  "--expose <port>...": "A TCP port for other applications.",
  "--public": "Let other machines reach NAME.local and the replicas' own ports.",
  "--no-public": "Undo --public.",
  "--worker": "The application has no port.",
  "--no-worker": "Undo --worker.",
  "--volume <name:path>...": "A folder that outlives releases.",
  "--constraint <label=value>...": "Use only nodes with this label; or label!=value.",
  "--min <number>": "Autoscale, from this many replicas.",
  "--max <number>": "Autoscale, up to this many replicas.",
  "--requests <number>":
    "Autoscale to this many requests in flight for each replica. [default: 10]",
  "--cpu-percent <number>": "Autoscale to this CPU usage for each replica.",
  "--before <command>": "Must succeed, with the new release, before any replica is replaced.",
  "--timeout <duration>":
    "For each new replica to be ready, or the release is rolled back. [default: 60s]",
  "--settle <duration>":
    "How long the first new replica must stay ready before it gets requests. [default: 1s]",
  "--monitor <duration>":
    "How long after the update a crash still rolls the release back. [default: 5s]",
  "--stop-timeout <duration>": "From SIGTERM to SIGKILL. [default: 10s]",
  "--project <name>": "The owner of the application and its volumes. [default: its present one]",
  "--take-over": "Take them even if they belong to another project.",
  "--note <text>": "A note that releases shows.",
  "--dry-run": "Show the difference, and change nothing.",
};

export const DEPLOY_ARGUMENTS = {
  options: OPTIONS,
  mayBeEmpty: "health requests cpu-percent domain publish expose volume constraint".split(" "),
  words: [1, Infinity],
} as const;

/** Reads a duration as whole milliseconds. A number without a unit is seconds. */
export function readTime(option: string, value: string | undefined): number | undefined {
  const durationMs = readDuration(option, value, "s");
  return durationMs && Math.round(durationMs);
}

/** Reads a time before `nowMs`, or a date and time of ISO 8601, as epoch milliseconds. */
export function readSince(value: string | undefined, nowMs: number): number | undefined {
  if (value === undefined) return undefined;
  const timeMs = /^\d{4}-\d\d-\d\dT/.test(value) ? Date.parse(value) : NaN;
  return Math.max(0, Number.isNaN(timeMs) ? nowMs - readTime("since", value)! : timeMs);
}

function readFraction(option: string, value: string | undefined): number | undefined {
  if (value === undefined || /^\d*\.?\d+$/.test(value)) {
    return value === undefined ? value : Number(value);
  }
  throw new UsageError(`--${option} needs a number, not "${value}"`);
}

function readSource({ image, dir, build }: Given["text"]): Source | undefined {
  if ([image, dir, build].filter(Boolean).length > 1) {
    throw new UsageError("Give one of --image, --dir and --build");
  }
  if (dir) return { kind: "folder", path: dir };
  if (build) return { kind: "build", path: build };
  if (!image) return undefined;
  // An image's name never looks like a path, and a folder in the current one does not hide the image of its name.
  return /^(?:[.\\/]|[a-z]:[\\/])/i.test(image)
    ? { kind: "rootfs", path: image }
    : { kind: "image", reference: image };
}

function split(text: string): [string, string | undefined] {
  const at = text.indexOf("=");
  return at < 0 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)];
}

function inherited(option: string, name: string): string {
  const value = process.env[name];
  if (value === undefined) {
    throw new UsageError(`--${option} ${name} needs that variable, which is not set`);
  }
  return value;
}

function readSecret(text: string): Secret {
  const [name, source] = split(text);
  if (source === undefined) {
    return { name, value: new TextEncoder().encode(inherited("secret", name)) };
  }
  // A value on the command line would be in the shell's history and the list of processes.
  if (!source.startsWith("@")) {
    throw new UsageError(`--secret needs ${name}=@FILE, or ${name} for that variable's value`);
  }
  const path = source.slice(1), info = statSync(path, { throwIfNoEntry: false });
  if (!info || info.isDirectory()) {
    throw new UsageError(`--secret ${name} needs a file, and "${path}" is not one`);
  }
  if (info.size > PLATFORM_LIMITS.settingsBytes) {
    throw new UsageError(`--secret ${name} has more than ${PLATFORM_LIMITS.settingsBytes} bytes`);
  }
  return { name, value: readFileSync(path) };
}

/** Returns a function that applies the options of autoscaling to what an application has, if any is given. */
export function readAutoscaling(
  text: Given["text"],
): ((current: Autoscaling | undefined) => Autoscaling) | undefined {
  const goal = (option: string) => text[option] === "" ? null : readFraction(option, text[option]);
  const given = Object.entries({
    min: readNumber("min", text.min, 1),
    max: readNumber("max", text.max, 1),
    requests: goal("requests"),
    cpuPercent: goal("cpu-percent"),
  }).filter(([, value]) => value !== undefined);
  if (given.length === 0) return undefined;
  if (text.replicas !== undefined) {
    throw new UsageError("--replicas ends autoscaling: give --min instead");
  }
  return (current) => {
    const all = Object.entries({ min: 1, ...current, ...Object.fromEntries(given) });
    const next: Partial<Autoscaling> = Object.fromEntries(
      all.filter(([, value]) => value !== null),
    );
    if (next.max === undefined) throw new UsageError("Autoscaling needs --max");
    return next as Autoscaling;
  };
}

function readMemory(value: string | undefined): number | undefined {
  if (/^[1-9]\d{0,5}$/.test(value ?? "")) {
    throw new UsageError(`--memory needs a unit, such as ${value}mb`);
  }
  return readSize("memory", value);
}

function readHealth(
  { health: path, "health-host": host }: Given["text"],
): HealthCheck | undefined {
  if (path && path !== "none") return { path, ...host && { host } };
  if (host !== undefined) throw new UsageError("--health-host needs --health with a path");
  if (path === undefined) return undefined;
  return path === "none" ? { ignoresImage: true } : {};
}

function fields(
  option: string,
  form: string,
  pattern: RegExp,
  text: string,
): (string | undefined)[] {
  const match = pattern.exec(text);
  if (match) return match.slice(1);
  throw new UsageError(`--${option} needs ${form}, not "${text}"`);
}

/** Splits a command at blanks. Quotes group words, and nothing else of a shell applies. */
function wordsOf(text: string): string[] {
  const words = text.match(/(?:[^\s"']+|"[^"]*"|'[^']*'|["'])+/g) ?? [];
  if (/["'|&;<>$`]/.test(text.replace(/"[^"]*"|'[^']*'/g, ""))) {
    throw new UsageError(`--before is not run by a shell: write --before "sh -c '…'"`);
  }
  return words.map((word) => word.replace(/"([^"]*)"|'([^']*)'/g, "$1$2"));
}

/** Reads all options but those of {@linkcode readAutoscaling}. */
export function readDeployment(
  { words: [name, ...command], text, flags, lists }: Given,
): SourcedDeployment {
  /** A list that is given replaces the old one, and an empty value empties it. */
  const list = <Item>(option: string, read: (text: string) => Item) =>
    lists[option]!.length > 0 ? lists[option]!.filter(Boolean).map(read) : undefined;
  const toggle = (flag: string): boolean | undefined => {
    if (flags[flag] && flags[`no-${flag}`]) {
      throw new UsageError(`Give one of --${flag} and --no-${flag}`);
    }
    return flags[flag] || (flags[`no-${flag}`] ? false : undefined);
  };
  const secretFiles = lists.secret!.map((secret) => split(secret)[1] ?? "")
    .filter((source) => source.startsWith("@")).map((source) => source.slice(1));
  const deployment = {
    name,
    source: readSource(text),
    command: command.length > 0 ? command : undefined,
    replicas: readNumber("replicas", text.replicas),
    env: Object.fromEntries([
      ...lists["unset-env"]!.map((name) => [name, null]),
      ...lists.env!.map(split).map(([name, value]) => [name, value ?? inherited("env", name)]),
    ]),
    secrets: list("secret", readSecret),
    ...secretFiles.length > 0 && { secretFiles },
    removeSecrets: list("unset-secret", String),
    health: readHealth(text),
    memoryBytes: readMemory(text.memory),
    cpus: readFraction("cpus", text.cpus),
    port: readNumber("port", text.port, 1, 65_535),
    worker: toggle("worker"),
    public: toggle("public"),
    domains: list("domain", (domain) => domain.toLowerCase()),
    expose: list("expose", (port) => readNumber("expose", port, 1, 65_535)),
    ports: list("publish", (port) => {
      const [hostname, published, target] = fields(
        "publish",
        "[ADDRESS:]PORT:TARGET",
        /^(?:\[?(.+?)\]?:)?(\d+):(\d+)$/,
        port,
      );
      return { published: Number(published), target: Number(target), hostname };
    }),
    volumes: list("volume", (volume) => {
      const [name, target, readOnly] = fields(
        "volume",
        "NAME:PATH[:ro]",
        /^([^:]+):([^:]+)(:ro)?$/,
        volume,
      );
      return { name, target, readOnly: readOnly ? true : undefined };
    }),
    constraints: list("constraint", (constraint) => constraint.replace("==", "=")),
    before: text.before && wordsOf(text.before),
    timeoutMs: readTime("timeout", text.timeout),
    settleMs: readTime("settle", text.settle),
    monitorMs: readTime("monitor", text.monitor),
    stopTimeoutMs: readTime("stop-timeout", text["stop-timeout"]),
    note: text.note,
    project: text.project,
    takeOver: flags["take-over"] || undefined,
  };
  return deployment as SourcedDeployment;
}
