/**
 * Binary search for the commit that introduced a change. A subcommand edits the ledger in memory;
 * the ledger is then assessed, saved and acted on in one place.
 *
 * @module
 */
import { type ByteString, joinLines, shellQuote } from "../_bytes.ts";
import { runChild, shellPath, splitWords } from "../system/program.ts";
import { unlessFailing } from "../errors.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { walkCommits } from "../rev_list.ts";
import { assess, type Assessment, labelOf, missingMarks } from "./bisecting/assessment.ts";
import { type Ledger, readLedger, saveLedger, type Terms, termsOf } from "./bisecting/ledger.ts";
import { switchBranch } from "./switch.ts";
import { type Context, decline, Exit } from "./context.ts";
import { outputOf } from "./nested.ts";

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
/** An option with its value, or an operand, among words that each end in NUL. */
const START_TOKEN =
  /(?:--term-(?<state>bad|good|new|old)(?:[=\0](?<term>[^\0]*))?|(?<flag>--[^\0]+)|(?<operand>[^\0]*))\0/gy;

/** The arguments of `bisect start`. */
interface StartRequest {
  readonly terms: Terms;
  /** Whether an option gave a term. */
  readonly isNamed: boolean;
  readonly flags: ReadonlySet<string>;
  /** The bad commit, and then good ones. */
  readonly commits: readonly ObjectId[];
  /** The paths, with the `--` before them, as `BISECT_NAMES` stores them. */
  readonly paths: readonly ByteString[];
}

/** The pairs of terms, bad and good, that need no announcement. */
const USUAL_TERMS = [["bad", "good"], ["new", "old"]];
/** The exit code by which the command of `bisect run` skips a commit, and the highest for bad. */
const UNTESTABLE = 125;
const MAX_VERDICT = 127;

/** The bisection of a repository, for the time of one command. A failure throws `Exit`. */
export class Bisect {
  readonly #context: Context;
  #ledger: Ledger;

  constructor(context: Context) {
    this.#context = context;
    this.#ledger = readLedger(context.repo);
  }

