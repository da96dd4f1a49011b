/**
 * Rebases the statements that replace one definition: all of PostgreSQL's, and SQLite's views and
 * indexes. A step missed a change if its inverse restores a definition that was already replaced.
 *
 * @module
 */
import {
  AUTOMATIC_CHECK_NAME,
  createdColumns,
  type Definition,
  type Drop,
  indexSubject,
  mayRedefine,
  policySubject,
  readDefinition,
  readDrop,
  readRename,
  withLabels,
} from "../text/definitions.ts";
import { cutConversions, splitConversions } from "../text/conversions.ts";
import { areTwins } from "../_order.ts";
import { SharedChanges } from "./_shared_changes.ts";
import {
  mergeLabels,
  type RebasedStep,
  replaceStatements,
  statementsOf,
  type Step,
  type StepConflict,
  yieldsTo,
} from "../_step.ts";
import { lossesOf } from "../schema_diff.ts";
import { namesIn, quote, quoteText } from "../../sql_text/sql_tokens.ts";

/** The definition that something has now. */
interface Current {
  readonly definition: Definition;
  /** The migration that set it. */
  readonly author: string;
  /** The definition that the author started from. */
  readonly base: Definition | undefined;
  /** The values that it had before, on any branch. */
  readonly outdated: ReadonlySet<string>;
}

/** What is found about one step. */
interface Findings {
  readonly unseen: string[];
  readonly conflicts: StepConflict[];
}

/** The definitions that the steps so far have made, by their subjects. */
class Definitions {
  readonly #current = new Map<string, Current>();
  /** Every subject that was ever defined. */
  readonly #subjects = new Set<string>();
  readonly #dialect: string;
  readonly #shared = new SharedChanges();
  /** The migrations that have added a check without a name, by table. */
  readonly #checkAuthors = new Map<string, Set<string>>();

  constructor(dialect: string) {
    this.#dialect = dialect;
  }

  /** Rebases the next step, and records what it defines. */
  rebase(step: Step): RebasedStep {
    const written = statementsOf(step.text, this.#dialect);
    const statements = written.flatMap(splitConversions);
    const inverse = statementsOf(step.inverse, this.#dialect).flatMap(splitConversions);
    const definitions = statements.map((statement) => this.#read(statement));
    const restored = inverse.flatMap((statement) => this.#read(statement) ?? []);
    const bases = new Map(restored.map((definition) => [definition.subject, definition]));
    const last = new Map(definitions.map((definition, at) => [definition?.subject, at]));

    const findings: Findings = { unseen: [], conflicts: [] };
    const replacements = this.#dropChecksByDefinition(statements, restored);
    for (const [at, statement] of statements.entries()) {
      const definition = definitions[at];
      const drop = readDrop(statement);
      if (drop !== undefined) {
        findings.conflicts.push(...this.#conflictsOfDrop(step, drop, bases, inverse));
        this.#drop(drop, (subject) => last.has(subject), bases);
      } else if (definition === undefined) {
        this.#forgetChangedBy(statement);
      } else if (last.get(definition.subject) === at) {
        const result = this.#define(step, definition, bases.get(definition.subject), findings);
        if (result !== definition) replacements.set(at, result.statement);
      }
    }
    const text = replaceStatements(step.text, written.flatMap(cutConversions), replacements);
    return { ...step, ...findings, text };
  }

  #read(statement: string): Definition | undefined {
    const definition = readDefinition(statement);
    const isTracked = this.#dialect !== "sqlite" || definition?.type === "view" ||
      definition?.type === "index";
    return isTracked ? definition : undefined;
  }

  #forget(isAffected: (definition: Definition) => boolean): void {
    for (const [subject, { definition }] of this.#current) {
      if (isAffected(definition)) this.#current.delete(subject);
    }
  }

  /** Forgets what a rename or a statement written by hand may have changed. */
  #forgetChangedBy(statement: string): void {
    const rename = readRename(statement);
    if (rename !== undefined) {
      return this.#forget(({ table, columns }) =>
        table === rename.table && (rename.column === undefined || columns.includes(rename.column))
      );
    }
    if (!mayRedefine(statement)) return;

    const text = statement.toLowerCase();
    this.#forget(({ type, table, subject }) =>
      text.includes(table.split(".").at(-1)!.toLowerCase()) ||
      (type === "index" && namesIn(text).some((name) => indexSubject(quote(name)) === subject))
    );
  }

