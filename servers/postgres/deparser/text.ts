import { displayName } from "../state/settings.ts";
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

/** Options or settings as the catalogs list them. */
export function optionTexts(options: Record<string, string> = {}): string[] | undefined {
  const texts = Object.entries(options).map(([name, value]) => `${displayName(name)}=${value}`);
  return texts.length > 0 ? texts : undefined;
}
