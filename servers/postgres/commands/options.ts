// Options of relations and columns. Those of views take effect; the others tune pages, vacuuming and
// parallel scans, and are checked, stored and shown.
import { firstRepeat } from "../refusals.ts";
import { isOn } from "../state/settings.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Options } from "../syntax/storage_clauses.ts";

/** The range of a number, or the pattern of a word. */
type Values = readonly [min: number, max: number] | RegExp;

const FLAG = /^(?:on|off|t|f|true|false|yes|no|[01])$/i;
const NUMBER = [-1, 2 ** 31 - 1] as const;
const FILL = [10, 100] as const;

type Rule = [names: RegExp, values: Values, since?: number];

const TABLE_OPTIONS: Rule[] = [
  [/^fillfactor$/, FILL],
  [/^parallel_workers$/, [0, 1024]],
  [/^toast_tuple_target$/, [128, 8160]],
  [/^(?:autovacuum_enabled|vacuum_truncate|user_catalog_table)$/, FLAG],
  [/^vacuum_index_cleanup$/, /^(?:auto|on|off|true|false)$/i],
  [/^autovacuum_(?:vacuum|vacuum_insert|analyze)_threshold$/, NUMBER],
  [/^autovacuum_(?:vacuum|vacuum_insert|analyze)_scale_factor$/, [0, 100]],
  [/^autovacuum_(?:multixact_)?freeze_(?:min|max|table)_age$/, NUMBER],
  [/^(?:autovacuum_vacuum_cost_(?:delay|limit)|log_autovacuum_min_duration)$/, NUMBER],
  [/^autovacuum_vacuum_max_threshold$/, NUMBER, 18],
  [/^vacuum_max_eager_freeze_failure_rate$/, [0, 1], 18],
];

const OPTIONS: Record<string, Rule[]> = {
  table: TABLE_OPTIONS,
  "materialized view": TABLE_OPTIONS,
  view: [[/^security_(?:barrier|invoker)$/, FLAG], [/^check_option$/, /^(?:local|cascaded)$/]],
  index: [[/^(?:length|col\d\d?)$/, /^\d+$/], [/^fillfactor$/, FILL], [
    /^(?:deduplicate_items|fastupdate|autosummarize)$/,
    FLAG,
  ], [
    /^(?:gin_pending_list_limit|pages_per_range|lists|m|ef_construction)$/,
    NUMBER,
  ], [/^buffering$/, /^(?:on|off|auto)$/]],
  column: [[/^n_distinct(?:_inherited)?$/, NUMBER]],
  "bloom class": [[/^n_distinct_per_range$/, NUMBER], [/^false_positive_rate$/, [0.0001, 0.25]]],
  "minmax_multi class": [[/^values_per_range$/, [8, 256]]],
  "tsvector class": [[/^siglen$/, [1, 2024]]],
};

function checkOption(version: number, kind: string, name: string, value: string): void {
  if (name === "oids") throw unsupported(`parameter "${name}"`);
  if (kind === "partitioned table" && name.startsWith("toast.")) return;
  if (kind === "partitioned table" && version >= 16) {
    throw new SqlError("42809", "cannot specify storage parameters for a partitioned table", {
      hint: "Set them on the partitions that hold the rows.",
    });
  }
  const values = OPTIONS[kind]?.find(([names, , since = 0]) =>
    since <= version && names.test(name.replace(/^toast\.(?=\w*vacuum)/, ""))
  )?.[1];
  if (!values) throw new SqlError("22023", `unrecognized parameter "${name}"`);
  if (values instanceof RegExp) {
    if (!values.test(value)) {
      throw new SqlError(
        "22023",
        `invalid value for ${values === FLAG ? "boolean" : "enum"} option "${name}": ${value}`,
      );
    }
  } else if (!(Number(value) >= values[0] && Number(value) <= values[1])) {
    throw new SqlError("22023", `value ${value} out of bounds for option "${name}"`, {
      detail: `It ranges from ${values[0]} to ${values[1]}.`,
    });
  }
}

/** Checks the options of a built-in operator class, each written as `name='value'`. */
export function checkClassOptions(
  version: number,
  method: string,
  className: string,
  options: string[],
): void {
  const pattern = { brin: /bloom|minmax_multi/, gist: /^tsvector/ }[method];
  const [family] = pattern?.exec(className) ?? [];
  if (!family) throw new SqlError("22023", `operator class ${className} has no options`);

  const pairs = options.map((option) => option.slice(0, -1).split("='") as [string, string]);
  for (const [name, value] of pairs) checkOption(version, `${family} class`, name, value);
  const repeated = firstRepeat(pairs.map(([name]) => name));
  if (repeated) throw new SqlError("22023", `parameter "${repeated}" specified more than once`);
}

export function changedOptions(
  version: number,
  kind: string,
  changes: Options | undefined,
  old?: Record<string, string>,
): Record<string, string> | undefined {
  if (!changes) return old;
  const options = { ...old };
  for (const [name, value] of Object.entries(changes)) {
    delete options[name];
    if (value === undefined || (name === "oids" && !isOn(value, name))) continue;
    checkOption(version, kind, name, value);
    options[name] = value;
  }
  return options;
}
