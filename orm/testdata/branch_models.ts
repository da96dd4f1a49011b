/** Models as plain data, random edits of them, and their three-way merge. */
import * as orm from "../mod.ts";
import type { Renames } from "../migrations.ts";

type Builder = orm.ColumnBuilder<unknown, orm.InsertMode>;
type Pick = (below: number) => number;

/** A table, a column, or something declared on columns. Its id stays when it is renamed. */
export interface Part {
  readonly is:
    | "table"
    | "column"
    | "unique"
    | "check"
    | "references"
    | "primaryKey"
    | "uniques"
    | "indexes"
    | "checks"
    | "foreignKeys"
    | "rowSecurity"
    | "forceRowSecurity"
    | "policies"
    | "view";
  /** The ids of its table, and then of the columns that it needs. */
  readonly uses: readonly string[];
  readonly name?: string;
  readonly schema?: string;
  readonly type?: string;
  readonly notNull?: boolean;
  /** The row whose value is the default. */
  readonly default?: number;
  readonly labels?: readonly string[];
  /** Tells the versions of a condition, an expression or an action apart. */
  readonly variant?: number;
  /** Something that only the program sees. */
  readonly extra?: string;
}

export type Model = Readonly<Record<string, Part>>;

export const ROWS: readonly number[] = [1, 2, 3];
const LABELS = ["a", "b", "c", "d"];
const BASE_PREFIX = "g";
const ACTIONS = ["cascade", "restrict", "set null", "set default", "no action"] as const;

interface Type {
  make(labels: readonly string[], id: string): Builder;
  value(row: number): unknown;
  /** The types that hold all of its values. */
  readonly wider?: readonly string[];
}

const words = (row: number) => `it's ${row}`;
const day = (row: number) => new Date(Date.UTC(2020, 0, row));
const label = (row: number) => LABELS[row - 1];

export const TYPES: Readonly<Record<string, Type>> = {
  integer: { make: () => orm.integer(), value: (row) => row, wider: ["bigint", "real", "digits"] },
  bigint: { make: () => orm.bigint(), value: BigInt },
  real: { make: () => orm.real(), value: (row) => row },
  digits: { make: () => orm.text(), value: String },
  money: { make: () => orm.numeric(10, 2), value: (row) => `${row}.25`, wider: ["long", "fine"] },
  long: { make: () => orm.numeric(14, 2), value: (row) => `${row}.25` },
  fine: { make: () => orm.numeric(12, 4), value: (row) => `${row}.25` },
  text: { make: () => orm.text(), value: words },
  short: { make: () => orm.varchar(20), value: words, wider: ["wide", "text", "declared"] },
  wide: { make: () => orm.varchar(40), value: words },
  declared: { make: () => orm.text().databaseType("varchar(50)"), value: words },
  boolean: { make: () => orm.boolean(), value: (row) => row === 1 },
  timestamp: { make: () => orm.timestamp(), value: day, wider: ["milliseconds"] },
  seconds: {
    make: () => orm.timestamp({ format: "seconds" }),
    value: day,
    wider: ["milliseconds"],
  },
  milliseconds: { make: () => orm.timestamp({ format: "milliseconds" }), value: day },
  instant: { make: () => orm.instant(), value: (row) => `2020-01-0${row}T00:00:00.123456Z` },
  date: { make: () => orm.date(), value: (row) => `2020-01-0${row}` },
  time: { make: () => orm.time(), value: (row) => `0${row}:00:00` },
  interval: { make: () => orm.interval(), value: (row) => `P${row}D` },
  uuid: { make: () => orm.uuid(), value: (row) => `00000000-0000-4000-8000-00000000000${row}` },
  blob: { make: () => orm.blob(), value: (row) => new Uint8Array([row]) },
  json: { make: () => orm.json(), value: (row) => ({ row }) },
  list: { make: () => orm.integer().array(), value: (row) => [row, 7] },
  enumeration: { make: (labels) => orm.enumeration(...labels), value: label },
  native: {
    make: (labels, id) => orm.enumeration(...labels).databaseType(`${id}_labels`),
    value: label,
  },
};

