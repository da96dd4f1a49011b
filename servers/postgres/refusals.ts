// Tables of the reasons to refuse a statement.
import { SqlError } from "./sql_error.ts";

export interface Refusal<Facts> {
  code: string;
  when(facts: Facts): unknown;
  message: string | ((facts: Facts) => string);
  hint?: string;
  detail?: string;
}

/** Throws the error of the first refusal that applies. */
export function enforce<Facts>(
  refusals: readonly Refusal<Facts>[],
  facts: Facts,
  position?: number,
): void {
  const refusal = refusals.find(({ when }) => when(facts));
  if (!refusal) return;

  const { code, message, hint, detail } = refusal;
  throw new SqlError(code, typeof message === "string" ? message : message(facts), {
    position,
    hint,
    detail,
  });
}

/** The first item that equals an earlier item. */
export function firstRepeat<T>(items: readonly T[]): T | undefined {
  return items.find((item, at) => items.indexOf(item) < at);
}
