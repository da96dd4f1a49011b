/**
 * `git am`: makes commits of the patches in mails. Its state is in `rebase-apply/`, as Git keeps
 * it.
 *
 * @module
 */
import { type ByteString, joinLines, shellQuote, trimSpace } from "../_bytes.ts";
import {
  directoryName,
  exists,
  joinPath,
  makeDirectories,
  readTextIfAny,
  removeFile,
  removeTree,
  writeFile,
} from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { splitWords } from "../_program.ts";
import { currentTime, formatZone, localZone } from "../date.ts";
import { parsePatches } from "../diff/apply_patch.ts";
import { mergeTrees } from "../diff/merge_trees.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { parseMail, splitMailbox } from "../mail.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { formatSignature, MODE_FILE, parseSignature } from "../objects/objects.ts";
import { findInTree } from "../revision.ts";
import { diffTreeIndex, writeFilesTree, writeIndexTree } from "../status.ts";
import { applyMerge } from "../verbs/merging/apply_merge.ts";
import { formatAuthorScript, parseAuthorScript } from "../verbs/merging/author_script.ts";
import { headTree } from "../verbs/head_tree.ts";
import { mergeSettings } from "../verbs/merging/merge_settings.ts";
import { forgetMerge } from "../verbs/merging/merge_state.ts";
import { addSignoff, cleanupMessage } from "../verbs/message.ts";
import { encodingHeader, recordCommit, setOrigHead } from "../verbs/record_commit.ts";
import { clearOpenConflicts, rerere } from "../verbs/merging/rerere.ts";
import { die, Exit } from "../verbs/context.ts";
import { switchTree } from "../worktree.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  refuseTogether,
  signingOption,
  usageError,
} from "./_options.ts";
import { applyText, patchedTree } from "./apply.ts";
import { readMailboxes } from "./mailsplit.ts";

const USAGE =
  "git am [options] [MAILBOX...]\n       git am (--continue | --skip | --abort | --quit)";
const OPTIONS: OptionSpecs = [
  { names: ["i", "interactive"] },
  { names: ["3", "3way"] },
  { names: ["q", "quiet"] },
  { names: ["s", "signoff"] },
  { names: ["u", "utf8"] },
  { names: ["k", "keep"] },
  { names: ["keep-non-patch"] },
  { names: ["m", "message-id"] },
  { names: ["keep-cr"] },
  { names: ["c", "scissors"] },
  { names: ["quoted-cr"], kind: "value" },
  { names: ["whitespace"], kind: "value" },
  { names: ["ignore-space-change"] },
  { names: ["ignore-whitespace"] },
  { names: ["directory"], kind: "value" },
  { names: ["exclude"], kind: "list" },
  { names: ["include"], kind: "list" },
  { names: ["C"], kind: "value" },
  { names: ["p"], kind: "value" },
  { names: ["patch-format"], kind: "value" },
  { names: ["reject"] },
  { names: ["resolvemsg"], kind: "value" },
  { names: ["r", "resolved", "continue"] },
  { names: ["skip"] },
  { names: ["abort"] },
  { names: ["quit"] },
  { names: ["show-current-patch"], kind: "optional" },
  { names: ["allow-empty"] },
  { names: ["committer-date-is-author-date"] },
  { names: ["ignore-date"] },
  { names: ["rerere-autoupdate"] },
  { names: ["S", "gpg-sign"], kind: "optional" },
  { names: ["empty"], kind: "value" },
];
const APPLY_OPTIONS = [
  "whitespace",
  "ignore-space-change",
  "ignore-whitespace",
  "directory",
  "exclude",
  "include",
  "C",
  "p",
  "reject",
];

