/** The guards that models declare: row-level security, policies and the options of views. */
import { DatabaseError } from "../errors.ts";
import { infoOf, type TableBase, type TableInfo } from "../table.ts";

/** The names of a table's two switches. */
export const ROW_SECURITY = "row-level security";
export const FORCED = "forced row-level security";
/** The start of a policy's name among the guards. */
export const POLICY = "policy ";

/** A guard's value: a view's option may be a word, and `false` turns it off. */
type Setting = boolean | string;

/** The guards that a model says something about, by their names. */
export function declaredGuards({ options, view }: TableInfo): Map<string, Setting> {
  const { rowSecurity, forceRowSecurity, policies = [] } = options;
  const isImplied = forceRowSecurity || policies.length > 0;
  const all: [string, Setting | undefined][] = [
    [ROW_SECURITY, rowSecurity ?? (isImplied || undefined)],
    [FORCED, forceRowSecurity],
    ...policies.map(({ name }): [string, Setting] => [POLICY + name, true]),
    ["security_invoker", view?.options?.securityInvoker],
    ["security_barrier", view?.options?.securityBarrier],
    ["check_option", view?.options?.checkOption],
  ];
  return new Map(all.filter((entry): entry is [string, Setting] => entry[1] !== undefined));
}

/** The guards that a model turns on. */
export function activeGuards(info: TableInfo): Map<string, Setting> {
  return new Map([...declaredGuards(info)].filter(([, value]) => value !== false));
}

/** Refuses, for SQLite, the models that have a guard and may not go without it. Returns them all. */
export function refuseGuards(models: readonly TableBase[]): readonly TableBase[] {
  for (const info of models.map(infoOf)) {
    const [guard] = activeGuards(info).keys();
    if (guard === undefined || info.allowsUnguarded) continue;
    throw new DatabaseError(
      "bad_query",
      `SQLite cannot enforce the ${guard} of ${info.name}. Use PostgreSQL or engine:, or go on ` +
        "without guards: allowUnguarded(models), or --allow-unguarded",
      { table: info.name },
    );
  }
  return models;
}
