/** Reads the guards out of a description of PostgreSQL's schema, and writes their statements. */
import { flattenCondition } from "../text/printed_text.ts";
import { FULL_NAME, NAME, nameOf } from "../text/postgres_names.ts";
import { FORCED, POLICY, ROW_SECURITY } from "../../ddl/declared_guards.ts";
import type { OtherDescription, SchemaDescription } from "../../ddl/schema_description.ts";
import { ownerOf, viewOptionsOf } from "./views.ts";
import { qualified, quote } from "../../sql_text/sql_tokens.ts";

/** A guard that is turned on. */
export interface Guard {
  /** The key of its table or view. */
  readonly relation: string;
  /** `row-level security`, `policy own`, `security_invoker` and so on. */
  readonly name: string;
  /** The same for guards that mean the same. */
  readonly value: string;
  /** The part of the description that has it. */
  readonly source: OtherDescription;
  /** The statement that turns it on. */
  readonly create: string;
  /** The statement that turns it off. */
  readonly drop: string;
  /** Set for a policy. */
  readonly policy?: PrintedPolicy;
}

/** The parts of a `CREATE POLICY`, as the catalog prints it. */
export interface PrintedPolicy {
  readonly name: string;
  readonly isRestrictive: boolean;
  readonly command: string;
  readonly roles: readonly string[];
  /** The `USING` and `WITH CHECK` clauses. */
  readonly conditions: string;
}

const PRINTED_POLICY = new RegExp(
  String.raw`^CREATE POLICY (?<name>${NAME}) ON ${FULL_NAME} AS (?<as>PERMISSIVE|RESTRICTIVE) ` +
    String.raw`FOR (?<command>\w+) TO (?<roles>${NAME}(?:, ${NAME})*)(?<conditions>.*)$`,
  "su",
);
const OFF = /^(?:f|fa|fal|fals|false|of|off|n|no|0)$/i;

/** Reads a policy; `undefined` for any other statement. */
export function readPolicy(sql: string): PrintedPolicy | undefined {
  const groups = PRINTED_POLICY.exec(sql)?.groups;
  return groups && {
    name: nameOf(groups.name!),
    isRestrictive: groups.as === "RESTRICTIVE",
    command: groups.command!,
    roles: groups.roles!.match(new RegExp(NAME, "gu"))!.map(nameOf),
    conditions: groups.conditions!,
  };
}

/** The key of a guard in maps, and in the files of migrations. */
export function guardKey(relation: string, name: string): string {
  return JSON.stringify([relation, name]);
}

/** The relation and the name in a key. */
export function readGuardKey(key: string): [relation: string, name: string] {
  return JSON.parse(key);
}

function guardsIn(source: OtherDescription): Guard[] {
  const { type, sql, table, schema } = source;
  const place = qualified({ name: table, schema });
  const common = { relation: ownerOf(source), source };

  if (type === "view") {
    return [...viewOptionsOf(sql)].filter(([, value]) => !OFF.test(value)).map(([name, given]) => {
      const value = name === "check_option" ? given.toLowerCase() : "true";
      const create = `ALTER VIEW ${place} SET (${name}=${value})`;
      return { ...common, name, value, create, drop: `ALTER VIEW ${place} RESET (${name})` };
    });
  }
  if (type !== "policy") return [];

  const policy = readPolicy(sql);
  if (policy !== undefined) {
    const { name, conditions, ...rest } = policy;
    const value = JSON.stringify(rest) + flattenCondition(conditions);
    const drop = `DROP POLICY ${quote(name)} ON ${place}`;
    return [{ ...common, name: POLICY + name, value, create: sql, drop, policy }];
  }

  const switchOf = (name: string, on: string, off: string): Guard => ({
    ...common,
    name,
    value: "true",
    create: `ALTER TABLE ${place} ${on} ROW LEVEL SECURITY`,
    drop: `ALTER TABLE ${place} ${off} ROW LEVEL SECURITY`,
  });
  if (!sql.startsWith("ALTER TABLE")) return [];
  const isForced = sql.endsWith(", FORCE ROW LEVEL SECURITY");
  return [
    switchOf(ROW_SECURITY, "ENABLE", "DISABLE"),
    ...isForced ? [switchOf(FORCED, "FORCE", "NO FORCE")] : [],
  ];
}

/** The guards of a schema that are turned on, by their keys. */
export function guardsOf({ others }: SchemaDescription): Map<string, Guard> {
  const guards = [...others.values()].flatMap(guardsIn);
  return new Map(guards.map((guard) => [guardKey(guard.relation, guard.name), guard]));
}
