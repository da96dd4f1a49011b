/**
 * `git gc`: packs objects and refs, and removes what has expired.
 *
 * @module
 */
import { isPermitted } from "../../_internal/permissions.ts";
import { systemClock } from "../../_internal/time.ts";
import { type ByteString, encodeText } from "../_bytes.ts";
import { listDirectory, readTextIfAny, removeFile, stat } from "../_files.ts";
import { die } from "../verbs/context.ts";
import { LockFile } from "../lock_file.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";
import { requireSoundRefs } from "../verbs/packing/reachable.ts";
import { run as packRefs } from "./pack_refs.ts";
import { run as prune } from "./prune.ts";
import { run as reflog } from "./reflog.ts";
import { run as repack } from "./repack.ts";
import { run as rerereCommand } from "./rerere.ts";
import { run as worktreeCommand } from "./worktree.ts";
import { expiryTime } from "../verbs/time_arguments.ts";

/** The load of the fuller of the limits `gc.auto` and `gc.autoPackLimit`; above 1, it is exceeded. */
function clutter({ repo: { config, objects } }: Cli): number {
  const looseLimit = config.int("gc.auto", 6700);
  const gauges = [
    { limit: config.int("gc.autopacklimit", 50), count: objects.packs().length },
    // Ids are spread evenly, so one folder stands for all 256.
    { limit: Math.ceil(looseLimit / 256), count: listDirectory(`${objects.directory}/17`).length },
  ].filter(({ limit }) => Math.min(limit, looseLimit) > 0);

  return Math.max(0, ...gauges.map(({ count, limit }) => count / limit));
}

/** How long another run is believed to go on (milliseconds). */
const LONGEST_RUN_MS = 12 * 3600 * 1000;

/** Stands for the name of a machine that may not be asked. Its claims end only with time. */
const UNKNOWN_HOST = "unknown";

/** The content of `gc.pid`. */
const CLAIM = /^(?<pid>\d+) (?<host>[^\s\0]+)/;

function isOutdated(path: ByteString): boolean {
  return systemClock.now() - (stat(path)?.mtime?.getTime() ?? Infinity) > LONGEST_RUN_MS;
}

/** Replaces the content of a file, unless another process has changed it since it was read. */
function compareAndSwap(
  path: ByteString,
  expected: ByteString | undefined,
  text: ByteString,
): boolean {
  using lock = LockFile.take(path);
  if (readTextIfAny(path) !== expected) return false;

  lock.write(text);
  lock.commit(false);
  return true;
}

/** Claims the repository for this process, until the result is disposed of. */
function claim(path: ByteString, isForced: boolean): Disposable {
  const knowsHost = isPermitted({ name: "sys", kind: "hostname" });
  const here = knowsHost ? encodeText(Deno.hostname()) : UNKNOWN_HOST;
  const seen = readTextIfAny(path);
  const { pid, host } = CLAIM.exec(seen ?? "")?.groups ?? {};
  const hasEnded = pid === undefined || (knowsHost && host === here && !isAlive(Number(pid))) ||
    isOutdated(path);

  if ((hasEnded || isForced) && compareAndSwap(path, seen, `${Deno.pid} ${here}`)) {
    return { [Symbol.dispose]: () => void removeFile(path) };
  }
  const rival = hasEnded ? "Another process" : `Process ${pid} on '${host}'`;
  return die(`${rival} is running a gc; pass --force if it has ended`);
}

/** The ends of the runs in this process, by repository. A claim cannot tell them apart. */
const running = new Map<ByteString, Promise<void>>();

/** Waits for this process's other runs in a repository. The next starts when the result is disposed of. */
async function takeTurn(commonDir: ByteString): Promise<Disposable> {
  while (running.has(commonDir)) await running.get(commonDir);

  const { promise, resolve } = Promise.withResolvers<void>();
  running.set(commonDir, promise);
  return {
    [Symbol.dispose]() {
      running.delete(commonDir);
      resolve();
    },
  };
}

function isAlive(pid: number): boolean {
  if (pid === Deno.pid) return false;
  try {
    globalThis.process.kill(pid, 0);
    return true;
  } catch (error) {
    // Without the permission to ask, the process counts as running.
    return (error as { code?: string }).code !== "ESRCH";
  }
}

