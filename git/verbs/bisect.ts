/**
 * Binary search for the commit that introduced a change.
 *
 * @module
 */
import { type ByteString, fromByteString, joinLines, shellQuote, toByteString } from "../_bytes.ts";
import { nativePath, readTextIfAny, removeFile, stat } from "../_files.ts";
import { runChild, shellPath, splitWords } from "../_program.ts";
import { unlessFailing } from "../errors.ts";
import { isAncestor, mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import type { Pathspec } from "../pathspec.ts";
import { subjectOf } from "../pretty.ts";
import { walkCommits, type WalkedCommit } from "../rev_list.ts";
import { bestTestable, bisectionOf, estimateSteps } from "./bisection.ts";
import { makePathspec } from "./revisions.ts";
import { switchBranch } from "./switch.ts";
import { type Context, die, Exit } from "./context.ts";
import { outputOf } from "./nested.ts";

const STATE = [
  "BISECT_EXPECTED_REV",
  "BISECT_ANCESTORS_OK",
  "BISECT_LOG",
  "BISECT_RUN",
  "BISECT_TERMS",
  "BISECT_NAMES",
  "BISECT_FIRST_PARENT",
  "BISECT_HEAD",
  "BISECT_START",
];

const SUBCOMMANDS = [
  "help",
  "log",
  "next",
  "replay",
  "reset",
  "run",
  "skip",
  "start",
  "terms",
  "view",
  "visualize",
];
const START_FLAGS = ["--no-checkout", "--first-parent"];
const TERM_OPTION = /^--term-(?:(?<good>good|old)|bad|new)(?:=(?<value>.*))?$/s;

/** The arguments of `bisect start`. */
interface StartRequest {
  readonly terms: { bad: ByteString; good: ByteString };
  /** Whether an option gave a term. */
  readonly isNamed: boolean;
  readonly flags: ReadonlySet<string>;
  /** The bad commit, and then good ones. */
  readonly commits: readonly ObjectId[];
  /** The paths, with the `--` before them, as `BISECT_NAMES` stores them. */
  readonly paths: readonly ByteString[];
}

/** The commits that have been marked. */
interface Range {
  readonly bad: ObjectId;
  readonly good: readonly ObjectId[];
  readonly skipped: ReadonlySet<ObjectId>;
}

/** The result of a step that has found the first bad commit. Other results are exit codes. */
export const FOUND = 10;

/** The bisection of a repository, by the subcommands of git-bisect. */
export class Bisect {
  readonly context: Context;
  readonly dir: ByteString;

  constructor(context: Context) {
    this.context = context;
    this.dir = context.repo.paths.gitDir;
  }

  read(name: string): ByteString | undefined {
    return readTextIfAny(`${this.dir}/${name}`)?.replace(/\n$/, "");
  }

  write(name: string, text: ByteString, append = false): void {
    Deno.writeFileSync(nativePath(`${this.dir}/${name}`), fromByteString(text), { append });
  }

  get running(): boolean {
    return stat(`${this.dir}/BISECT_START`) !== undefined;
  }

  get terms(): { bad: ByteString; good: ByteString } {
    const text = this.read("BISECT_TERMS");
    const [bad = "bad", good = "good"] = text === undefined ? [] : text.split("\n");
    return { bad, good };
  }

  needRunning(): void {
    if (!this.running) {
      throw new Exit(1, "No bisection is running; begin one with 'git bisect start'.\n");
    }
  }

  #commit(name: ByteString): ObjectId {
    const id = this.context.tryRevision(name, { prefer: "committish" });
    const commit = id === undefined ? undefined : peelTo(this.context.repo.objects, id, "commit");
    if (commit === undefined) refuse(`'${name}' is not a commit`);
    return commit;
  }

  describe(id: ObjectId): ByteString {
    return `[${id}] ${subjectOf(readCommit(this.context.repo.objects, id).message)}`;
  }

  /** Known states: the bad commit, good ones, skipped ones. */
  known(): { bad: ObjectId | undefined; good: ObjectId[]; skip: ObjectId[] } {
    const { refs } = this.context.repo;
    const { bad, good } = this.terms;
    const out = {
      bad: refs.id(`refs/bisect/${bad}`),
      good: [] as ObjectId[],
      skip: [] as ObjectId[],
    };
    for (const ref of refs.list("refs/bisect/")) {
      if (ref.name.startsWith(`refs/bisect/${good}-`)) out.good.push(ref.id);
      else if (ref.name.startsWith("refs/bisect/skip-")) out.skip.push(ref.id);
    }
    return out;
  }

  mark(state: ByteString, id: ObjectId, log: boolean, { bad, good } = this.terms): void {
    const name = state === bad
      ? `refs/bisect/${state}`
      : state === good || state === "skip"
      ? `refs/bisect/${state}-${id}`
      : undefined;
    if (name === undefined) refuse(`'${state}' is not ${good}, ${bad} or skip`);
    this.context.repo.refs.update({ name, newId: id });
    this.write("BISECT_LOG", `# ${state}: ${this.describe(id)}\n`, true);
    if (log) this.write("BISECT_LOG", `git bisect ${state} ${id}\n`, true);
  }

  clean(): void {
    const { refs, algorithm } = this.context.repo;
    for (const ref of refs.list("refs/bisect/")) {
      refs.update({ name: ref.name, newId: algorithm.zero });
    }
    for (const name of STATE) removeFile(`${this.dir}/${name}`);
  }

  async start(args: readonly ByteString[]): Promise<number> {
    const { repo } = this.context;
    const { terms, isNamed, flags, commits, paths } = this.#parseStart(args);
    checkTerms(terms);
    const origin = await this.#returnToOrigin();

    this.clean();
    this.write("BISECT_START", `${origin}\n`);
    this.write("BISECT_NAMES", `${quoteAll(paths)}\n`);
    if (isNamed || commits.length > 0) this.write("BISECT_TERMS", `${terms.bad}\n${terms.good}\n`);
    if (flags.has("--first-parent")) this.write("BISECT_FIRST_PARENT", "\n");
    if (flags.has("--no-checkout")) this.#moveBisectHead(repo.head()!);
    commits.forEach((id, at) => this.mark(at === 0 ? terms.bad : terms.good, id, false, terms));
    this.write("BISECT_LOG", `git bisect start${quoteAll(args)}\n`, true);

    let code = 1;
    try {
      code = await this.autoNext();
      return code;
    } finally {
      if (code !== 0 && code !== FOUND) this.clean();
    }
  }

  /** Without `--`, the paths begin at the first word that is not a commit. */
  #parseStart(args: readonly ByteString[]): StartRequest {
    const { context } = this;
    const terms = { bad: "bad", good: "good" };
    const flags = new Set<string>();
    const commits: ObjectId[] = [];
    let isNamed = false;

    const words = [...args];
    while (words.length > 0 && words[0] !== "--") {
      const word = words.shift()!;
      const term = TERM_OPTION.exec(word)?.groups;
      if (term !== undefined) {
        terms[term.good === undefined ? "bad" : "good"] = term.value ?? words.shift() ?? "";
        isNamed = true;
      } else if (word.startsWith("--")) {
        if (!START_FLAGS.includes(word)) refuse(`'bisect start' has no option '${word}'`);
        flags.add(word);
      } else {
        const commit = unlessFailing(() => context.tryCommit(word));
        if (commit === undefined && args.includes("--")) die(`'${word}' is not a commit`);
        if (commit === undefined) {
          return { terms, isNamed, flags, commits, paths: [word, ...words] };
        }
        commits.push(commit);
      }
    }
    return { terms, isNamed, flags, commits, paths: words.length > 1 ? words : [] };
  }

  /** Leaves an earlier bisection, and returns the branch or commit that `reset` will go back to. */
  async #returnToOrigin(): Promise<ByteString> {
    const { repo } = this.context;
    const earlier = this.read("BISECT_START");
    if (earlier === undefined) {
      const head = repo.head() ?? refuse("cannot bisect: HEAD has no commit yet");
      return repo.headBranch()?.replace(/^refs\/heads\//, "") ?? head;
    }

    if (await switchBranch(this.context, earlier, { quiet: true }) !== 0) {
      refuse(`cannot return to '${earlier}'; end this bisection with 'git bisect reset <commit>'`);
    }
    return earlier;
  }

  #moveBisectHead(newId: ObjectId): void {
    this.context.repo.refs.update({ name: "BISECT_HEAD", newId, noDeref: true, skipReflog: true });
  }

  /** Says what is still missing, or goes on. */
  async autoNext(): Promise<number> {
    const { context } = this;
    const { bad, good } = this.known();
    if (bad !== undefined && good.length > 0) return await this.next();
    const text = bad === undefined && good.length === 0
      ? "mark a good commit and a bad one to begin"
      : bad === undefined
      ? `${good.length} good commit${good.length === 1 ? "" : "s"} so far; mark a bad one to ` +
        "begin"
      : "a bad commit is marked; mark a good one to begin";
    context.out(`status: ${text}\n`);
    this.write("BISECT_LOG", `# status: ${text}\n`, true);
    return 0;
  }

  async #go(id: ObjectId): Promise<number> {
    const { context } = this;
    this.write("BISECT_EXPECTED_REV", `${id}\n`);
    if (stat(`${this.dir}/BISECT_HEAD`) !== undefined) {
      this.#moveBisectHead(id);
    } else {
      context.flush();
      const code = await switchBranch(context, id, { quiet: true });
      if (code !== 0) return 1;
    }
    context.out(`${this.describe(id)}\n`);
    return 0;
  }

  #paths(): Pathspec | undefined {
    const names = splitWords(this.read("BISECT_NAMES") ?? "").filter((word) => word !== "--");
    return names.length === 0 ? undefined : makePathspec(this.context, names);
  }

  /** Returns the known states, and fails unless both ends of the range are among them. */
  #range(): Range {
    const { bad, good, skip } = this.known();
    if (bad !== undefined && good.length > 0) return { bad, good, skipped: new Set(skip) };

    const { terms } = this;
    return refuse(`first mark one commit as ${terms.bad} and at least one as ${terms.good}`);
  }

  /** Picks the next commit to test. */
  async next(): Promise<number> {
    const { context } = this;
    const range = this.#range();
    const base = this.#untestedBase(range);
    if (base !== undefined) {
      context.out("Bisecting: the histories fork, so their merge base is tested first\n");
      return await this.#go(base);
    }

    const suspects = [...walkCommits(context.repo.objects, {
      include: [range.bad],
      exclude: range.good,
      pathspec: this.#paths(),
      firstParent: this.read("BISECT_FIRST_PARENT") !== undefined,
      reverse: true,
    })];
    if (suspects.length === 0) {
      context.out(`No commit is left between the ${this.terms.good} ones and ${range.bad}\n`);
      return 1;
    }

    const bisection = bisectionOf(suspects);
    const chosen = bestTestable(bisection, range.skipped, range.bad);
    if (chosen === undefined) return await this.#conclude(range.bad, suspects);

    const left = suspects.length - bisection.weights.get(chosen)! - 1;
    const steps = estimateSteps(suspects.length);
    const revisions = left === 1 ? "1 revision" : `${left} revisions`;
    context.out(
      `Bisecting: ${revisions} left if this one is ${this.terms.good} (further steps: about ${steps})\n`,
    );
    return await this.#go(chosen);
  }

  /** A good commit on a side branch says nothing about the point where that branch forked. */
  #untestedBase({ bad, good, skipped }: Range): ObjectId | undefined {
    if (this.read("BISECT_ANCESTORS_OK") !== undefined) return undefined;
    const { context, terms } = this;
    const store = context.repo.objects;
    const isLinear = good.every((id) => isAncestor(store, id, bad));
    const bases = isLinear ? [] : mergeBases(store, bad, good).filter((id) => !good.includes(id));

    if (bases.includes(bad)) {
      const order = `The ${terms.bad} commit ${bad} comes before the ${terms.good} ${
        good.join(" ")
      }.`;
      const wasOffered = this.read("BISECT_EXPECTED_REV") === bad;
      throw wasOffered
        ? new Exit(3, `${order}\nThe change to look for is the one back to ${terms.good}.\n`)
        : new Exit(1, `${order}\nAre the two marks swapped?\n`);
    }

    const untested = bases.find((id) => !skipped.has(id));
    if (untested !== undefined) return untested;
    for (const id of bases) {
      context.warn(`the merge base ${id} is skipped, so the change may be older than the result`);
    }
    this.write("BISECT_ANCESTORS_OK", "");
    return undefined;
  }

  /** Reports the result, once every suspect but the bad commit is skipped. */
  async #conclude(bad: ObjectId, suspects: readonly WalkedCommit[]): Promise<number> {
    const { context, terms } = this;
    const others = suspects.map(({ id }) => id).filter((id) => id !== bad).reverse();
    if (others.length === 0) {
      context.out(`${bad} is the first ${terms.bad} commit\n`);
      context.out(
        await outputOf(context, ["diff-tree", "--pretty", "--stat", "--summary", "--cc", bad]),
      );
      this.write("BISECT_LOG", `# first ${terms.bad} commit: ${this.describe(bad)}\n`, true);
      return FOUND;
    }

    context.out(`Skipped commits hide which of these is the first ${terms.bad} one:\n`);
    context.out(joinLines([...others.toSorted(), bad]));
    const notes = [bad, ...others].map((id) =>
      `# possible first ${terms.bad} commit: ${this.describe(id)}`
    );
    this.write("BISECT_LOG", joinLines(["# only skipped commits left to test", ...notes]), true);
    return 2;
  }

  async state(word: ByteString, names: readonly ByteString[]): Promise<number> {
    const { context } = this;
    this.#fitTerms(word);
    const { bad } = this.terms;
    this.needRunning();
    if (word === bad && names.length > 1) {
      refuse(`only one commit at a time can be marked as ${bad}`);
    }
    const ids = names.length === 0
      ? [context.repo.refs.id("BISECT_HEAD") ?? context.repo.head()!]
      : names.map((name) => this.#commit(name));
    for (const id of ids) this.mark(word, id, true);
    if (
      this.read("BISECT_EXPECTED_REV") !== undefined &&
      !ids.includes(this.read("BISECT_EXPECTED_REV")!)
    ) {
      removeFile(`${this.dir}/BISECT_ANCESTORS_OK`);
      removeFile(`${this.dir}/BISECT_EXPECTED_REV`);
    }
    return await this.autoNext();
  }

  #fitTerms(word: ByteString): void {
    const { bad, good } = this.terms;
    if (this.read("BISECT_TERMS") !== undefined) {
      if (word !== bad && word !== good && word !== "skip") {
        refuse(`this bisection uses the terms ${bad} and ${good}, not '${word}'`);
      }
      return;
    }
    if (!this.running) return;
    if (word === "bad" || word === "good") this.write("BISECT_TERMS", "bad\ngood\n");
    else if (word === "new" || word === "old") this.write("BISECT_TERMS", "new\nold\n");
  }

  async skip(names: readonly ByteString[]): Promise<number> {
    const { context } = this;
    this.needRunning();
    const ids: ObjectId[] = [];
    for (const name of names.length === 0 ? ["HEAD"] : names) {
      const range = /^(.+?)\.\.(.+)$/.exec(name);
      if (range === null) {
        ids.push(
          name === "HEAD"
            ? context.repo.refs.id("BISECT_HEAD") ?? context.repo.head()!
            : this.#commit(name),
        );
        continue;
      }
      for (
        const { id } of walkCommits(context.repo.objects, {
          include: [this.#commit(range[2]!)],
          exclude: [this.#commit(range[1]!)],
        })
      ) ids.push(id);
    }
    for (const id of ids) this.mark("skip", id, true);
    return await this.autoNext();
  }

  async reset(name: ByteString | undefined): Promise<number> {
    const { context } = this;
    const begin = this.read("BISECT_START");
    if (begin === undefined) {
      if (name === undefined) {
        context.out("No bisection is running.\n");
        return 0;
      }
    }
    if (name !== undefined && context.tryRevision(name) === undefined) {
      refuse(`'${name}' is not a commit`);
    }
    const target = name ?? begin!;
    if (stat(`${this.dir}/BISECT_HEAD`) === undefined) {
      const code = await switchBranch(context, target);
      if (code !== 0) {
        refuse(`cannot return to '${target}'; name another commit after 'git bisect reset'`);
      }
    }
    this.clean();
    return 0;
  }

  async replay(file: ByteString): Promise<number> {
    const { context } = this;
    const text = readTextIfAny(context.fileArgument(file));
    if (text === undefined) refuse(`cannot read the log '${file}'`);
    await this.reset(undefined);
    for (const line of text.split("\n")) {
      const match = /^\s*git[ -]bisect (.*)$/.exec(line);
      if (match === null) continue;
      const [word = "", ...rest] = splitWords(match[1]!);
      if (word === "start") {
        await this.start(rest);
        continue;
      }
      this.#fitTerms(word);
      if (word === "skip" || word === this.terms.good || word === this.terms.bad) {
        for (const name of rest) this.mark(word, this.#commit(name), true);
      } else if (word !== "terms") refuse(`the log has the unknown subcommand '${word}'`);
    }
    return await this.autoNext();
  }

  async run(command: readonly ByteString[]): Promise<number> {
    const { context } = this;
    this.needRunning();
    this.#range();
    if (command.length === 0) refuse("'bisect run' needs a command to run");
    const line = quoteAll(command);
    for (;;) {
      context.out(`running ${line}\n`);
      context.flush();
      const code = runChild([shellPath(), "-c", line], { inherit: true });
      if (code < 0 || code >= 128) {
        // Git exits with the negated code.
        throw new Exit(
          -code & 0xff,
          `error: the command${line} stopped the bisection with exit code ${code}\n`,
        );
      }
      const terms = this.terms;
      const state = code === 125 ? "skip" : code === 0 ? terms.good : terms.bad;
      const result = await this.#recordRun(state);
      if (result === 2) {
        throw new Exit(2, "error: only skipped commits are left\n");
      }
      if (result === FOUND) {
        context.out("The bisection is complete.\n");
        return 0;
      }
      if (result !== 0) {
        throw new Exit(
          1,
          `error: marking the commit as ${state} failed with exit code ${result}\n`,
        );
      }
    }
  }

  /** Marks the commit that was tested, and keeps a copy of what that prints in `BISECT_RUN`. */
  async #recordRun(state: ByteString): Promise<number> {
    const { context } = this;
    const { capture } = context;
    let output = "";
    context.capture = (data) => output += toByteString(data);
    try {
      return state === "skip" ? await this.skip([]) : await this.state(state, []);
    } finally {
      context.capture = capture;
      this.write("BISECT_RUN", output);
      context.out(output);
    }
  }
}

function refuse(problem: ByteString): never {
  throw new Exit(1, `error: ${problem}\n`);
}

function quoteAll(words: readonly ByteString[]): ByteString {
  return words.map((word) => ` ${shellQuote(word)}`).join("");
}

function checkTerms({ bad, good }: StartRequest["terms"]): void {
  if (bad === good) refuse(`'${bad}' cannot be the term for both states`);
  if (bad === "good" || bad === "old" || good === "bad" || good === "new") {
    refuse("the terms good, bad, old and new cannot stand for their opposites");
  }
  for (const term of [bad, good]) {
    if (!/^[A-Za-z0-9][A-Za-z0-9_-]*$/.test(term)) {
      refuse(`the term '${term}' is not a word of letters, digits, '-' and '_'`);
    }
    if (SUBCOMMANDS.includes(term)) refuse(`'${term}' is a subcommand, so it cannot be a term`);
  }
}
