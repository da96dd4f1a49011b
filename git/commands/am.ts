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
import { applyMerge } from "../verbs/merging/_apply_merge.ts";
import { formatAuthorScript, parseAuthorScript } from "../verbs/merging/_author_script.ts";
import { headTree } from "../verbs/_head_tree.ts";
import { mergeSettings } from "../verbs/merging/_merge_settings.ts";
import { removeMergeState } from "../verbs/merging/_merge_state.ts";
import { addSignoff, cleanupMessage } from "../verbs/_message.ts";
import { encodingHeader, recordCommit, setOrigHead } from "../verbs/_record_commit.ts";
import { clearOpenConflicts, rerere } from "../verbs/merging/_rerere.ts";
import { die, Exit } from "../verbs/context.ts";
import { switchTree } from "../worktree.ts";
import type { Cli } from "./_cli.ts";
import {
  type Options,
  parseOptions,
  refuseTogether,
  signingOption,
  usageError,
} from "./_options.ts";
import { applyText, patchedTree } from "./apply.ts";
import { readMailboxes } from "./mailsplit.ts";

const USAGE =
  "git am [<options>] [(<mbox> | <Maildir>)...]\n   or: git am [<options>] (--continue | --skip | --abort)";
const SPEC =
  "i,interactive 3,3way q,quiet s,signoff u,utf8 k,keep keep-non-patch m,message-id keep-cr c,scissors quoted-cr= whitespace= ignore-space-change ignore-whitespace directory= exclude* include* C= p= patch-format= reject resolvemsg= r,resolved,continue skip abort quit show-current-patch? allow-empty committer-date-is-author-date ignore-date rerere-autoupdate S,gpg-sign? empty=";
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
    throw new Exit(128, "Patch format detection failed.\n");
  }
  return text;
}

function readMails(cli: Cli, o: Options): ByteString[] {
  const format = o.text("patch-format");
  if (!/^(mbox|mboxrd|stgit|stgit-series|hg)$/.test(format ?? "mbox")) {
    throw usageError(`error: invalid value for '--patch-format': '${format}'`, USAGE);
  }
  let texts = readMailboxes(cli, o.rest);
  if (o.rest.length > 0 && texts[0] === "") throw new Exit(128, "Patch format detection failed.\n");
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
      ? 'To record the empty patch as an empty commit, run "git am --allow-empty".\n'
      : "";
    this.#cli.out(
      joinLines([
        reason,
        this.#o.text("resolvemsg") ??
          `When you have resolved this problem, run "git am --continue".\nIf you prefer to skip this patch, run "git am --skip" instead.\n${empty}To restore the original branch and stop patching, run "git am --abort".`,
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
    if (name === "" && patch === "") this.#stop("Patch is empty.");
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
          `sha1 information is lacking or useless (${oldName}).\nerror: could not build fake ancestor`,
        );
      }
      files.set(oldName, { mode: oldMode, id });
    }
    const base = writeFilesTree(repo, files);
    this.#say("Using index info to reconstruct a base tree...");
    for (const pair of diffTrees(repo.objects, ours, base)) {
      if (pair.status !== "D") this.#say(`${pair.status}\t${pair.new.path}`);
    }
    const theirs = patchedTree(cli, base, patch, args);
    if (theirs === undefined) {
      return !cli.error(
        "Did you hand edit your patch?\nIt does not apply to blobs recorded in its index.",
      );
    }
    this.#say("Falling back to patching base and 3-way merge...");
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
    return !cli.error("Failed to merge in the changes.");
  }

  #confirm(): boolean {
    const cli = this.#cli, rule = "-".repeat(26);
    while (this.#o.flag("interactive")) {
      const [key] = (cli.ask(
        `Commit Body is:\n${rule}\n${
          this.read("final-commit")
        }${rule}\nApply? [y]es/[n]o/[e]dit/[v]iew patch/[a]ccept all: `,
      ) ?? die("unable to read from stdin; aborting")).toLowerCase();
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
    if (patch === "" && o.text("empty") !== "keep") this.#stop("Patch is empty.");
    if (cli.runHook("applypatch-msg", [`${this.#directory}/final-commit`]) !== 0) throw new Exit(1);
    this.#say(`${patch === "" ? "Creating an empty commit" : "Applying"}: ${this.#subject}`);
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
        cli.advise("amWorkDir", "Use 'git am --show-current-patch=diff' to see the failed patch");
        this.#stop(`Patch failed at ${this.number} ${this.#subject}`);
      }
      if (this.#staged().length === 0) return this.#say("No changes -- Patch already applied.");
    }
    this.#commit();
  }

  #commit(): void {
    const cli = this.#cli, o = this.#o, { repo } = cli;
    if (cli.runHook("pre-applypatch") !== 0) throw new Exit(1);
    const head = repo.head();
    if (head === undefined) cli.err("applying to an empty history\n");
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
      die(`Dirty index: cannot apply patches (dirty: ${staged.join(" ")})`);
    }
    removeFile(`${this.#directory}/dirtyindex`);
    for (; Number(this.number) <= Number(this.#word("last")); this.#advance()) {
      if ((this.read("author-script") !== "" || this.#parse()) && this.#confirm()) this.#apply();
    }
    this.quit();
  }

  continue(): void {
    if (this.read("author-script") === "") {
      die(`cannot resume: ${this.#directory}/author-script does not exist.`);
    }
    this.#say(`Applying: ${this.#subject}`);
    if (this.#staged().length === 0) {
      if (!this.#o.flag("allow-empty") || this.read("patch") !== "") {
        this.#stop(
          "No changes - did you forget to use 'git add'?\nIf there is nothing left to stage, chances are that something else\nalready introduced the same changes; you might want to skip this patch.",
        );
      }
      this.#say("No changes - recorded it as an empty commit.");
    }
    if (this.#cli.repo.readIndex().unmerged) {
      this.#stop(
        "You still have unmerged paths in your index.\nYou should 'git add' each file with resolved conflicts to mark them as such.\nYou might run `git rm` on a file to accept \"deleted by them\" for it.",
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
    removeMergeState(cli);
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
        "You seem to have moved HEAD since the last 'am' failure.\nNot rewinding to ORIG_HEAD",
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
  const o = parseOptions(cli, args, SPEC, USAGE);
  cli.needWorkTree();
  if (!/^(stop|drop|keep)$/.test(o.text("empty") ?? "stop")) {
    return cli.error(`invalid value for '--empty': '${o.text("empty")}'`, 129);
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
    return cli.error(`invalid value for '--show-current-patch': '${part}'`, 129);
  }
  if (new Set(o.forward("show-current-patch").map((word) => word.endsWith("=diff"))).size > 1) {
    die("--show-current-patch is either raw or diff");
  }
  const action = o.lastOf(...actions);
  const session = new Session(cli, o);
  if (session.read("last") === "") {
    if (exists(cli.gitPath("rebase-apply"))) {
      if (action !== "abort" && action !== "quit") {
        die('Stray .git/rebase-apply directory found.\nUse "git am --abort" to remove it.');
      }
      session.quit();
      return 0;
    }
    if (action !== undefined) die("Resolve operation not in progress, we are not resuming.");
    session.start(readMails(cli, o));
  } else if (o.rest.length > 0 || (action === undefined && !currentProcess().isTerminal("stdin"))) {
    die("previous rebase directory .git/rebase-apply still exists but mbox given.");
  }
  if (action === "show-current-patch") {
    cli.out(session.read(o.text(action) === "diff" ? "patch" : session.number));
  } else session[action === "allow-empty" ? "continue" : action ?? "proceed"]();
  return 0;
}
