/**
 * `git filter-branch`: rewrites history through filters, which are lines for the shell.
 *
 * @module
 */
import { type ByteString, decodeText, joinLines, toByteString, trimSpace } from "../_bytes.ts";
import { makeDirectories, normalisePath, temporaryDirectory, writeFile } from "../_files.ts";
import { runProgram, shellCommand, splitWords } from "../_program.ts";
import { removeRedundant } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit, readTag } from "../objects/object_store.ts";
import { type Commit, formatTag, parseSignature } from "../objects/objects.ts";
import type { RefUpdate } from "../refs/ref_store.ts";
import { prettyRef } from "../refspec.ts";
import { walkCommits } from "../rev_list.ts";
import { expandRef, findInTree } from "../revision.ts";
import { writeFilesTree } from "../status.ts";
import { outputOf } from "../verbs/nested.ts";
import { parseRevs } from "../verbs/revisions.ts";
import { storeCommit } from "../verbs/signing.ts";
import { requireClean } from "../verbs/stash_commit.ts";
import { die } from "../verbs/context.ts";
import { switchTree } from "../worktree.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "./_options.ts";
import { excludedCommits, startingCommits } from "./_walk.ts";

const OPTIONS: OptionSpecs = [
  { names: ["setup"], kind: "value" },
  { names: ["subdirectory-filter"], kind: "value" },
  { names: ["env-filter"], kind: "value" },
  { names: ["tree-filter"], kind: "value" },
  { names: ["index-filter"], kind: "value" },
  { names: ["parent-filter"], kind: "value" },
  { names: ["msg-filter"], kind: "value" },
  { names: ["commit-filter"], kind: "value" },
  { names: ["tag-name-filter"], kind: "value" },
  { names: ["prune-empty"] },
  { names: ["original"], kind: "value" },
  { names: ["d"], kind: "value", unread: "harmless" },
  { names: ["f", "force"] },
  { names: ["remap-to-ancestor"], unread: "harmless" },
  { names: ["state-branch"], kind: "value", unread: "refused" },
];
/** The functions that filters may call. */
const FUNCTIONS = `map() { cat "$GIT_FILTER_MAP/$1" 2>/dev/null || echo "$1"; }
skip_commit() { shift; for word; do [ "$word" = -p ] || map "$word"; done; }
git_commit_non_empty_tree() {
  if [ $# = 3 ] && [ "$(git rev-parse "$3:")" = "$1" ]; then map "$3"; else git commit-tree "$@"; fi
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
    return code === 0 ? toByteString(stdout) : die(`${name.replace("-", " ")} failed: ${line}`, 1);
  }

  #people(commit: Commit): Pick<Commit, "author" | "committer"> {
    const values = [commit.author, commit.committer].map(parseSignature).flatMap((
      { name, email, time, zone },
    ) => [name, email, `@${time} ${zone}`]);
    const assign = (from: ByteString[]) =>
      PEOPLE.forEach((name, i) => this.#env[name] = decodeText(from[i]!));
    assign(values);
    if (!this.#o.given("env-filter")) return commit;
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
    if (o.given("subdirectory-filter")) mapped = removeRedundant(cli.repo.objects, mapped);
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

function rewriteTags(cli: Cli, rewriter: Rewriter): void {
  const { refs, objects } = cli.repo;
  for (const { name, id } of refs.list("refs/tags/")) {
    const commit = peelTo(objects, id, "commit");
    const [object] = rewriter.map.get(commit ?? "") ?? [];
    if (object === undefined) continue;
    const tag = trimSpace(rewriter.filter("tag-name-filter", `${prettyRef(name)}\n`));
    const old = commit === id ? undefined : readTag(objects, id);
    refs.update({
      name: `refs/tags/${tag}`,
      newId: old
        ? objects.write(
          "tag",
          formatTag({
            ...old,
            object,
            type: "commit",
            tag,
            message: old.message.replace(/^-----BEGIN [^]*/m, ""),
          }),
        )
        : object,
    });
    cli.out(`${prettyRef(name)} -> ${tag} (${commit} -> ${object})\n`);
  }
}

/** Moves a ref to its rewritten commit, and keeps the old one below `backups`. */
function rewriteRef(
  cli: Cli,
  o: Options,
  rewriter: Rewriter,
  name: ByteString,
  backups: ByteString,
): void {
  const { refs, objects, algorithm: { zero } } = cli.repo;
  const oldId = refs.id(name)!;
  const commit = peelTo(objects, oldId, "commit") ?? oldId;
  const [newId = zero] = rewriter.map.get(commit) ?? [commit];
  if (newId === commit) return;

  const updates: RefUpdate[] = [{
    name: backups + name,
    newId: commit,
    message: "filter-branch: backup",
  }];
  if (commit === oldId || newId === zero) {
    updates.push({ name, oldId, newId, message: "filter-branch: rewrite" });
  } else if (!o.given("tag-name-filter")) {
    cli.err(
      "Tags still point to the old commits. To move them too, pass --tag-name-filter cat.\n",
    );
  }
  refs.transaction(updates);
  cli.out(`The ref '${name}' is ${newId === zero ? "deleted" : "rewritten"}\n`);
}

/** `git filter-branch` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git filter-branch [options] [--] [REVISION...]",
    { stopAtArgument: true },
  );
  const { repo } = cli, { refs, algorithm: { zero } } = repo;
  if (!repo.bare) requireClean(cli, "rewrite branches", 1);
  const backups = `${normalisePath(o.text("original") ?? "refs/original")}/`;
  if (refs.list(backups).length > 0 && !o.flag("force")) {
    die(`${backups} holds the backup of an earlier run; pass -f to replace it`, 1);
  }
  refs.transaction(refs.list(backups).map(({ name }) => ({ name, newId: zero })));
  const revs = parseRevs(cli, o.rest.length === 0 ? ["HEAD"] : o.rest);
  if (revs.rest.length + revs.paths.length > 0) {
    die("only revisions and ranges can limit what is rewritten");
  }
  const names = new Set(
    revs.include.flatMap(({ name }) => expandRef(repo, name).slice(0, 1)).map(({ name }) =>
      refs.resolve(name)!.target
    ),
  );
  if (names.size === 0) die("Name a branch to rewrite", 1);
  using directory = temporaryDirectory();
  const rewriter = new Rewriter(cli, o, directory.path);
  for (
    const { id } of walkCommits(repo.objects, {
      include: startingCommits(cli, revs),
      exclude: excludedCommits(cli, revs),
      order: "topo",
      reverse: true,
    })
  ) await rewriter.rewrite(id);
  // In Git's script, the variables of the last commit are still set when the reflogs are written.
  const { lastCommitter } = rewriter;
  if (lastCommitter !== undefined) refs.options.who = () => lastCommitter;
  const before = cli.treeOf(repo.head());
  for (const name of names) rewriteRef(cli, o, rewriter, name, backups);
  if (o.given("tag-name-filter")) rewriteTags(cli, rewriter);
  if (!repo.bare) {
    repo.updateIndex((index) => switchTree(repo, index, before, cli.treeOf(repo.head())));
  }
  return 0;
}
