/** Runs a plan with the values of one call. */
import { systemClock } from "../../_internal/time.ts";
import { IS_RETRIED } from "../base/spans.ts";
import { type Executor, GUARDS } from "../execution/executor.ts";
import type { PlannedQuery } from "../execution/shortcuts.ts";
import { inArray } from "../expressions.ts";
import { bindAll, type Sql } from "../sql.ts";
import { readTogether } from "../statements/read_together.ts";
import { identityOfPart, type Row } from "../statements/relation_keys.ts";
import { MAX_KEYS, totalOf, type Values } from "../statements/relation_link.ts";
import { isOutOfRange, isPadded, mayCollide } from "../statements/relation_pairing.ts";
import { attachCounts, attachRows, requireRelated } from "../statements/relation_rows.ts";
import type { Argument } from "../statements/statement_shapes.ts";
import { MAX_SECTION_PARENTS, type Sections, sectionsOf } from "./_combined_statement.ts";
import { type Fallback, reachesStatementTimeout } from "./_fallback.ts";
import {
  type Branch,
  type Cells,
  type Models,
  PARENT_KEYS,
  type Plan,
  type Route,
  type Statement,
  type Step,
} from "./_plan.ts";
import type { Level, Shape } from "./_shape.ts";

const NO_KEYS: readonly Argument[] = [];

/** The rows of one level, and the result that they came with. */
interface Rows {
  readonly cells: Cells;
  readonly objects: Row[];
  readonly result: Sections;
  readonly section: number;
}

/** The rows of a relation, and those of each parent. */
interface Related extends Rows {
  readonly groups: Row[][];
}

/** One call. Wherever a plan could give another result, that part is read without it. */
export class PlanRun {
  /** Whether a combined statement failed or repeated a row, so that the plan should not be kept. */
  isMisfit = false;
  /** Whether a combined statement exceeded a limit that applies to each statement. */
  hasTimedOut = false;
  readonly #models: Models;
  readonly #session: Executor;
  readonly #shape: Shape;
  readonly #values: Values;
  readonly #fallback: Fallback;

  constructor(models: Models, session: Executor, shape: Shape, values: Values, fallback: Fallback) {
    this.#models = models;
    this.#session = session;
    this.#shape = shape;
    this.#values = values;
    this.#fallback = fallback;
  }

  /** Returns `undefined` if nothing was read, and the whole call has to do without the plan. */
  async read({ statement, step }: Plan): Promise<Row[] | undefined> {
    const result = await this.#fetch(statement, NO_KEYS, step, this.#shape.root.options.where);
    if (result === undefined) return undefined;

    const cells = result.rows[0]!;
    const objects = step.map(cells);
    const rows = { cells, objects, result, section: 0 };
    if (step.branches.length > 0) await this.#complete(step, this.#shape.root, rows, 1);
    return objects;
  }

