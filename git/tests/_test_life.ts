/**
 * One clone, on which Git, our command and our class take turns. Before our maintenance or fetch,
 * Git runs the same line on a copy, which gives the expected result.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { scratchFolder } from "./_test_scratch.ts";
import { runCommand } from "../commands/main.ts";
import { Git } from "../git.ts";
import { env } from "../methods/_test_repositories.ts";
import { readShallow } from "../history/shallow.ts";
import { passTime, unsharedPaths } from "./_test_life_files.ts";
import { type Command, DRAFTS, randomLife, randomTraits, type Step } from "./_test_life_steps.ts";
import { openShell } from "./_test_open_shell.ts";

const EPISODES = 8;
const SECONDS_PER_DAY = 86_400;
/** The time before each maintenance, so that nothing is exactly as old as an expiry. */
const PAUSE_SECONDS = 60;

const OBJECTS = "git cat-file --batch-all-objects --batch-check";
const KEPT = `${OBJECTS}; git show-ref --head; grep -r . .git/logs | cut -d' ' -f1,2`;
/** Only `main` moves. While one branch has news, Git does not apply `--depth` to the others. */
const HISTORY = "git show-ref; git rev-list origin/main";
const FSCK = "git fsck --no-dangling >&2";
const GRAPH = ".git/objects/info/commit-graph*";
const CHECK_GRAPH = `set -- ${GRAPH}; test ! -e $1 || git commit-graph verify`;

/** Makes the remote `up`, whose branches `main` and `side` conflict in the file `a`. */
export const REMOTE = `git init -q --template= -b main up; cd up; mkdir -p d/e
  git config uploadpack.allowFilter true; git config maintenance.auto false
  for file in a b d/x d/e/y; do save $file $file; done
  git checkout -qb side; echo side > b; git add b; save a side
  git checkout -q main; save a main; save d/x main; git repack -adq`;

type Program = "git" | "command" | "class";

function assertIncluded(part: string[], whole: string[], fault: string): void {
  const others = part.filter((line) => !whole.includes(line));
  assert(others.length === 0, `${fault}:\n${others.join("\n")}`);
}

export class Life implements AsyncDisposable {
  /** The steps so far, for the report of a failure. */
  readonly history: string[] = [];
  /** The situations that have come about. */
  readonly reached: Set<string> = new Set();

  readonly #folder = scratchFolder();
  readonly #shell = openShell(this.#folder.path);
  readonly #clone = `${this.#folder.path}/clone`;
  readonly #gitDir = `${this.#clone}/.git`;
  readonly #random: Random;
  readonly #traits: Record<string, string>;

  constructor(seed: number) {
    this.#random = new Random(seed);
    this.#traits = randomTraits(this.#random);
  }

  /** Runs the sequence on a clone of a copy of `remote`, and throws at the first fault. */
  async run(remote: string): Promise<void> {
    const options = Object.values(this.#traits).join(" ");
    await this.#take({
      kind: "script",
      line: `cp -R ${remote} up; ` +
        `git clone -q --template= -c maintenance.auto=false ${options} "file://$PWD/up" clone`,
    });

    for (const step of randomLife(this.#random, EPISODES)) await this.#take(step);
    await this.#ask(`cd clone; ${FSCK}; git gc -q`, "Git rejects the repository in the end");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#shell[Symbol.asyncDispose]();
    this.#folder[Symbol.dispose]();
  }

  /** Returns the lines that a script prints. It must succeed. */
  async #ask(script: string, fault = "A script failed"): Promise<string[]> {
    const { code, out, err } = await this.#shell.run(`set -e; ${script}`);
    assert(code === 0, `${fault}:\n${err}`);
    return out.split("\n").filter(Boolean);
  }

  async #take(step: Step): Promise<void> {
    switch (step.kind) {
      case "wait":
        this.history.push(`wait ${step.days} days`);
        return passTime(this.#gitDir, step.days * SECONDS_PER_DAY);
      case "edit":
        this.history.push(`edit ${step.path}`);
        return this.#edit(`${this.#clone}/${step.path}`);
      case "script":
        this.history.push(step.line);
        return void await this.#ask(step.line);
      default:
        return await this.#takeCommand(step);
    }
  }