  /** Forgets what a statement drops, unless the same step defines it again. */
  #drop(
    { type, name, table }: Drop,
    isRedefined: (subject: string) => boolean,
    bases: ReadonlyMap<string, Definition>,
  ): void {
    const isRestored = [...bases.values()].some((base) =>
      base.type === "constraint" && base.table === table && this.#current.has(base.subject)
    );
    const isDropped = (definition: Definition): boolean => {
      if (type === "table" || type === "view") return definition.table === name;
      if (type === "index") return definition.subject === indexSubject(name);
      if (type === "policy") return definition.subject === policySubject(table!, name);
      if (definition.table !== table) return false;
      if (type === "column") return definition.columns.includes(name);
      // Most constraints were added without their names, so only the inverse tells which one goes.
      return definition.type === "constraint" && (!isRestored || bases.has(definition.subject));
    };
    this.#forget((definition) => isDropped(definition) && !isRedefined(definition.subject));
  }

  /** Finds what a generated step would drop along with a column or a table, without having seen it. */
  #conflictsOfDrop(
    step: Step,
    { type, name, table = name }: Drop,
    bases: ReadonlyMap<string, Definition>,
    inverse: readonly string[],
  ): StepConflict[] {
    if (this.#dialect === "sqlite" || (type !== "column" && type !== "table")) return [];
    const dropped = type === "table" ? `table ${name}` : `column ${table}.${name}`;
    const column = bases.get(`the definition of ${table}.${name}`);
    const isGenerated = lossesOf(step.text).includes(dropped) ||
      (column?.value.includes("generated always as") ?? false);
    const knownColumns = type === "table" ? createdColumns(inverse, name) : undefined;
    const hasBase = (type === "table" ? knownColumns : column) !== undefined;

    // A constraint that was written by hand may be spelled otherwise in the inverse.
    const knowsConstraints = [...bases.values()].every((base) =>
      base.type !== "constraint" || base.table !== table || this.#subjects.has(base.subject)
    );
    const isUnseen = ({ type: part, columns, subject }: Definition): boolean => {
      if (part === "column") return type === "table" && !knownColumns?.includes(columns[0]!);
      return (part === "index" || (part === "constraint" && knowsConstraints)) &&
        (type === "table" || columns.includes(name)) && !bases.has(subject);
    };
    return [...this.#current.values()]
      .filter(({ definition, author }) =>
        isGenerated && definition.table === table && isUnseen(definition) &&
        (hasBase || areTwins(step.name, author))
      )
      .map(({ definition, author }) => ({
        rival: author,
        reason: `one drops the ${dropped}, and the other adds ${definition.subject}`,
        isMergeable: false,
      }));
  }

  /** Keeps a step that reverts a migration from undoing what another migration has done too. */
  #withShared(step: Step, base: Definition, ours: Definition, theirs: Definition): Definition {
    if (ours.type === "type") return ours;
    const kept = this.#shared.follow(step.isUp, ours.subject, [base, ours, theirs]);
    if (kept === undefined) return ours;
    return kept === "theirs" ? theirs : readDefinition(withLabels(ours, kept))!;
  }

  /** Records a definition, and returns the one that the step is to set in its place. */
  #define(
    step: Step,
    written: Definition,
    restored: Definition | undefined,
    findings: Findings,
  ): Definition {
    const current = this.#current.get(written.subject);
    const isTwin = current !== undefined && areTwins(step.name, current.author);
    const base = restored ?? (isTwin ? current.base : undefined);
    const outdated = new Set(current?.outdated);
    const ours = current === undefined || base === undefined
      ? written
      : this.#withShared(step, base, written, current.definition);

    let result = ours;
    if (current !== undefined && base !== undefined && outdated.has(base.value)) {
      findings.unseen.push(current.author);
      result = mergeDefinition(step, base, ours, current, findings.conflicts);
      outdated.add(current.definition.value).add(ours.value);
    }

    if (base !== undefined) outdated.add(base.value);
    outdated.delete(result.value);
    const author = result === current?.definition ? current.author : step.name;
    this.#current.set(ours.subject, { definition: result, author, base, outdated });
    this.#subjects.add(ours.subject);
    if (isUnnamedCheck(ours) && restored === undefined) {
      const authors = this.#checkAuthors.get(ours.table) ?? new Set();
      this.#checkAuthors.set(ours.table, authors.add(step.name));
    }
    return result;
  }

  /**
   * PostgreSQL numbers checks in the order of their creation, so after a merge `users_check1` is not
   * the same check in every database. Returns statements that drop such checks by their definitions.
   */
  #dropChecksByDefinition(
    statements: readonly string[],
    restored: readonly Definition[],
  ): Map<number, string> {
    const drops = statements.flatMap((statement, at) => {
      const { type, table, name } = readDrop(statement) ?? {};
      const isCheck = type === "constraint" && AUTOMATIC_CHECK_NAME.test(name!);
      return isCheck ? [{ at, table: table!, name: name! }] : [];
    });

    const replacements = new Map<number, string>();
    for (const { at, table, name } of drops) {
      const checks = restored.filter((one) => one.table === table && isUnnamedCheck(one));
      const dropsEveryCheck = drops.filter((one) => one.table === table).length === checks.length;
      if ((this.#checkAuthors.get(table)?.size ?? 0) < 2 || !dropsEveryCheck) continue;
      replacements.set(at, dropCheck(statements[at]!, name, checks));
    }
    return replacements;
  }
}

function isUnnamedCheck({ subject }: Definition): boolean {
  return /^the (?:check constraint on|labels of) /.test(subject);
}

/** A block that drops the check with a name like `name` and one of these definitions, or else `name`. */
function dropCheck(statement: string, name: string, checks: readonly Definition[]): string {
  const head = statement.slice(0, statement.lastIndexOf(quote(name)));
  const table = head.slice("ALTER TABLE ".length, -" DROP CONSTRAINT ".length);
  const definitions = checks.map((check) =>
    quoteText(check.statement.slice(check.statement.indexOf(" CHECK (") + 1).replace(/;$/, ""))
  );
  return `DO $check$ BEGIN EXECUTE ${quoteText(head)} || quote_ident(coalesce((
  SELECT conname::text FROM pg_constraint WHERE conrelid = to_regclass(${quoteText(table)})
  AND rtrim(conname::text, '0123456789') = ${quoteText(name.replace(/\d+$/, ""))}
  AND pg_get_constraintdef(oid) IN (${definitions.join(", ")})
  ORDER BY conname::text <> ${quoteText(name)} LIMIT 1), ${quoteText(name)})); END $check$;`;
}

/** Merges a step's definition with one that it never saw. */
function mergeDefinition(
  step: Step,
  base: Definition,
  ours: Definition,
  { definition: theirs, author }: Current,
  conflicts: StepConflict[],
): Definition {
  // A definition that is only dropped and made again, because a column under it changes.
  if (ours.value === base.value) return theirs;
  if (base.labels && ours.labels && theirs.labels) {
    const labels = mergeLabels(base.labels, ours.labels, theirs.labels);
    if (labels.length > 0) return readDefinition(withLabels(ours, labels))!;
  }

  // The second change of a type would convert values that are already converted.
  const isMergeable = ours.type !== "type";
  if (isMergeable && ours.value === theirs.value) return ours;
  conflicts.push({ rival: author, reason: `both change ${ours.subject}`, isMergeable });
  return isMergeable && yieldsTo(step, author) ? theirs : ours;
}

/** Adjusts the statements of each step to the definitions that earlier steps have replaced. */
export function rebaseStatements(steps: readonly Step[], dialect: string): RebasedStep[] {
  const definitions = new Definitions(dialect);
  return steps.map((step) => definitions.rebase(step));
}