  async #fetch(
    statement: Statement,
    keys: readonly Argument[],
    { columns }: Step,
    where?: Sql,
  ): Promise<Sections | undefined> {
    const query = this.#bind(statement, keys);
    if (query === undefined) return undefined;

    const guard = GUARDS.get(this.#session);
    const values = guard === undefined ? this.#values : { ...this.#values };
    const startMs = systemClock.monotonic();
    try {
      if (statement.compared !== undefined) {
        const foreign = await this.#session.findForeign?.(statement.compared);
        if (foreign !== undefined && foreign.length > 0) return undefined;
      }
      const { rows } = await this.#session.execute(query, statement.wide, true);
      // A transaction combines no statements, so the cells are those of one select.
      guard?.noteRead({ ...query, fields: columns, where, values, rows });
      const result = sectionsOf(statement, rows);
      this.isMisfit ||= result.hasRepeats;
      return result;
    } catch (error) {
      const reason = statement.layout && this.#fallback.reasonFor(error);
      if (reason === undefined) throw error;
      if (reason === "canceled") {
        const durationMs = systemClock.monotonic() - startMs;
        if (!await reachesStatementTimeout(this.#session, durationMs)) throw error;
      }

      if (reason === "misfit") this.isMisfit = true;
      else this.hasTimedOut = true;
      return undefined;
    }
  }

  #bind({ text, slots, layout }: Statement, keys: readonly Argument[]): PlannedQuery | undefined {
    let nextKey = 0;
    const given = slots.map((slot) =>
      slot === PARENT_KEYS ? keys[nextKey++]! : this.#shape.arguments[slot]!
    );
    try {
      const parameters = bindAll(this.#session.dialect, given, this.#values);
      if (layout === undefined) return { text, parameters };

      const isRetried = (error: unknown) => this.#fallback.reasonFor(error) !== undefined;
      return { text, parameters, [IS_RETRIED]: isRetried };
    } catch (error) {
      // A wrong value is not an error in a relation that has no parents.
      if (layout === undefined) throw error;
      return undefined;
    }
  }

  /** Adds the relations and the counts to the rows of a level. */
  async #complete(step: Step, level: Level, parents: Rows, depth: number): Promise<void> {
    const reads = step.branches.map((branch, at) => () =>
      this.#readBranch(step.name, branch, level, level.below[at]!, parents, depth)
    );
    const found = await readTogether(this.#session.dialect, reads);

    for (const [at, { relation, isCount }] of level.below.entries()) {
      const { kind } = step.branches[at]!.relation;
      if (isCount) attachCounts(parents.objects, relation, found[at] as number[]);
      else attachRows(parents.objects, relation, kind, found[at] as Row[][]);
    }
  }

  /** Returns each parent's count, or its related rows with their own relations. */
  async #readBranch(
    name: string,
    branch: Branch,
    parent: Level,
    level: Level,
    parents: Rows,
    depth: number,
  ): Promise<number[] | Row[][]> {
    const { route, relation: { link, required } } = branch;
    const { relation, isCount, options: given, withDeleted } = level;
    const found = route && this.#follow(branch, route, parents);
    const related = found instanceof Promise ? await found : found;

    if (related === undefined) {
      const session = this.#session;
      const keys = link.from.of(branch.keyFields(parents.cells), session.dialect);
      if (isCount) return await link.count(session, keys, { ...given, withDeleted }, this.#values);

      const read = { name, relation, parent, given, depth };
      return await this.#models.readRelation(session, read, keys, this.#values);
    }
    if (isCount) return related.groups.map(totalOf);

    if (required) requireRelated(related.groups, name, relation);
    if (level.below.length > 0) await this.#complete(route!.step, level, related, depth + 1);
    return related.groups;
  }

  /** Finds the rows of a relation; `undefined` if the database has to pair them. */
  #follow(
    branch: Branch,
    route: Route,
    parents: Rows,
  ): Related | undefined | Promise<Related | undefined> {
    const byKey = new Map<unknown, Row[]>();
    const parentKeys = route.parentKeys(parents.cells);
    const groups = parentKeys.map(({ key }) => {
      if (key === null) return [];
      const identity = identityOfPart(key);
      let group = byKey.get(identity);
      if (group === undefined) byKey.set(identity, group = []);
      return group;
    });

    const { source } = route;
    const { result, section } = parents;
    if (byKey.size === 0) return { cells: [], objects: [], result, section, groups };
    if (route.isText && this.#mayBeEqual([...byKey.keys()])) return undefined;

    if (typeof source === "object") {
      const { dialect } = this.#session;
      const distinct = [...byKey.keys()] as (string | number | bigint)[];
      if (distinct.length > MAX_KEYS) return undefined;
      if (dialect.name !== "sqlite" && isOutOfRange(distinct.map((key) => [key]), route.related)) {
        return undefined;
      }

      const among = inArray(route.related.columns[0]!, distinct);
      const { statement, keys } = source.for(among, dialect, this.#shape.arguments);
      return this.#fetch(statement, keys, route.step).then((own) => {
        const related = own && pairSection(route, own, 0, byKey, groups);
        // The column has a collation that the models lack: later calls would waste this statement.
        if (own !== undefined && related === undefined) branch.route = undefined;
        return related;
      });
    }
    if (result.hasRepeats || isRespelled(route, parents.cells, parentKeys)) return undefined;
    if (source === "join") return pairJoined(route, parents, parentKeys, groups);
    if (result.rows[section]!.length > MAX_SECTION_PARENTS) return undefined;
    return pairSection(route, result, source, byKey, groups);
  }

  /** Whether the database may take a text for equal to another spelling. */
  #mayBeEqual(keys: readonly unknown[]): boolean {
    const { dialect } = this.#session;
    if (dialect.name !== "sqlite" && keys.some(isPadded)) return true;
    return mayCollide(keys.map((key) => [key]), dialect);
  }
}

/** Whether the database compared a text, such as "05", that the model reads as another key. */
function isRespelled(
  { parentCell }: Route,
  parents: Cells,
  parentKeys: readonly { key: unknown }[],
): boolean {
  for (let at = 0; at < parents.length; at++) {
    const cell = parents[at]![parentCell];
    if (typeof cell === "string" && cell !== String(parentKeys[at]!.key)) return true;
  }
  return false;
}

/** Gives each row of a section to its parents, unless one has a spelling that no parent has. */
function pairSection(
  route: Route,
  result: Sections,
  section: number,
  byKey: ReadonlyMap<unknown, Row[]>,
  groups: Row[][],
): Related | undefined {
  const cells = result.rows[section]!;
  const objects = route.step.map(cells);
  const owners = route.ownerKeys(cells);
  for (let at = 0; at < objects.length; at++) {
    const group = byKey.get(identityOfPart(owners[at]!.key));
    if (group === undefined) return undefined;
    group.push(objects[at]!);
  }
  return { cells, objects, result, section, groups };
}

/** Makes one object for each key that the join found, unless it has another spelling than its parent. */
function pairJoined(
  route: Route,
  { cells: parents, result, section }: Rows,
  parentKeys: readonly { key: unknown }[],
  groups: Row[][],
): Related | undefined {
  const owners = route.ownerKeys(parents);
  const found = new Set<Row[]>();
  const cells: Cells = [];
  for (let at = 0; at < parents.length; at++) {
    // A key that was joined is never NULL, whatever the other cells of its row are.
    const { key } = owners[at]!;
    if (key === null) continue;
    if (identityOfPart(key) !== identityOfPart(parentKeys[at]!.key)) return undefined;
    if (found.add(groups[at]!).size > cells.length) cells.push(parents[at]!);
  }

  const objects = route.step.map(cells);
  let index = 0;
  for (const group of found) group.push(objects[index++]!);
  return { cells, objects, result, section, groups };
}