  #edit(path: string): void {
    Deno.mkdirSync(path.slice(0, path.lastIndexOf("/")), { recursive: true });
    Deno.writeTextFileSync(path, `step ${this.history.length}\n`);
  }

  #programFor({ kind, line }: Command): Program {
    if (kind === "abort") return "class";
    // Git 2.39.5 can hang when it pushes into one of these clones.
    if (line.includes(" push ")) return "command";
    // The command starts a process for each download into a partial clone, which is slow.
    if (kind === "work" && this.#traits.partial) return this.#random.pick(["git", "class"]);
    return this.#random.pick(["git", "command", "class"]);
  }

  async #takeCommand(command: Command): Promise<void> {
    const { kind, line } = command;
    const program = this.#programFor(command);
    this.history.push(`${program}: ${line}`);
    this.reached.add(`${kind} by ${program}`);

    if (kind === "maintenance") passTime(this.#gitDir, PAUSE_SECONDS);
    if (program === "git") return await this.#runGit(command);

    const unshared = this.#traits.shared ? unsharedPaths(this.#gitDir) : undefined;
    const run = () => this.#runOurs(program, command);
    if (kind === "maintenance") await this.#checkMaintenance(line, run);
    else if (kind === "fetch") await this.#checkFetch(line, run);
    else if (kind === "abort") await this.#checkAbort(run);
    else await run();

    if (unshared) assertIncluded(unsharedPaths(this.#gitDir), unshared, "The group is locked out");
  }

  async #runGit({ kind, line }: Command): Promise<void> {
    // Git leaves deleted commits in its commit graph, and its own `fsck` then fails.
    const repair = kind === "work" ? "" : `${CHECK_GRAPH} || rm -rf ${GRAPH}`;
    await this.#shell.run(`cd clone; git ${line}; ${repair}`);
  }

  /** Returns whether the command has succeeded. A refusal goes into the history. */
  async #runOurs(program: Program, { line, method }: Command): Promise<boolean> {
    const args = line.split(" ");
    let refusal: string | undefined;
    if (program === "command") {
      const process = { cwd: this.#clone, env, input: new Uint8Array() };
      const { code, err } = await runCommand(args, process);
      if (code !== 0) refusal = err;
    } else {
      const git = await Git.open(this.#clone, { env });
      await (method?.(git) ?? git.run(args)).catch((error) => {
        if (error.name !== "GitError") throw error;
        refusal = error.message;
      });
    }

    if (refusal === undefined) return true;
    assert(!refusal.includes("unexpected failure"), refusal);
    this.history.push(`  failed: ${refusal.split("\n")[0]}`);
    return false;
  }

  /** Runs a line with both programs, and returns the output of `report` after each. */
  async #runBoth(
    line: string,
    run: () => Promise<boolean>,
    report: string,
  ): Promise<{ expected: string[]; actual: string[] }> {
    const [verdict, ...expected] = await this.#ask(`rm -rf twin; cp -Rp clone twin; cd twin
      git ${line} >&2 && echo succeeds || echo fails; ${report}`);

    const hasSucceeded = await run();
    assert(hasSucceeded === (verdict === "succeeds"), `Only Git ${verdict}`);
    if (!hasSucceeded) this.reached.add("refusal");

    const actual = await this.#ask(`cd clone; ${FSCK}; ${report}`, "Git finds damage");
    return { expected, actual };
  }

  async #checkMaintenance(line: string, run: () => Promise<boolean>): Promise<void> {
    const before = await this.#ask(`cd clone; ${KEPT}`);
    const { expected, actual } = await this.#runBoth(line, run, KEPT);

    assertIncluded(actual, before, "Maintenance downloads objects");
    assertIncluded(expected.filter((kept) => before.includes(kept)), actual, "Git keeps more");

    const deletedEnds = readShallow(this.#gitDir)
      .filter((id) => !actual.some((kept) => kept.startsWith(`${id} commit`)));
    const gitEnds = readShallow(`${this.#folder.path}/twin/.git`);
    assertIncluded(deletedEnds, gitEnds, "The file `shallow` names deleted commits");

    if (actual.length < before.length) this.reached.add("expiry");
    for (const trait of Object.keys(this.#traits)) this.reached.add(`${trait} maintenance`);
  }

  async #checkFetch(line: string, run: () => Promise<boolean>): Promise<void> {
    // A graph that was written before the history was cut fails `fsck` after Git's fetch too.
    const repair = () => this.#ask(`cd twin; ${CHECK_GRAPH} || rm -rf ../clone/${GRAPH}`);
    const { expected, actual } = await this.#runBoth(line, () => run().finally(repair), HISTORY);
    assertEquals(actual, expected, "Git fetches another history");
  }

  async #checkAbort(run: () => Promise<boolean>): Promise<void> {
    const drafts = `cd clone; git ls-files --stage ${DRAFTS}; cat ${DRAFTS}/* || :`;
    const before = await this.#ask(drafts);
    const hasAborted = await run();
    assertIncluded(before, await this.#ask(drafts), "abort() loses work");

    const traces = await this.#ask(`cd clone; ${hasAborted ? "git ls-files --unmerged" : ""}
      ls .git | grep -E '^(MERGE|CHERRY_PICK|REVERT)_HEAD|^rebase-' || :`);
    assertEquals(traces, [], "abort() leaves the operation unfinished");
    if (hasAborted) this.reached.add("aborted operation");
  }
}
