import type { Direction } from "../syntax/ast.ts";

/** Joins the clauses that are present. */
export function clauses(...parts: unknown[]): string {
  return parts.filter(Boolean).join(" ");
}

export function directionText({ descending, nullsFirst }: Direction): string {
  return clauses(
    descending && "DESC",
    nullsFirst !== descending && `NULLS ${nullsFirst ? "FIRST" : "LAST"}`,
  );
}

/** An operator, which may have a schema. */
export function operatorText(operator: string): string {
  return operator.includes(".") ? `OPERATOR(${operator})` : operator;
}
