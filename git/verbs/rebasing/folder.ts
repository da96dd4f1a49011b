/**
 * The folder `rebase-merge`. Its files are those that Git keeps there, so that either program can
 * go on with what the other began.
 *
 * @module
 */
import { type ByteString, joinLines, shellQuote } from "../../_bytes.ts";
import { exists, makeDirectories, readTextIfAny, removeTree, writeFile } from "../../_files.ts";
import { splitWords } from "../../system/program.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { type Context, die } from "../context.ts";
import { finishAutostash } from "../merging/autostash.ts";
import { type StateFiles, writeStateFiles } from "../merging/merge_state.ts";
import { type Signing, signingArguments } from "../signing.ts";
import type { Step } from "./todo.ts";

/** The file that names the local changes that a rebase has put away. */
export const AUTOSTASH = "rebase-merge/autostash";
/** The prefix of the refs that `label` steps make. */
export const LABELS = "refs/rewritten/";
/** The file with the steps that are left. */
export const TODO = "git-rebase-todo";

/** The file of one setting. `undefined` stands for a missing file. */
interface Codec<T> {
  readonly file: string;
  encode(value: T): ByteString | undefined;
  decode(text: ByteString | undefined): T;
}

function presence(file: string, content = ""): Codec<boolean | undefined> {
  return {
    file,
    encode: (isOn) => isOn ? content : undefined,
    decode: (text) => text !== undefined,
  };
}

function line(file: string): Codec<ByteString | undefined> {
  return { file, encode: (value) => value && `${value}\n`, decode: (text) => text };
}

const CODECS = {
  branch: {
    file: "head-name",
    encode: (name?: ByteString) => `${name ?? "detached HEAD"}\n`,
    decode: (text?: ByteString) => text?.startsWith("refs/") ? text : undefined,
  },
  copiesAuthorDate: presence("cdate_is_adate"),
  dropsEmptied: presence("drop_redundant_commits"),
  keepsEmptied: presence("keep_redundant_commits"),
  oldTip: line("orig-head"),
  onto: line("onto"),
  /** The empty commit that `HEAD` is at before a root commit is made. It is nobody's parent. */
  placeholder: line("squash-onto"),
  quiet: presence("quiet", "t\n"),
  remakesAll: presence("force-rebase"),
  resetsAuthorDate: presence("ignore_date"),
  retriesExec: presence("reschedule-failed-exec"),
  signing: {
    file: "gpg_sign_opt",
    encode: (key: Signing) => key ? joinLines(signingArguments(key)) : undefined,
    decode: (text?: ByteString): Signing => text !== undefined && (text.slice("-S".length) || true),
  },
  signsOff: presence("signoff", "--signoff\n"),
  stagesResolutions: {
    file: "allow_rerere_autoupdate",
    encode: (isOn?: boolean) =>
      isOn === undefined ? isOn : `--${isOn ? "" : "no-"}rerere-autoupdate`,
    decode: (text?: ByteString) => text === undefined ? text : text === "--rerere-autoupdate",
  },
  strategy: line("strategy"),
  strategyOptions: {
    file: "strategy_opts",
    encode: (words: ByteString[]) =>
      words.map((word) => ` ${shellQuote(`--${word}`)}`).join("") || undefined,
    decode: (text = "") => splitWords(text).map((word) => word.replace(/^--/, "")),
  },
  verbose: presence("verbose"),
};

/** The choices that hold for a whole rebase. */
export type Settings = { [Name in keyof typeof CODECS]: ReturnType<typeof CODECS[Name]["decode"]> };

/** A ref that an `update-ref` step moves at the end. `newId` is zero until the step has run. */
interface Claim {
  readonly name: ByteString;
  readonly oldId: ObjectId;
  readonly newId: ObjectId;
}

/** The stored state of a rebase. */
export class RebaseFolder {
  readonly context: Context;
  readonly path: ByteString;

  constructor(context: Context) {
    this.context = context;
    this.path = context.gitPath("rebase-merge");
  }

  get exists(): boolean {
    return exists(this.path);
  }

  /** The commit that the next step builds on. */
  get head(): ObjectId {
    return this.context.repo.head() ?? die("HEAD points to no commit");
  }

  create(settings: Settings): void {
    makeDirectories(this.path);
    for (const [name, { file, encode }] of Object.entries<Codec<unknown>>(CODECS)) {
      this.write({ [file]: encode(settings[name as keyof Settings]) });
    }
    this.write({ interactive: "" });
  }

  setting<Name extends keyof Settings>(name: Name): Settings[Name] {
    const { file, decode } = CODECS[name];
    return decode(this.read(file)) as Settings[Name];
  }

  /** Returns the text of a file, without its last line feed. */
  read(name: string): ByteString | undefined {
    return readTextIfAny(`${this.path}/${name}`)?.replace(/\n$/, "");
  }

  lines(name: string): ByteString[] {
    return this.read(name)?.split("\n").filter(Boolean) ?? [];
  }

  write(files: StateFiles): void {
    writeStateFiles(this.context, files, "rebase-merge/");
  }

  append(name: string, text: ByteString): void {
    writeFile(`${this.path}/${name}`, text, { append: true });
  }

  /** Returns the start of a reflog message. */
  action(phase?: string): ByteString {
    const command = this.context.env.get("GIT_REFLOG_ACTION") ?? "rebase";
    return phase === undefined ? command : `${command} (${phase})`;
  }

  claims(): Claim[] {
    const records = this.read("update-refs")?.matchAll(/(?<name>.+)\n(?<oldId>.+)\n(?<newId>.+)/g);
    return Array.from(records ?? [], ({ groups }) => groups as unknown as Claim);
  }

  /**
   * Remembers where the refs of `update-ref` steps are now, so that nobody else moves them. The ref
   * `reached` is to end at `HEAD`.
   */
  claimRefs(steps: readonly Step[], reached?: ByteString): void {
    const { refs, algorithm: { zero } } = this.context.repo;
    const names = new Set(
      steps.filter(({ verb }) => verb === "update-ref").map(({ text }) => text),
    );
    const known = this.claims().filter(({ name, newId }) => names.delete(name) || newId !== zero);
    const added = [...names].map((name) => ({ name, oldId: refs.id(name) ?? zero, newId: zero }));

    const lines = [...known, ...added]
      .flatMap(({ name, oldId, newId }) => [name, oldId, name === reached ? this.head : newId]);
    this.write({ "update-refs": joinLines(lines) || undefined });
  }

  /** Ends the rebase. Local changes that it put away come back, or else become a stash. */
  remove(appliesAutostash = true): void {
    const { refs, algorithm } = this.context.repo;
    finishAutostash(this.context, appliesAutostash, AUTOSTASH);

    for (const { name } of refs.list(LABELS)) refs.update({ name, newId: algorithm.zero });
    // The conflicts of an autostash outlive the rebase, and `Git.abort()` knows them by this file.
    if (!exists(this.context.gitPath("AUTO_MERGE_STASH"))) {
      writeStateFiles(this.context, { AUTO_MERGE: undefined });
    }
    removeTree(this.path);
  }
}