/** A patch that StGit or Mercurial exported, as a mail. */
function asMail(text: ByteString, format: string | undefined): ByteString {
  if (format === "hg" || text.startsWith("# HG changeset patch")) {
    const [header] = /^(?:# .*\n)*/.exec(text)!;
    const [, time, west] = /^# Date (\d+) (-?\d+)/m.exec(header) ?? [];
    return `From: ${/^# User (.*)/m.exec(header)?.[1] ?? ""}\nDate: ${
      time ? `@${time} ${formatZone(-Number(west) / 60)}` : ""
    }\n\n${text.slice(header.length)}`;
  }
  if (format === "stgit" || /^(?!From:? ).*\n\n(From|Author|Date):/.test(text)) {
    return `Subject: ${text.replace(/^Author:/m, "From:")}`;
  }
  if (format === undefined && !/^\s*(From |[!-9;-~]+:|$)/.test(text)) {
    throw new Exit(128, "Cannot tell what kind of patch this is; name it with --patch-format\n");
  }
  return text;
}

function readMails(cli: Cli, o: Options): ByteString[] {
  const format = o.text("patch-format");
  if (!/^(mbox|mboxrd|stgit|stgit-series|hg)$/.test(format ?? "mbox")) {
    throw usageError(`error: There is no patch format '${format}'`, USAGE);
  }
  let texts = readMailboxes(cli, o.rest);
  if (o.rest.length > 0 && texts[0] === "") {
    throw new Exit(128, "Cannot tell what kind of patch this is; name it with --patch-format\n");
  }
  if (format === "stgit-series" || texts[0]?.startsWith("# This series applies on GIT commit")) {
    texts = readMailboxes(
      cli,
      texts[0]!.split("\n").filter((line) => /^[^#]/.test(line)).map((name) =>
        joinPath(directoryName(o.rest[0] ?? ""), name)
      ),
    );
  }
  return texts.flatMap((text) =>
    splitMailbox(asMail(text, format), {
      keepCr: o.toggle("keep-cr") ?? cli.config.bool("am.keepcr", false),
      mboxrd: format === "mboxrd",
    })
  );
}

class Session {
  readonly #cli: Cli;
  readonly #o: Options;
  readonly #directory: ByteString;

  constructor(cli: Cli, o: Options) {
    this.#cli = cli;
    this.#o = o;
    this.#directory = cli.gitPath("rebase-apply");
  }

  read(name: string): ByteString {
    return readTextIfAny(`${this.#directory}/${name}`) ?? "";
  }

  #word(name: string): ByteString {
    return trimSpace(this.read(name));
  }

  #write(name: string, text: ByteString): void {
    writeFile(`${this.#directory}/${name}`, text);
  }

  #say(line: ByteString): void {
    if (!(this.#o.toggle("quiet") ?? this.#word("quiet") === "t")) this.#cli.out(`${line}\n`);
  }

  /** The name of the current mail's file. */
  get number(): string {
    return this.#word("next").padStart(4, "0");
  }

  get #subject(): ByteString {
    return this.read("final-commit").split("\n")[0]!;
  }

  start(mails: readonly ByteString[]): void {
    const cli = this.#cli, o = this.#o;
    const state = {
      "threeway": o.toggle("3way") ?? cli.config.bool("am.threeway", false),
      "quiet": o.flag("quiet"),
      "sign": o.flag("signoff"),
      "utf8": !o.negated("utf8"),
      "keep": o.flag("keep-non-patch") ? "b" : o.flag("keep"),
      "messageid": o.toggle("message-id") ?? cli.config.bool("am.messageid", false),
      "scissors": o.toggle("scissors") ?? cli.config.bool("mailinfo.scissors", false),
      "quoted-cr": o.text("quoted-cr") ?? cli.config.get("mailinfo.quotedcr") ?? "",
      "apply-opt": o.forward(...APPLY_OPTIONS).map(shellQuote).join(" "),
      "applying": "",
      "abort-safety": cli.repo.head() ?? "",
      "next": 1,
      "last": mails.length,
    };
    makeDirectories(this.#directory);
    mails.forEach((mail, i) => this.#write(String(i + 1).padStart(4, "0"), mail));
    for (const [name, value] of Object.entries(state)) {
      this.#write(name, `${value === true ? "t" : value === false ? "f" : value}\n`);
    }
    setOrigHead(cli, cli.repo.head());
  }

  #staged(): ByteString[] {
    const { repo } = this.#cli;
    return diffTreeIndex(repo, headTree(this.#cli), repo.readIndex(), { cached: true }).map((
      pair,
    ) => pair.new.path);
  }

  #stop(reason: ByteString): never {
    const empty = this.read("patch") === ""
      ? "To commit it without changes:  git am --allow-empty\n"
      : "";
    this.#cli.out(
      joinLines([
        reason,
        this.#o.text("resolvemsg") ??
          "To go on after you fix this:   git am --continue\n" +
            "To leave this patch out:       git am --skip\n" +
            `${empty}To undo all of the patches:    git am --abort`,
      ]),
    );
    throw new Exit(128);
  }

  /** Takes the current mail apart; `false` for the note that some mail programs keep in a mailbox. */
  #parse(): boolean {
    const cli = this.#cli;
    const on = (name: string) => this.#word(name) === "t";
    const { name, email, date, subject, body, patch } = parseMail(this.read(this.number), {
      keep: on("keep") ? "all" : this.#word("keep") === "b" ? "brackets" : undefined,
      scissors: on("scissors"),
      messageId: on("messageid"),
      encoding: on("utf8") ? cli.config.get("i18n.commitencoding") ?? "UTF-8" : undefined,
      stripCr: this.#word("quoted-cr") === "strip",
    });
    if (name === "Mail System Internal Data") return false;
    const message = cleanupMessage(`${subject}\n\n${body}`, "whitespace", "#");
    this.#write("patch", patch);
    this.#write("msg", body);
    this.#write("final-commit", on("sign") ? addSignoff(cli, message) : message);
    if (name === "" && patch === "") this.#stop("The mail contains no patch.");
    this.#write(
      "author-script",
      formatAuthorScript(
        cli.ident("author", { name, email, date: date || undefined, strict: true }),
      ),
    );
    return true;
  }

  /** Applies the patch to the blobs that it names, and merges the result. */
  #threeWay(patch: ByteString, args: ByteString[]): boolean {
    const cli = this.#cli, { repo } = cli;
    const ours = cli.treeOf(repo.head());
    const files = new Map<ByteString, { mode: number; id: ObjectId }>();
    for (
      const { oldName, oldId, oldMode = MODE_FILE } of parsePatches(patch, {
        strip: Number(args.find((word) => word.startsWith("-p"))?.slice(2) ?? 1),
      })
    ) {
      if (oldName === undefined) continue;
      const id = oldId === ""
        ? findInTree(repo, ours, oldName)?.id
        : cli.tryRevision(oldId, { prefer: "blob" });
      if (id === undefined || !repo.objects.has(id)) {
        return !cli.error(
          `Cannot merge ${oldName}: the version that the patch was made for is unknown here`,
        );
      }
      files.set(oldName, { mode: oldMode, id });
    }
    const base = writeFilesTree(repo, files);
    this.#say("Looking up the files that the patch was made for");
    for (const pair of diffTrees(repo.objects, ours, base)) {
      if (pair.status !== "D") this.#say(`${pair.status}\t${pair.new.path}`);
    }
    const theirs = patchedTree(cli, base, patch, args);
    if (theirs === undefined) {
      return !cli.error(
        "The patch does not fit the versions that its own 'index' lines name; it may have " +
          "been edited",
      );
    }
    this.#say("Merging the patch, since it does not fit as it is");
    const result = mergeTrees(repo.objects, base, ours, theirs, {
      ...mergeSettings(cli),
      directoryRenames: false,
      ours: "HEAD",
      base: "constructed merge base",
      theirs: this.#subject,
    });
    repo.updateIndex((index) => applyMerge(cli, index, ours, result));
    for (const { text } of result.messages) this.#say(text);
    if (result.clean) return true;
    rerere(cli, this.#o.toggle("rerere-autoupdate"));
    return !cli.error("The patch conflicts with this branch");
  }

  #confirm(): boolean {
    const cli = this.#cli, rule = "-".repeat(26);
    while (this.#o.flag("interactive")) {
      const [key] = (cli.ask(
        "The commit will have this message:\n" +
          `${rule}\n${this.read("final-commit")}${rule}\n` +
          "Apply it? (y: yes, n: no, e: edit, v: view, a: all): ",
      ) ?? die("The input ended before the question was answered")).toLowerCase();
      if (key === "y" || key === "n") return key === "y";
      if (key === "a") this.#o.values.delete("interactive");
      if (key === "e") cli.edit(`${this.#directory}/final-commit`);
      if (key === "v") cli.out(this.read("patch"));
    }
    return true;
  }

  #apply(): void {
    const cli = this.#cli, o = this.#o;
    const patch = this.read("patch");
    if (patch === "" && o.text("empty") === "drop") return this.#say(`Skipping: ${this.#subject}`);
    if (patch === "" && o.text("empty") !== "keep") this.#stop("The mail contains no patch.");
    if (cli.runHook("applypatch-msg", [`${this.#directory}/final-commit`]) !== 0) throw new Exit(1);
    this.#say(`${patch === "" ? "Committing without changes" : "Applying"}: ${this.#subject}`);
    const args = [...splitWords(this.read("apply-opt")), ...o.forward("reject")];
    const threeWay = o.toggle("3way") ?? this.#word("threeway") === "t";
    if (
      patch !== "" &&
      applyText(
          cli,
          patch,
          ["--index", ...args, ...(threeWay ? ["-q"] : [])],
          ".git/rebase-apply/patch",
        ) !== 0
    ) {
      if (!threeWay || !this.#threeWay(patch, args)) {
        cli.advise("amWorkDir", "To look at the patch: git am --show-current-patch=diff");
        this.#stop(`Stopped at patch ${this.number}: ${this.#subject}`);
      }
      if (this.#staged().length === 0) return this.#say("The branch already has these changes.");
    }
    this.#commit();
  }

  #commit(): void {
    const cli = this.#cli, o = this.#o, { repo } = cli;
    if (cli.runHook("pre-applypatch") !== 0) throw new Exit(1);
    const head = repo.head();
    if (head === undefined) cli.err("The branch has no commits, so the patch makes its first\n");
    const now = currentTime(cli.env);
    const by = {
      ...parseSignature(parseAuthorScript(cli, this.read("author-script"))),
      ...(o.flag("ignore-date") && { time: now, zone: localZone(now) }),
    };
    const committer = cli.ident("committer", {
      date: o.flag("committer-date-is-author-date") ? `@${by.time} ${by.zone}` : undefined,
    });
    const tree = repo.updateIndex((index) => writeIndexTree(repo, index));
    recordCommit(cli, {
      tree,
      parents: head === undefined ? [] : [head],
      author: formatSignature(by),
      committer,
      extra: encodingHeader(cli),
      message: this.read("final-commit"),
    }, { head, action: "am", signing: signingOption(o) });
    cli.runHook("post-applypatch");
  }

  #advance(): void {
    for (const name of ["author-script", "final-commit"]) removeFile(`${this.#directory}/${name}`);
    this.#write("abort-safety", `${this.#cli.repo.head() ?? ""}\n`);
    this.#write("next", `${Number(this.number) + 1}\n`);
  }

  /** Applies the mails that are left. */
  proceed(): void {
    const staged = this.#staged();
    if (staged.length > 0) {
      this.#write("dirtyindex", "t\n");
      die(`Cannot apply patches over staged changes; commit or stash ${staged.join(" ")}`);
    }
    removeFile(`${this.#directory}/dirtyindex`);
    for (; Number(this.number) <= Number(this.#word("last")); this.#advance()) {
      if ((this.read("author-script") !== "" || this.#parse()) && this.#confirm()) this.#apply();
    }
    this.quit();
  }

  continue(): void {
    if (this.read("author-script") === "") {
      die(`Cannot go on: ${this.#directory}/author-script is missing`);
    }
    this.#say(`Applying: ${this.#subject}`);
    if (this.#staged().length === 0) {
      if (!this.#o.flag("allow-empty") || this.read("patch") !== "") {
        this.#stop(
          "Nothing is staged. Stage your fix with 'git add', or skip the patch if the branch " +
            "already has it.",
        );
      }
      this.#say("Nothing is staged, so the commit is empty.");
    }
    if (this.#cli.repo.readIndex().unmerged) {
      this.#stop(
        "Some files still have conflicts. Resolve each, and then run 'git add' or 'git rm' " +
          "on it.",
      );
    }
    if (this.#confirm()) this.#commit();
    this.#advance();
    this.proceed();
  }

  #returnTo(commit: ObjectId | undefined): void {
    const cli = this.#cli;
    clearOpenConflicts(cli);
    cli.repo.updateIndex((index) =>
      switchTree(cli.repo, index, undefined, cli.treeOf(commit), { discardIndex: true })
    );
    forgetMerge(cli);
  }

  skip(): void {
    this.#returnTo(this.#cli.repo.head());
    this.#advance();
    this.proceed();
  }

  abort(): void {
    const { refs, algorithm } = this.#cli.repo;
    if (this.#word("abort-safety") !== (refs.id("HEAD") ?? "")) {
      this.#cli.warn(
        "Leaving HEAD where it is, because it has moved since 'git am' stopped",
      );
    } else if (this.read("dirtyindex") === "") {
      this.#returnTo(refs.id("ORIG_HEAD"));
      refs.update({
        name: "HEAD",
        newId: refs.id("ORIG_HEAD") ?? algorithm.zero,
        message: "am --abort",
      });
    }
    this.quit();
  }

  quit(): void {
    removeTree(this.#directory);
  }
}

