/** Makes the plan of a call: chooses where each relation is read, and compiles the statements. */
import { Column } from "../column.ts";
import type { Dialect } from "../dialect.ts";
import type { Executor } from "../execution/executor.ts";
import type { Combining } from "../execution/shortcuts.ts";
import { Select } from "../query.ts";
import { selectedFields, unnamedStatement } from "../select/select_parts.ts";
import { type Sql, value } from "../sql.ts";
import { callsAreHarmless } from "../sql_text/harmless_calls.ts";
import { cellMapper, fieldsOf, type Selection } from "../statements/mapper.ts";
import { type Row, unmapped } from "../statements/relation_keys.ts";
import type { Fields, Query } from "../statements/relation_link.ts";
import { primaryKeyOf, TABLE, type TableInfo } from "../table.ts";
import { combine, joinCondition, type Part, sectionCondition } from "./_combined_statement.ts";
import {
  type Branch,
  type Cells,
  type KeyReader,
  type LinkedRelation,
  type Models,
  PARENT_KEYS,
  type Plan,
  type Route,
  type Step,
} from "./_plan.ts";
import { compile, RelationStatement, type Template } from "./_relation_statement.ts";
import { isArgument } from "../statements/statement_shapes.ts";
import { type Level, type Shape, UNPLANNED } from "./_shape.ts";

/** Every row has all cells of its statement, so this bounds the NULLs that a narrow row carries. */
const MAX_WIDTH = 32;

/** Marks the place of the condition on the parents' keys, which each call brings. */
const AMONG_KEYS = value(0, "integer");

/** A statement that is being put together. */
interface Draft {
  readonly parts: Part[];
  sections: number;
  wide: boolean;
}

/** A select that has its place in a statement. */
interface Placed {
  readonly draft: Draft;
  readonly part: Part;
  readonly selection: Selection;
}

/** Whether no two rows of a select have the same value in a column of its table. */
type IsDistinct = (column: Column) => boolean;

/** For a select of at most one row. */
const ALWAYS: IsDistinct = () => true;
/** For a select that may have a row of its table several times. */
const NEVER: IsDistinct = () => false;

/** The fields of a level: those of its objects, and the keys that pair them. */
class LevelFields {
  readonly shown: Fields;
  readonly all: Fields;

  constructor(shown: Fields) {
    this.shown = shown;
    this.all = { ...shown };
  }

  /** Returns the name of the field with this expression, which is added if there is none. */
  nameOf(expression: Sql): string {
    const names = Object.keys(this.all);
    const name = names.find((name) => this.all[name] === expression) ?? `\u0001key${names.length}`;
    this.all[name] = expression;
    return name;
  }
}

/** Mappers are made last, since any later select may make their statement wide. */
type Later<T> = () => T;

/** Returns the plan of a call. Throws if the call cannot be planned, or combined in this way. */
export function buildPlan(
  models: Models,
  session: Executor,
  name: string,
  shape: Shape,
  combining: Combining,
): Plan {
  return new PlanBuilder(models, session, shape, combining).build(name);
}

class PlanBuilder {
  readonly #models: Models;
  readonly #session: Executor;
  readonly #dialect: Dialect;
  readonly #shape: Shape;
  readonly #combining: Combining;
  readonly #tables = new Set<TableInfo>();

  constructor(models: Models, session: Executor, shape: Shape, combining: Combining) {
    this.#models = models;
    this.#session = session;
    this.#dialect = session.dialect;
    this.#shape = shape;
    this.#combining = combining;
  }

