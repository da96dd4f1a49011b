/**
 * `git reflog`: shows and prunes the logs of refs.
 *
 * @module
 */
import { systemClock } from "../../_internal/time.ts";
import type { ByteString } from "../_bytes.ts";
import { unlessFailing } from "../errors.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";
import { isRefName } from "../refs/ref_name.ts";
import type { FileRefStore } from "../refs/ref_store.ts";
import type { ReflogEntry } from "../refs/reflog.ts";
import { openRefStore } from "../refs/reftable_store.ts";
import { walkCommits } from "../rev_list.ts";
import { refsCalled } from "../revision.ts";
import { isConnected } from "../transport/fetch_pack.ts";
import { matchesGlob } from "../text/glob.ts";
import { listWorktrees } from "../worktree/worktree_list.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";
import { expiryTime, timeArgument } from "../verbs/time_arguments.ts";
import { run as logCommand } from "./log.ts";

const SECONDS_PER_DAY = 86_400;

function logName(cli: Cli, name: ByteString): ByteString | undefined {
  const { repo } = cli;
  return [name || "HEAD", ...refsCalled(repo, name).map((ref) => ref.name)].find((full) =>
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
  const verdicts = entries.map(drops);
  const survivors = entries.filter((_, at) => !verdicts[at]);
  const chain = [refs.algorithm.zero, ...survivors.map(({ newId }) => newId)];
  const kept = o.flag("rewrite")
    ? survivors.map((entry, at) => ({ ...entry, oldId: chain[at]! }))
    : survivors;

  if (o.flag("verbose")) {
    const loss = o.flag("dry-run") ? "would prune" : "prune";
    cli.out(
      entries.map(({ message }, at) => `${verdicts[at] ? loss : "keep"} ${message}\n`).join(""),
    );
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
  { names: ["n", "dry-run"] },
  { names: ["rewrite"] },
  { names: ["updateref"] },
  { names: ["verbose"] },
];

const ENTRY = /^(?<ref>.*)@\{(?:(?<back>\d+)|(?<date>.*))\}$/;

/** The log and the position, from its start, that `REF@{N}` or `REF@{DATE}` names at present. */
function locateEntry(cli: Cli, spec: ByteString): { name: ByteString; at: number } | undefined {
  const { ref, back = 0, date } = ENTRY.exec(spec)?.groups ?? {};
  const name = ref === undefined ? undefined : logName(cli, ref);
  if (name === undefined) return undefined;

  const until = date === undefined ? Infinity : timeArgument(cli, date);
  const earlier = cli.repo.refs.readLog(name)!.filter(({ who }) =>
    parseSignature(who).time < until
  );
  return { name, at: earlier.length - 1 - Number(back) };
}

function deleteEntries(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    DELETE_ENTRIES_OPTIONS,
    "git reflog delete [options] REF@{N}...",
  );

  const unknown: ByteString[] = [];
  for (const spec of o.rest) {
    const entry = locateEntry(cli, spec);
    if (entry === undefined) unknown.push(`, not '${spec}'`);
    else prune(cli, o, cli.repo.refs, entry.name, (_, at) => at === entry.at);
  }

  if (o.rest.length > 0 && unknown.length === 0) return 0;
  return cli.error(`Name entries of existing reflogs, as REF@{N}${unknown.join("")}`, 255);
}

/** How long a kind of entry is kept: the option, the name of the setting, and the default. */
interface Lifetime {
  readonly option: string;
  readonly setting: string;
  readonly days: number;
}

const ANY_ENTRY: Lifetime = { option: "expire", setting: "reflogexpire", days: 90 };
const ABANDONED_ENTRY: Lifetime = {
  option: "expire-unreachable",
  setting: "reflogexpireunreachable",
  days: 30,
};

/** The time before which a kind of entry expires in a log, in seconds. */
function cutoffOf(
  cli: Cli,
  o: Options,
  name: ByteString,
  { option, setting, days }: Lifetime,
): number {
  // A log that has a section of its own keeps what that section does not mention. Stashes count as
  // having one.
  const section = [...cli.config.subsections("gc"), "refs/stash"].find((glob) =>
    matchesGlob(glob, name)
  );
  const key = ["gc", section ?? [], setting].flat().join(".");
  const text = o.text(option) ?? cli.config.get(key) ?? (section && "never");
  return text === undefined
    ? systemClock.now() / 1000 - days * SECONDS_PER_DAY
    : expiryTime(cli, text);
}

/** Returns those of some IDs that are not in a ref's history. For `HEAD`, every ref counts. */
function abandonedAmong(
  { repo: { objects } }: Cli,
  refs: FileRefStore,
  name: ByteString,
  ids: readonly ObjectId[],
): Set<ObjectId> {
  const sought = new Set(ids);
  if (sought.size === 0) return sought;

  const tips = name === "HEAD" ? refs.list().map(({ id }) => id) : [refs.id(name)];
  const include = tips.flatMap((tip) => (tip && peelTo(objects, tip, "commit")) ?? []);
  for (const { id } of walkCommits(objects, { include })) {
    if (sought.delete(id) && sought.size === 0) break;
  }
  return sought;
}

/** Whether a ref cannot be read, or names a missing object. */
function isDamaged({ repo }: Cli, refs: FileRefStore, name: ByteString): boolean {
  return unlessFailing(() => {
    const id = refs.resolve(name)?.id;
    return id !== undefined && !repo.objects.has(id);
  }) ?? true;
}

/**
 * Sorts a log's entries by age, and searches the history once for those whose age leaves a doubt.
 */
function expireLog(cli: Cli, o: Options, refs: FileRefStore, name: ByteString): void {
  // The log of a damaged ref is the only record of where it pointed.
  if (isDamaged(cli, refs, name)) {
    return void cli.error(`Keeping the log of the damaged ref '${name}'`);
  }

  const entries = (refs.readLog(name) ?? []).map(({ who, oldId, newId }, at) => ({
    at,
    time: parseSignature(who).time,
    ids: [oldId, newId].filter((id) => id !== refs.algorithm.zero),
  }));
  const [oldest, oldestAbandoned] = [ANY_ENTRY, ABANDONED_ENTRY].map((kind) =>
    cutoffOf(cli, o, name, kind)
  );

  const recent = entries.filter(({ time }) => time >= oldest!);
  const doubtful = recent.filter(({ time }) => time < oldestAbandoned!);
  const abandoned = abandonedAmong(cli, refs, name, doubtful.flatMap(({ ids }) => ids));

  const expired = new Set([
    ...entries.filter(({ time }) => time < oldest!),
    ...doubtful.filter(({ ids }) => ids.some((id) => abandoned.has(id))),
    ...o.flag("stale-fix") ? recent.filter(({ ids }) => !isConnected(cli.repo, ids)) : [],
  ].map(({ at }) => at));
  prune(cli, o, refs, name, (_, at) => expired.has(at));
}

const EXPIRE_OPTIONS: OptionSpecs = [
  { names: ["all"] },
  { names: ["n", "dry-run"] },
  { names: ["expire"], kind: "value" },
  { names: ["expire-unreachable"], kind: "value" },
  { names: ["rewrite"] },
  { names: ["single-worktree"] },
  { names: ["stale-fix"] },
  { names: ["updateref"] },
  { names: ["verbose"] },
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
    if (name === undefined) return cli.error(`There is no reflog of '${short}'`, 255);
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