  /** Begins anew. A start that fails leaves no bisection behind. */
  async start(args: readonly ByteString[]): Promise<Assessment> {
    const { origin: [earlier] = [] } = this.#ledger;
    const fresh = openLedger(this.#context, args, earlier);
    if (earlier && fresh.cursor === undefined) await this.#returnTo(earlier, { quiet: true });

    using undo = new DisposableStack();
    undo.defer(() => this.#discard());
    this.#ledger = fresh;
    const assessment = await this.#settle();
    undo.move();
    return assessment;
  }

  /** Gives a verdict on some commits, by default on the one under test. */
  judge(word: ByteString, names: readonly ByteString[] = []): Promise<Assessment> {
    // The first verdict fixes the terms, even if its commits are refused.
    saveLedger(this.#context.repo, { ...this.#ledger, terms: termsFor(this.#ledger, word) });
    this.#ledger = withVerdict(this.#context, this.#ledger, word, names);
    return this.#settle();
  }

  /** Goes to the commit that is to be tested. */
  next(): Promise<Assessment> {
    this.#needBothEnds();
    return this.#settle();
  }

  /** Ends the bisection, at a commit or else where it began. */
  async reset(name?: ByteString): Promise<void> {
    const { origin = [], cursor } = this.#ledger;
    const [destination] = name === undefined ? origin : [name];
    if (destination === undefined) return this.#context.out("No bisection is running.\n");

    if (cursor === undefined) await this.#returnTo(destination, { quiet: false });
    else if (name !== undefined) commitNamed(this.#context, name);
    this.#discard();
  }

  /** Rebuilds the last bisection of a log. Its verdicts take effect together or not at all. */
  async replay(log: ByteString): Promise<Assessment> {
    const commands = Array.from(
      log.matchAll(/^[ \t]*git[ -]bisect[ \t]+(?!terms)(.*)/gm),
      ([, line]) => splitWords(line!),
    );
    const opening = commands.findLastIndex(([word]) => word === "start");

    await this.reset();
    if (opening < 0) refuse("the log has no 'git bisect start'");
    await this.start(commands[opening]!.slice(1));
    const { offered, basesTested } = this.#ledger;
    const judged = commands.slice(opening + 1).reduce(
      (ledger, [word = "", ...names]) => withVerdict(this.#context, ledger, word, names),
      this.#ledger,
    );
    this.#ledger = { ...judged, offered, basesTested };
    return await this.#settle();
  }

  /** Takes verdicts from a command for as long as there is a commit to test. */
  async run(command: readonly ByteString[]): Promise<void> {
    if (command.length === 0) refuse("'bisect run' needs a command to run");
    this.#needBothEnds();

    const context = this.#context;
    for (const word of verdictsFrom(context, quoteAll(command), termsOf(this.#ledger))) {
      // The command may have marked commits itself.
      this.#ledger = withVerdict(context, readLedger(context.repo), word, []);
      const { candidate } = await this.#settle({ isAutomatic: true });
      if (candidate === undefined) break;
    }
    context.out("The bisection is complete.\n");
  }

  #needBothEnds(): void {
    const problem = missingMarks(running(this.#ledger));
    if (problem !== undefined) refuse(problem);
  }

  #discard(): void {
    this.#ledger = { marks: new Map() };
    saveLedger(this.#context.repo, this.#ledger);
  }

  async #returnTo(name: ByteString, options: { quiet: boolean }): Promise<void> {
    const context = this.#context;
    if (context.tryCommit(name) !== undefined && await switchBranch(context, name, options) === 0) {
      return;
    }
    refuse(`cannot return to '${name}'; name another commit after 'git bisect reset'`);
  }

  /** Assesses the ledger, and brings the stored state, the user and the worktree up to date. */
  async #settle({ isAutomatic = false } = {}): Promise<Assessment> {
    const context = this.#context;
    const assessment = assess(context, this.#ledger);
    const { candidate, culprit, failure, report = [], complaints = [] } = assessment;
    const details = culprit === undefined
      ? ""
      : await outputOf(context, ["diff-tree", "--pretty", "--stat", "--summary", "--cc", culprit]);
    const ending = candidate === undefined ? details : `${labelOf(context, candidate)}\n`;

    this.#ledger = withAssessment(this.#ledger, assessment);
    if (isAutomatic) this.#ledger.lastReport = [...report, ...ending.split("\n").slice(0, -1)];
    saveLedger(context.repo, this.#ledger);

    context.err(joinLines(complaints));
    context.out(joinLines(report));
    context.flush();
    const needsCheckout = candidate !== undefined && this.#ledger.cursor === undefined;
    const isBlocked = needsCheckout &&
      await switchBranch(context, candidate, { quiet: true }) !== 0;
    if (isBlocked || failure !== undefined) {
      throw new Exit(
        failure ?? 1,
        isAutomatic ? "error: 'bisect run' ends without a result\n" : "",
      );
    }

    context.out(ending);
    return assessment;
  }
}

/** Runs a line of the shell each time that a verdict is asked for. */
function* verdictsFrom(
  context: Context,
  line: ByteString,
  { good, bad }: Terms,
): Generator<ByteString> {
  const verdicts = Array<ByteString>(MAX_VERDICT + 1).fill(bad).with(0, good).with(
    UNTESTABLE,
    "skip",
  );
  while (true) {
    context.out(`running ${line}\n`);
    context.flush();
    const code = runChild([shellPath(), "-c", line], { inherit: true });
    // Git exits with the negated code.
    yield verdicts[code] ??
      refuse(`the command${line} stopped the bisection with exit code ${code}`, -code & 0xff);
  }
}

/** The ref and the log's lines for a verdict. A new bad commit replaces the last; others add up. */
function entryOf(
  context: Context,
  word: ByteString,
  id: ObjectId,
  isBad: boolean,
): { mark: [ByteString, ObjectId]; comment: ByteString; command: ByteString } {
  return {
    mark: [isBad ? word : `${word}-${id}`, id],
    comment: `# ${word}: ${labelOf(context, id)}`,
    command: `git bisect ${word} ${id}`,
  };
}

function openLedger(
  context: Context,
  args: readonly ByteString[],
  origin: ByteString | undefined,
): Ledger {
  const { repo } = context;
  const { terms: { bad, good }, isNamed, flags, commits, paths } = parseStart(context, args);
  const head = context.tryCommit(origin ?? "HEAD") ??
    refuse("cannot bisect: HEAD has no commit yet");
  checkTerms({ bad, good });

  const entries = commits.map((id, at) => entryOf(context, at === 0 ? bad : good, id, at === 0));
  return {
    cursor: flags.has("--no-checkout") ? head : undefined,
    firstParent: flags.has("--first-parent") ? [""] : undefined,
    log: [...entries.map(({ comment }) => comment), `git bisect start${quoteAll(args)}`],
    marks: new Map(entries.map(({ mark }) => mark)),
    origin: [origin ?? repo.headBranch()?.replace(/^refs\/heads\//, "") ?? head],
    paths: [quoteAll(paths)],
    terms: isNamed || commits.length > 0 ? [bad, good] : undefined,
  };
}

function running(ledger: Ledger): Ledger {
  if (ledger.origin !== undefined) return ledger;
  throw new Exit(1, "No bisection is running; begin one with 'git bisect start'.\n");
}

function termsFor(ledger: Ledger, word: ByteString): Ledger["terms"] {
  return running(ledger).terms ?? USUAL_TERMS.find((pair) => pair.includes(word));
}

function withVerdict(
  context: Context,
  ledger: Ledger,
  word: ByteString,
  names: readonly ByteString[],
): Ledger {
  const terms = termsFor(ledger, word);
  const [bad = "bad", good = "good"] = terms ?? [];
  const readers = new Map<
    ByteString,
    (context: Context, name: ByteString) => ObjectId | ObjectId[]
  >([[bad, commitNamed], [good, commitNamed], ["skip", commitsNamed]]);
  const read = readers.get(word) ??
    refuse(`'${word}' is not a term of this bisection; use ${[...readers.keys()].join(", ")}`);

  const [first = ledger.cursor ?? "HEAD", ...others] = names;
  const ids = [first, ...others].flatMap((name) => read(context, name));
  if (word === bad && ids.length > 1) refuse(`only one commit at a time can be marked as ${word}`);
  return withEntries(
    { ...ledger, terms },
    ids.map((id) => entryOf(context, word, id, word === bad)),
  );
}

function withEntries(ledger: Ledger, entries: ReturnType<typeof entryOf>[]): Ledger {
  const marks = entries.map(({ mark }) => mark);
  const lines = entries.flatMap(({ comment, command }) => [comment, command]);
  const entered = {
    ...ledger,
    log: [...ledger.log ?? [], ...lines],
    marks: new Map([...ledger.marks, ...marks]),
  };
  // A commit of the user's own choice may lie on another branch, with other merge bases.
  return marks.every(([, id]) => ledger.offered?.includes(id) ?? true)
    ? entered
    : { ...entered, offered: undefined, basesTested: undefined };
}

function withAssessment(
  ledger: Ledger,
  { candidate, basesTested, notes = [] }: Assessment,
): Ledger {
  return {
    ...ledger,
    ...candidate === undefined ? {} : { offered: [candidate], cursor: ledger.cursor && candidate },
    basesTested: basesTested ? [] : ledger.basesTested,
    log: [...ledger.log ?? [], ...notes.map((note) => `# ${note}`)],
  };
}

function commitNamed(context: Context, name: ByteString): ObjectId {
  return context.tryCommit(name) ?? refuse(`'${name}' is not a commit`);
}

/** The commits of a range, or a single commit. */
function commitsNamed(context: Context, name: ByteString): ObjectId[] {
  const { from, to } = /^(?<from>.+?)\.\.(?<to>.+)$/.exec(name)?.groups ?? {};
  if (from === undefined || to === undefined) return [commitNamed(context, name)];

  const range = { include: [commitNamed(context, to)], exclude: [commitNamed(context, from)] };
  return Array.from(walkCommits(context.repo.objects, range), ({ id }) => id);
}

/** Without `--`, the paths begin at the first word that is not a commit. */
function parseStart(context: Context, args: readonly ByteString[]): StartRequest {
  const line = args.map((word) => `${word}\0`).join("");
  const tokens = Array.from(line.matchAll(START_TOKEN), ({ groups = {}, index }) => {
    const { state, term, flag, operand } = groups;
    const commit = operand ? unlessFailing(() => context.tryCommit(operand)) : undefined;
    return { state, term, flag, operand, commit, index };
  });
  const boundary = tokens.find(({ operand, commit }) => operand !== undefined && !commit);
  const end = boundary?.index ?? line.length;
  const leading = tokens.filter(({ index }) => index < end);
  const paths = line.slice(end).split("\0").slice(0, -1);

  const flags = new Set(leading.flatMap(({ flag }) => flag ?? []));
  const unknown = [...flags].filter((flag) => !START_FLAGS.includes(flag));
  if (unknown.length > 0) refuse(`'bisect start' has no option '${unknown.join("' or '")}'`);
  if (paths.indexOf("--") > 0) decline("not_found", `'${paths[0]}' is not a commit`);

  const namings = leading.filter(({ state }) => state !== undefined);
  const termOf = (...states: string[]) => {
    const naming = namings.findLast(({ state }) => states.includes(state!));
    return naming === undefined ? states[0]! : naming.term ?? "";
  };
  return {
    commits: leading.flatMap(({ commit }) => commit ?? []),
    flags,
    isNamed: namings.length > 0,
    paths: paths.join() === "--" ? [] : paths,
    terms: { bad: termOf("bad", "new"), good: termOf("good", "old") },
  };
}

function refuse(problem: ByteString, code = 1): never {
  throw new Exit(code, `error: ${problem}\n`);
}

function quoteAll(words: readonly ByteString[]): ByteString {
  return words.map((word) => ` ${shellQuote(word)}`).join("");
}

function checkTerms({ bad, good }: Terms): void {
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