const OPTIONS: OptionSpecs = [
  { names: ["aggressive"] },
  { names: ["auto"] },
  { names: ["cruft"], unread: "harmless" },
  { names: ["force"] },
  { names: ["keep-largest-pack"] },
  { names: ["prune"], kind: "optional" },
  { names: ["q", "quiet"] },
];

/** A command with its arguments. */
type Chore = readonly [run: (cli: Cli, args: ByteString[]) => unknown, ...args: ByteString[]];

/** The chores that tidy the records which name objects. */
function recordChores({ config }: Cli): Chore[] {
  const chores: Chore[] = [[rerereCommand, "gc"], [reflog, "expire", "--all"]];
  return config.bool("gc.packrefs", true) ? [...chores, [packRefs, "--all", "--prune"]] : chores;
}

/** The names of the packs that stay as they are, with any unreachable objects in them. */
function keptPacks({ config, repo: { objects } }: Cli, o: Options): ByteString[] {
  const packs = objects.packs().filter(({ path }) => path.startsWith(`${objects.directory}/`))
    .map(({ name, path }) => ({ name, size: stat(`${path}.pack`)?.size ?? 0 }))
    .sort((a, b) => b.size - a.size);
  const threshold = config.int("gc.bigpackthreshold") || Infinity;
  const big = packs.filter(({ size }) => size >= threshold);

  // Too many kept packs would make every later `--auto` due.
  const areTooMany = o.flag("auto") &&
    big.length >= (config.int("gc.autopacklimit", 50) || Infinity);
  const kept = o.flag("keep-largest-pack") || areTooMany ? packs.slice(0, 1) : big;
  return kept.map(({ name }) => name);
}

/** The chores that pack objects, by how long unreachable ones are spared. */
function objectChores(cli: Cli, o: Options): Chore[] {
  const { config } = cli;
  if (config.bool("extensions.preciousobjects", false)) return [];

  const given = o.values.get("prune");
  const stated = typeof given === "string" ? given : config.get("gc.pruneexpire") ?? "2.weeks.ago";
  const grace = o.negated("prune") ? "never" : stated;

  // A mistake must stop the run before its first chore. As in Git, only the flag takes "false".
  expiryTime(cli, grace);
  if (grace === "false" && given !== grace) die("gc.pruneExpire must be a time, 'now' or 'never'");

  const effort = Object.entries(o.flag("aggressive") ? { depth: 50, window: 250 } : {})
    .map(([name, usual]) => `--${name}=${config.int(`gc.aggressive${name}`) ?? usual}`);
  const kept = keptPacks(cli, o).map((name) => `--keep-pack=${name}`);

  // One date serves both commands, with "now" and "never" as the ends of the scale.
  return [[repack, "-Adlq", `--unpack-unreachable=${grace}`, ...effort, ...kept], [
    prune,
    `--expire=${grace}`,
  ]];
}

/** `git gc` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git gc [options]";
  const o = parseOptions(cli, args, OPTIONS, usage);
  if (o.rest.length > 0) throw usageError("", usage);

  const { config, paths } = cli.repo;
  using _turn = await takeTurn(paths.commonDir);
  const chores: Chore[] = [
    ...recordChores(cli),
    ...objectChores(cli, o),
    // Last, so that the commits of a lost worktree outlive it until the next run.
    [
      worktreeCommand,
      "prune",
      `--expire=${config.get("gc.worktreepruneexpire") ?? "3.months.ago"}`,
    ],
  ];
  const isDue = !o.flag("auto") || (clutter(cli) > 1 && cli.runHook("pre-auto-gc") === 0);
  if (!isDue) return 0;

  // Before reflogs expire: they are the means to repair a ref.
  requireSoundRefs(cli.repo);
  using _claim = claim(`${paths.commonDir}/gc.pid`, o.flag("force"));
  if (o.flag("auto") && !o.flag("quiet")) {
    cli.err("Packing the repository's objects. Set gc.auto to 0 to turn this off.\n");
  }
  for (const [command, ...words] of chores) {
    await command(cli, words);
    if (command === repack) cli.reopen();
  }
  return 0;
}
