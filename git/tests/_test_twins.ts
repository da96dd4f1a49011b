/**
 * Two copies of the same repositories, one changed by the real Git and one by ours.
 *
 * A step is a line of text: a command line without `git`, or an edit that starts with `!` (see
 * `edit()`). It runs in the clone `r`, unless it starts with another folder, as in `w: status` or
 * `'r/e f': status`.
 * After a leading `? `, the output of any command is compared. The text after ` <<< ` is the standard
 * input.
 *
 * @module
 */
import { dirname } from "@std/path/posix";
import { decodeText, encodeText, shellQuote, toByteString } from "../_bytes.ts";
import { type DiskState, readDiskState, stateDifferences } from "./_test_disk_state.ts";
import { maskOutput } from "./_test_prose.ts";
import { type FolderCopy, readFolder, scratchFolder, writeFolder } from "./_test_scratch.ts";
import { ENV, type Ran, withoutStacks } from "./_test_support.ts";
import { runCommand } from "../commands/main.ts";
import { intendedDifference } from "./_test_intended.ts";
import type { Case } from "./_test_stated_result.ts";
import { crashOf, lostWork, type Side } from "./_test_kept_work.ts";

/**
 * `r` is a clone of `origin.git`, one commit behind on `main`. `topic` contains a merge, `side`
 * renames files, and `sub` and `sub2` have the submodule `lib` at different commits.
 */
const TEMPLATE = String.raw`set -e
lines() { for f; do mkdir -p "$(dirname "$f")"; seq -f "line %g of $f" 12 >"$f"; done; }
change() { sed -i "$2s/.*/$3/" "$1"; }
save() { GIT_COMMITTER_DATE="$((time += 60)) -0700"; git add -A; git commit -qm "$1"; }
time=1112900000
git init -qb main lib; cd lib
lines a b; save l1; change a 2 l2; save l2; git branch old HEAD~; cd ..
git clone -q --bare lib lib.git; git init -qb main start; cd start
lines a b c.txt d/x d/y d/e/z o/p; echo '*.log' >.gitignore; save one
change a 2 two; save two
git checkout -qb topic; change b 2 t1; lines n; save t1
git checkout -qb feature; change d/x 6 f1; save f1
git checkout -q topic; change a 10 t2; save t2; git merge -q --no-edit feature
git checkout -qb side main; git mv b d/b; change a 6 s1; save s1; git mv o m; change d/x 6 s2; save s2
git checkout -q main; change a 6 three; lines o/q; save three; git tag -a -m v1 v1
git checkout -qb sub; git update-index --add --cacheinfo "160000,$(git -C ../lib rev-parse old),lib"
mkdir lib; printf '[submodule "lib"]\n\tpath = lib\n\turl = ../lib.git\n' >.gitmodules; save lib
git checkout -qb sub2; git update-index --cacheinfo "160000,$(git -C ../lib rev-parse main),lib"
save lib2; git checkout -q main; change d/y 10 four; save four; cd ..
git clone -q --bare --no-local start origin.git; git clone -q --no-local origin.git r; cd r
for b in topic side sub sub2; do git branch -q $b origin/$b; done
git reset -q --hard HEAD~; git update-ref refs/remotes/origin/main HEAD
git remote set-url origin ../origin.git; git -C ../lib.git repack -adq
rm -rf ../lib ../start ../lib.git/info ../lib.git/objects/info`;

const SETTINGS = `[maintenance]\nauto = false\n[gc]\nauto = 0\n[receive]\nautogc = false
[init]\ntemplateDir =\n[protocol "file"]\nallow = always\n`;

/** The commands whose output is compared too. */
const REPORTS = /^(status|diff|log|ls-files|stash list|worktree list|submodule status)\b/;

/** The commands in which Git takes a file with outdated stat data for a changed one. */
const TRUSTS_STAT =
  /^(reset --(keep|merge)|\S+ --(abort|skip)|apply|merge|pull|sparse-checkout|rebase)\b/;

/** The commands that only prepare others, and cannot lose work. */
const PREPARES =
  /^(config|update-index --(refresh|skip-worktree|assume-unchanged)|diff|format-patch)\b/;

