/**
 * Runs the scripts in `testdata/scripts`, and reads and writes what the real Git did in them.
 *
 * In `NAME.txt`, `== script < parent` starts a script from the files, directory and variables that
 * its parent left. Every other line is a case for the shell of `_test_shell.ts`. `{a|b}` makes a case
 * of each alternative. Such cases, and those after `? `, are undone before the next one.
 *
 * `NAME.out` has each case after `$ `, and then its standard output (`o`), standard error (`e`), exit
 * codes (`x`) and changes to files, refs, reflogs and indexes (`f`). More than a few lines are
 * replaced by their number and digest (`o#`). A known difference is announced by `o!`. Git's first
 * lines follow it, with `o-` for those that ours lack.
 *
 * A case that is undone may be marked `soak` there, and then runs only under `GROUNDWORK_SOAK`. Those
 * are the ones that add least for their cost. The marks last when a file is recorded again.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { encodeText, fromByteString } from "./_bytes.ts";
import { Sandbox, type Snapshot } from "./_test_sandbox.ts";
import { executeInShell, type GitCall, Shell } from "./_test_shell.ts";
import { runCommand } from "./commands/main.ts";
import type { Outcome } from "./verbs/_nested.ts";

export const FOLDER: URL = new URL("./testdata/scripts/", import.meta.url);
/** The file whose scripts the others may start from. */
export const BASE = "base";
export const SOAK_MARK = "soak";
export const CHANNELS = ["o", "e", "x", "f"] as const;
export type Channel = typeof CHANNELS[number];
/** The lines of each channel. */
export type Observation = Record<Channel, string[]>;

/** A zone with minutes in its offset, so that no mix-up with UTC goes unseen. */
const ZONE = "Asia/Kolkata";
const START_SECONDS = 1_600_000_000;
const HEADING = /^== (.*?)(?: < (.*))?$/;
const ALTERNATIVES = /(?<![@^$])\{((?:[^{}]|\{[^{}]*\})*\|(?:[^{}]|\{[^{}]*\})*)\}/;
/** Commands after which the folder is not scanned, since that costs as much as they do. */
const READER =
  /^(annotate|blame|cat-file|check-.*|cherry|diff.*|for-each-ref|grep|log|ls-.*|merge-base|name-rev|range-diff|rev-.*|shortlog|show.*|var|whatchanged)$/;
const MAX_PLAIN_LINES = 2;
const MAX_DIFFERING_LINES = 12;
const MAX_LINE_LENGTH = 110;

/** The names of the files of scripts, {@linkcode BASE} first. */
export function scriptFiles(): string[] {
  const names = [...Deno.readDirSync(FOLDER)].flatMap(({ name }) =>
    name.match(/.*(?=\.txt$)/) ?? []
  );
  return [BASE, ...names.filter((name) => name !== BASE).sort()];
}

function alternativesOf(line: string): string[] {
  const match = ALTERNATIVES.exec(line);
  if (match === null) return [line];
  const rests = alternativesOf(line.slice(match.index + match[0].length));
  return match[1]!.split("|")
    .flatMap((one) => rests.map((rest) => line.slice(0, match.index) + one + rest));
}

/** The recorded headings and cases of a file, each with the lines that follow it. */
export function readRecords(name: string): string[][] {
  return Deno.readTextFileSync(new URL(`${name}.out`, FOLDER)).split(/^(?=\$ |== )/m)
    .map((record) => record.trimEnd().split("\n"));
}

/** The cases that only soak tests run, each as its script's name and its line. */
export function soakCases(records: readonly string[][]): Set<string> {
  const cases = new Set<string>();
  let script = "";
  for (const [line = "", mark] of records) {
    script = HEADING.exec(line)?.[1] ?? script;
    if (mark === SOAK_MARK) cases.add(`${script}\n${line.slice(2)}`.trimEnd());
  }
  return cases;
}

