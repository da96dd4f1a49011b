/**
 * `git fsck`.
 *
 * Every object is read once, and what it names is noted in a census. Links make no circles, so if
 * all that is named is there, an object that nothing names dangles, and no walk is needed. Only
 * otherwise, or where the options ask about reachability, objects are read again from the roots on.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { makeDirectories, stat, writeFileAtomically } from "../_files.ts";
import { corrupt, GitError, unlessFailing } from "../errors.ts";
import type { Pack } from "../objects/file_object_store.ts";
import { ObjectChecker } from "../objects/fsck.ts";
import { checkerSettings } from "../objects/fsck_settings.ts";
import type { ObjectId, ObjectType } from "../objects/hash_algorithm.ts";
import { promisorRemotes } from "../verbs/promisor.ts";
import type { Cli } from "./cli.ts";
import {
  Census,
  DAMAGE,
  failure,
  type Finding,
  type Link,
  NAMED,
  PRESENT,
  problemFinding,
  PROMISED,
  REACHED,
} from "./_fsck_census.ts";
import { type Examiner, looseFindings, packFindings } from "./_fsck_files.ts";
import { indexRoots, reflogRoots, refRoots, type Root } from "./_fsck_roots.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { run as commitGraphCommand } from "./commit_graph.ts";
import { run as multiPackIndexCommand } from "./multi_pack_index.ts";

/** What a kind of root demands of its object. */
interface RootRule {
  /** The damage if it is absent. Without one, it is listed among the missing objects. */
  absence?: number;
  /** Whether an entry in a pack that `--no-full` left unread will do. */
  trustsPacks?: boolean;
  /** Its type, and the damage if it has another. */
  type?: [ObjectType, number];
}

const ROOT_RULES: Readonly<Record<Root["kind"], RootRule>> = {
  argument: { absence: DAMAGE.object },
  ref: { absence: DAMAGE.connectivity, trustsPacks: true },
  branch: { absence: DAMAGE.connectivity, trustsPacks: true, type: ["commit", DAMAGE.refs] },
  reflog: { absence: DAMAGE.connectivity },
  staged: {},
  cachedTree: { absence: DAMAGE.refs, trustsPacks: true, type: ["tree", DAMAGE.object] },
  resolved: { absence: DAMAGE.refs },
};

/** The files that speed up reading, each with the command that verifies it. */
const ACCELERATORS = [{
  paths: ["info/commit-graph", "info/commit-graphs"],
  command: commitGraphCommand,
  damage: DAMAGE.commitGraph,
}, {
  paths: ["pack/multi-pack-index"],
  command: multiPackIndexCommand,
  damage: DAMAGE.multiPackIndex,
}];

function result(text: ByteString, damage: number = DAMAGE.none): Finding {
  return { text, damage, isResult: true };
}

type RootList = ReturnType<typeof refRoots>;

/** One check of a repository, as a series of findings. */
class Audit {
  readonly #cli: Cli;
  readonly #options: Options;
  readonly #checker: ObjectChecker;
  readonly #census: Census;
  readonly #readsContent: boolean;
  readonly #readsPacks: boolean;
  /** The objects that are reached, but whose links have yet to be followed. */
  readonly #frontier: number[] = [];
  readonly #names = new Map<number, ByteString>();

  constructor(cli: Cli, options: Options) {
    const { repo } = cli;
    const settings = { ...checkerSettings(repo, "fsck"), strict: options.flag("strict") };
    const announces = { roots: options.flag("root"), tags: options.flag("tags") };
    this.#cli = cli;
    this.#options = options;
    this.#checker = new ObjectChecker(repo.algorithm, settings);
    this.#census = new Census(repo, this.#checker, announces);
    this.#readsContent = !options.flag("connectivity-only");
    this.#readsPacks = !options.negated("full") || options.flag("lost-found");
  }