/** Types whose three values do not all differ, or that PostgreSQL or SQLite cannot keep unique. */
const NOT_KEYS = ["boolean", "json", "interval", "generated", "stored"];

function builderOf(model: Model, id: string, columnOf: (id: string) => orm.Column): Builder {
  const part = model[id]!;
  const bare = (other: string) => orm.identifier(model[other]!.name!);
  if (part.type === "generated" || part.type === "stored") {
    const expression = orm.sql`${bare(part.uses[1]!)} + ${orm.raw(String(part.variant))}`;
    return orm.integer().generatedAs(expression, { stored: part.type === "stored" })
      .named(part.name!);
  }

  const type = TYPES[part.type!]!;
  let builder = type.make(part.labels ?? [], id).named(part.name!);
  if (part.extra === "codec") builder = builder.mapped({ read: (x) => x, write: (x) => x! });
  if (part.extra === "makeDefault") builder = builder.defaultWith(() => type.value(1)!);
  if (part.notNull) builder = builder.notNull();
  if (part.default !== undefined) builder = builder.default(type.value(part.default)!);

  for (const { is, uses, variant = 0 } of Object.values(model)) {
    if (uses[1] !== id) continue;
    if (is === "primaryKey" && uses.length === 2) builder = builder.primaryKey();
    if (is === "unique") builder = builder.unique();
    if (is === "check") builder = builder.check(conditionOf(uses.slice(1).map(bare), variant));
    if (is === "references") {
      builder = builder.references(() => columnOf(uses[2]!), actionsOf(variant));
    }
  }
  return builder;
}

const actionsOf = (variant: number) => ({
  onDelete: ACTIONS[variant % ACTIONS.length]!,
  onUpdate: ACTIONS[(variant * 2) % ACTIONS.length]!,
});

/** A condition on columns that every row meets. */
function conditionOf([first, second = first]: readonly orm.Sql[], variant: number): orm.Sql {
  return orm.sql`${first} IS NULL OR ${second} IS NULL OR ${orm.raw(String(variant + 1))} > 0`;
}

/** Makes the tables and views of a model, by their ids. A column's key is its id. */
export function build(model: Model): Map<string, orm.TableBase> {
  const tables = new Map<string, orm.TableBase>();
  const columnOf = (id: string) => tables.get(model[id]!.uses[0]!)![orm.TABLE].columns.get(id)!;

  for (const [id, { name, schema }] of partsOf(model, "table")) {
    const own = (is: Part["is"]) => partsOf(model, is).filter(([, { uses }]) => uses[0] === id);
    const columns = own("column").map(([key]) => [key, builderOf(model, key, columnOf)]);
    const table = orm.table(name!, Object.fromEntries(columns) as orm.ColumnMap, (t) => {
      const list = ({ uses }: Part) => uses.slice(1).map((key) => t[key]!);
      const key = own("primaryKey").map(([, part]) => list(part)).find(({ length }) => length > 1);
      return {
        ...schema && { schema },
        ...key && { primaryKey: key },
        uniques: own("uniques").map(([, part]) => list(part)),
        indexes: own("indexes").map(([name, part]) => ({
          name,
          columns: list(part),
          unique: part.variant! % 2 === 1,
          ...part.variant! >= 2 && { where: orm.isNotNull(list(part)[0]!) },
        })),
        checks: Object.fromEntries(
          own("checks").map(([name, part]) => [name, conditionOf(list(part), part.variant!)]),
        ),
        foreignKeys: own("foreignKeys").map(([, { uses, variant }]) => ({
          columns: [t[uses[1]!]!],
          references: () => [columnOf(uses[2]!)],
          options: actionsOf(variant!),
        })),
        ...own("rowSecurity").length > 0 && { rowSecurity: true },
        ...own("forceRowSecurity").length > 0 && { forceRowSecurity: true },
        policies: own("policies").map(([name, part]) =>
          orm.policy(name, {
            as: part.variant! % 2 === 0 ? "permissive" : "restrictive",
            using: conditionOf(list(part), part.variant!),
          })
        ),
      };
    });
    tables.set(id, table);
  }

  for (const [id, { uses, variant }] of partsOf(model, "view")) {
    const query = orm.sql`SELECT ${columnOf(uses[1]!)} FROM ${tables.get(uses[0]!)} LIMIT ${
      orm.raw(String(variant! + 1))
    }`;
    tables.set(id, orm.view(id, { shown: orm.text() }, query));
  }
  return tables;
}

