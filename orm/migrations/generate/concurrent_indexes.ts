/** Builds PostgreSQL's indexes without blocking writes, which no transaction can do. */
import { editStatements } from "../text/statements.ts";
import { FULL_NAME, NAME, nameOf, objectNameOf } from "../text/postgres_names.ts";
import { keyOf } from "../schema_diff.ts";
import type { SchemaDescription } from "../../ddl/schema_description.ts";

const CREATE_INDEX = new RegExp(
  `^CREATE (?<unique>UNIQUE )?INDEX (?<name>${NAME}) ON (?<table>${FULL_NAME}) `,
  "u",
);
const CONCURRENTLY = /(?<=^(?:CREATE|DROP)\s+(?:UNIQUE\s+)?INDEX)\s+CONCURRENTLY\b/i;
const REFERENCES = new RegExp(String.raw` REFERENCES (?<table>${FULL_NAME})\(`, "u");

const keyIn = (written: string) => keyOf(objectNameOf(written));

/** A text whose indexes can be built in a transaction. */
export function withoutConcurrently(text: string): string {
  return editStatements(text, "postgres", (statement) => statement.replace(CONCURRENTLY, ""));
}

/** Moves the indexes that the models ask to build concurrently behind a `COMMIT`. */
export function buildingConcurrently(
  statements: readonly string[],
  present: SchemaDescription,
  { concurrentIndexes = [] }: SchemaDescription,
): readonly string[] {
  const referenced = statements.flatMap((text) => REFERENCES.exec(text)?.groups?.table ?? [])
    .map(keyIn);
  const canWait = (statement: string): boolean => {
    const { unique, name, table } = CREATE_INDEX.exec(statement)?.groups ?? {};
    if (name === undefined || !concurrentIndexes.includes(nameOf(name))) return false;

    // Nobody writes to a new table yet, and PostgreSQL refuses a partitioned one.
    const old = present.tables.get(keyIn(table!));
    if (old === undefined || /\n\) PARTITION BY /.test(old.sql)) return false;
    // Duplicates could get in while a unique index is away, and a foreign key may need it at once.
    const isNeeded = old.indexes.has(nameOf(name)) || referenced.includes(keyIn(table!));
    return unique === undefined || !isNeeded;
  };

  const late = statements.filter(canWait);
  if (late.length === 0) return statements;
  return [
    ...statements.filter((statement) => !late.includes(statement)),
    "COMMIT",
    ...late.map((statement) => statement.replace(" INDEX ", " INDEX CONCURRENTLY ")),
  ];
}
