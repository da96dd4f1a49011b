/** A three-way merge of the definitions of a SQLite table. */
import type { Versions } from "./_shared_changes.ts";
import { mergeLabels, type StepConflict } from "../_step.ts";
import { tokensOf, unquote } from "../../sql_text/sql_tokens.ts";
import {
  type Clause,
  columnNamed,
  isSameColumn,
  type ParsedColumn,
  type ParsedTable,
  writeColumn,
} from "../../sqlite/sqlite_table.ts";

const LABEL = "'(?:[^']|'')*'";
const LABELS = new RegExp(
  String.raw`^CHECK \((?<column>"(?:[^"]|"")+") IN \((?:${LABEL}(?:, )?)+\)\)$`,
);

/** A clause, and the column that it is written with. */
interface Part {
  readonly clause: Clause;
  readonly column: string | undefined;
}

/** The three versions of a table, and who made the differences. */
export interface TableMerge {
  readonly name: string;
  /** The table that the migration was generated from. */
  readonly base: ParsedTable;
  /** The table that the migration builds. */
  readonly ours: ParsedTable;
  /** The table that the earlier migrations have made. */
  readonly theirs: ParsedTable;
  /** Finds the last migration that changed an aspect of the table. */
  authorOf(aspect: (table: ParsedTable) => string | undefined): string | undefined;
  /** Whether a rival's clause stays where both have changed it. */
  yieldsTo(rival: string): boolean;
  /** Finds what must stay in place of `ours`, because another migration has made the same change. */
  findShared?(subject: string, versions: Versions): "theirs" | string[] | undefined;
}

/** The result of a merge. */
export interface MergedTable {
  readonly table: ParsedTable;
  /** The migrations whose changes `base` lacks. If there are none, `table` means the same as `ours`. */
  readonly unseen: string[];
  readonly conflicts: StepConflict[];
}

function labelsOf(part: Part | undefined): string[] | undefined {
  if (part === undefined || !LABELS.test(part.clause.written)) return undefined;
  return tokensOf(part.clause.written).filter((token) => token.startsWith("'"));
}

function withLabels(part: Part, labels: readonly string[]): Part {
  const { column } = LABELS.exec(part.clause.written)!.groups!;
  const written = `CHECK (${column} IN (${labels.join(", ")}))`;
  return { ...part, clause: { ...part.clause, written } };
}

/** Names a clause so that its changed versions get the same name. */
function subjectOf(table: string, part: Part): string {
  const { clause: { kind, meaning, written }, column } = part;
  const [first, name] = tokensOf(written);
  if (kind === "primary key") return `the primary key of ${table}`;
  if (kind === "unique") return `the unique constraint on ${table} (${meaning})`;
  if (kind === "references") return `the foreign key of ${table} (${meaning.split(" to ")[0]})`;
  if (kind === "check" && first?.toUpperCase() === "CONSTRAINT") {
    return `the check ${unquote(name!)} of ${table}`;
  }
  if (column === undefined) return `the ${kind} ${meaning} of ${table}`;
  const what = labelsOf(part) ? "labels" : kind === "generated" ? "expression" : kind;
  return `the ${what} of ${table}.${column}`;
}

/** The clauses of a table by their subjects. */
function partsOf(name: string, table: ParsedTable): Map<string, Part> {
  const all = [
    ...table.columns.flatMap((column) =>
      column.clauses.map((clause) => ({ clause, column: column.name.toLowerCase() }))
    ),
    ...table.constraints.map((clause) => ({ clause, column: undefined })),
  ];

  const parts = new Map<string, Part>();
  for (const part of all) {
    const subject = subjectOf(name, part);
    parts.set(parts.has(subject) ? `${subject}: ${part.clause.written}` : subject, part);
  }
  return parts;
}

const meaningOf = (part: Part | undefined) => part?.clause.meaning;
const versionOf = (part: Part | undefined) => ({ value: meaningOf(part), labels: labelsOf(part) });
const bare = (column: ParsedColumn): ParsedColumn => ({ ...column, clauses: [] });
const presenceOf = (column: ParsedColumn | undefined) => ({ value: column && "present" });

/** Whether a column is added or dropped, or its values are converted. */
function changesType(from: ParsedColumn | undefined, to: ParsedColumn | undefined): boolean {
  if (from === undefined || to === undefined) return from !== to;
  return !isSameColumn(bare(from), bare(to), false);
}

