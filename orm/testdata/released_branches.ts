/** Models whose migrations, as a released version generated them, are in `released_branches.json`. */
import { enumeration, integer, sql, table, type TableBase, text, view } from "../mod.ts";

/** The edits of one table, each made on a branch of its own. */
export const EDITS = [
  "phone",
  "name",
  "index",
  "unique",
  "check",
  "editor",
  "guest",
  "nickname",
  "code",
] as const;

export type Edit = typeof EDITS[number];

/** The models with some of the edits. */
export function usersWith(...edits: Edit[]): TableBase[] {
  const has = (edit: Edit) => edits.includes(edit);
  const labels = ["user", "admin", ...(["editor", "guest"] as const).filter(has)];
  const name = has("name") ? text().notNull().default("x") : text();
  const users = table("users", {
    id: integer().primaryKey(),
    name: has("nickname") ? text().default("anonymous") : name,
    email: has("unique") ? text().unique() : text(),
    role: enumeration(...labels),
    // Dropping this column cannot be reverted, so that migration has no usable down file.
    ...!has("code") && { code: text().notNull() },
    ...has("phone") && { phone: text() },
  }, (t) => ({
    indexes: has("index") ? [{ columns: [t.email, t.role], unique: true }] : [],
    checks: has("check") ? { positive: sql`${t.id} > 0` } : {},
  }));
  return [users, view("names", { name: text() }, sql`SELECT ${users.name} FROM ${users}`)];
}
