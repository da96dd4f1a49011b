/** The declarations of relations between tables. */
import type { TableBase } from "./table.ts";

/**
 * The property that links two tables, or the properties of a composite key in order.
 *
 * @category Relations
 */
export type RelationKey = string | readonly string[];

/**
 * Tables by the names under which a program knows them.
 *
 * @category Relations
 */
export type TableMap = { readonly [name: string]: TableBase };

/**
 * A relation from one table to another.
 *
 * @category Relations
 */
export interface Relation<
  To extends string = string,
  Kind extends "one" | "many" = "one" | "many",
> {
  /** The other table's name in the {@linkcode Schema}. */
  readonly to: To;
  /** Whether there is at most one row, or a list. */
  readonly kind: Kind;
  /** The property in this table. */
  readonly from: RelationKey;
  /** The matching property in the other table. */
  readonly target: RelationKey;
  /** Whether a row without the other is an error, not `null`. */
  readonly required?: boolean;
  /** The table between the two, of a many-to-many relation. */
  readonly through?: {
    /** Its name in the schema. */
    readonly table: string;
    /** The property that equals `from`. */
    readonly from: RelationKey;
    /** The property that equals `target`. */
    readonly to: RelationKey;
  };
}

/**
 * The relations of each table.
 *
 * @category Relations
 */
export type RelationMap<T extends TableMap> = {
  readonly [K in keyof T]?: { readonly [name: string]: Relation<keyof T & string> };
};

/**
 * A relation to exactly one row, which is never `null`: reading it fails if the row is missing.
 *
 * @see {@linkcode Schema} for an example.
 *
 * @category Relations
 */
export function one<const To extends string>(
  to: To,
  keys: { from: RelationKey; to: RelationKey; required: true },
): Relation<To, "one"> & { readonly required: true };
/**
 * A relation to at most one row: `from` is the property in this table, and `to` the one in the
 * other.
 */
export function one<const To extends string>(
  to: To,
  keys: { from: RelationKey; to: RelationKey },
): Relation<To, "one">;
export function one(
  to: string,
  keys: { from: RelationKey; to: RelationKey; required?: true },
): Relation {
  const relation = { to, kind: "one", from: keys.from, target: keys.to } as const;
  return keys.required ? { ...relation, required: true } : relation;
}

/**
 * A relation to many rows.
 *
 * @see {@linkcode Schema} for an example.
 *
 * @category Relations
 */
export function many<const To extends string>(
  to: To,
  keys: { from: RelationKey; to: RelationKey },
): Relation<To, "many"> {
  return { to, kind: "many", from: keys.from, target: keys.to };
}

/**
 * A relation to many rows by way of a table between the two.
 *
 * @example
 * ```ts
 * import { integer, manyThrough, memory, Schema, table, text } from "@groundwork/std/orm";
 * import { pushSchema } from "@groundwork/std/orm/migrations";
 * import { assertEquals } from "@std/assert";
 *
 * const posts = table("posts", { id: integer().primaryKey() });
 * const tags = table("tags", { name: text().primaryKey() });
 * const links = table("links", { postId: integer(), tag: text() });
 * const keys = {
 *   from: "id",
 *   through: "links",
 *   throughFrom: "postId",
 *   throughTo: "tag",
 *   to: "name",
 * };
 * const schema = new Schema({ posts, tags, links }, {
 *   posts: { tags: manyThrough("tags", keys) },
 * });
 *
 * await using db = memory();
 * await pushSchema(db, [posts, tags, links]);
 * await db.insert(posts).values({ id: 1 }).run();
 * await db.insert(tags).values({ name: "deno" }).run();
 * await db.insert(links).values({ postId: 1, tag: "deno" }).run();
 * assertEquals(await schema.find(db, "posts", { with: { tags: true } }), [{
 *   id: 1,
 *   tags: [{ name: "deno" }],
 * }]);
 * ```
 *
 * @category Relations
 */
export function manyThrough<const To extends string>(
  to: To,
  keys: {
    from: RelationKey;
    through: string;
    throughFrom: RelationKey;
    throughTo: RelationKey;
    to: RelationKey;
  },
): Relation<To, "many"> {
  const through = { table: keys.through, from: keys.throughFrom, to: keys.throughTo };
  return { to, kind: "many", from: keys.from, target: keys.to, through };
}