/** The heading of a combined hunk, with or without colors. */
const COMBINED_HEADING = /(?<=^\S*@@@ .* @@@\S*) (?<reset>\p{Cc}\[m|)(?<text>.+)\k<reset>$/gmu;

/** Our output as Git has it, which drops the last character of each such heading. */
function withCutHeadings(output: string): string {
  return output.replace(
    COMBINED_HEADING,
    (_, reset, text) => text.length === 1 ? "" : ` ${reset}${text.slice(0, -1)}${reset}`,
  );
}

const REFRESH = ["update-index", "-q", "--refresh", "--force-write-index"];

/** The commands in which Git ignores `merge.renames`. We obey it, so it is overridden for ours. */
const IGNORES_RENAMES = /^(-c '.*' )?(merge|pull|rebase|cherry-pick|revert|stash|commit)\b/;

/** Prints what the objects in the file `ids` reach, from each repository that has them. */
const READ_OBJECTS = `for d in r/.git r/.git/modules/lib r/.git/worktrees/*/modules/lib; do
  [ -d $d/objects ] && (export GIT_DIR=$d GIT_WORK_TREE=.
    git rev-list --objects --no-object-names --ignore-missing --stdin <../ids | git cat-file --batch)
done`;

interface Step {
  folder: string;
  line: string;
  words: string[];
  input: string;
  comparesOutput: boolean;
}

const STEP =
  /^(?:(?<quote>'?)(?<folder>(?<=')[^']+|[\w/]+)\k<quote>: )?(?<question>\? )?(?<line>.*?)(?: <<< (?<input>.*))?$/s;

function parseStep(step: string): Step {
  const { folder = "r", question, line = "", input = "" } = STEP.exec(step)!.groups!;
  const words = [...line.matchAll(/'([^']*)'|(\S+)/g)].map((match) => match[1] ?? match[2]!);
  const comparesOutput = question !== undefined || REPORTS.test(line);
  return { folder, line, words, input, comparesOutput };
}

function info(path: string): Deno.FileInfo | undefined {
  try {
    return Deno.lstatSync(path);
  } catch {
    return undefined;
  }
}

/** Changes a file as a user would. Whatever is in the way is removed. */
function edit(folder: string, [verb, name, ...rest]: string[]): void {
  const path = `${folder}/${name}`;
  for (let above = dirname(path); above !== folder; above = dirname(above)) {
    if (info(above)?.isDirectory === false) Deno.removeSync(above);
  }
  const old = info(path);
  if (verb === "!chmod") return old?.isFile ? Deno.chmodSync(path, old.mode! ^ 0o111) : undefined;
  let text = old?.isFile
    ? Deno.readTextFileSync(path)
    : Array.from({ length: 12 }, (_, i) => `line ${i + 1} of ${name}\n`).join("");
  if (old && (verb === "!remove" || verb === "!link" || !old.isFile)) {
    Deno.removeSync(path, { recursive: true });
  }
  if (verb === "!remove") return;
  Deno.mkdirSync(dirname(path), { recursive: true });
  if (verb === "!link") return Deno.symlinkSync(rest[0]!, path);
  if (verb === "!write") text = `${rest.join("\n")}\n`;
  else if (verb === "!crlf") text = text.replace(/\r?\n/g, "\r\n");
  else if (verb === "!resolve") text = text.replace(/^[<=>|]{7}.*\n/gm, "");
  else if (verb === "!line") {
    const lines = text.split("\n");
    lines[Math.min(Number(rest[0]), lines.length) - 1] = rest[1]!;
    text = lines.join("\n");
  } else throw new Error(`Unknown edit ${verb}`);
  if (!old?.isFile || text !== Deno.readTextFileSync(path)) Deno.writeTextFileSync(path, text);
}

/** The templates that this process has built, by their `setup`. */
const templates = new Map<string, FolderCopy>();

/** The two copies. One shell starts every real Git, as forking this process costs far more. */
export class Twins implements AsyncDisposable {
  readonly #scratch = scratchFolder();
  readonly #root = this.#scratch.path;
  readonly #env = {
    ...ENV,
    PATH: Deno.env.get("PATH") ?? "",
    HOME: this.#root,
    GIT_CONFIG_GLOBAL: `${this.#root}/settings`,
    GIT_CEILING_DIRECTORIES: this.#root,
    GIT_EDITOR: ":",
    LC_ALL: "C",
  };
  readonly #shell = new Deno.Command("sh", {
    env: this.#env,
    clearEnv: true,
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  readonly #input = this.#shell.stdin.getWriter();
  readonly #output = this.#shell.stdout.getReader();
  #time = 0;
  #converts = false;
  #edited = false;
  #edits = 0;
  /** The real Git's side after the last command. */
  state: DiskState = new Map();
  /** How often each intended difference was met. */
  readonly intended = new Map<string, number>();
  /** How many commands were compared, and after how many the sides differed without a loss. */
  readonly counts = { commands: 0, differing: 0 };
  /** The latest step after which the sides differed. */
  lastCase: Case | undefined;
  /** All that has changed the real side, as functions that do the same below another folder. */
  #journal: ((side: string) => unknown)[] = [];
  readonly #judges: "everything" | "losses";
  readonly #setup: string;

  /**
   * With `losses`, only a loss of work or a crash counts as a difference. `setup` is a script that
   * changes the template's `r`.
   */
  constructor(judges: "everything" | "losses" = "everything", setup = "") {
    this.#judges = judges;
    this.#setup = setup;
    Deno.writeTextFileSync(this.#env.GIT_CONFIG_GLOBAL, SETTINGS);
    for (const name of ["template", "real", "ours", "trial"]) {
      Deno.mkdirSync(`${this.#root}/${name}`);
    }
  }

  async #onRealSide<T>(action: (side: string) => T): Promise<Awaited<T>> {
    this.#journal.push(action);
    return await action(`${this.#root}/real`);
  }

  async #run(folder: string, line: string): Promise<Ran> {
    const out = `${this.#root}/out`, err = `${this.#root}/err`;
    await this.#input.write(new TextEncoder().encode(
      `{ cd ${shellQuote(folder)} && { ${line}; }; } </dev/null >'${out}' 2>'${err}'; echo $?\n`,
    ));
    const code = Number(new TextDecoder().decode((await this.#output.read()).value));
    return { code, out: Deno.readTextFileSync(out), err: Deno.readTextFileSync(err) };
  }

  async #buildTemplate(): Promise<void> {
    const folder = `${this.#root}/template`;
    const { code, err } = await this.#run(
      folder,
      `sh -c ${shellQuote(`${TEMPLATE}\n${this.#setup}`)}`,
    );
    if (code !== 0) throw new Error(`Cannot build the template: ${err}`);
    templates.set(this.#setup, readFolder(folder));
  }

  #copyTemplate(side: string): void {
    Deno.removeSync(side, { recursive: true });
    Deno.mkdirSync(side);
    writeFolder(side, templates.get(this.#setup)!);
  }

  /** Makes both sides fresh copies of the template. */
  async reset(): Promise<void> {
    if (!templates.has(this.#setup)) await this.#buildTemplate();
    for (const side of ["real", "ours"]) this.#copyTemplate(`${this.#root}/${side}`);
    this.#journal = [];
    this.#time = 1112912000;
    this.#edited = false;
    this.#converts = false;
    await this.step("update-index --refresh");
    if (this.#edited) this.state = readDiskState(`${this.#root}/real`);
  }

  /** Takes a step on both sides, and describes how they differ afterwards, if they do. */
  async step(step: string, { adopts = true } = {}): Promise<string | undefined> {
    const { folder, line, words, input, comparesOutput } = parseStep(step);
    const real = `${this.#root}/real`, ours = `${this.#root}/ours`;
    this.#converts ||= /autocrlf|gitattributes/.test(line);
    if (line.startsWith("!")) {
      const seconds = ++this.#edits;
      const change = (side: string) => {
        const path = `${side}/${folder}/${words[1]}`;
        edit(`${side}/${folder}`, words);
        // In a marked file, Git overlooks an edit that keeps the size and the second.
        if (this.#judges === "losses" && info(path)?.isFile) Deno.utimeSync(path, seconds, seconds);
      };
      await this.#onRealSide(change);
      change(ours);
      this.#edited = true;
      return undefined;
    }
    // An edit may have removed the folder that a generator has chosen.
    if (info(`${real}/${folder}`)?.isDirectory !== true && this.#judges === "losses") {
      return undefined;
    }

    const isUnwatched = this.#judges === "losses" && PREPARES.test(line);
    const before = this.#edited && !isUnwatched ? readDiskState(real) : this.state;
    const date = `${this.#time += 60} -0700`;
    // Once conversions change, results depend on which files Git reads again, and so on the clock.
    for (const key of this.#converts ? this.state.keys() : []) {
      if (!key.endsWith("/HEAD") || /\/(logs|refs)\//.test(key)) continue;
      const age = (side: string) => {
        const index = `${side}/${dirname(key)}/index`;
        if (info(index) !== undefined) Deno.utimeSync(index, 1, 1);
      };
      await this.#onRealSide(age);
      age(ours);
    }
    const replaced = [...this.state.keys()].some((key) => {
      const path = /\/index\/(.*)/.exec(key)?.[1];
      if (path === undefined) return false;
      const file = `${real}/${folder}/${path}`;
      return path !== "lib" &&
        (info(file)?.isDirectory || info(dirname(file))?.isDirectory === false);
    });
    const refresh = TRUSTS_STAT.test(line) ? `git ${REFRESH.join(" ")} >/dev/null;` : "";
    const runGit = (side: string, script: string) => {
      Deno.writeTextFileSync(`${this.#root}/in`, input);
      return this.#run(
        `${side}/${folder}`,
        `${refresh} (export GIT_AUTHOR_DATE='${date}' GIT_COMMITTER_DATE='${date}'
        ${script}) <'${this.#root}/in'`,
      );
    };
    const earlier = [...this.#journal];
    const command = `git ${words.map(shellQuote).join(" ")}`;
    const expected = await this.#onRealSide((side) => runGit(side, `exec ${command}`));
    const settings = IGNORES_RENAMES.test(line) ? ["-c", "merge.renames=true"] : [];
    const runOurs = async (words: string[]) => {
      using _stacks = withoutStacks();
      return await runCommand(words.map(encodeText), {
        cwd: `${ours}/${folder}`,
        env: { ...this.#env, GIT_AUTHOR_DATE: date, GIT_COMMITTER_DATE: date },
        input: new TextEncoder().encode(input),
      });
    };
    // In a sparse checkout, the refresh also records which files have come back.
    if (refresh !== "" && [...before.keys()].some((key) => key.endsWith("/sparse-checkout"))) {
      await runOurs(REFRESH);
    }
    const actual = await runOurs([...settings, ...words]);
    this.#edited = isUnwatched;
    if (isUnwatched) return undefined;

    const state = readDiskState(real), ourState = readDiskState(ours);
    this.state = new Map(state);

    state.set("exit code", `${expected.code}`);
    ourState.set("exit code", `${actual.code}`);
    const comparable = (out: string, root: string) =>
      maskOutput(words, out).replaceAll(root, "ROOT");
    if (comparesOutput) {
      state.set("output", comparable(expected.out, real));
      ourState.set("output", comparable(withCutHeadings(decodeText(actual.out)), ours));
    }
    this.counts.commands++;
    const differences = stateDifferences(state, ourState);
    const faults = crashOf(actual, state, ourState);
    if (differences.length + faults.length === 0) return undefined;

    faults.push(...await lostWork(before, this.#side(real, state), this.#side(ours, ourState)));
    const ask = (side: string) => (...args: string[]) => {
      const options = { args, cwd: `${side}/${folder}`, env: this.#env, clearEnv: true };
      return toByteString(new Deno.Command("git", options).outputSync().stdout);
    };
    this.lastCase = {
      folder,
      line,
      command,
      git: expected,
      ours: actual,
      before,
      state,
      ourState,
      replaced,
      askGit: ask(real),
      askOurs: ask(ours),
      gitInstead: async (script) => {
        const trial = `${this.#root}/trial`;
        this.#copyTemplate(trial);
        for (const action of earlier) await action(trial);
        const git = await runGit(trial, script);
        const state = readDiskState(trial).set("exit code", `${git.code}`);
        if (comparesOutput) state.set("output", comparable(git.out, trial));
        return { git, state, askGit: ask(trial) };
      },
    };
    if (faults.length === 0 && await this.#excuses(this.lastCase)) {
      this.counts.differing++;
      if (adopts) {
        await this.#adoptRealSide(folder.endsWith("/lib") ? folder : folder.split("/")[0]!);
      }
      return undefined;
    }
    return `${
      [...faults, ...differences].join("\n")
    }\ngit said: ${expected.out}${expected.err}\nours said: ${decodeText(actual.out + actual.err)}`;
  }

  async #excuses(step: Case): Promise<boolean> {
    if (this.#judges === "losses") return true;
    const reason = await intendedDifference(step);
    if (reason !== undefined) this.intended.set(reason, (this.intended.get(reason) ?? 0) + 1);
    return reason !== undefined;
  }

  #side(root: string, state: DiskState): Side {
    const readObjects = async (ids: readonly string[]) => {
      Deno.writeTextFileSync(`${this.#root}/ids`, [...new Set(ids), ""].join("\n"));
      await this.#run(root, `${READ_OBJECTS} >../objects`);
      return toByteString(Deno.readFileSync(`${this.#root}/objects`));
    };
    return { state, readObjects };
  }

  /**
   * Makes our side a copy of the real one, so that a sequence can go on after they differed. What
   * only Git could continue, or nobody, goes first: a rebase, a crash's lock, half a submodule.
   */
  async #adoptRealSide(folder: string): Promise<void> {
    await this.#onRealSide((side) =>
      this.#run(
        `${side}/${folder}`,
        `d=$(git rev-parse --git-dir)
        [ -f $d/MERGE_RR.lock ] && rm $d/MERGE_RR.lock && git rebase --quit
        rm -f $d/index.lock $d/info/sparse-checkout.lock
        [ -d $d/modules/lib -a ! -f $d/modules/lib/HEAD ] && rm -rf $d/modules lib/.git
        [ -d $d/rebase-apply ] && git rebase --abort
        [ -d $d/rebase-apply -o ! -f $d/rebase-merge/head-name ] && git rebase --quit`,
      )
    );
    await this.#run(
      this.#root,
      `rm -rf ours; cp -a real ours
      grep -rlZ '${this.#root}/real' ours | xargs -0r sed -i 's|${this.#root}/real|${this.#root}/ours|'`,
    );
    this.state = readDiskState(`${this.#root}/real`);
  }

  /** Has the real Git inspect both sides, which covers objects, cached trees and stat data. */
  async inspect(): Promise<string | undefined> {
    const status = async (side: string) =>
      new Map([[
        "status",
        (await this.#run(`${this.#root}/${side}/r`, "git status --porcelain=v2")).out,
      ]]);
    const { code, out, err } = await this.#run(`${this.#root}/ours/r`, "git fsck --no-dangling");
    // A `rebase --root` by Git leaves a commit without its empty tree.
    const damage = (out + err).replace(/^(missing tree 4b825dc|notice: ).*\n/gm, "");
    if (code !== 0 && damage !== "") {
      // A stash that fails can leave broken trees, which come here with a copy of Git's side.
      const real = await this.#run(`${this.#root}/real/r`, "git fsck --no-dangling");
      const own = damage.split("\n").filter((line) => !(real.out + real.err).includes(line));
      if (own.length > 0) return `fsck: ${own.join("\n")}`;
    }
    return stateDifferences(await status("real"), await status("ours"))[0];
  }

  /** Takes steps from a fresh start, and describes the first difference. */
  async replay(steps: Iterable<string>): Promise<string | undefined> {
    await this.reset();
    const taken: string[] = [];
    let difference: string | undefined;
    for (const step of steps) {
      taken.push(step);
      if ((difference = await this.step(step)) !== undefined) break;
    }
    if (this.#judges === "everything") difference ??= await this.inspect();
    return difference && `${JSON.stringify(taken)}\n${difference}`;
  }

  /** Takes steps from a fresh start, and returns the last one, with both sides as it left them. */
  async caseAfter(steps: readonly string[]): Promise<Case> {
    await this.reset();
    for (const [at, step] of steps.entries()) {
      this.lastCase = undefined;
      const difference = await this.step(step, { adopts: at < steps.length - 1 });
      if (difference !== undefined) throw new Error(difference);
    }
    if (this.lastCase === undefined) throw new Error("The last step shows no difference");
    return this.lastCase;
  }

  /** Takes steps from a fresh start on our side only, and returns its state. */
  async oursAfter(steps: readonly string[]): Promise<DiskState> {
    await this.reset();
    for (const { folder, line, words } of steps.map(parseStep)) {
      const cwd = `${this.#root}/ours/${folder}`;
      if (line.startsWith("!")) edit(cwd, words);
      else {await runCommand(words.map(encodeText), {
          cwd,
          env: this.#env,
          input: new Uint8Array(),
        });}
    }
    return readDiskState(`${this.#root}/ours`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#input.close();
    await this.#output.cancel();
    await this.#shell.status;
    this.#scratch[Symbol.dispose]();
  }
}