/** The parts of one sort, with their ids. */
export function partsOf(model: Model, is: Part["is"]): [string, Part][] {
  return Object.entries(model).filter(([, part]) => part.is === is);
}

/** A model while it is edited. */
class Editor {
  readonly model: Record<string, Part>;
  readonly pick: Pick;
  readonly #base: Model;
  readonly #prefix: string;

  constructor(model: Model, base: Model, pick: Pick, prefix: string) {
    this.model = { ...model };
    this.#base = base;
    this.pick = pick;
    this.#prefix = prefix;
  }

  oneOf<T>(items: readonly T[]): T | undefined {
    return items.length === 0 ? undefined : items[this.pick(items.length)];
  }

  newId(): string {
    return `${this.#prefix}${Object.keys(this.model).length}x${this.pick(1_000)}`;
  }

  table(): string {
    return this.oneOf(partsOf(this.model, "table"))![0];
  }

  keyOf(table: string): string {
    return `${table}_id`;
  }

  /** Picks a column other than a key. With `isFilled`, all rows have a value in it. */
  column(
    accepts: (part: Part, id: string) => boolean = () => true,
    isFilled = false,
  ): string | undefined {
    const columns = partsOf(this.model, "column").filter(([id, part]) =>
      id !== this.keyOf(part.uses[0]!) && (!isFilled || id in this.#base) && accepts(part, id)
    );
    return this.oneOf(columns)?.[0];
  }

  isUsedBy(id: string, ...sorts: Part["is"][]): boolean {
    return Object.values(this.model).some(({ is, uses }) =>
      sorts.includes(is) && uses.includes(id)
    );
  }

  set(id: string | undefined, change: (part: Part) => Partial<Part>): void {
    if (id !== undefined) this.model[id] = { ...this.model[id]!, ...change(this.model[id]!) };
  }

  /** Removes a part, and whatever needs it. */
  remove(id: string | undefined): void {
    if (id === undefined) return;
    delete this.model[id];
    for (const [other, { uses }] of Object.entries(this.model)) {
      if (uses.includes(id)) this.remove(other);
    }
  }

  addColumn(table: string, type: string): void {
    const id = this.newId();
    const hasDefault = this.pick(3) === 0;
    this.model[id] = {
      is: "column",
      uses: [table],
      name: this.pick(6) === 0 ? `Odd "${id}` : id,
      type,
      ...(type === "enumeration" || type === "native") && { labels: LABELS },
      ...hasDefault && { default: 1, notNull: this.pick(2) === 0 },
    };
  }

  addTable(schema?: string): string {
    const id = this.newId();
    const key = this.keyOf(id);
    this.model[id] = { is: "table", uses: [], name: id, ...schema && { schema } };
    this.model[key] = { is: "column", uses: [id], name: "id", type: "integer" };
    this.model[`${id}_key`] = { is: "primaryKey", uses: [id, key] };
    return id;
  }

  /** Adds, changes or removes something that is declared on columns. */
  declare(is: Part["is"], variants: number, more: (table: string) => string[] = () => []): void {
    const [existing] = this.oneOf(partsOf(this.model, is)) ?? [];
    const action = existing === undefined ? 0 : this.pick(4);
    if (action === 2) return this.remove(existing);
    if (action === 3) return this.set(existing, () => ({ variant: this.pick(variants) }));

    const isForeign = is === "references" || is === "foreignKeys";
    const column = this.column(({ type }, id) =>
      !this.isUsedBy(id, is) &&
      (isForeign
        ? type === "integer" && !this.isUsedBy(id, "references", "foreignKeys")
        : !NOT_KEYS.includes(type!)), true);
    if (column === undefined) return;
    const table = this.model[column]!.uses[0]!;
    const uses = [table, column, ...more(table)];
    this.model[`${column}_${is}`.toLowerCase()] = { is, uses, variant: this.pick(variants) };
  }

  /** Declares a switch of a table, or takes the declaration away. */
  toggle(is: Part["is"]): void {
    const table = this.table();
    const id = `${table}_${is}`;
    if (id in this.model) this.remove(id);
    else if (is !== "rowSecurity" || !this.#isGuarded(table)) {
      this.model[id] = { is, uses: [table] };
    }
  }

  /** If so, `rowSecurity: true` adds nothing to the schema, and no migration carries that edit. */
  #isGuarded(table: string): boolean {
    return [this.model, this.#base].flatMap((model) => Object.values(model)).some(({ is, uses }) =>
      (is === "policies" || is === "forceRowSecurity") && uses[0] === table
    );
  }

