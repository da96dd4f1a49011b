/**
 * `git filter-branch`: rewrites history through filters, which are lines for the shell.
 *
 * @module
 */
import { type ByteString, decodeText, joinLines, toByteString, trimSpace } from "../_bytes.ts";
import { makeDirectories, normalisePath, temporaryDirectory, writeFile } from "../_files.ts";
import { runProgram, shellCommand, splitWords } from "../system/program.ts";
import { independentOf } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit, readTag } from "../objects/object_store.ts";
import { type Commit, formatTag, parseSignature } from "../objects/objects.ts";
import { repairIdent } from "../objects/write_commit.ts";
import type { RefUpdate } from "../refs/ref_store.ts";
import { prettyRef } from "../refs/refspec.ts";
import { walkCommits } from "../rev_list.ts";
import { findInTree, refsCalled } from "../revision.ts";
import { writeFilesTree } from "../worktree/status.ts";
import { outputOf } from "../verbs/nested.ts";
import { parseRevs } from "../verbs/revisions.ts";
import { storeCommit } from "../verbs/signing.ts";
import { requireClean } from "../verbs/stash_commit.ts";
import { die } from "../verbs/context.ts";
import { switchTree } from "../worktree.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { excludedCommits, startingCommits } from "./_walk.ts";

const OPTIONS: OptionSpecs = [
  { names: ["commit-filter"], kind: "value" },
  { names: ["d"], kind: "value", unread: "harmless" },
  { names: ["env-filter"], kind: "value" },
  { names: ["f", "force"] },
  { names: ["index-filter"], kind: "value" },
  { names: ["msg-filter"], kind: "value" },
  { names: ["original"], kind: "value" },
  { names: ["parent-filter"], kind: "value" },
  { names: ["prune-empty"] },
  { names: ["remap-to-ancestor"], unread: "harmless" },
  { names: ["setup"], kind: "value" },
  { names: ["state-branch"], kind: "value", unread: "refused" },
  { names: ["subdirectory-filter"], kind: "value" },
  { names: ["tag-name-filter"], kind: "value" },
  { names: ["tree-filter"], kind: "value" },
];
/** The functions that filters may call. */
const FUNCTIONS = `map() {
  for _id; do cat "$GIT_FILTER_MAP/$_id" 2>/dev/null || echo "$_id"; done
}
skip_commit() { map $(echo "$*" | sed 's/^[^ ]*//; s/ -p / /g'); }
git_commit_non_empty_tree() {
  case "$*" in
    "$(git rev-parse -q --verify "$3:") -p $3") skip_commit "$@" ;;
    *) git commit-tree "$@" ;;
  esac
}`;
const PEOPLE = ["AUTHOR", "COMMITTER"].flatMap((role) =>
  ["NAME", "EMAIL", "DATE"].map((field) => `GIT_${role}_${field}`)
);

class Rewriter {
  readonly #cli: Cli;
  readonly #o: Options;
  readonly #directory: ByteString;
  readonly #env: Record<string, string>;
  /** The replacements of each commit: none, one, or the parents of a skipped merge. */
  readonly map = new Map<ObjectId, ObjectId[]>();
  /** The committer of the last commit that was rewritten. */
  lastCommitter: ByteString | undefined;