/** `git am` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  cli.needWorkTree();
  if (!/^(stop|drop|keep)$/.test(o.text("empty") ?? "stop")) {
    return cli.error(`--empty takes stop, drop or keep, not '${o.text("empty")}'`, 129);
  }
  const actions = [
    "continue",
    "allow-empty",
    "skip",
    "abort",
    "quit",
    "show-current-patch",
  ] as const;
  refuseTogether(o, ...actions);
  const part = o.text("show-current-patch");
  if (part !== undefined && part !== "raw" && part !== "diff") {
    return cli.error(`--show-current-patch takes diff or raw, not '${part}'`, 129);
  }
  if (new Set(o.forward("show-current-patch").map((word) => word.endsWith("=diff"))).size > 1) {
    die("--show-current-patch is either raw or diff");
  }
  const action = o.lastOf(...actions);
  const session = new Session(cli, o);
  if (session.read("last") === "") {
    if (exists(cli.gitPath("rebase-apply"))) {
      if (action !== "abort" && action !== "quit") {
        die(".git/rebase-apply is left from an earlier run; clear it with 'git am --abort'");
      }
      session.quit();
      return 0;
    }
    if (action !== undefined) die("No 'git am' is in progress");
    session.start(readMails(cli, o));
  } else if (o.rest.length > 0 || (action === undefined && !currentProcess().isTerminal("stdin"))) {
    die("An earlier 'git am' is unfinished; end it with --continue, --skip or --abort first");
  }
  if (action === "show-current-patch") {
    cli.out(session.read(o.text(action) === "diff" ? "patch" : session.number));
  } else session[action === "allow-empty" ? "continue" : action ?? "proceed"]();
  return 0;
}
