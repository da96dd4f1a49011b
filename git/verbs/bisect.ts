/**
 * Binary search for the commit that introduced a change.
 *
 * @module
 */
import { type ByteString, fromByteString, shellQuote, toByteString } from "../_bytes.ts";
import { nativePath, readTextIfAny, removeFile, stat } from "../_files.ts";
import { runChild, shellPath, splitWords } from "../_program.ts";
import { unlessFailing } from "../errors.ts";
import { isAncestor, mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import type { Pathspec } from "../pathspec.ts";
import { subjectOf } from "../pretty.ts";
import { walkCommits } from "../rev_list.ts";
import { makePathspec } from "./_revisions.ts";
import { switchBranch } from "./switch.ts";
import { type Context, Exit } from "./context.ts";
import { outputOf } from "./_nested.ts";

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

/** How many more steps a number of commits takes. */
export function estimateSteps(count: number): number {
  if (count < 3) return 0;
  const n = Math.floor(Math.log2(count));
  const e = 2 ** n;
  return e < 3 * (count - e) ? n : n - 1;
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
      throw new Exit(1, "No bisection is in progress; begin one with 'git bisect start'\n");
    }
  }

  #commit(name: ByteString): ObjectId {
    const id = this.context.tryRevision(name, { prefer: "committish" });
    const commit = id === undefined ? undefined : peelTo(this.context.repo.objects, id, "commit");
    if (commit === undefined) throw new Exit(1, `error: Cannot find a commit named '${name}'\n`);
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
    if (name === undefined) {
      throw new Exit(1, `error: '${state}' is not a term of this bisection\n`);
    }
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
    const { context } = this;
    const { repo } = context;
    let bad: ByteString = "bad", good: ByteString = "good";
    let named = false, noCheckout = false, firstParent = false;
    const revs: ObjectId[] = [];
    let i = 0;
    for (; i < args.length; i++) {
      const word = args[i]!;
      if (word === "--") break;
      if (word === "--no-checkout") noCheckout = true;
      else if (word === "--first-parent") firstParent = true;
      else if (/^--term-(?:good|old)(?:=|$)/.test(word)) {
        good = word.includes("=") ? word.slice(word.indexOf("=") + 1) : args[++i] ?? "";
        named = true;
      } else if (/^--term-(?:bad|new)(?:=|$)/.test(word)) {
        bad = word.includes("=") ? word.slice(word.indexOf("=") + 1) : args[++i] ?? "";
        named = true;
      } else if (word.startsWith("--")) {
        throw new Exit(1, `error: Unknown option ${word}\n`);
      } else {
        const id = unlessFailing(() => context.tryRevision(word, { prefer: "committish" }));
        const commit = id === undefined ? undefined : peelTo(repo.objects, id, "commit");
        if (commit === undefined) {
          if (args.includes("--")) {
            throw new Exit(
              128,
              `fatal: Cannot find a commit named '${word}'; put paths after '--'\n`,
            );
          }
          break;
        }
        revs.push(commit);
      }
    }
    // As in Git, the stored list keeps a `--` that paths follow.
    const rest = args.slice(i);
    const paths = rest.some((word) => word !== "--") ? rest : [];
    let begin = this.read("BISECT_START");
    if (begin !== undefined) {
      const code = await switchBranch(context, begin, { quiet: true });
      if (code !== 0) {
        throw new Exit(
          1,
          `error: Cannot return to '${begin}', where the last bisection began; end it with ` +
            "'git bisect reset COMMIT'\n",
        );
      }
    } else {
      const head = repo.headBranch();
      begin = head === undefined ? repo.head() : head.replace(/^refs\/heads\//, "");
      if (begin === undefined || repo.head() === undefined) {
        throw new Exit(1, "error: Cannot bisect: HEAD points to no commit\n");
      }
    }
    this.clean();
    this.write("BISECT_START", `${begin}\n`);
    if (firstParent) this.write("BISECT_FIRST_PARENT", "\n");
    this.write("BISECT_NAMES", `${paths.map((path) => ` ${shellQuote(path)}`).join("")}\n`);
    if (noCheckout) {
      repo.refs.update({
        name: "BISECT_HEAD",
        newId: repo.head(),
        noDeref: true,
        skipReflog: true,
      });
    }
    revs.forEach((id, k) => this.mark(k === 0 ? bad : good, id, false, { bad, good }));
    if (bad === good) throw new Exit(1, "error: The terms for old and new commits must differ\n");
    for (const term of [bad, good]) checkTerm(term, bad, good);
    if (named || revs.length > 0) this.write("BISECT_TERMS", `${bad}\n${good}\n`);
    this.write(
      "BISECT_LOG",
      `git bisect start${args.map((word) => ` ${shellQuote(word)}`).join("")}\n`,
      true,
    );

    let code = 1;
    try {
      code = await this.autoNext();
      return code;
    } finally {
      if (code !== 0 && code !== FOUND) this.clean();
    }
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
    const { repo } = context;
    this.write("BISECT_EXPECTED_REV", `${id}\n`);
    if (stat(`${this.dir}/BISECT_HEAD`) !== undefined) {
      repo.refs.update({ name: "BISECT_HEAD", newId: id, noDeref: true, skipReflog: true });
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

  /** Picks the next commit to test. */
  async next(): Promise<number> {
    const { context } = this;
    const store = context.repo.objects;
    const { bad, good, skip } = this.known();
    const terms = this.terms;
    if (bad === undefined || good.length === 0) {
      throw new Exit(
        1,
        `error: Cannot choose a commit yet: mark one with 'git bisect ${terms.bad}' and one ` +
          `with 'git bisect ${terms.good}'\n`,
      );
    }
    const firstParent = stat(`${this.dir}/BISECT_FIRST_PARENT`) !== undefined;
    if (
      stat(`${this.dir}/BISECT_ANCESTORS_OK`) === undefined &&
      !good.every((id) => isAncestor(store, id, bad))
    ) {
      for (const base of mergeBases(store, bad, good)) {
        if (base === bad && this.read("BISECT_EXPECTED_REV") !== bad) {
          throw new Exit(
            1,
            `Cannot bisect: a ${terms.good} commit is not in the history of the ${terms.bad} ` +
              "one\nCheck whether the two marks are swapped.\n",
          );
        }
        if (base === bad) {
          throw new Exit(
            3,
            terms.bad === "bad" && terms.good === "good"
              ? `Cannot bisect: the common ancestor ${bad} is already bad\n` +
                `Look for the fix instead, on the way from there to ${good.join(" ")}.\n`
              : `Cannot bisect: the common ancestor ${bad} is already ${terms.bad}\n` +
                `Commits turn ${terms.good} on the way from there to ${good.join(" ")}.\n`,
          );
        }
        if (good.includes(base)) continue;
        if (skip.includes(base)) {
          context.warn(
            `The common ancestor ${base} is skipped, so the change may be older than the ` +
              "commits being searched",
          );
          continue;
        }
        context.out("Bisecting: test this common ancestor first\n");
        return await this.#go(base);
      }
    }
    this.write("BISECT_ANCESTORS_OK", "");
    const spec = this.#paths();
    const list = [
      ...walkCommits(store, { include: [bad], exclude: good, pathspec: spec, firstParent }),
    ].reverse();
    if (list.length === 0) {
      context.out(`Commit ${bad} is marked as ${terms.good} and also as ${terms.bad}\n`);
      return 1;
    }
    const bisection = bisectionOf(list);
    const { weights } = bisection;
    const skipped = new Set(skip);
    const ranked = bisection.ranked.map(({ id }) => id);
    const isBestSkipped = skipped.has(ranked[0]!);
    const tried = isBestSkipped ? ranked.filter((id) => skipped.has(id)) : [];
    let chosen = skipped.size === 0 ? bisection.best : ranked[0];
    if (isBestSkipped) chosen = awayFromSkipped(ranked.filter((id) => !skipped.has(id)), bad);
    if (chosen === undefined || (chosen === bad && tried.length > 0)) {
      if (tried.length === 0) chosen = bad;
      else {
        context.out(
          "Cannot narrow it down further, since the rest was skipped.\n" +
            `The candidates for the first ${terms.bad} commit:\n` +
            `${[...tried, bad].map((id) => `${id}\n`).join("")}\n`,
        );
        this.write(
          "BISECT_LOG",
          "# status: the rest was skipped\n" +
            `${
              list.toReversed().map(({ id }) => id).filter((id) => id === bad || skipped.has(id))
                .map(
                  (id) => `# possible first ${terms.bad} commit: ${this.describe(id)}\n`,
                ).join("")
            }`,
          true,
        );
        return 2;
      }
    }
    if (chosen === bad) {
      context.out(`${bad} is the first ${terms.bad} commit\n`);
      context.out(
        await outputOf(context, ["diff-tree", "--pretty", "--stat", "--summary", "--cc", bad]),
      );
      this.write("BISECT_LOG", `# first ${terms.bad} commit: ${this.describe(bad)}\n`, true);
      return FOUND;
    }
    const best = skipped.size === 0 ? chosen : ranked[0]!;
    const left = list.length - weights.get(best)! - 1;
    const steps = estimateSteps(list.length);
    context.out(
      `Bisecting: ${left} revision${left === 1 ? "" : "s"} left, about ${steps} more ` +
        `step${steps === 1 ? "" : "s"}\n`,
    );
    return await this.#go(chosen);
  }

  async state(word: ByteString, names: readonly ByteString[]): Promise<number> {
    const { context } = this;
    this.#fitTerms(word);
    const { bad } = this.terms;
    if (!this.running) {
      throw new Exit(1, "No bisection is in progress; begin one with 'git bisect start'\n");
    }
    if (word === bad && names.length > 1) {
      throw new Exit(1, `error: Only one commit can be marked as ${bad}\n`);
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
        throw new Exit(
          1,
          `error: This bisection uses the terms ${bad} and ${good}\n`,
        );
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
        context.out("No bisection is in progress.\n");
        return 0;
      }
    }
    if (name !== undefined && context.tryRevision(name) === undefined) {
      throw new Exit(1, `error: Cannot find a commit named '${name}'\n`);
    }
    const target = name ?? begin!;
    if (stat(`${this.dir}/BISECT_HEAD`) === undefined) {
      const code = await switchBranch(context, target);
      if (code !== 0) {
        throw new Exit(
          1,
          `error: Cannot return to '${target}'; name another place with 'git bisect reset ` +
            "COMMIT'\n",
        );
      }
    }
    this.clean();
    return 0;
  }

  async replay(file: ByteString): Promise<number> {
    const { context } = this;
    const text = readTextIfAny(context.fileArgument(file));
    if (text === undefined) throw new Exit(1, `error: Cannot read the log '${file}'\n`);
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
      } else if (word !== "terms") {
        throw new Exit(1, "error: The log has a line that is not a step of a bisection\n");
      }
    }
    return await this.autoNext();
  }

  async run(command: readonly ByteString[]): Promise<number> {
    const { context } = this;
    this.needRunning();
    const { bad, good } = this.known();
    if (bad === undefined || good.length === 0) {
      const terms = this.terms;
      throw new Exit(
        1,
        `error: Cannot choose a commit yet: mark one with 'git bisect ${terms.bad}' and one ` +
          `with 'git bisect ${terms.good}'\n`,
      );
    }
    if (command.length === 0) throw new Exit(1, "error: Name the command that tests a commit\n");
    const line = command.map((word) => ` ${shellQuote(word)}`).join("");
    for (;;) {
      context.out(`running ${line}\n`);
      context.flush();
      const code = runChild([shellPath(), "-c", line], { inherit: true });
      if (code < 0 || code >= 128) {
        // Git exits with the negated code.
        throw new Exit(
          -code & 0xff,
          `error: Stopping: '${line}' exited with ${code}, and only 0 to 127 are verdicts\n`,
        );
      }
      const terms = this.terms;
      const state = code === 125 ? "skip" : code === 0 ? terms.good : terms.bad;
      const result = await this.#recordRun(state);
      if (result === 2) {
        throw new Exit(2, "error: Stopping: only skipped commits remain\n");
      }
      if (result === FOUND) {
        context.out("The search has ended.\n");
        return 0;
      }
      if (result !== 0) {
        throw new Exit(
          1,
          `error: Stopping: marking the commit as ${state} failed with exit code ${result}\n`,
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

function checkTerm(term: ByteString, bad: ByteString, good: ByteString): void {
  if (!/^[A-Za-z0-9][A-Za-z0-9_-]*$/.test(term)) {
    throw new Exit(
      1,
      `error: Cannot use '${term}' as a term: it must be allowed in the name of a ref\n`,
    );
  }
  if (
    ["help", "start", "skip", "next", "reset", "visualize", "view", "replay", "log", "run", "terms"]
      .includes(term)
  ) {
    throw new Exit(1, `error: Cannot use '${term}' as a term: it is a subcommand\n`);
  }
  if (
    (term === bad && (term === "good" || term === "old")) ||
    (term === good && (term === "bad" || term === "new"))
  ) {
    throw new Exit(
      1,
      `error: Cannot use '${term}' for this side: it already stands for the other\n`,
    );
  }
}

/** How the commits of a list, oldest first, split it. */
export interface Bisection {
  /** The commit to test next. */
  best: ObjectId | undefined;
  /** Every commit with the size of the smaller part, best first and then by id. */
  ranked: { id: ObjectId; distance: number }[];
  /** How many commits of the list each one reaches, itself included. */
  weights: ReadonlyMap<ObjectId, number>;
}

/** Finds the commits that split a list, oldest first, most evenly. */
export function bisectionOf(list: readonly Listed[]): Bisection {
  const weights = weigh(list);
  const distance = (id: ObjectId) => Math.min(weights.get(id)!, list.length - weights.get(id)!);
  const ids = list.map(({ id }) => id);
  const byDistance = (a: ObjectId, b: ObjectId) => distance(b) - distance(a);
  return {
    best: halfway(list, weights) ?? ids.toSorted(byDistance)[0],
    ranked: ids.toSorted().sort(byDistance).map((id) => ({ id, distance: distance(id) })),
    weights,
  };
}

type Listed = { id: ObjectId; parents: readonly ObjectId[] };

/** How many commits of the list each one reaches, itself included. */
function weigh(list: readonly Listed[]): Map<ObjectId, number> {
  const inside = new Map(list.map((one) => [one.id, one]));
  const weights = new Map<ObjectId, number>();
  const parentsOf = (id: ObjectId): ObjectId[] =>
    (inside.get(id)?.parents ?? []).filter((parent) => inside.has(parent));
  const count = (start: ObjectId): number => {
    const seen = new Set<ObjectId>();
    const stack = [start];
    while (stack.length > 0) {
      const id = stack.pop()!;
      if (seen.has(id)) continue;
      seen.add(id);
      stack.push(...parentsOf(id));
    }
    return seen.size;
  };
  // Along a line each one reaches one more than its parent; only merges have to be counted.
  const open: ObjectId[] = [];
  for (const { id } of list) {
    const parents = parentsOf(id);
    if (parents.length === 0) weights.set(id, 1);
    else if (parents.length > 1) weights.set(id, count(id));
    else open.push(id);
  }
  for (let changed = true; changed;) {
    changed = false;
    for (const id of open) {
      if (weights.has(id)) continue;
      const weight = weights.get(parentsOf(id)[0]!);
      if (weight === undefined) continue;
      weights.set(id, weight + 1);
      changed = true;
    }
  }
  return weights;
}

/** The first commit that splits the list in halves. */
function halfway(
  list: readonly Listed[],
  weights: ReadonlyMap<ObjectId, number>,
): ObjectId | undefined {
  const total = list.length;
  const inside = new Set(list.map((one) => one.id));
  const near = (id: ObjectId): boolean => {
    const difference = Math.abs(2 * weights.get(id)! - total);
    return difference <= 1 || difference < total / 1024;
  };
  const merges = list.filter((one) =>
    one.parents.filter((parent) => inside.has(parent)).length > 1
  );
  const rest = list.filter((one) =>
    one.parents.filter((parent) => inside.has(parent)).length === 1
  );
  return [...merges, ...rest].find((one) => near(one.id))?.id;
}

const RANDOM_RANGE = 32_768;

/**
 * Chooses among the commits that are not skipped, best first, when the best of all is skipped. Its
 * neighbours are likely to be untestable too, so the choice is pseudo-random with a bias to the front.
 * The seed is their number, which makes it Git's choice.
 */
function awayFromSkipped(candidates: readonly ObjectId[], bad: ObjectId): ObjectId | undefined {
  const count = candidates.length;
  // The sample generator of the C standard.
  const random = ((Math.imul(count, 1_103_515_245) + 12_345) >>> 16) % RANDOM_RANGE;
  const uniform = Math.floor(count * random / RANDOM_RANGE);
  const at = Math.floor(uniform * roughRoot(random) / roughRoot(RANDOM_RANGE));
  return candidates[candidates[at] === bad ? Math.max(0, at - 1) : at];
}

/** A square root by Newton's method, to the precision that Git stops at. */
function roughRoot(value: number): number {
  let root = value;
  for (let step = value; step >= 0.5;) {
    const next = Math.fround(root + Math.fround(value / root)) / 2;
    step = Math.abs(next - root);
    root = next;
  }
  return Math.floor(root);
}