/** A column's clauses in a form to compare. */
function clausesOf(column: ParsedColumn | undefined): string | undefined {
  return column?.clauses.map(({ kind, meaning }) => `${kind} ${meaning}`).sort().join("\n");
}

/** Merges the existence and the type of a column; its clauses are merged separately. */
function mergeColumn(
  merge: TableMerge,
  name: string,
  result: Omit<MergedTable, "table">,
): ParsedColumn | undefined {
  const [base, ours, theirs] = [merge.base, merge.ours, merge.theirs]
    .map((table) => columnNamed(table, name));
  const subject = `${merge.name}.${name}`;
  const conflict = (rival: string, reason: string) => {
    result.conflicts.push({ rival, reason, isMergeable: false });
    return ours;
  };

  const presences = [presenceOf(base), presenceOf(ours), presenceOf(theirs)] as const;
  if (theirs && merge.findShared?.(`the column ${subject}`, presences)) return theirs;

  const rival = changesType(base, theirs) && merge.authorOf((table) => {
    const column = columnNamed(table, name);
    return column && writeColumn(bare(column));
  });
  if (!rival) {
    const editor = changesType(base, ours) && clausesOf(base) !== clausesOf(theirs) &&
      merge.authorOf((table) => clausesOf(columnNamed(table, name)));
    if (!editor) return ours;
    return conflict(editor, `one drops or converts ${subject}, and the other changes it`);
  }

  result.unseen.push(rival);
  if (changesType(base, ours)) {
    const convertsTwice = base !== undefined && ours !== undefined &&
      (base.kind !== ours.kind || base.type !== ours.type);
    if (!changesType(theirs, ours) && !convertsTwice) return ours;
    return conflict(rival, `both change the column ${subject}`);
  }
  if (clausesOf(base) === clausesOf(ours)) return theirs;
  return conflict(rival, `one drops, renames or converts ${subject}, and the other changes it`);
}

function mergeClauses(merge: TableMerge, result: Omit<MergedTable, "table">): Part[] {
  const versions = [merge.base, merge.ours, merge.theirs].map((one) => partsOf(merge.name, one));
  const subjects = new Set([
    ...versions[1]!.keys(),
    ...versions[2]!.keys(),
    ...versions[0]!.keys(),
  ]);

  return [...subjects].flatMap((subject) => {
    const [base, written, theirs] = versions.map((parts) => parts.get(subject));
    const kept = merge.findShared?.(subject, [
      versionOf(base),
      versionOf(written),
      versionOf(theirs),
    ]);
    if (kept === "theirs") return theirs ?? [];

    const ours = kept === undefined ? written : withLabels(written!, kept);
    const rival = meaningOf(base) !== meaningOf(theirs) &&
      merge.authorOf((table) => meaningOf(partsOf(merge.name, table).get(subject)));
    if (!rival || meaningOf(ours) === meaningOf(theirs)) return ours ?? [];

    result.unseen.push(rival);
    if (meaningOf(ours) === meaningOf(base)) return theirs ?? [];

    const lists = [base, ours, theirs].map(labelsOf);
    const labels = lists.includes(undefined) ? [] : mergeLabels(lists[0]!, lists[1]!, lists[2]!);
    if (labels.length > 0) return withLabels(ours!, labels);

    result.conflicts.push({ rival, reason: `both change ${subject}`, isMergeable: true });
    return (merge.yieldsTo(rival) ? theirs : ours) ?? [];
  });
}

/** Returns the table that has the changes of both `ours` and `theirs`. */
export function mergeTable(merge: TableMerge): MergedTable {
  const result: Omit<MergedTable, "table"> = { unseen: [], conflicts: [] };
  const parts = mergeClauses(merge, result);
  const clausesAt = (name: string | undefined) =>
    parts.filter(({ column }) => column === name).map(({ clause }) => clause);

  const added = merge.ours.columns.filter(({ name }) => !columnNamed(merge.theirs, name));
  const columns = [...merge.theirs.columns, ...added].flatMap(({ name }) => {
    const column = mergeColumn(merge, name, result);
    return column ? { ...column, clauses: clausesAt(name.toLowerCase()) } : [];
  });
  return { ...result, table: { ...merge.ours, columns, constraints: clausesAt(undefined) } };
}