  *findings(): Generator<Finding> {
    const options = this.#options;
    // Refs are read before objects, so that a commit made meanwhile does not seem to be missing.
    // A failure to read them comes again after the findings about objects.
    const early = options.rest.length === 0 ? unlessFailing(() => this.#defaultRoots()) : undefined;
    if (this.#readsContent) yield* this.#readStore();
    else this.#listStore();

    const roots = yield* this.#gatherRoots(early);
    for (const root of roots) yield* this.#anchor(root);

    // Without a single ref, every object would be listed.
    const hasStart = options.rest.length > 0 ||
      roots.some(({ kind }) => kind === "ref" || kind === "branch");
    if (!hasStart) yield { text: "notice: The repository has no refs to start from", damage: 0 };
    const listsUnreachable = hasStart && options.flag("unreachable");

    if (listsUnreachable || options.flag("name-objects") || !this.#isClosed()) yield* this.#walk();
    yield* this.#verdicts(listsUnreachable);
    yield* this.#verifyAccelerators();
  }

  #promisorPacks(): Pack[] {
    if (promisorRemotes(this.#cli).length === 0) return [];
    return [...this.#cli.repo.objects.packs()]
      .filter(({ path }) => stat(`${path}.promisor`) !== undefined);
  }

  *#readStore(): Generator<Finding> {
    const { repo } = this.#cli;
    const census = this.#census;
    const examiner = (flags: number, loss: number): Examiner => (id, type, data) =>
      census.admit(id, type, data, flags, loss);

    for (const directory of repo.objects.directories()) {
      yield* looseFindings(repo, directory, examiner(0, DAMAGE.object));
    }
    const packs = this.#readsPacks ? repo.objects.holdPacks() : [];
    const promising = new Set(this.#promisorPacks().map(({ path }) => path));
    for (const pack of packs) {
      const flags = promising.has(pack.path) ? PROMISED : 0;
      yield* packFindings(repo, pack, examiner(flags, DAMAGE.object | DAMAGE.pack));
    }

    // Only now is it known which blobs are special files, such as `.gitmodules`.
    const isAway = (id: ObjectId) => census.has(id, PROMISED) && !repo.objects.has(id);
    const read = (id: ObjectId) => isAway(id) ? undefined : repo.objects.read(id);
    for (const { id, type, problem } of this.#checker.finish(read)) {
      if (!isAway(id)) yield problemFinding(type, id, problem);
    }
  }

  /** Takes every object to be what its ID says. */
  #listStore(): void {
    const census = this.#census;
    for (const id of this.#cli.repo.objects.ids()) census.table.mark(census.numberOf(id), PRESENT);
    for (const { index } of this.#promisorPacks()) {
      for (let at = 0; at < index.count; at++) {
        this.#markTargets(census.numberOf(index.id(at)), PROMISED);
      }
    }
  }

  /** Reads an object again for its links. Throws `GitError` if it is damaged. */
  #linksOf(number: number): Link[] {
    if (this.#census.typeOf(number) === "blob") return [];
    const id = this.#census.table.id(number);
    const object = this.#cli.repo.objects.read(id);
    if (object === undefined) throw new GitError("corrupt", "The object is missing or damaged");
    return this.#census.linksOf(id, object.type, object.data);
  }

  #markTargets(number: number, flags: number): void {
    for (const { id } of unlessFailing(() => this.#linksOf(number)) ?? []) {
      this.#census.table.mark(this.#census.numberOf(id), flags);
    }
  }

  /** The roots of a check without arguments. */
  #defaultRoots(): RootList {
    const { roots, findings } = refRoots(this.#cli.repo);
    return { roots: roots.concat(this.#otherRoots()), findings };
  }

  /** The objects that reflogs and indexes name. */
  #otherRoots(): Root[] {
    const { repo } = this.#cli;
    const skipsReflogs = this.#options.negated("reflogs") || this.#options.flag("lost-found");
    return [...skipsReflogs ? [] : reflogRoots(repo), ...indexRoots(repo)];
  }

  *#gatherRoots(early: RootList | undefined): Generator<Finding, Root[]> {
    const { repo } = this.#cli;
    const options = this.#options;
    if (options.rest.length === 0) {
      const { roots, findings } = early ?? refRoots(repo);
      yield* findings;
      return early ? roots : roots.concat(this.#otherRoots());
    }

    const roots: Root[] = [];
    for (const name of options.rest) {
      const id = this.#cli.tryRevision(name);
      if (id === undefined) yield failure(`Cannot find an object named '${name}'`, DAMAGE.object);
      else roots.push({ kind: "argument", id, holder: "The command line", name });
    }
    return roots.concat(options.flag("cache") ? indexRoots(repo) : []);
  }

  /** Holds a root to its rule, and starts from it if it is usable. */
  *#anchor({ kind, id, holder, name }: Root): Generator<Finding> {
    const census = this.#census;
    const { absence, trustsPacks, type } = ROOT_RULES[kind];
    const isThere = census.has(id, PRESENT) ||
      (trustsPacks && !this.#readsPacks && this.#cli.repo.objects.packed(id) !== undefined);
    if (!isThere && absence !== undefined) {
      if (!census.has(id, PROMISED)) {
        yield failure(`${holder} names ${id}, which is missing`, absence);
      }
      return;
    }

    const number = census.numberOf(id);
    if (kind === "staged") census.claim(number, "blob");
    if (type !== undefined && (unlessFailing(() => census.typeOf(number)) ?? type[0]) !== type[0]) {
      yield failure(`${holder} names ${id}, which is not a ${type[0]}`, type[1]);
    }
    this.#reach(number, this.#options.flag("name-objects") ? name : undefined);
  }

  #reach(number: number, name: ByteString | undefined): void {
    const { table } = this.#census;
    if (name !== undefined && !this.#names.has(number)) this.#names.set(number, name);
    if (!table.has(number, REACHED)) this.#frontier.push(number);
    table.mark(number, NAMED | REACHED);
  }

  /** Whether the census alone proves that no link is broken. */
  #isClosed(): boolean {
    const { table, hasDispute } = this.#census;
    if (!this.#readsContent || hasDispute) return false;
    for (let number = 0; number < table.size; number++) {
      if (table.has(number, NAMED) && !table.has(number, PRESENT | PROMISED)) return false;
    }
    return true;
  }

  /** Whether an object is here, if only in a pack that was not read or not understood. */
  #isStored(number: number): boolean {
    const { table } = this.#census;
    return table.has(number, PRESENT) ||
      this.#cli.repo.objects.packed(table.id(number)) !== undefined;
  }

  *#walk(): Generator<Finding> {
    const { table } = this.#census;
    while (this.#frontier.length > 0) {
      const source = this.#frontier.pop()!;
      if (!this.#isStored(source)) continue;
      try {
        for (const link of this.#linksOf(source)) {
          const fault = this.#follow(source, link);
          if (fault !== undefined) yield fault;
        }
      } catch (error) {
        if (!(error instanceof GitError)) throw error;
        yield failure(`Cannot check ${table.id(source)}: ${error.message}`, DAMAGE.connectivity);
      }
    }
  }

  /** Reaches the target of a link. Of the links to a missing object, the first is reported. */
  #follow(source: number, { id, type, extend }: Link): Finding | undefined {
    const census = this.#census;
    const target = census.numberOf(id);
    const fits = census.claim(target, type);
    const isLost = !census.table.has(target, REACHED | PRESENT | PROMISED) &&
      !this.#cli.repo.objects.has(id);
    const name = this.#names.get(source);
    if (fits) this.#reach(target, name && extend(name));
    if (fits && !isLost) return undefined;

    const remark = fits ? "" : `, which should be a ${type}`;
    return result(
      `broken link from ${this.#label(source, 7)}\n              to ${
        this.#label(target, 7)
      }${remark}`,
      DAMAGE.connectivity,
    );
  }

  #label(number: number, typeWidth = 0): ByteString {
    const type = unlessFailing(() => this.#census.typeOf(number)) ?? "unknown";
    const name = this.#names.has(number) ? ` (${this.#names.get(number)})` : "";
    return `${type.padStart(typeWidth)} ${this.#census.table.id(number)}${name}`;
  }

  /** The lines of git-fsck, "Extracted Diagnostics", in the order of the IDs. */
  *#verdicts(listsUnreachable: boolean): Generator<Finding> {
    const { table } = this.#census;
    const isMissing = (number: number): boolean =>
      table.has(number, REACHED) && !table.has(number, PROMISED) && !this.#isStored(number);
    const isSpare = (number: number): boolean =>
      table.has(number, PRESENT) && !table.has(number, listsUnreachable ? REACHED : NAMED);

    const suspects = table.sorted((number) => isMissing(number) || isSpare(number));
    // Suspects that were never read may still clear each other.
    const showsDangling = !this.#options.negated("dangling") || this.#options.flag("lost-found");
    if (!this.#readsContent && showsDangling) {
      for (const number of suspects.filter(isSpare)) this.#markTargets(number, NAMED);
    }

    for (const number of suspects.filter((number) => isMissing(number) || isSpare(number))) {
      const label = this.#label(number);
      if (isMissing(number)) yield result(`missing ${label}`, DAMAGE.connectivity);
      else if (listsUnreachable) yield result(`unreachable ${label}`);
      else {
        if (!this.#options.negated("dangling")) yield result(`dangling ${label}`);
        if (this.#options.flag("lost-found")) this.#keep(number);
      }
    }
  }

  /** Puts an object where its owner may look for it. */
  #keep(number: number): void {
    const { objects, paths } = this.#cli.repo;
    const id = this.#census.table.id(number);
    const type = this.#census.typeOf(number);
    const directory = `${paths.gitDir}/lost-found/${type === "commit" ? "commit" : "other"}`;
    makeDirectories(directory);
    const content = type === "blob" ? objects.read(id)?.data : undefined;
    writeFileAtomically(`${directory}/${id}`, content ?? `${id}\n`);
  }

  *#verifyAccelerators(): Generator<Finding> {
    for (const { paths, command, damage } of ACCELERATORS) {
      for (const directory of this.#cli.repo.objects.directories()) {
        const path = paths.map((path) => `${directory}/${path}`).find((path) => stat(path));
        if (path === undefined) continue;
        const code = command(this.#cli, ["verify", "--object-dir", directory]);
        if (code !== 0) yield failure(`${path} is damaged`, damage);
      }
    }
  }
}

const OPTIONS: OptionSpecs = [
  { names: ["cache"] },
  { names: ["connectivity-only"] },
  { names: ["dangling"] },
  { names: ["full"] },
  { names: ["lost-found"] },
  { names: ["name-objects"] },
  { names: ["progress"], unread: "harmless" },
  { names: ["reflogs"] },
  { names: ["root"] },
  { names: ["strict"] },
  { names: ["tags"] },
  { names: ["unreachable"] },
  { names: ["v", "verbose"], unread: "harmless" },
];

/** `git fsck` */
export function run(cli: Cli, args: ByteString[]): number {
  cli.findRepository()?.objects.setReplacements(undefined);
  const options = parseOptions(
    cli,
    args,
    OPTIONS,
    "git fsck [options] [OBJECT...]",
  );

  let code = 0;
  for (const { text, damage, isResult } of new Audit(cli, options).findings()) {
    if (isResult) cli.out(`${text}\n`);
    else cli.err(`${text}\n`);
    code |= damage;
  }

  // A name that is not there is the caller's mistake.
  const isDamaged = code !== 0 && options.rest.every((name) => cli.tryRevision(name));
  if (isDamaged) cli.failureCause = corrupt("The repository is damaged");
  return code;
}