/** Runs our Git inside this process. */
export function ourGit({ args, cwd, env, input }: GitCall): Promise<Outcome> {
  return runCommand(args, { cwd, env, input: fromByteString(input), execute: executeInShell });
}

interface Start {
  files: Snapshot;
  cwd: string;
  env: Record<string, string>;
  /** The number of runs of `git`, which gives the time of the next one. */
  ticks: number;
}

/** Runs scripts in a folder with one of the two programs. While it lives, it sets the time zone and turns stack traces off. */
export class Player implements Disposable {
  readonly #sandbox: Sandbox;
  readonly #git: (call: GitCall) => Promise<Outcome>;
  readonly #ends = new Map<string, Start>();
  readonly #zone = Deno.env.get("TZ");
  readonly #stackTraceLimit = Error.stackTraceLimit;

  constructor(folder: string, git: (call: GitCall) => Promise<Outcome>) {
    Deno.env.set("TZ", ZONE);
    // Each command looks for dozens of files that are not there, and the traces took a fifth of the time.
    Error.stackTraceLimit = 0;
    this.#sandbox = new Sandbox(folder);
    this.#git = git;
    const { root } = this.#sandbox;
    const settings = "[core]\ntrustctime = false\n[init]\ndefaultBranch = main\n" +
      '[maintenance]\nauto = false\n[protocol "file"]\nallow = always\n';
    Deno.writeTextFileSync(`${root}/.gitconfig`, settings);
    this.#sandbox.scan();
    const env = {
      GIT_AUTHOR_NAME: "A U Thor",
      GIT_AUTHOR_EMAIL: "author@example.com",
      GIT_COMMITTER_NAME: "C O Mitter",
      GIT_COMMITTER_EMAIL: "committer@example.com",
      GIT_CEILING_DIRECTORIES: root.replace(/\/root$/, ""),
      GIT_CONFIG_NOSYSTEM: "1",
      GIT_EDITOR: ":",
      GIT_TEMPLATE_DIR: "",
      GIT_TERMINAL_PROMPT: "0",
      GIT_TEST_DATE_NOW: `${START_SECONDS + 30 * 86_400}`,
      GIT_TEST_FSYNC: "0",
      FILTER_BRANCH_SQUELCH_WARNING: "1",
      HOME: root,
      TZ: ZONE,
    };
    this.#ends.set("", { files: this.#sandbox.save(), cwd: root, env, ticks: 0 });
  }

