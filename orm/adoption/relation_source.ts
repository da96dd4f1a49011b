/** Writes the `Schema` of introspected models, from their foreign keys. */
import type { TableDescription } from "../ddl/schema_description.ts";

/** A foreign key. */
export interface ForeignKey {
  readonly columns: readonly string[];
  /** The key of the referenced table. */
  readonly table: string;
  readonly targets: readonly string[];
}

/** The facts of a table that decide its relations. */
export interface RelatedTable {
  readonly variable: string;
  readonly description: TableDescription;
  /** Returns the property of a column. */
  readonly propertyOf: (column: string) => string;
  readonly references: readonly ForeignKey[];
  /** The sets of columns in which no two rows agree. */
  readonly uniques: readonly (readonly string[])[];
}

interface Relation {
  readonly owner: RelatedTable;
  readonly name: string;
  /** Tells it from a column or another relation of that name. */
  readonly suffix: string;
  readonly builder: "one" | "many" | "manyThrough";
  readonly to: RelatedTable;
  readonly options: Readonly<Record<string, string | true | readonly string[]>>;
}

/** A name as the key of an object literal. */
export function propertyKey(name: string): string {
  // In any other form, this key would set the prototype.
  if (name === "__proto__") return '["__proto__"]';
  return /^[A-Za-z_$][\w$]*$/.test(name) ? name : JSON.stringify(name);
}

function pascalCase(name: string): string {
  return name.replaceAll(/(?:^[_\s-]*|[_\s-]+)(.?)/gu, (_, next: string) => next.toUpperCase());
}

/** `authorId` for `author_id`. */
export function camelCase(name: string): string {
  return pascalCase(name).replace(/^\p{Lu}+(?!\p{Ll})|^./u, (start) => start.toLowerCase());
}

function pluralOf({ description }: RelatedTable): string {
  const name = camelCase(description.name);
  if (/(?:ss|us|x|ch|sh)$/.test(name)) return `${name}es`;
  return name.endsWith("s") ? name : `${name.replace(/(?<=[^aeiou])y$/, "ie")}s`;
}

function singularOf({ description }: RelatedTable): string {
  return camelCase(description.name).replace(/ies$/, "y")
    .replace(/(?<=ss|x|ch|sh)es$|(?<=[^sui])s$/, "");
}

/** `author` for a key on `authorId` or `author_id`. */
function roleOf({ columns }: ForeignKey): string | undefined {
  const role = /^(.+?)(?:_id|_?I[dD])$/.exec(columns.at(-1)!)?.[1];
  return role && camelCase(role);
}

const suffixOf = (key: ForeignKey) => `By${pascalCase(roleOf(key) ?? key.columns.join("_"))}`;

function isUnique({ uniques }: RelatedTable, columns: readonly string[]): boolean {
  return uniques.some((unique) => unique.every((name) => columns.includes(name)));
}

/** The two directions of a foreign key. */
function directRelations(child: RelatedTable, key: ForeignKey, parent: RelatedTable): Relation[] {
  const { columns, targets } = key;
  const isRequired = child.description.columns
    .every(({ name, notNull }) => notNull || !columns.includes(name));
  const isSingle = isUnique(child, columns);
  const childKeys = columns.map(child.propertyOf);
  const parentKeys = targets.map(parent.propertyOf);

  return [{
    owner: child,
    name: roleOf(key) ?? singularOf(parent),
    suffix: `By${pascalCase(columns.join("_"))}`,
    builder: "one",
    to: parent,
    options: { from: childKeys, to: parentKeys, ...isRequired && { required: true } },
  }, {
    owner: parent,
    name: isSingle ? singularOf(child) : pluralOf(child),
    suffix: suffixOf(key),
    builder: isSingle ? "one" : "many",
    to: child,
    options: { from: parentKeys, to: childKeys },
  }];
}

/** Whether two foreign keys together identify a row, or are all that their table holds. */
function isJoin(table: RelatedTable, near: ForeignKey, far: ForeignKey): boolean {
  if (near === far || isUnique(table, near.columns) || isUnique(table, far.columns)) return false;

  const both = [...near.columns, ...far.columns];
  return isUnique(table, both) ||
    table.description.columns.every(({ name }) => both.includes(name));
}

function joinRelations(join: RelatedTable, tables: ReadonlyMap<string, RelatedTable>): Relation[] {
  return join.references.flatMap((near) =>
    join.references.filter((far) => isJoin(join, near, far)).map((far): Relation => ({
      owner: tables.get(near.table)!,
      name: pluralOf(tables.get(far.table)!),
      suffix: `Via${pascalCase(join.variable)}${near.table === far.table ? suffixOf(near) : ""}`,
      builder: "manyThrough",
      to: tables.get(far.table)!,
      options: {
        from: near.targets.map(tables.get(near.table)!.propertyOf),
        through: join.variable,
        throughFrom: near.columns.map(join.propertyOf),
        throughTo: far.columns.map(join.propertyOf),
        to: far.targets.map(tables.get(far.table)!.propertyOf),
      },
    }))
  );
}

function callSource({ builder, to, options }: Relation): string {
  const members = Object.entries(options).map(([name, value]) =>
    `${name}: ${JSON.stringify(Array.isArray(value) && value.length === 1 ? value[0] : value)}`
  );
  return `${builder}(${JSON.stringify(to.variable)}, { ${members.join(", ")} })`;
}

/** The relations of one table, each under a name of its own. */
function tableSource(owner: RelatedTable, relations: readonly Relation[]): string {
  if (relations.length === 0) return "";

  const taken = new Set(owner.description.columns.map(({ name }) => owner.propertyOf(name)));
  const lines = relations.map((relation) => {
    // A direct relation keeps its name beside one through a join table.
    const hasRival = relations.some((other) =>
      other !== relation && other.name === relation.name &&
      (other.builder !== "manyThrough" || relation.builder === "manyThrough")
    );
    let { name } = relation;
    if (hasRival || taken.has(name)) name += relation.suffix;
    while (taken.has(name)) name += "_";

    taken.add(name);
    return `    ${propertyKey(name)}: ${callSource(relation)},\n`;
  });
  return `  ${propertyKey(owner.variable)}: {\n${lines.join("")}  },\n`;
}

/** The declaration of `schema` and the names that it imports; `undefined` without foreign keys. */
export function relationSource(
  tables: ReadonlyMap<string, RelatedTable>,
): { source: string; imports: string[] } | undefined {
  const all = [...tables.values()];
  const relations = [
    ...all.flatMap((child) =>
      child.references.flatMap((key) => directRelations(child, key, tables.get(key.table)!))
    ),
    ...all.flatMap((join) => joinRelations(join, tables)),
  ];
  if (relations.length === 0) return undefined;

  const variables = all.map(({ variable }) => `  ${variable},\n`);
  const groups = all.map((table) =>
    tableSource(table, relations.filter(({ owner }) => owner === table))
  );
  return {
    source: `export const schema = new Schema({\n${variables.join("")}}, {\n${
      groups.join("")
    }});\n`,
    imports: ["Schema", ...relations.map(({ builder }) => builder)],
  };
}