  /** The key of a table that has had its rows from the start. */
  target(table: string): string[] {
    const tables = partsOf(this.model, "table").filter(([id]) => id in this.#base);
    // The tables of the base are filled in order.
    const target = this.#prefix === BASE_PREFIX ? tables[0] : this.oneOf(tables);
    return [this.keyOf(target?.[0] ?? table)];
  }

  widen(...types: string[]): void {
    const id = this.column(({ type }, id) =>
      types.includes(type!) && !this.isUsedBy(id, "references", "foreignKeys", "column")
    );
    this.set(id, ({ type }) => ({ type: this.oneOf(TYPES[type!]!.wider!)! }));
  }

  addGenerated(type: string): void {
    const source = this.column(({ type }) => type === "integer");
    if (source === undefined) return;
    const id = this.newId();
    const uses = [this.model[source]!.uses[0]!, source];
    this.model[id] = { is: "column", uses, name: id, type, variant: 1 };
  }
}

const isStored = ({ type }: Part) => type! in TYPES;
const inProgram = (extra: string) => (e: Editor) => e.set(e.column(isStored), () => ({ extra }));

/** SQLite refuses a model with guards. */
const unlessSqlite = (change: (e: Editor) => void) => (e: Editor, dialect: string) => {
  if (dialect !== "sqlite") change(e);
};

type Declaration =
  | keyof orm.ColumnDefinition
  | keyof orm.TableOptions
  | "addColumn"
  | "dropColumn"
  | "addTable"
  | "dropTable"
  | "renameTable"
  | "view";

/** An edit for everything that a model can declare. The type makes the list complete. */
const EDITS: Record<Declaration, ((e: Editor, dialect: string) => void) | "not in the schema"> = {
  addColumn: (e) => e.addColumn(e.table(), e.oneOf(Object.keys(TYPES))!),
  dropColumn: (e) => e.remove(e.column((_, id) => !e.isUsedBy(id, "primaryKey"))),
  addTable: (e) => e.addColumn(e.addTable(), "text"),
  dropTable: (e) => partsOf(e.model, "table").length > 1 && e.remove(e.table()),
  renameTable: (e) => e.set(e.table(), () => ({ name: e.newId() })),
  view: (e) => e.declare("view", 4),
  kind: (e) => e.widen("integer", "timestamp", "seconds"),
  name: (e) => e.set(e.column(), () => ({ name: e.newId() })),
  notNull: (e) => e.set(e.column(isStored, true), ({ notNull }) => ({ notNull: !notNull })),
  default: (e) => e.set(e.column(isStored, true), () => ({ default: e.pick(4) || undefined! })),
  unique: (e) => e.declare("unique", 1),
  check: (e) => e.declare("check", 4, (table) => e.pick(2) === 0 ? [] : [e.keyOf(table)]),
  references: (e) => e.declare("references", 5, (table) => e.target(table)),
  referenceOptions: (e) =>
    e.set(e.oneOf(partsOf(e.model, "references"))?.[0], () => ({ variant: e.pick(5) })),
  generated(e) {
    const id = e.column((part) => !isStored(part));
    if (id === undefined || e.pick(2) === 0) e.addGenerated("generated");
    else e.set(id, () => ({ variant: 2 + e.pick(3) }));
  },
  stored: (e) => e.addGenerated("stored"),
  values: (e) =>
    e.set(e.column(({ labels }) => labels !== undefined), ({ type, labels }) => ({
      labels: type === "enumeration" && e.pick(4) === 0
        ? labels!.filter((one) => one !== "d")
        : sortedLabels([...labels!, e.newId()]),
    })),
  precision: (e) => e.widen("money"),
  scale: (e) => e.widen("money"),
  length: (e) => e.widen("short"),
  databaseType: (e) => e.addColumn(e.table(), e.oneOf(["declared", "native"])!),
  codec: inProgram("codec"),
  makeDefault: inProgram("makeDefault"),
  makeOnUpdate: "not in the schema",
  validator: "not in the schema",
  softDelete: "not in the schema",
  version: "not in the schema",
  schema: (e, dialect) =>
    e.addColumn(e.addTable(dialect === "sqlite" ? undefined : "side"), "text"),
  primaryKey(e) {
    const column = e.column(({ type, notNull }) => !NOT_KEYS.includes(type!) && !!notNull, true);
    const table = e.model[column ?? ""]?.uses[0];
    if (table === undefined || e.isUsedBy(e.keyOf(table), "references", "foreignKeys")) return;
    e.set(`${table}_key`, () => ({ uses: [table, e.keyOf(table), column!] }));
    e.set(e.keyOf(table), () => ({ notNull: true }));
  },
  uniques: (e) => e.declare("uniques", 1, (table) => [e.keyOf(table)]),
  indexes: (e) => e.declare("indexes", 4, (table) => e.pick(2) === 0 ? [] : [e.keyOf(table)]),
  checks: (e) => e.declare("checks", 4),
  foreignKeys: (e) => e.declare("foreignKeys", 5, (table) => e.target(table)),
  rowSecurity: unlessSqlite((e) => e.toggle("rowSecurity")),
  forceRowSecurity: unlessSqlite((e) => e.toggle("forceRowSecurity")),
  policies: unlessSqlite((e) => e.declare("policies", 4)),
  // A description of a database has no privileges; `owner_e2e_test.ts` reads them from the catalog.
  grants: "not in the schema",
};

const sortedLabels = (labels: readonly string[]) => [
  ...LABELS.filter((one) => labels.includes(one)),
  ...[...new Set(labels)].filter((one) => !LABELS.includes(one)).sort(),
];

const isSame = (one: unknown, other: unknown) => JSON.stringify(one) === JSON.stringify(other);

/** Whether every foreign key leads to a whole primary key, and every key's column refuses NULL. */
function hasSoundKeys(model: Model): boolean {
  const foreign = [...partsOf(model, "references"), ...partsOf(model, "foreignKeys")];
  const isWhole = (key: string) => model[`${model[key]!.uses[0]}_key`]!.uses.length === 2;
  return foreign.every(([, { uses }]) => isWhole(uses[2]!)) &&
    new Set(foreign.map(([, { uses }]) => uses[1])).size === foreign.length &&
    partsOf(model, "primaryKey").every(([, { uses }]) => !uses[2] || model[uses[2]]!.notNull);
}

/** Makes two tables with columns of random types, and declares some things on them. */
export function randomBase(pick: Pick): Model {
  const first = new Editor({}, {}, pick, "t");
  for (const table of [first.addTable(), first.addTable()]) {
    const types = ["integer", "enumeration", first.oneOf(["money", "short", "seconds"])!];
    for (const type of [...types, first.oneOf(Object.keys(TYPES))!]) first.addColumn(table, type);
  }

  const second = new Editor(first.model, first.model, pick, BASE_PREFIX);
  const names = ["unique", "check", "references", "indexes", "checks", "stored", "view"] as const;
  for (const name of names) if (pick(2) === 0) (EDITS[name] as (e: Editor) => void)(second);
  return second.model;
}

/** Makes one random edit. The names of new parts begin with `prefix`. */
export function edit(
  model: Model,
  base: Model,
  pick: Pick,
  prefix: string,
  dialect: string,
): Model {
  const edits = Object.values(EDITS).filter((one) => typeof one === "function");
  for (;;) {
    const editor = new Editor(model, base, pick, prefix);
    editor.oneOf(edits)!(editor, dialect);
    if (!isSame(editor.model, model) && hasSoundKeys(editor.model)) return editor.model;
  }
}

/** The renames between two versions of a model. */
export function renamesOf(before: Model, after: Model): Renames {
  const keyOf = ({ schema, name }: Part) => schema ? `${schema}.${name}` : name!;
  const renamed = (is: Part["is"]) =>
    partsOf(after, is).filter(([id, { name }]) => id in before && before[id]!.name !== name);
  return {
    tables: Object.fromEntries(renamed("table").map(([id, t]) => [keyOf(before[id]!), keyOf(t)])),
    columns: Object.fromEntries(
      renamed("column").map((
        [id, { name, uses }],
      ) => [`${keyOf(after[uses[0]!]!)}.${before[id]!.name}`, name!]),
    ),
  };
}

/** The ids of the parts that differ in two models. */
function changedIn(before: Model, after: Model): string[] {
  return Object.keys({ ...before, ...after }).filter((id) => !isSame(before[id], after[id]));
}

/** Whether a branch changes something that another changes, or that the other's changes need. */
export function touch(branches: readonly (readonly Model[])[]): boolean {
  const edits = branches.map((versions) => {
    const changed = versions.slice(1).flatMap((after, at) => changedIn(versions[at]!, after));
    const usesOf = (id: string) => versions.flatMap((model) => model[id]?.uses ?? []);
    const used = changed.flatMap(usesOf);
    return { changed, needed: [...changed, ...used, ...used.flatMap(usesOf)] };
  });
  return edits.some((one) =>
    edits.some((other) => one !== other && one.changed.some((id) => other.needed.includes(id)))
  );
}

/**
 * Merges two edited models. Gives `conflict` if the result would lose an edit, and `unclear` if it has
 * no single meaning, as when one converts a column that the other gives a default.
 */
export function merge(base: Model, ours: Model, theirs: Model): Model | "conflict" | "unclear" {
  const merged: Record<string, Part> = {};
  let isUnclear = false;
  for (const id of Object.keys({ ...base, ...ours, ...theirs })) {
    const [old, one, other] = [base[id], ours[id], theirs[id]];
    if (isSame(old, one) || isSame(old, other) || isSame(one, other)) {
      const part = isSame(old, one) ? other : one;
      if (part !== undefined) merged[id] = part;
    } else if (old === undefined) {
      // Both declare the same sort of thing on one column, and a table may keep both.
      isUnclear = true;
      merged[id] = one!;
    } else if (one !== undefined && other !== undefined) {
      const part: Record<string, unknown> = {};
      for (const key of Object.keys({ ...old, ...one, ...other }) as (keyof Part)[]) {
        const isDisputed = !isSame(old[key], one[key]) && !isSame(old[key], other[key]) &&
          !isSame(one[key], other[key]);
        part[key] = isSame(old[key], one[key]) ? other[key] : one[key];
        if (isDisputed && key === "labels") {
          const isKept = (label: string) =>
            !old.labels!.includes(label) ||
            (one.labels!.includes(label) && other.labels!.includes(label));
          part.labels = sortedLabels([...one.labels!, ...other.labels!].filter(isKept));
        } else if (isDisputed && key === "type") isUnclear = true;
        else if (isDisputed && key !== "extra") return "conflict";
      }
      merged[id] = part as unknown as Part;
    } else isUnclear = true;
  }

  if (Object.values(merged).some(({ uses }) => uses.some((id) => !(id in merged)))) {
    return "conflict";
  }
  const convertsFor = (one: Model, other: Model) =>
    changedIn(base, one).some((id) =>
      id in base && id in one && base[id]!.type !== one[id]!.type &&
      changedIn(base, other).some((changed) => changed === id || other[changed]?.uses.includes(id))
    );
  isUnclear ||= convertsFor(ours, theirs) || convertsFor(theirs, ours) || !hasSoundKeys(merged);
  return isUnclear ? "unclear" : merged;
}