  build(name: string): Plan {
    const level = this.#shape.root;
    const { where, orderBy = [] } = level.options;
    const { limit, offset, withDeleted = false } = level;
    const fields = this.#fields(name, level);
    const keys = this.#addKeys(name, level, fields);
    const query = new Select(this.#session, {
      fields: fields.all,
      deleted: withDeleted,
      orderBy,
      limit,
      offset,
    }).from(this.#models.table(name)).where(where);

    const draft: Draft = { parts: [], sections: 1, wide: false };
    const placed = place(draft, query as Query, 0);
    const isDistinct = level.options.limit === 1 ? ALWAYS : this.#uniqueIn(name, level);
    const step = this.#step(name, level, fields, keys, placed, isDistinct)();
    const joins = [...this.#tables].map((source) => ({ source }));
    const tables = { fields: undefined, source: joins.shift()!.source, joins, compounds: [] };
    const statement = compile(this.#template(draft), this.#dialect, this.#shape.arguments);
    return { statement, step, tables };
  }

  #fields(name: string, { options, isCount }: Level): LevelFields {
    const info = this.#models.table(name)[TABLE];
    this.#tables.add(info);
    if (isCount) return new LevelFields({});

    const { columns, omit, computed } = options;
    const chosen = { ...columns && { columns }, ...omit && { omit }, ...computed && { computed } };
    return new LevelFields(this.#models.fields(name, chosen, this.#dialect) ?? fieldsOf(info));
  }

  /** Adds the keys of each relation below. Returns their fields, by the names that it expects. */
  #addKeys(name: string, level: Level, fields: LevelFields): [string, string][][] {
    return level.below.map(({ relation }) =>
      this.#models.relation(name, relation).link.from.fields(this.#dialect)
        .map(([key, expression]) => [key, fields.nameOf(expression)])
    );
  }

  #step(
    name: string,
    level: Level,
    fields: LevelFields,
    keys: readonly [string, string][][],
    placed: Placed,
    isDistinct: IsDistinct,
  ): Later<Step> {
    const branches = level.below.map((below, at): Later<Branch> => {
      const relation = this.#models.relation(name, below.relation);
      const route = this.#route(relation, below, placed, keys[at]![0]![1], isDistinct);
      return () => ({ relation, keyFields: this.#mapper(placed, keys[at]!), route: route?.() });
    });

    const shown = level.isCount ? ["rows"] : Object.keys(fields.shown);
    return () => ({
      name,
      columns: placed.selection.expressions.map((one) => one instanceof Column ? one : undefined),
      map: this.#mapper(placed, shown.map((key) => [key, key])),
      branches: branches.map((branch) => branch()),
    });
  }

  #route(
    relation: LinkedRelation,
    level: Level,
    parent: Placed,
    parentField: string,
    isDistinct: IsDistinct,
  ): Later<Route> | undefined {
    const { to, link } = relation;
    const key = link.plainKey(this.#dialect);
    if (key === undefined) return undefined;
    if (link.between !== undefined) {
      // The order of such rows follows the database's choice of join, which another text may change.
      if (!level.isCount && !level.options.orderBy?.length) return undefined;
      this.#tables.add(link.between[TABLE]);
    }

    const column = unmapped(key) as Column;
    const fields = this.#fields(to, level);
    const keys = this.#addKeys(to, level, fields);
    const ownerField = fields.nameOf(column);
    const select = (condition: Sql | undefined): Query => {
      const wanted = { ...level.options, withDeleted: level.withDeleted };
      const restrict = (query: Query) => query.where(condition);
      const batch = { fields: fields.all, owner: [column], restrict };
      return level.isCount
        ? link.countQuery(this.#session, wanted, batch)
        : link.rowsQuery(this.#session, {}, wanted, level.range, batch);
    };

    const parentKey = { column: link.from.columns[0]!, index: indexOf(parent, parentField) };
    const { draft } = parent;
    const width = draft.parts.at(-1)!.end + selectedFields(select(undefined)).expressions.length;
    const hasRoom = this.#combining !== "none" && width <= MAX_WIDTH;
    // A join would repeat a row, of any size, for each parent that shares it.
    const isJoined = hasRoom && isDistinct(parentKey.column) && this.#canJoin(relation, level, key);
    let placed: Placed;
    let source: Later<Route["source"]>;
    if (isJoined) {
      const on = (own: Placed) =>
        joinCondition({ column, index: indexOf(own, ownerField) }, parentKey, this.#dialect);
      placed = place(draft, select(undefined), parent.part.section, on);
      source = () => "join";
    } else if (hasRoom && this.#combining === "all" && !level.isCount) {
      // A section checks each row once more, which would make a large count three times slower.
      const section = draft.sections++;
      const among = sectionCondition(column, parent.part.section, parentKey.index);
      placed = place(draft, select(among), section);
      source = () => section;
    } else {
      const own: Draft = { parts: [], sections: 1, wide: false };
      placed = place(own, select(AMONG_KEYS), 0);
      source = () => new RelationStatement(this.#template(own));
    }

    const unique = link.between === undefined ? this.#uniqueIn(to, level) : NEVER;
    const isSingle = isJoined && isDistinct === ALWAYS;
    const step = this.#step(to, level, fields, keys, placed, isSingle ? ALWAYS : unique);
    return () => ({
      source: source(),
      related: { table: link.between ?? this.#models.table(to), columns: [column] },
      parentCell: parentKey.index,
      isText: column.kind === "text" || parentKey.column.kind === "text",
      parentKeys: this.#mapper(parent, [["key", parentField]]) as KeyReader,
      ownerKeys: this.#mapper(placed, [["key", ownerField]]) as KeyReader,
      step: step(),
    });
  }

  /** The columns that the models call unique. A computed field may turn one row into several. */
  #uniqueIn(name: string, { options }: Level): IsDistinct {
    const info = this.#models.table(name)[TABLE];
    return options.computed === undefined ? (column) => isUnique(info, column) : NEVER;
  }

  /**
   * Whether the models promise at most one row, and no option depends on the other parents' rows.
   * A join may also evaluate an expression once for each parent, or for rows that have none.
   */
  #canJoin({ to, kind, link }: LinkedRelation, level: Level, key: Column): boolean {
    const { where, orderBy, computed } = level.options;
    if (kind !== "one" || level.isCount || link.between !== undefined) return false;
    if ((where ?? orderBy ?? computed ?? level.range) !== undefined) return false;
    return isUnique(this.#models.table(to)[TABLE], key);
  }

  /** Makes objects with these properties, from the fields of these names. */
  #mapper(placed: Placed, names: readonly [string, string][]): (cells: Cells) => Row[] {
    const { draft, part, selection } = placed;
    const cells = names.map(([key, name]) => {
      const index = indexOf(placed, name);
      return { key, index, expression: selection.expressions[index - part.start]! };
    });
    return cellMapper(cells, draft.wide, this.#dialect) as (cells: Cells) => Row[];
  }

  #template({ parts, sections, wide }: Draft): Template {
    const isCombined = parts.length > 1;
    if (isCombined && !this.#mayRepeat(parts)) throw UNPLANNED;
    const { chunks } = isCombined ? combine(parts, this.#dialect) : parts[0]!.statement;

    const pieces = chunks.map((chunk) => {
      if (!isArgument(chunk)) return chunk;
      if (chunk === AMONG_KEYS.chunks[0]) return PARENT_KEYS;

      // A value that the next call would not bring must not stay in the plan.
      const index = this.#shape.arguments.indexOf(chunk);
      if (index < 0) throw UNPLANNED;
      return index;
    });
    const layout = isCombined ? { sections, width: parts.at(-1)!.end } : undefined;
    return { pieces, wide, layout };
  }

  /** Whether selects can run again if their combined statement fails. A view may call anything. */
  #mayRepeat(parts: readonly Part[]): boolean {
    return [...this.#tables].every(({ view }) => view === undefined) &&
      parts.every(({ statement }) => callsAreHarmless(statement.prepare(this.#dialect).text));
  }
}

/** Adds a select to a statement: joined to a section by `on`, or else as the start of one. */
function place(draft: Draft, query: Query, section: number, on?: (own: Placed) => Sql): Placed {
  const selection = selectedFields(query);
  const start = draft.parts.at(-1)?.end ?? 0;
  const end = start + selection.expressions.length;
  const part = { statement: unnamedStatement(query), section, start, end, on: undefined };
  const placed = { draft, part, selection };

  draft.parts.push({ ...part, on: on?.(placed) });
  draft.wide ||= selection.wide;
  return placed;
}

/** The index of a field's cell in the rows of its statement. */
function indexOf({ part, selection }: Placed, name: string): number {
  return part.start + selection.names.indexOf(name);
}

function isUnique(info: TableInfo, key: Column): boolean {
  if (info.view !== undefined || info.source !== undefined || !(key instanceof Column)) {
    return false;
  }

  const { uniques = [], indexes = [] } = info.options;
  const whole = indexes.filter(({ unique, where }) => unique && where === undefined);
  return key.definition.unique === true ||
    [primaryKeyOf(info), ...uniques, ...whole.map(({ columns }) => columns)]
      .some((columns) => columns.length === 1 && (columns[0] as Column).key === key.key);
}
