/**
 * `git gc`: packs objects and refs, and removes what has expired.
 *
 * @module
 */
import { systemClock } from "../../_internal/time.ts";
import { type ByteString, encodeText, fromByteString } from "../_bytes.ts";
import { listDirectory, nativePath, readTextIfAny, removeFile, stat, writeAll } from "../_files.ts";
import { Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "./_options.ts";
import { run as packRefs } from "./pack_refs.ts";
import { run as prune } from "./prune.ts";
import { run as reflog } from "./reflog.ts";
import { run as repack } from "./repack.ts";
import { run as rerereCommand } from "./rerere.ts";
import { run as worktreeCommand } from "./worktree.ts";

/** Whether there is so much loose that `gc --auto` has work. */
function needsWork(cli: Cli): boolean {
  const { repo } = cli;
  const most = repo.config.int("gc.auto") ?? 6700;
  if (most <= 0) return false;
  const sample = listDirectory(`${repo.objects.directory}/17`).length;
  if (sample > Math.ceil(most / 256)) return true;
  const packs = repo.config.int("gc.autopacklimit") ?? 50;
  return packs > 0 && repo.objects.packs().length > packs;
}

/** How long another run is believed to go on (milliseconds). */
const LONGEST_RUN_MS = 12 * 3600 * 1000;

/**
 * Notes in `gc.pid` which process of which host collects garbage. A note whose process is gone, on this host, or that
 * is twelve hours old, is left from a run that was killed.
 */
function takeTurn(path: ByteString, isForced: boolean): void {
  const host = encodeText(Deno.hostname());
  const lock = `${path}.lock`;
  if (systemClock.now() - (stat(lock)?.mtime?.getTime() ?? Infinity) > LONGEST_RUN_MS) {
    removeFile(lock);
  }
  let file: Deno.FsFile;
  try {
    file = Deno.openSync(nativePath(lock), { write: true, createNew: true });
  } catch (error) {
    if (!(error instanceof Deno.errors.AlreadyExists)) throw error;
    throw new Exit(128, `fatal: Another gc holds ${lock}; remove that file if none is running\n`);
  }
  try {
    const match = /^(\d+) (\S+)$/.exec((readTextIfAny(path) ?? "").replace(/\0?\n?$/, ""));
    const age = systemClock.now() - (stat(path)?.mtime?.getTime() ?? 0);
    if (!isForced && match !== null && age < LONGEST_RUN_MS) {
      const [, pid, where] = match;
      if (where !== host || isAlive(Number(pid))) {
        throw new Exit(
          128,
          `fatal: Process ${pid} on '${where}' is running a gc; pass --force if it has ` +
            "ended\n",
        );
      }
    }
    writeAll(file, fromByteString(`${Deno.pid} ${host}`));
  } catch (error) {
    file.close();
    removeFile(lock);
    throw error;
  }
  file.close();
  Deno.renameSync(nativePath(lock), nativePath(path));
}

function isAlive(pid: number): boolean {
  if (pid === Deno.pid) return false;
  try {
    globalThis.process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as { code?: string }).code === "EPERM";
  }
}

const OPTIONS: OptionSpecs = [
  { names: ["q", "quiet"] },
  { names: ["prune"], kind: "optional" },
  { names: ["cruft"], unread: "harmless" },
  { names: ["aggressive"] },
  { names: ["auto"] },
  { names: ["force"] },
  { names: ["keep-largest-pack"], unread: "harmless" },
];

/** `git gc` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git gc [options]";
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    usage,
  );
  const { repo } = cli;
  const quiet = o.flag("quiet");
  if (o.rest.length > 0) throw usageError("", usage);
  if (o.flag("auto")) {
    if (!needsWork(cli)) return 0;
    if (!quiet) {
      cli.err(
        "Packing the repository's objects. Set gc.auto to 0 to turn this off.\n",
      );
    }
    if (cli.runHook("pre-auto-gc") !== 0) return 0;
  }
  const running = `${repo.paths.commonDir}/gc.pid`;
  takeTurn(running, o.flag("force"));
  try {
    if (repo.config.bool("gc.packrefs", true)) packRefs(cli, ["--all", "--prune"]);
    await reflog(cli, ["expire", "--all"]);
    let expire = repo.config.get("gc.pruneexpire") ?? "2.weeks.ago";
    if (o.negated("prune")) expire = "never";
    else if (typeof o.values.get("prune") === "string") expire = o.text("prune")!;
    const options = expire === "now"
      ? ["-a"]
      : ["-A", ...(expire === "never" ? [] : [`--unpack-unreachable=${expire}`])];
    const deep = o.flag("aggressive")
      ? [
        `--window=${repo.config.int("gc.aggressivewindow") ?? 250}`,
        `--depth=${repo.config.int("gc.aggressivedepth") ?? 50}`,
      ]
      : [];
    if (!repo.config.bool("extensions.preciousobjects", false)) {
      repack(cli, ["-d", "-l", "-q", ...options, ...deep]);
      cli.reopen();
      if (expire !== "never") prune(cli, ["--expire", expire]);
    }
    await worktreeCommand(cli, [
      "prune",
      `--expire=${repo.config.get("gc.worktreepruneexpire") ?? "3.months.ago"}`,
    ]);
    rerereCommand(cli, ["gc"]);
    return 0;
  } finally {
    removeFile(running);
  }
}