  [Symbol.dispose](): void {
    Error.stackTraceLimit = this.#stackTraceLimit;
    if (this.#zone === undefined) Deno.env.delete("TZ");
    else Deno.env.set("TZ", this.#zone);
  }

  /** Yields each case of a file with what it did, and each heading and skipped case without. */
  async *play(
    name: string,
    skipped: ReadonlySet<string> = new Set(),
  ): AsyncGenerator<[line: string, observation?: Observation]> {
    let script = "";
    for (const line of Deno.readTextFileSync(new URL(`${name}.txt`, FOLDER)).split("\n")) {
      if (line === "" || line.startsWith("#")) continue;
      const heading = HEADING.exec(line);
      if (heading !== null) {
        script = heading[1]!;
        const parent = this.#ends.get(heading[2] ?? "");
        if (parent === undefined) throw new Error(`There is no script '${heading[2]}'`);
        this.#ends.set(script, parent);
        yield [line];
        continue;
      }
      const cases = alternativesOf(line.replace(/^\? /, ""));
      for (const one of cases) {
        if (one !== line && skipped.has(`${script}\n${one}`.trimEnd())) {
          yield [`$ ${one}`];
          continue;
        }
        const [observation, end] = await this.#run(one, this.#ends.get(script)!);
        if (one === line) this.#ends.set(script, { ...end, files: this.#sandbox.save() });
        yield [`$ ${one}`, observation];
      }
    }
  }

  async #run(line: string, start: Start): Promise<[Observation, Omit<Start, "files">]> {
    const sandbox = this.#sandbox;
    sandbox.restore(start.files);
    const shell = new Shell(start.cwd, start.env);
    const text = { out: "", err: "" };
    const run = shell.run(encodeText(line), {
      input: "",
      out: (more) => text.out += more,
      err: (more) => text.err += more,
    });
    const codes: number[] = [];
    let { ticks } = start;
    let writes = /[>;&]|--output/.test(line) || !line.includes("git ");
    for (let step = run.next(); !step.done;) {
      const { args, env } = step.value;
      const seconds = START_SECONDS + 3600 * ticks++;
      env.GIT_AUTHOR_DATE ??= `${seconds - 1000} +0200`;
      env.GIT_COMMITTER_DATE ??= `${seconds} -0700`;
      writes ||= !READER.test(args.find((word) => /^[a-z-]{3,}$/.test(word)) ?? "");
      const outcome = await this.#git(step.value);
      codes.push(outcome.code);
      step = run.next(outcome);
    }
    const hide = (one: string) => one.replaceAll(sandbox.root, "ROOT");
    const lines = (one: string) => hide(one).match(/[^\n]*\n|[^\n]+/g) ?? [];
    const observation = {
      o: lines(text.out),
      // Of a line of progress, a terminal shows only the end.
      // deno-lint-ignore no-control-regex
      e: lines(text.err.replace(/^[^\n]*\r(\x1b\[K)?/gm, "")),
      x: codes.some((code) => code !== 0) ? [`${codes.join(" ")}\n`] : [],
      f: writes ? sandbox.scan().map((change) => `${hide(change)}\n`) : [],
    };
    return [observation, { cwd: shell.cwd, env: shell.env, ticks }];
  }
}

function digest(text: string): string {
  return createHash("sha1").update(text).digest("hex").slice(0, 8);
}

/** Makes a line printable and short. */
function show(line: string): string {
  const text = line.replace(/\n$|$/, (end) => end ? "" : "%").replace(
    /[^ -~]| $/g,
    (one) => one === "\n" ? "\\n" : `\\x${one.charCodeAt(0).toString(16).padStart(2, "0")}`,
  );
  if (text.length <= MAX_LINE_LENGTH) return text;
  return `${text.slice(0, MAX_LINE_LENGTH - 12)}... ${digest(text)}`;
}

/** Writes down a channel on which both programs agree. */
export function agreement(channel: Channel, lines: readonly string[]): string[] {
  if (lines.length > MAX_PLAIN_LINES) {
    return [`${channel}# ${lines.length} ${digest(lines.join(""))}`];
  }
  return lines.map((line) => `${channel} ${show(line)}`.trimEnd());
}

/** Writes down a channel on which they differ. Nothing but the marks comes from our own output. */
export function difference(channel: Channel, git: string[], ours: string[]): string[] {
  const shown = new Set(ours.map(show));
  return [
    `${channel}! ${git.length} ${digest(git.join(""))}`,
    ...git.slice(0, MAX_DIFFERING_LINES).map(show)
      .map((line) => `${channel}${shown.has(line) ? "" : "-"} ${line}`.trimEnd()),
  ];
}

/** Writes down our lines so that they equal the recorded ones if nothing has changed. */
export function inRecordedForm(channel: Channel, recorded: string[], ours: string[]): string[] {
  const [header = "", ...lines] = recorded;
  if (header[1] !== "!") return agreement(channel, ours);
  if (header.slice(3) === `${ours.length} ${digest(ours.join(""))}`) {
    return ["the known difference is gone: record again"];
  }
  const shown = new Set(ours.map(show));
  const texts = lines.map((line) => line.replace(/^.-? ?/, ""));
  return [
    header,
    ...texts.map((line) => `${channel}${shown.has(line) ? "" : "-"} ${line}`.trimEnd()),
  ];
}