  constructor(cli: Cli, o: Options, directory: ByteString) {
    this.#cli = cli;
    this.#o = o;
    this.#directory = directory;
    makeDirectories(`${directory}/tree`);
    const root = decodeText(directory);
    this.#env = {
      GIT_DIR: decodeText(cli.repo.paths.gitDir),
      GIT_WORK_TREE: `${root}/tree`,
      GIT_INDEX_FILE: `${root}/index`,
      GIT_FILTER_MAP: root,
    };
  }

  /** The output of a filter; its input where there is no such filter. */
  filter(name: string, input: ByteString, args: ByteString[] = [], after = ""): ByteString {
    const line = this.#o.text(name);
    if (line === undefined) return input;
    const script = joinLines([FUNCTIONS, this.#o.text("setup") ?? "", line, after]);
    const { code, stdout } = runProgram([...shellCommand(script), ...args], {
      input,
      cwd: `${this.#directory}/tree`,
      env: this.#env,
      stdout: "capture",
    });
    return code === 0
      ? toByteString(stdout)
      : die(`The command of --${name} ended with code ${code}: ${line}`, 1);
  }

  #people(commit: Commit): Pick<Commit, "author" | "committer"> {
    const [author, committer] = [repairIdent(commit.author), repairIdent(commit.committer)];
    const values = [author, committer].map(parseSignature).flatMap((
      { name, email, time, zone },
    ) => [name, email, `@${time} ${zone}`]);
    const assign = (from: ByteString[]) =>
      PEOPLE.forEach((name, i) => this.#env[name] = decodeText(from[i]!));
    assign(values);
    if (!this.#o.given("env-filter")) return { author, committer };
    const changed = this.filter(
      "env-filter",
      "",
      [],
      `printf '\\0%s' ${PEOPLE.map((name) => `"$${name}"`).join(" ")}`,
    ).split("\0").slice(1);
    assign(changed);
    const person = ([name, email, date]: ByteString[]) =>
      this.#cli.ident("author", { name, email, date });
    return { author: person(changed), committer: person(changed.slice(3)) };
  }

  async #tree(tree: ObjectId): Promise<ObjectId> {
    const cli = this.#cli, o = this.#o;
    const inside = o.text("subdirectory-filter");
    if (inside !== undefined) {
      tree = findInTree(cli.repo, tree, normalisePath(inside))?.id ?? writeFilesTree(cli.repo, []);
    }
    if (!o.lastOf("tree-filter", "index-filter")) return tree;
    const git = (...args: ByteString[]) =>
      outputOf(cli, args, { at: `${this.#directory}/tree`, env: this.#env });
    await git(
      "read-tree",
      "--reset",
      "--no-sparse-checkout",
      "--no-recurse-submodules",
      o.given("tree-filter") ? "-u" : "-i",
      tree,
    );
    if (o.given("tree-filter")) {
      await git("clean", "-dqfx");
      cli.out(this.filter("tree-filter", ""));
      await git("add", "-Af", "--sparse");
    }
    cli.out(this.filter("index-filter", ""));
    return trimSpace(await git("write-tree"));
  }

  async rewrite(id: ObjectId): Promise<void> {
    const cli = this.#cli, o = this.#o;
    const commit = readCommit(cli.repo.objects, id);
    this.#env.GIT_COMMIT = id;
    const people = this.#people(commit);

    const tree = await this.#tree(commit.tree);
    let mapped = [...new Set(commit.parents.flatMap((parent) => this.map.get(parent) ?? parent))];
    if (o.given("subdirectory-filter")) mapped = independentOf(cli.repo.objects, mapped);
    const words = splitWords(
      this.filter("parent-filter", `${mapped.map((parent) => ` -p ${parent}`).join("")}\n`),
    );
    const parents = words.filter((word) => word !== "-p").map((name) => cli.revision(name));
    const message = this.filter("msg-filter", commit.message);
    const dropped = o.lastOf("prune-empty", "subdirectory-filter") && parents.length < 2 &&
      tree === cli.treeOf(parents[0]);
    if (!(dropped && o.given("subdirectory-filter"))) this.lastCommitter = people.committer;
    const result = dropped
      ? parents
      : o.given("commit-filter")
      ? splitWords(this.filter("commit-filter", message, [tree, ...words]))
      : [storeCommit(cli, {
        ...people,
        tree,
        parents,
        message,
        extra: commit.extra.filter(([key]) => key === "encoding"),
      }, false)];
    this.map.set(id, result);
    writeFile(`${this.#directory}/${id}`, joinLines(result));
  }
}

/** A ref whose commit was given to the filters. */
interface Move {
  readonly name: ByteString;
  /** The ref's value, which differs from `from` for an annotated tag. */
  readonly oldId: ObjectId;
  readonly from: ObjectId;
  /** The zero ID if nothing is left of the commit. */
  readonly to: ObjectId;
}

function movesOf({ repo }: Cli, rewriter: Rewriter, names: Iterable<ByteString>): Move[] {
  return [...names].flatMap((name) => {
    const oldId = repo.refs.id(name)!;
    const from = peelTo(repo.objects, oldId, "commit") ?? oldId;
    const replacements = rewriter.map.get(from);
    return replacements ? [{ name, oldId, from, to: replacements[0] ?? repo.algorithm.zero }] : [];
  });
}

/** A copy of an annotated tag for another commit. Its signature would no longer hold. */
function copyTag({ repo }: Cli, { oldId, to }: Move, tag: ByteString): ObjectId {
  const old = readTag(repo.objects, oldId);
  const message = old.message.replace(/^-----BEGIN [^]*/m, "");
  return repo.objects.write("tag", formatTag({ ...old, object: to, type: "commit", tag, message }));
}

/** A command line, resolved. */
interface Job {
  readonly commits: readonly ObjectId[];
  readonly names: ReadonlySet<ByteString>;
  /** The prefix of the refs that keep the old commits, and those that an earlier run left there. */
  readonly backups: ByteString;
  readonly oldBackups: readonly ByteString[];
  readonly renamesTags: boolean;
}

function readJob(cli: Cli, o: Options): Job {
  const { repo } = cli;
  const backups = `${normalisePath(o.text("original") ?? "refs/original")}/`;
  const oldBackups = repo.refs.list(backups).map(({ name }) => name);
  const revs = parseRevs(cli, o.rest.length === 0 ? ["HEAD"] : o.rest);
  revs.include = revs.include.filter(({ name }) => !name.startsWith(backups));
  const refs = revs.include.flatMap(({ name }) => refsCalled(repo, name).slice(0, 1));

  // Mistakes in the command line come before the state of the repository.
  if (revs.rest.length + revs.paths.length > 0) {
    die("only revisions and ranges can limit what is rewritten");
  }
  if (refs.length === 0) die("Name a branch to rewrite", 1);
  if (oldBackups.length > 0 && !o.flag("force")) {
    die(`${backups} holds the backup of an earlier run; pass -f to replace it`, 1);
  }
  if (!repo.bare) requireClean(cli, "rewrite branches", 1);

  const range = { include: startingCommits(cli, revs), exclude: excludedCommits(cli, revs) };
  return {
    commits: Array.from(
      walkCommits(repo.objects, { ...range, order: "topo", reverse: true }),
      ({ id }) => id,
    ),
    names: new Set(refs.map(({ name }) => repo.refs.resolve(name)!.target)),
    backups,
    oldBackups,
    renamesTags: o.given("tag-name-filter"),
  };
}

/** Works out every change to the refs, so that a filter that fails leaves them all alone. */
function planRefs(
  cli: Cli,
  job: Job,
  rewriter: Rewriter,
): { updates: RefUpdate[]; report: ByteString[]; leavesTags: boolean } {
  const { refs, algorithm: { zero } } = cli.repo;
  const moves = movesOf(cli, rewriter, job.names).filter(({ from, to }) => from !== to);
  const direct = moves.filter(({ oldId, from, to }) => oldId === from || to === zero);

  const moved = new Set(direct.map(({ name }) => name));
  const tagNames = job.renamesTags ? refs.list("refs/tags/").map(({ name }) => name) : [];
  const tags = movesOf(cli, rewriter, tagNames).filter(({ name, to }) =>
    to !== zero && !moved.has(name)
  )
    .map((move) => ({
      ...move,
      tag: trimSpace(rewriter.filter("tag-name-filter", `${prettyRef(move.name)}\n`)),
    }));

  const updates = [
    ...moves.map(({ name, from }) => ({
      name: job.backups + name,
      newId: from,
      message: "filter-branch: backup",
    })),
    ...direct.map(({ name, oldId, to }) => ({
      name,
      oldId,
      newId: to,
      message: "filter-branch: rewrite",
    })),
    ...tags.map((move) => ({
      name: `refs/tags/${move.tag}`,
      newId: move.oldId === move.from ? move.to : copyTag(cli, move, move.tag),
    })),
  ];
  return {
    // The filter may give several tags one name.
    updates: [...new Map(updates.map((update) => [update.name, update])).values()],
    report: [
      ...moves.map(({ name, to }) =>
        `The ref '${name}' is ${to === zero ? "deleted" : "rewritten"}`
      ),
      ...tags.map(({ name, tag, from, to }) => `${prettyRef(name)} -> ${tag} (${from} -> ${to})`),
    ],
    leavesTags: !job.renamesTags && direct.length < moves.length,
  };
}

/** `git filter-branch` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git filter-branch [options] [--] [REVISION...]";
  const o = parseOptions(cli, args, OPTIONS, usage, { stopAtArgument: true });
  const job = readJob(cli, o);

  using directory = temporaryDirectory();
  const rewriter = new Rewriter(cli, o, directory.path);
  for (const id of job.commits) await rewriter.rewrite(id);
  const { updates, report, leavesTags } = planRefs(cli, job, rewriter);

  // The reflogs that Git leaves name the committer of the last commit.
  const { repo } = cli;
  const { lastCommitter } = rewriter;
  if (lastCommitter !== undefined) repo.refs.options.who = () => lastCommitter;
  const before = cli.treeOf(repo.head());
  repo.refs.transaction(job.oldBackups.map((name) => ({ name, newId: repo.algorithm.zero })));
  repo.refs.transaction(updates);
  if (!repo.bare) {
    repo.updateIndex((index) => switchTree(repo, index, before, cli.treeOf(repo.head())));
  }

  cli.out(joinLines(report));
  if (leavesTags) {
    cli.err("Tags still point to the old commits. To move them too, pass --tag-name-filter cat.\n");
  }
  return 0;
}
