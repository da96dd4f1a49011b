/** Reads from a table's policies which column confines its rows to a tenant, where that is certain. */
import { tokensOf, unquote } from "../sql_text/sql_tokens.ts";

/** A table, with the statements that turn on its row-level security and create its policies. */
export interface GuardedTable {
  readonly columns: readonly string[];
  readonly guards: readonly string[];
}

/** The columns of a foreign key, and those that they refer to. */
export interface KeyColumns {
  readonly columns: readonly string[];
  readonly targets: readonly string[];
}

/** The columns of two tables that must equal the same setting. */
export interface TenantPair {
  readonly setting: string;
  readonly column: string;
  readonly target: string;
}

/** A condition that a column equals a setting. */
interface Match {
  readonly column: string;
  readonly setting: string;
}

/** A policy that decides which rows its roles can read. */
interface ReadPolicy {
  readonly isRestrictive: boolean;
  readonly roles: readonly string[];
  readonly matches: readonly Match[];
}

// These match tokens with spaces between them, and without parentheses and the word CAST. The CASE
// is that of `currentSetting()` for a domain.
const NAME = String.raw`(?:"(?:[^"]|"")+"|[\p{L}_][\p{L}\p{N}_$]*)`;
const QUALIFIER = String.raw`(?:${NAME} ?\. ?)*`;
const CASTS = `(?: (?:: :|AS) ${QUALIFIER}${NAME}(?: varying)?(?: [0-9]+)?)*`;
const COLUMN = `${QUALIFIER}(?<column>${NAME})${CASTS}`;
const SETTING = "(?:SELECT |CASE WHEN (?:(?! THEN ).)+ THEN )?(?:nullif )?" +
  `current_setting '(?<setting>[^']+)'${CASTS}(?: , true)?(?: , '')?${CASTS}` +
  `(?:(?: ELSE NULL${CASTS})? END${CASTS})?`;
const COLUMN_FIRST = new RegExp(`^${COLUMN} = ${SETTING}$`, "iu");
const SETTING_FIRST = new RegExp(`^${SETTING} = ${COLUMN}$`, "iu");

/** Splits tokens at a keyword, outside parentheses and CASE. */
function splitAt(tokens: readonly string[], keyword: string): string[][] {
  const parts: string[][] = [[]];
  let depth = 0;
  for (const token of tokens) {
    const word = token.toUpperCase();
    if (word === "(" || word === "CASE") depth++;
    if (word === ")" || word === "END") depth--;
    if (depth === 0 && word === keyword) parts.push([]);
    else parts.at(-1)!.push(token);
  }
  return parts;
}

/** The matches that every row fulfils which passes a condition. */
function matchesIn(tokens: readonly string[]): Match[] {
  if (["OR", "SELECT"].some((keyword) => splitAt(tokens, keyword).length > 1)) return [];

  const parts = splitAt(tokens, "AND");
  if (parts.length > 1) return parts.flatMap(matchesIn);

  const isEnclosed = tokens[0] === "(" && splitAt(tokens, ")")[0]!.length === tokens.length - 1;
  if (isEnclosed) return matchesIn(tokens.slice(1, -1));

  const text = tokens.filter((token) => !/^(?:[()]|CAST)$/i.test(token)).join(" ");
  const found = (COLUMN_FIRST.exec(text) ?? SETTING_FIRST.exec(text))?.groups;
  if (found === undefined) return [];

  const column = found.column!.startsWith('"')
    ? unquote(found.column!)
    : found.column!.toLowerCase();
  return [{ column, setting: found.setting!.toLowerCase() }];
}

/** Reads `CREATE POLICY … AS kind FOR command TO roles USING (…) WITH CHECK (…)`, if it is for reads. */
function readPolicy(statement: string): ReadPolicy | undefined {
  const [head, condition] = splitAt(splitAt(tokensOf(statement), "WITH")[0]!, "USING");
  const [kind, , command, , ...roles] = splitAt(head!, "AS")[1] ?? [];
  if (condition === undefined || (command !== "ALL" && command !== "SELECT")) return undefined;
  return {
    isRestrictive: kind === "RESTRICTIVE",
    roles: roles.filter((token) => token !== ",").map(unquote),
    matches: matchesIn(condition),
  };
}

function shareRole(first: readonly string[], second: readonly string[]): boolean {
  return [...first, ...second].includes("public") || first.some((role) => second.includes(role));
}

function includesRoles(outer: readonly string[], inner: readonly string[]): boolean {
  return outer.includes("public") || inner.every((role) => outer.includes(role));
}

/** The matches that some roles cannot get around by another permissive policy. */
function confinementsOf({ columns, guards }: GuardedTable): (Match & Pick<ReadPolicy, "roles">)[] {
  if (!guards.some((statement) => statement.endsWith(" ENABLE ROW LEVEL SECURITY"))) return [];

  const policies = guards.flatMap((statement) => readPolicy(statement) ?? []);
  return policies.flatMap(({ isRestrictive, roles, matches }) => {
    const alternatives = policies.filter((other) =>
      !isRestrictive && !other.isRestrictive && includesRoles(other.roles, roles)
    );
    const isBinding = ({ column, setting }: Match) =>
      columns.includes(column) &&
      alternatives.every((other) =>
        other.matches.some((match) => match.column === column && match.setting === setting)
      );
    return matches.filter(isBinding).map((match) => ({ ...match, roles }));
  });
}

/** The columns by which one setting confines a role in both tables. */
export function tenantPairs(source: GuardedTable, target: GuardedTable): TenantPair[] {
  const others = confinementsOf(target);
  return confinementsOf(source).flatMap(({ column, setting, roles }) =>
    others.filter((other) => other.setting === setting && shareRole(roles, other.roles))
      .map((other) => ({ setting, column, target: other.column }))
  );
}

/** Whether a key leads from one column to another. */
export function leads({ columns, targets }: KeyColumns, column: string, target: string): boolean {
  return columns.some((name, at) => name === column && targets[at] === target);
}

/**
 * The pairs that a key needs to stay within a tenant, one for each setting. `keys` are all keys
 * between its two tables, since a wider key on the same columns confines it too.
 */
export function missingPairs(
  key: KeyColumns,
  keys: readonly KeyColumns[],
  pairs: readonly TenantPair[],
): TenantPair[] {
  const covering = keys.filter((other) =>
    key.columns.every((column, at) => leads(other, column, key.targets[at]!))
  );
  const isPaired = ({ column, target }: TenantPair) =>
    covering.some((other) => leads(other, column, target));
  return [...Map.groupBy(pairs, ({ setting }) => setting).values()]
    .flatMap((choices) => choices.some(isPaired) ? [] : choices[0]!);
}
