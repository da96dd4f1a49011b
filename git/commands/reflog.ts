/**
 * `git reflog`: shows and prunes the logs of refs.
 *
 * @module
 */
import { systemClock } from "../../_internal/time.ts";
import type { ByteString } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";
import { isRefName } from "../refs/ref_name.ts";
import type { FileRefStore } from "../refs/ref_store.ts";
import type { ReflogEntry } from "../refs/reflog.ts";
import { openRefStore } from "../refs/reftable_store.ts";
import { walkCommits } from "../rev_list.ts";
import { expandRef } from "../revision.ts";
import { isConnected } from "../transport/fetch_pack.ts";
import { wildmatch } from "../wildmatch.ts";
import { listWorktrees } from "../worktree_list.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions, usageError } from "./_options.ts";
import { expiryTime, timeArgument } from "./_revision_arguments.ts";
import { run as logCommand } from "./log.ts";

const SECONDS_PER_DAY = 86_400;

function logName(cli: Cli, name: ByteString): ByteString | undefined {
  const { repo } = cli;
  return [name || "HEAD", ...expandRef(repo, name).map((ref) => ref.name)].find((full) =>
    isRefName(full, { oneLevel: true }) && repo.refs.hasLog(full)
  );
}

function prune(
  cli: Cli,
  o: Options,
  refs: FileRefStore,
  name: ByteString,
  drops: (entry: ReflogEntry, at: number) => boolean,
): void {
  const entries = refs.readLog(name) ?? [];
  const kept: ReflogEntry[] = [];
  for (const [at, entry] of entries.entries()) {
    const dropped = drops(entry, at);
    if (o.flag("verbose")) {
      cli.out(
        `${!dropped ? "keep" : o.flag("dry-run") ? "would prune" : "prune"} ${entry.message}\n`,
      );
    }
    if (!dropped) {
      kept.push(
        o.flag("rewrite") ? { ...entry, oldId: kept.at(-1)?.newId ?? refs.algorithm.zero } : entry,
      );
    }
  }
  if (o.flag("dry-run")) return;

  const changes = o.flag("rewrite") || kept.length < entries.length ||
    kept.some(({ message }) => message === "");
  if (changes) refs.writeLog(name, kept, { alwaysTab: true });
  if (o.flag("updateref") && kept.length > 0 && refs.read(name)?.kind === "id") {
    using lock = refs.lockRef(name);
    lock.prepare({ kind: "id", id: kept.at(-1)!.newId });
    lock.commit();
  }
}

const DELETE_ENTRIES_OPTIONS: OptionSpecs = [
  { names: ["rewrite"] },
  { names: ["updateref"] },
  { names: ["n", "dry-run"] },
  { names: ["verbose"] },
];

function deleteEntries(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    DELETE_ENTRIES_OPTIONS,
    "git reflog delete [options] REF@{N}...",
  );
  if (o.rest.length === 0) return cli.error("Name the entry to delete, as REF@{N}", 255);
  const { refs } = cli.repo;
  for (const spec of o.rest) {
    const [, short, which = ""] = /^(.*)@\{(.*)\}$/.exec(spec) ?? [];
    if (short === undefined) return cli.error(`'${spec}' names no entry; write REF@{N}`, 255);
    const name = logName(cli, short);
    if (name === undefined) return cli.error(`Cannot find the reflog of '${spec}'`, 255);
    const entries = refs.readLog(name)!;
    const count = /^\d+$/.test(which)
      ? entries.length - Number(which)
      : entries.filter(({ who }) => parseSignature(who).time < timeArgument(cli, which)).length;
    prune(cli, o, refs, name, (_, at) => at === count - 1);
  }
  return 0;
}

/** The expiry of a log by `gc.<pattern>.<key>` and `gc.<key>`. Stashes stay. */
function configuredExpiry({ config }: Cli, name: ByteString, key: string): ByteString | undefined {
  const pattern = config.subsections("gc").find((pattern) => wildmatch(pattern, name));
  if (pattern !== undefined) return config.get(`gc.${pattern}.${key}`) ?? "never";
  return name === "refs/stash" ? "never" : config.get(`gc.${key}`);
}

function expireLog(cli: Cli, o: Options, refs: FileRefStore, name: ByteString): void {
  const { objects, algorithm } = cli.repo;
  const limit = (option: string, key: string, defaultDays: number): number => {
    const text = o.text(option) ?? configuredExpiry(cli, name, key);
    if (text !== undefined) return expiryTime(cli, text);
    return systemClock.now() / 1000 - defaultDays * SECONDS_PER_DAY;
  };
  const always = limit("expire", "reflogexpire", 90);
  const ifUnreachable = limit("expire-unreachable", "reflogexpireunreachable", 30);
  let reachable: Set<ObjectId> | undefined;
  const isReachable = (id: ObjectId): boolean => {
    if (reachable === undefined) {
      const tips = name === "HEAD" ? refs.list().map((ref) => ref.id) : [refs.id(name)];
      const include = tips.flatMap((tip) => (tip && peelTo(objects, tip, "commit")) ?? []);
      reachable = new Set(Array.from(walkCommits(objects, { include }), (commit) => commit.id));
    }
    return reachable.has(id);
  };
  prune(cli, o, refs, name, ({ who, oldId, newId }) => {
    const { time } = parseSignature(who);
    const ids = [oldId, newId].filter((id) => id !== algorithm.zero);
    return time < always || (o.flag("stale-fix") && !isConnected(cli.repo, ids)) ||
      (time < ifUnreachable && !ids.every(isReachable));
  });
}

const EXPIRE_OPTIONS: OptionSpecs = [
  { names: ["expire"], kind: "value" },
  { names: ["expire-unreachable"], kind: "value" },
  { names: ["rewrite"] },
  { names: ["updateref"] },
  { names: ["stale-fix"] },
  { names: ["n", "dry-run"] },
  { names: ["verbose"] },
  { names: ["all"] },
  { names: ["single-worktree"] },
];

function expire(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    EXPIRE_OPTIONS,
    "git reflog expire [options] (--all | REF...)",
  );
  for (const option of ["expire", "expire-unreachable"]) {
    if (o.given(option)) expiryTime(cli, o.text(option) ?? "");
  }
  const { repo } = cli;
  for (const short of o.flag("all") ? repo.refs.logNames() : o.rest) {
    const name = logName(cli, short);
    if (name === undefined) return cli.error(`There is no ref '${short}'`, 255);
    expireLog(cli, o, repo.refs, name);
  }
  if (!o.flag("all") || o.flag("single-worktree")) return 0;
  for (const { gitDir } of listWorktrees(repo)) {
    if (gitDir !== repo.paths.gitDir) {
      expireLog(cli, o, openRefStore(gitDir, repo.paths.commonDir, repo.algorithm), "HEAD");
    }
  }
  return 0;
}

/** `git reflog` */
export function run(cli: Cli, args: ByteString[]): number {
  const [word, ...rest] = args;
  if (word === "exists" && rest.length === 0) throw usageError("", "git reflog exists REF");
  if (word === "exists") return cli.repo.refs.hasLog(rest.at(-1) ?? "") ? 0 : 1;
  if (word === "delete") return deleteEntries(cli, rest);
  if (word === "expire") return expire(cli, rest);
  return logCommand(cli, [
    "-g",
    "--abbrev-commit",
    "--pretty=oneline",
    ...(word === "show" ? rest : args),
  ]);
}
